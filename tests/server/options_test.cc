#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "server/options/hints.h"
#include "server/options/option_values.h"
#include "server/options/options.h"
#include "tests/catch.h"
#include "tests/server/scratch.h"

namespace holdfast::server {

namespace {

using test::Scratch;

Environment environment(std::map<std::string, std::string> variables) {
  return [variables = std::move(variables)](const std::string& name) -> std::optional<std::string> {
    const auto found = variables.find(name);
    return found == variables.end() ? std::nullopt : std::optional<std::string>(found->second);
  };
}

Result<Parsed> parse(std::vector<std::string> arguments, std::map<std::string, std::string> variables = {}) {
  return parse_options(arguments, environment(std::move(variables)));
}

}  // namespace

TEST_CASE("without options it is one node on loopback") {
  const auto parsed = parse({});
  REQUIRE(parsed);
  const Options& options = parsed->options;
  CHECK_FALSE(options.name);
  CHECK(options.data_dir == "holdfast-data");
  CHECK(options.listen == std::vector<Endpoint>{{"127.0.0.1", 2379}});
  CHECK(options.pages_listen.empty());
  CHECK(options.peer_listen.to_string() == "127.0.0.1:2380");
  CHECK(options.cluster.empty());
  CHECK(options.election_timeout == milliseconds(800));
  CHECK(options.heartbeat_interval == milliseconds(100));
}

TEST_CASE("the command line goes before the environment, the environment before the file") {
  struct Case {
    bool line, variable, file;
    const char* expected;
  };
  const Case cases[] = {
      {false, false, false, "holdfast-data"}, {false, false, true, "from-file"},
      {false, true, false, "from-variable"},  {false, true, true, "from-variable"},
      {true, false, false, "from-line"},      {true, false, true, "from-line"},
      {true, true, false, "from-line"},       {true, true, true, "from-line"},
  };
  const Scratch scratch;
  for (const Case& one : cases) {
    const std::string file =
        scratch.write("options.toml", one.file ? "data-dir = \"from-file\"\n" : "# nothing\n");
    std::vector<std::string> arguments = {"--config", file};
    if (one.line) arguments.insert(arguments.end(), {"--data-dir", "from-line"});
    std::map<std::string, std::string> variables;
    if (one.variable) variables["HOLDFAST_DATA_DIR"] = "from-variable";
    const auto parsed = parse(arguments, variables);
    REQUIRE(parsed);
    CHECK(parsed->options.data_dir == one.expected);
  }
}

TEST_CASE("every option can come from each of the three places") {
  const std::map<std::string, std::string> all = {
      {"name", "n2"},
      {"data-dir", "D"},
      {"listen", "127.0.0.1:1,10.0.0.1:1"},
      {"pages-listen", "10.0.0.1:5"},
      {"ui", "write"},
      {"allow-host", "a.example,b.example"},
      {"peer-listen", "127.0.0.1:2"},
      {"advertise", "10.0.0.1:3"},
      {"peer-advertise", "10.0.0.1:4"},
      {"cluster", "n1=10.0.0.2:4,n2=10.0.0.1:4"},
      {"cluster-token", "T"},
      {"election-timeout", "2s"},
      {"heartbeat-interval", "50ms"},
      {"max-connections", "77"},
      {"max-request-bytes", "2MiB"},
      {"max-txn-ops", "500"},
      {"watch-progress-interval", "5s"},
      {"handshake-timeout", "3s"},
      {"history-age", "12h"},
      {"history-size", "512MiB"},
      {"checkpoint-interval", "1m"},
      {"max-memory", "2GiB"},
      {"restore", "F"},
      {"slow", "250ms"},
      {"log-level", "warn"},
      {"log-format", "json"},
  };
  std::vector<std::string> line;
  std::map<std::string, std::string> variables;
  std::string dashes;
  std::string underscores;
  for (const auto& [name, value] : all) {
    line.insert(line.end(), {"--" + name, value});
    std::string variable = "HOLDFAST_";
    std::string key = name;
    std::replace(key.begin(), key.end(), '-', '_');
    for (const char c : key) variable += static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    variables[variable] = value;
    dashes += name + " = \"" + value + "\"\n";
    underscores += key + " = \"" + value + "\"\n";
  }
  const Scratch scratch;
  const Result<Parsed> results[] = {
      parse(line), parse({}, variables), parse({"--config", scratch.write("dashes.toml", dashes)}),
      parse({}, {{"HOLDFAST_CONFIG", scratch.write("underscores.toml", underscores)}})};
  for (const auto& parsed : results) {
    REQUIRE(parsed);
    const Options& options = parsed->options;
    CHECK(options.name == "n2");
    CHECK(options.data_dir == "D");
    CHECK(options.listen == std::vector<Endpoint>{{"127.0.0.1", 1}, {"10.0.0.1", 1}});
    CHECK(options.pages_listen == std::vector<Endpoint>{{"10.0.0.1", 5}});
    CHECK(options.ui == UiMode::kWrite);
    CHECK(options.allow_host == std::vector<std::string>{"a.example", "b.example"});
    CHECK(options.peer_listen.port == 2);
    CHECK(options.advertise == Endpoint{"10.0.0.1", 3});
    CHECK(options.peer_advertise == Endpoint{"10.0.0.1", 4});
    CHECK(options.cluster.size() == 2);
    CHECK(options.cluster_token == "T");
    CHECK(options.election_timeout == milliseconds(2000));
    CHECK(options.heartbeat_interval == milliseconds(50));
    CHECK(options.max_connections == 77);
    CHECK(options.requests.bytes == 2 * limits::kMiB);
    CHECK(options.requests.operations == 500);
    CHECK(options.requests.etcd_operations == 500);
    CHECK(options.requests.watch_progress == milliseconds(5000));
    CHECK(options.requests.leader_patience == milliseconds(6000));
    CHECK(options.handshake_timeout == milliseconds(3000));
    CHECK(options.history.age == std::chrono::hours(12));
    CHECK(options.checkpoint_interval == std::chrono::minutes(1));
    CHECK(options.history.bytes == 512u << 20);
    CHECK(options.restore == "F");
    CHECK(options.slow == milliseconds(250));
    CHECK(options.log_level == LogLevel::kWarn);
    CHECK(options.log_format == LogFormat::kJson);
  }
}

TEST_CASE("a switch is a word of the command line, and true or false elsewhere") {
  const Scratch scratch;
  CHECK_FALSE(parse({})->options.hold_feature_level);
  CHECK(parse({"--hold-feature-level"})->options.hold_feature_level);
  CHECK(parse({}, {{"HOLDFAST_HOLD_FEATURE_LEVEL", "true"}})->options.hold_feature_level);
  const std::string file = scratch.write("switch.toml", "hold-feature-level = true\n");
  CHECK(parse({"--config", file})->options.hold_feature_level);
  CHECK_FALSE(
      parse({"--config", file}, {{"HOLDFAST_HOLD_FEATURE_LEVEL", "false"}})->options.hold_feature_level);
  CHECK_FALSE(parse({}, {{"HOLDFAST_HOLD_FEATURE_LEVEL", "maybe"}}));
}

TEST_CASE("every option that takes several values may be a list in the file") {
  const Scratch scratch;
  const std::string file = scratch.write("options.toml",
                                         "listen = [\"127.0.0.1:1\", \"10.0.0.1:1\"]\n"
                                         "allow-host = [\"a.example\", \"b.example\"]\n");
  const auto parsed = parse({"--config", file});
  REQUIRE(parsed);
  CHECK(parsed->options.listen.size() == 2);
  CHECK(parsed->options.allow_host.size() == 2);
}

TEST_CASE("a cluster in the file may be a text, a list or a table") {
  const Scratch scratch;
  for (const char* text : {"cluster = \"a=h:1,b=h:2\"\n", "cluster = [\"a=h:1\", \"b=h:2\"]\n",
                           "[cluster]\na = \"h:1\"\nb = \"h:2\"\n"}) {
    const auto parsed = parse({"--config", scratch.write("options.toml", text)});
    REQUIRE(parsed);
    CHECK(parsed->options.cluster ==
          std::vector<ClusterMember>{{"a", Endpoint{"h", 1}}, {"b", Endpoint{"h", 2}}});
  }
}

TEST_CASE("an option below the cluster table is reported as misplaced") {
  const Scratch scratch;
  const std::map<std::string, std::string> options = {{"force-new-cluster", "true"},
                                                      {"max_connections", "10"},
                                                      {"restore", "\"/backup\""},
                                                      {"join", "[\"h:3\"]"}};
  for (const auto& option : options) {
    const std::string text = "[cluster]\na = \"h:1\"\n" + option.first + " = " + option.second + "\n";
    const auto parsed = parse({"--config", scratch.write("options.toml", text)});
    REQUIRE_FALSE(parsed);
    CHECK_THAT(parsed.error().message, Catch::Contains(option.first + " is inside the [cluster] table"));
  }
}

TEST_CASE("a member in the cluster table may have the name of an option") {
  const Scratch scratch;
  const auto parsed = parse({"--config", scratch.write("options.toml", "[cluster]\nui = \"h:1\"\n")});
  REQUIRE(parsed);
  CHECK(parsed->options.cluster == std::vector<ClusterMember>{{"ui", Endpoint{"h", 1}}});
}

TEST_CASE("what is wrong is named where it was given") {
  const Scratch scratch;
  struct Case {
    std::vector<std::string> arguments;
    std::map<std::string, std::string> variables;
    std::vector<std::string> named;
  };
  const std::string unknown = scratch.write("unknown.toml", "nmae = \"n1\"\n");
  const std::string broken = scratch.write("broken.toml", "name = \"n1\"\nlisten =\n");
  const std::string typed = scratch.write("typed.toml", "name = true\n");
  const std::string missing = (scratch.path() / "missing.toml").string();
  const std::string loop = (scratch.path() / "loop.toml").string();
  std::filesystem::create_symlink(loop, loop);
  const Case cases[] = {
      {{"--colour", "red"}, {}, {"--colour"}},
      {{"surplus"}, {}, {"surplus"}},
      {{"--listen"}, {}, {"--listen"}},
      {{"--listen", "nowhere"}, {}, {"--listen", "nowhere"}},
      {{"--listen", "0.0.0.0:2379"}, {}, {"--listen", "--advertise"}},
      {{"--listen", "0:2379"}, {}, {"--listen", "--advertise"}},
      {{"--listen", "[::0]:2379"}, {}, {"--listen", "--advertise"}},
      {{"--listen", "127.0.0.1:1,0.0.0.0:2"}, {}, {"--listen 127.0.0.1:1,0.0.0.0:2", "--advertise"}},
      {{"--listen", "127.0.0.1:1,127.0.0.1:1"}, {}, {"--listen 127.0.0.1:1 is given twice"}},
      {{"--listen", "127.0.0.1:1,localhost:1"}, {}, {"127.0.0.1:1", "localhost:1", "remove one of them"}},
      {{"--listen", "10.0.0.1:1,0.0.0.0:1"}, {}, {"--listen 0.0.0.0:1 already includes 10.0.0.1:1"}},
      {{"--listen", "[::]:1,0.0.0.0:1"}, {}, {"--listen [::]:1 already includes 0.0.0.0:1"}},
      {{"--listen", "127.0.0.1:1", "--peer-listen", "127.0.0.1:1"}, {}, {"--listen", "--peer-listen"}},
      {{"--pages-listen", "0.0.0.0:2379"}, {}, {"--pages-listen 0.0.0.0:2379", "--listen 127.0.0.1:2379"}},
      {{"--pages-listen", "2381"}, {}, {"--pages-listen", "2381", "HOST:PORT"}},
      {{"--allow-host", "https://a.example"}, {}, {"--allow-host", "https://a.example", "without a scheme"}},
      {{"--ui", "on"}, {}, {"--ui", "auto, write or off"}},
      {{"--allow-host", "a.example,"}, {}, {"--allow-host"}},
      {{"--advertise", "0:2379"}, {}, {"--advertise", "wildcard address"}},
      {{"--peer-advertise", "[::0]:2380"}, {}, {"--peer-advertise", "wildcard address"}},
      {{"--advertise", "h:0"}, {}, {"--advertise", "port 0"}},
      {{}, {{"HOLDFAST_LISTEN", "h:99999"}}, {"HOLDFAST_LISTEN", "h:99999"}},
      {{"--election-timeout", "1000"}, {}, {"--election-timeout", "1000", "use 500ms"}},
      {{"--election-timeout", "1ms"}, {}, {"--election-timeout", "too short"}},
      {{"--heartbeat-interval", "900ms"}, {}, {"--heartbeat-interval", "--election-timeout"}},
      {{"--max-connections", "0"}, {}, {"--max-connections", "positive integer"}},
      {{"--max-connections", "10k"}, {}, {"--max-connections", "10k"}},
      {{"--max-request-bytes", "13MiB"}, {}, {"--max-request-bytes", "12MiB"}},
      {{"--max-request-bytes", "0"}, {}, {"--max-request-bytes", "12MiB"}},
      {{"--max-txn-ops", "10001"}, {}, {"--max-txn-ops", "10000"}},
      {{"--watch-progress-interval", "5ms"}, {}, {"--watch-progress-interval", "the minimum is 100ms"}},
      {{"--history-age", "10"}, {}, {"--history-age", "10", "use 500ms"}},
      {{"--max-memory", "512KiB"}, {}, {"--max-memory", "at least 16MiB"}},
      {{"--checkpoint-interval", "10ms"}, {}, {"--checkpoint-interval", "10ms", "minimum"}},
      {{"--checkpoint-interval", "2h"}, {}, {"--checkpoint-interval", "2h", "maximum is 1h"}},
      {{"--history-size", "1gig"}, {}, {"--history-size", "1gig", "MiB"}},
      {{"--restore", ""}, {}, {"--restore"}},
      {{"--restore", "F", "--join", "h:1"}, {}, {"--restore", "--join"}},
      {{"--force-new-cluster", "--rejoin", "--join", "h:1"}, {}, {"--force-new-cluster", "--rejoin"}},
      {{"--slow", "never"}, {}, {"--slow", "never", "use 500ms"}},
      {{"--log-level", "loud"}, {}, {"--log-level", "loud", "debug"}},
      {{"--log-format", "xml"}, {}, {"--log-format", "xml"}},
      {{"--name", "a b"}, {}, {"--name", "a b"}},
      {{"--name", ""}, {}, {"--name"}},
      {{"--cluster", "n1"}, {}, {"--cluster", "n1"}},
      {{"--cluster", "n1=h:1,n1=h:2"}, {}, {"--cluster", "twice"}},
      {{"--cluster", "n1=h:1,n2=h:1"}, {}, {"--cluster", "h:1"}},
      {{"--cluster", "n1=h:1,"}, {}, {"--cluster"}},
      {{"--config", unknown}, {}, {unknown, "nmae"}},
      {{"--config", broken}, {}, {broken, "line 2"}},
      {{"--config", typed}, {}, {typed, "name"}},
      {{"--config", missing}, {}, {missing, "does not exist"}},
      {{"--config", loop}, {}, {loop, "cannot be read: Too many levels of symbolic links"}},
      {{"--config", scratch.path().string()}, {}, {scratch.path().string(), "Is a directory"}},
  };
  for (const Case& one : cases) {
    const auto parsed = parse(one.arguments, one.variables);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().code == Errc::kInvalidArgument);
    CHECK(parsed.error().message.find('\n') == std::string::npos);
    for (const std::string& name : one.named) CHECK_THAT(parsed.error().message, Catch::Contains(name));
  }
}

TEST_CASE("an options file can be saved as UTF-16") {
  std::string content = "\xFF\xFE";
  for (const char letter : std::string("data-dir = 'saved'\r\n")) content += {letter, '\0'};
  const Scratch scratch;
  const auto parsed = parse({"--config", scratch.write("utf16.toml", content)});
  REQUIRE(parsed);
  CHECK(parsed->options.data_dir == "saved");
}

TEST_CASE("an empty options file says nothing") {
  const Scratch scratch;
  const auto parsed = parse({"--config", scratch.write("empty.toml", "")});
  REQUIRE(parsed);
  CHECK(parsed->options.listen == Options().listen);
}

TEST_CASE("the format in which a failed start is reported is found beside options that are wrong") {
  const Scratch scratch;
  const std::string file = scratch.write("options.toml", "nmae = \"n1\"\nlog_format = \"json\"\n");
  const auto found = [](const std::vector<std::string>& arguments,
                        const std::map<std::string, std::string>& variables = {}) {
    return find_log_format(arguments, [&](const std::string& name) -> std::optional<std::string> {
      const auto variable = variables.find(name);
      return variable == variables.end() ? std::nullopt : std::optional(variable->second);
    });
  };
  CHECK(found({"--colour"}) == LogFormat::kText);
  CHECK(found({"--colour", "--log-format", "json"}) == LogFormat::kJson);
  CHECK(found({"--log-format=json", "--listen"}) == LogFormat::kJson);
  CHECK(found({"--log-format", "json", "--log-format", "text"}) == LogFormat::kText);
  CHECK(found({"--log-format"}) == LogFormat::kText);
  CHECK(found({"--config", file}) == LogFormat::kJson);
  CHECK(found({}, {{"HOLDFAST_CONFIG", file}}) == LogFormat::kJson);
  CHECK(found({"--config", file}, {{"HOLDFAST_LOG_FORMAT", "text"}}) == LogFormat::kText);
}

TEST_CASE("durations have a unit") {
  CHECK(server::parse_duration("1500ms") == milliseconds(1500));
  CHECK(server::parse_duration("10s") == milliseconds(10'000));
  CHECK(server::parse_duration("2m") == milliseconds(120'000));
  CHECK(server::parse_duration("1h") == milliseconds(3'600'000));
  CHECK(server::parse_duration("7d") == milliseconds(604'800'000));
  CHECK(server::parse_duration("1.1s") == milliseconds(1100));
  CHECK(server::parse_duration("0.25h0.001000000000000000000s") == milliseconds(900'001));
  for (const char* wrong : {"", "10", "s", "-1s", "-0.5s", "0.5ms", "1.0005s", ".5s", "1.s", "1.5", "1,5s",
                            "10 s", "10S", "99999999999s"})
    CHECK_FALSE(server::parse_duration(wrong));
}

TEST_CASE("sizes are bytes, or a number with a decimal or binary unit") {
  CHECK(parse_size("0") == 0);
  CHECK(parse_size("100B") == 100);
  CHECK(parse_size("64KiB") == 65'536);
  CHECK(parse_size("512MiB") == 512u << 20);
  CHECK(parse_size("1GiB") == 1u << 30);
  CHECK(parse_size("10GB") == 10'000'000'000);
  for (const char* gibibyte : {"1Gi", "1 GiB", "1gib", "1073741824", "1024Mi"})
    CHECK(parse_size(gibibyte) == 1u << 30);
  CHECK(parse_size("512M") == 512'000'000);
  CHECK(parse_size("1.5GiB") == 3u << 29);
  CHECK(parse_size("1.1GB") == 1'100'000'000);
  for (const char* wrong :
       {"", "GiB", "-1GiB", "1.5", "1,5GiB", "1.2.3G", "1e9", "0.0001k", "1iB", "99999999TiB"})
    CHECK_FALSE(parse_size(wrong));
}

TEST_CASE("the history has no limits of its own unless they are given, and may have none") {
  const Options given_none = parse({})->options;
  CHECK_FALSE(given_none.history.age);
  CHECK_FALSE(given_none.history.bytes);
  const Options unlimited = parse({"--history-age", "0", "--history-size", "0"})->options;
  CHECK(unlimited.history.age == milliseconds(0));
  CHECK(unlimited.history.bytes == 0);
}

TEST_CASE("a member that is restored or forced to go on alone may keep its other options") {
  CHECK(parse({"--restore", "F", "--cluster", "n1=h:1,n2=h:2"}));
  CHECK(parse({"--force-new-cluster", "--restore", "F", "--cluster", "n1=h:1,n2=h:2"}));
  CHECK(parse({"--force-new-cluster", "--join", "h:1"}));
}

TEST_CASE("every address option names an unsupported scheme and the accepted forms") {
  int checked = 0;
  for (const OptionValue& option : option_values()) {
    if (option.placeholder.find("HOST:PORT") == std::string::npos) continue;
    INFO(option.name);
    const std::string member = option.placeholder.starts_with("NAME=") ? "n1=" : "";
    const auto parsed = parse({"--" + option.name, member + "ftp://127.0.0.1:1"});
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().message ==
          "--" + option.name +
              ": endpoint \"ftp://127.0.0.1:1\" has the unsupported scheme \"ftp\"; use HOST:PORT or "
              "http://HOST:PORT, for example 127.0.0.1:2379");
    ++checked;
  }
  CHECK(checked >= 8);
}

TEST_CASE("the help is at most 100 columns wide and has no trailing spaces") {
  std::istringstream help(parse({"--help"})->print);
  for (std::string line; std::getline(help, line);) {
    INFO(line);
    CHECK(line.size() <= 100);
    CHECK_FALSE(line.ends_with(' '));
  }
}

TEST_CASE("the help lists every option in its group, with its complete description") {
  const std::string help = parse({"--help"})->print;
  const auto words_of_section = [&](const std::string& title) {
    const std::size_t begin = help.find("\n\n" + title + ":\n");
    REQUIRE(begin != std::string::npos);
    std::istringstream section(help.substr(begin, help.find("\n\n", begin + 2) - begin));
    std::string words;
    for (std::string word; section >> word;) words += " " + word;
    return words;
  };
  for (const OptionGroup& group : option_groups()) {
    CHECK_THAT(group.title, Catch::Matches("\\w+"));
    for (const OptionValue& option : group.options) {
      const std::string value = option.placeholder.empty() ? "" : option.placeholder + " ";
      const char* const separator = option.placeholder == kOptionalName ? "" : " ";
      CHECK_THAT(words_of_section(group.title),
                 Catch::Contains(" --" + option.name + separator + value + option.help));
    }
  }
  CHECK_THAT(words_of_section("Options"), Catch::Contains("--config FILE") && Catch::Contains("--version"));
}

TEST_CASE("the help starts with the examples and the common options") {
  const std::string help = parse({"--help"})->print;
  const std::string first = help.substr(0, help.find("\n\nOptions:\n"));
  CHECK_THAT(first, Catch::Contains("[OPTIONS]\n\nExamples:\n  $ holdfastd\n"));
  CHECK(std::ranges::count(first, '\n') < 40);
  for (const char* name :
       {"name", "data-dir", "listen", "advertise", "peer-listen", "cluster", "join", "certs"})
    CHECK_THAT(first, Catch::Contains(std::string("\n  --") + name + " "));
}

TEST_CASE("a flag of etcd is rejected with its counterpart and with the command that accepts it") {
  const auto message = [](std::vector<std::string> arguments) {
    const auto parsed = parse(std::move(arguments));
    REQUIRE_FALSE(parsed);
    return parsed.error().message;
  };
  const auto names_etcd_mode = Catch::Contains("run \"holdfastd etcd\"");
  for (const char* flag : {"--initial-cluster", "-initial-cluster", "--initial-cluster=a=http://a:2380"})
    CHECK_THAT(message({"--name", "a", flag, "a=http://a:2380"}),
               Catch::Contains("use --cluster,") && names_etcd_mode);
  CHECK_THAT(message({"--experimental-watch-progress-notify-interval=5s"}),
             Catch::Contains("use --watch-progress-interval,"));
  for (const char* flag :
       {"--initial-cluster-state=new", "--snapshot-count=1", "--wal-dir=w", "--config-file=f"})
    CHECK_THAT(message({flag}), names_etcd_mode && !Catch::Contains("use --"));
  CHECK_THAT(message({"--data_dir=d"}), Catch::EndsWith("did you mean --data-dir?"));
  CHECK_THAT(unknown_option("initial_cluster", ""), Catch::Contains("use cluster,"));
}

TEST_CASE("a misspelled variable is matched with the variable of an option") {
  for (const char* typed : {"HOLDFAST_DATADIR", "HOLDFAST_DATA-DIR", "HOLDFAST_DATA_DIRS",
                            "HOLDFAST_DAAT_DIR", "holdfast_data_dir"})
    CHECK(intended_variable(typed).value_or(typed) == "HOLDFAST_DATA_DIR");
  CHECK(intended_variable("HOLDFAST_CONFG").value_or("") == "HOLDFAST_CONFIG");
  for (const OptionValue& option : option_values()) CHECK_FALSE(intended_variable(variable_of(option.name)));
}

TEST_CASE("the variables of Kubernetes and of scripts are not taken for misspellings") {
  for (const char* service : {"", "PEER_", "PEERS_", "CLUSTER_", "DNS_", "DISCOVERY_"}) {
    for (const char* suffix : {"SERVICE_HOST", "SERVICE_PORT", "SERVICE_PORT_CLIENT", "PORT", "PORT_7400_TCP",
                               "PORT_7400_TCP_ADDR"}) {
      const std::string name = std::string("HOLDFAST_") + service + suffix;
      INFO(name);
      CHECK_FALSE(intended_variable(name));
    }
  }
  for (const char* name :
       {"HOLDFAST_NAMESPACE", "HOLDFAST_CLUSTER_NAME", "HOLDFAST_", "HOLDFAST", "DATADIR"}) {
    INFO(name);
    CHECK_FALSE(intended_variable(name));
  }
}

TEST_CASE("the variables of the command and the SDKs are not taken for misspellings") {
  std::istringstream names(
      "ADDRESS BIN CA CANDIDATE CLI_CONFIG CRL ELECTIONS ENDPOINTS FILE HOST INSTANCE LEASE LOCK "
      "NO_DISCOVERY OUTER_LEASES PASSWORD_FILE SERVICE TIMEOUT TOKEN TOKEN_FILE URL USER WATCH_EVENT_TYPE "
      "WATCH_KEY WATCH_REVISION WATCH_VALUE");
  for (std::string name; names >> name;) {
    INFO(name);
    CHECK_FALSE(intended_variable("HOLDFAST_" + name));
  }
}

TEST_CASE("the examples in the help are valid options") {
  const std::string prompt = "  $ holdfastd";
  std::istringstream help(parse({"--help"})->print);
  int checked = 0;
  for (std::string line; std::getline(help, line);) {
    if (!line.starts_with(prompt) || line.find("--config") != std::string::npos) continue;
    std::istringstream words(line.substr(prompt.size()));
    std::vector<std::string> arguments;
    for (std::string word; words >> word;) arguments.push_back(word);
    INFO(line);
    CHECK(parse(arguments));
    ++checked;
  }
  CHECK(checked >= 3);
}

TEST_CASE("help and version are answers, not options") {
  for (const char* asked : {"--help", "-h", "--version"}) {
    const auto parsed = parse({asked});
    REQUIRE(parsed);
    CHECK_THAT(parsed->print, Catch::Contains("holdfastd"));
  }
}

}  // namespace holdfast::server
