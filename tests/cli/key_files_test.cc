#include <string>

#include "cli/input_file.h"
#include "cli/keys/dotenv.h"
#include "cli/keys/json_file.h"
#include "tests/catch.h"
#include "tests/cli/results.h"
#include "tests/growth.h"

/// What export writes, import reads: every byte of it.
namespace holdfast::cli {
namespace {

using Catch::Contains;

const std::string kBytes("\x00\xff\n", 3);

client::Result<KeySet> read_json(const std::string& text) {
  return decode_text(text).and_then(parse_json_file);
}
client::Result<KeySet> read_dotenv(const std::string& text) {
  return decode_text(text).and_then(parse_dotenv);
}

TEST_CASE("a JSON file keeps every key and value") {
  const KeySet keys{
      "app/", {{"color", "blue"}, {"", ""}, {kBytes, kBytes}, {"text", "a\r\n\"\u00e9\"\u2028"}}, 19, 0xabc};
  const std::string text = to_json_file(keys);
  CHECK_THAT(
      text,
      Contains("{\"prefix\":\"app/\",\"revision\":19,\"cluster_id\":\"0000000000000abc\",\"entries\":[\n"
               "{\"key\":\"\",\"value\":\"\"},\n"));
  const KeySet read = value(read_json(text));
  CHECK(read.prefix == keys.prefix);
  CHECK(read.values == keys.values);
  CHECK(read.revision == 19);
  CHECK(read.cluster_id == 0xabc);
  const KeySet odd{kBytes, {{"a", "b"}}};
  CHECK(value(read_json(to_json_file(odd))).prefix == kBytes);
}

TEST_CASE("a JSON file keeps all 64 bits of a key's flags") {
  KeySet keys{"app/", {{"a", "1"}, {"b", "2"}}};
  keys.flags = {{"a", 0xffff'ffff'ffff'ffff}};
  const std::string text = to_json_file(keys);
  CHECK_THAT(text, Contains(R"({"key":"a","value":"1","flags":"18446744073709551615"})") &&
                       Contains(R"({"key":"b","value":"2"})"));
  CHECK(value(read_json(text)).flags == keys.flags);
  const auto read_flags = [](const std::string& flags) {
    return read_json(R"({"entries": [{"key": "a", "value": "1", "flags": )" + flags + "}]}");
  };
  CHECK(value(read_flags("18446744073709551615")).flags == keys.flags);
  for (const char* wrong :
       {"-1", "1.5", "1e19", "18446744073709551616", R"("")", R"("0x1")", "null", "[1]"}) {
    CAPTURE(wrong);
    CHECK_THAT(message(read_flags(wrong)), Contains("entry 1") && Contains("must be an integer"));
  }
}

TEST_CASE("a JSON file that people wrote is read or refused with the place") {
  CHECK(value(read_json(R"({"entries": [{"key": "a", "value": "1", "version": 3}]})")).values.at("a") == "1");
  CHECK_THAT(message(read_json("{\n\"entries\": [\n{\"key\": \"a\",}]}")), Contains("line 3"));
  CHECK_THAT(message(read_json(R"({"a": "1"})")), Contains("\"entries\""));
  CHECK_THAT(message(read_json(R"([1])")), Contains("\"entries\""));
  CHECK_THAT(message(read_json(R"({"entries": [{"key": "a", "value": "1"}, {"key": "b", "value": 12}]})")),
             Contains("entry 2") && Contains("12, but must be a quoted string"));
  CHECK_THAT(message(read_json(R"({"entries": [{"key": "a"}]})")),
             Contains("entry 1") && Contains("missing field \"value\""));
  CHECK_THAT(message(read_json(R"({"entries": [{"key": "a", "value_base64": "a"}]})")),
             Contains("not valid base64"));
  CHECK_THAT(message(read_json(R"({"entries": [{"key": "a", "value": "1"}, {"key": "a", "value": "2"}]})")),
             Contains("a appears twice"));
}

TEST_CASE("a JSON file is parsed in linear time") {
  const auto fields = [](std::size_t count) {
    std::string text = R"({"entries": [])";
    for (std::size_t i = 0; i < count; ++i) text += ",\"field" + std::to_string(i) + "\": {}";
    return [text = text + "}"] { REQUIRE(parse_json_file(text)); };
  };
  CHECK(test::growth(fields, 5000) < test::kLinearGrowth);
}

TEST_CASE("a JSON file with a deeply nested value or a huge number is rejected") {
  const std::string nested = std::string(1'000'000, '[') + std::string(1'000'000, ']');
  CHECK_THAT(message(read_json(R"({"entries": [{"key": "a", "value": )" + nested + "}]}")),
             Contains("is an array, but must be a string"));
  CHECK_THAT(message(read_json(R"({"entries": [], "revision": 1e999})")), Contains("not valid JSON"));
}

TEST_CASE("a JSON file may use every escape, comments and fields of any type") {
  const KeySet keys = value(read_json(R"(// a comment
      {"other": [1, -2.5e3, true, false, null, {"entries": {}}, []], /* another */ "revision": 7, "entries": [
        {"value": "\"\\\/\b\f\n\r\t\u0000\u00e9\uD83D\ude00", "key": "a"},
        {"key_base64": "Yg==", "value_base64": "eA==", "value": "plain"}]} // the end)"));
  CHECK(keys.revision == 7);
  CHECK(keys.values.at("a") == std::string("\"\\/\b\f\n\r\t") + '\0' + "\u00e9\U0001F600");
  CHECK(keys.values.at("b") == "plain");
}

TEST_CASE("malformed JSON is rejected") {
  for (const std::string wrong :
       {"", "[1,]", "[,1]", "[1 2]", "{\"a\" 1}", "{\"a\":1,}", "{a:1}", "tru", "-", "'a'", "\"\n\"",
        R"("\x")", R"("\u12")", R"("\ud83d")", R"("\ude00\ude00")", "/* 1", "1} 2"}) {
    CAPTURE(wrong);
    CHECK_THAT(message(read_json(R"({"entries": [], "other": )" + wrong + "}")),
               Contains("not valid JSON: line 1"));
  }
  const std::string whole = R"({"entries": [{"key": "a\u00e9\\", "value": "1"}], "other": [null, 1.5]})";
  for (std::size_t size = 0; size < whole.size(); ++size) CHECK_FALSE(parse_json_file(whole.substr(0, size)));
  CHECK_THAT(message(read_json(std::string(65, '[') + std::string(65, ']'))),
             Contains("more than 64 levels"));
}

TEST_CASE("entries are parsed in linear time in every format") {
  const auto growth_of = [](const auto& write, const auto& parse) {
    return test::growth(
        [&](std::size_t count) {
          KeySet keys{""};
          for (std::size_t i = 0; i < count; ++i)
            keys.values.emplace("K" + std::to_string(i), "it's a \"value\"");
          return [&parse, text = value(client::Result<std::string>(write(keys)))] { REQUIRE(parse(text)); };
        },
        3000);
  };
  CHECK(growth_of(to_json_file, parse_json_file) < test::kLinearGrowth);
  CHECK(growth_of(to_dotenv, parse_dotenv) < test::kLinearGrowth);
  CHECK(growth_of(to_env_file, parse_env_file) < test::kLinearGrowth);
}

TEST_CASE("dotenv keeps every text") {
  const KeySet keys{"app/",
                    {{"COLOR", "blue"},
                     {"EMPTY", ""},
                     {"MOTTO", " two words # here "},
                     {"QUOTED", "it's \"$HOME\" `ls` \\n"},
                     {"LINES", "a\nb\n"},
                     {"log-level.x_1", "\u201Cdebug\u201D"}}};
  CHECK(value(read_dotenv(value(to_dotenv(keys)))).values == keys.values);
  CHECK(value(to_dotenv({"", {{"A", "b"}, {"B", "c d"}}})) == "A=b\nB='c d'\n");
}

TEST_CASE("dotenv refuses what it cannot express, by name") {
  const auto refused = [](const std::string& key, const std::string& text) {
    return message(to_dotenv({"app/", {{"A", "1"}, {key, text}}}));
  };
  for (const char* key : {"db/host", "", "1st", "a b", "a=b"})
    CHECK_THAT(refused(key, "x"), Contains(std::string("app/") + key));
  CHECK_THAT(refused("B", kBytes), Contains("key app/B") && Contains("--format json"));
  CHECK_THAT(refused("B", "a\r\n"), Contains("key app/B"));
}

TEST_CASE("dotenv files of other programs are read") {
  const KeySet read =
      value(read_dotenv("\xEF\xBB\xBF# settings\r\n\r\nexport A=1  \r\n B = two words # "
                        "remark\r\nC=\"x\\ty\\q\" # remark\r\nD=a#b\r\nE=\r\nF='#'"));
  CHECK(read.values ==
        std::map<std::string, std::string>{
            {"A", "1"}, {"B", "two words"}, {"C", "x\ty\\q"}, {"D", "a#b"}, {"E", ""}, {"F", "#"}});
  CHECK_THAT(message(read_dotenv("A=1\nB")), Contains("line 2") && Contains("\"B\""));
  CHECK_THAT(message(read_dotenv("A=1\nA=2")), Contains("line 2") && Contains("line 1"));
  CHECK_THAT(message(read_dotenv("A='x\n\n")), Contains("line 1") && Contains("closing '"));
  CHECK(value(read_dotenv(R"(A='it'"'"'s')")).values.at("A") == "it's");
  CHECK_THAT(message(read_dotenv("A='x'y")), Contains("after the closing quote"));
  CHECK_THAT(message(read_dotenv("A=\u201Cx\u201D")), Contains("\u201C"));
}

TEST_CASE("an env-file has each value as it is") {
  const KeySet keys{
      "app/", {{"COLOR", "blue"}, {"EMPTY", ""}, {"MOTTO", " it's \"$HOME\" # here "}, {"a.b-c", "x=y"}}};
  const std::string text = value(to_env_file(keys));
  CHECK(text == "COLOR=blue\nEMPTY=\nMOTTO= it's \"$HOME\" # here \na.b-c=x=y\n");
  CHECK(value(parse_env_file(text)).values == keys.values);
  CHECK(value(parse_env_file("# remark\n\n  A=1\nB='2'")).values ==
        std::map<std::string, std::string>{{"A", "1"}, {"B", "'2'"}});
}

TEST_CASE("an env-file refuses what it cannot express, by name") {
  const auto refused = [](const std::string& key, const std::string& text) {
    return message(to_env_file({"app/", {{"A", "1"}, {key, text}}}));
  };
  for (const char* key : {"db/host", "", "1st", "a b", "a=b"})
    CHECK_THAT(refused(key, "x"), Contains(std::string("app/") + key));
  for (const std::string& text : {kBytes, std::string("a\nb"), std::string("a\r"), std::string(65'536, 'x')})
    CHECK_THAT(refused("B", text), Contains("key app/B") && Contains("--format json"));
  CHECK_THAT(message(parse_env_file("A=1\nexport B=2")), Contains("line 2"));
  CHECK_THAT(message(parse_env_file("A=1\nB")), Contains("line 2") && Contains("NAME=VALUE"));
  CHECK_THAT(message(parse_env_file("A=1\nA=2")), Contains("line 2") && Contains("line 1"));
}

}  // namespace
}  // namespace holdfast::cli
