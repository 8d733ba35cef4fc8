#include "server/options/option_values.h"

#include <charconv>
#include <cstring>
#include <set>
#include <string_view>
#include <utility>

#include "base/member_name.h"
#include "base/read_file.h"
#include "base/text.h"
#include "rpc/dns/rate_limit.h"
#include "rpc/dns/zone.h"
#include "server/listening.h"
#include "server/options/tls_options.h"

namespace holdfast::server {

namespace {

using Applied = Result<void>;

// Shorter than this, a busy machine's scheduling alone looks like silence.
constexpr milliseconds kLeast{10};
// Thousands of watches may want it so often.
constexpr milliseconds kLeastWatchProgress{100};
// More than any disk holds.
constexpr std::uint64_t kMostBytes = std::uint64_t{1} << 60;

Applied apply_endpoint(const std::string& text, Endpoint& out) {
  auto endpoint = parse_pasted_endpoint(text);
  if (!endpoint) return fail(endpoint.error());
  out = *std::move(endpoint);
  return {};
}

Applied apply_endpoints(const std::string& text, std::vector<Endpoint>& out) {
  auto endpoints = parse_endpoints(text);
  if (!endpoints) return fail(endpoints.error());
  out = *std::move(endpoints);
  return {};
}

Applied apply_advertised(const std::string& text, std::optional<Endpoint>& out) {
  if (auto applied = apply_endpoint(text, out.emplace()); !applied) return applied;
  if (out->port == 0) return fail(Errc::kInvalidArgument, "port 0 is no address that others can reach");
  if (out->is_wildcard()) {
    return fail(Errc::kInvalidArgument,
                text +
                    " stands for every address of this machine; write one that others "
                    "can reach, for example n1.example:" +
                    std::to_string(out->port));
  }
  return {};
}

Applied apply_duration(const std::string& text, milliseconds least, milliseconds& out) {
  const auto duration = parse_duration(text);
  if (!duration) return fail(duration.error());
  if (*duration < least) {
    return fail(Errc::kInvalidArgument,
                text + " is too short; at least " + std::to_string(least.count()) + "ms");
  }
  out = *duration;
  return {};
}

Applied apply_watch_progress(const std::string& text, Options& options) {
  milliseconds interval{0};
  Applied applied = apply_duration(text, kLeastWatchProgress, interval);
  if (applied) options.requests.watch_progress = interval;
  return applied;
}

/// "0" stands for none.
Applied apply_slow(const std::string& text, Options& options) {
  if (text == "0") return options.slow = milliseconds(0), Applied();
  return apply_duration(text, milliseconds(1), options.slow);
}

Applied apply_count(const std::string& text, std::size_t& out) {
  std::size_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size() || number == 0) {
    return fail(Errc::kInvalidArgument, "\"" + text + "\" must be a positive integer");
  }
  out = number;
  return {};
}

/// "0" stands for no limit.
Applied apply_history_age(const std::string& text, Options& options) {
  if (text == "0") return options.history.age = milliseconds(0), Applied();
  const auto age = parse_duration(text);
  if (!age) return fail(age.error());
  options.history.age = *age;
  return {};
}

Applied apply_history_size(const std::string& text, Options& options) {
  const auto size = parse_size(text);
  if (!size) return fail(size.error());
  options.history.bytes = *size;
  return {};
}

Applied apply_restore(const std::string& text, Options& options) {
  if (text.empty()) return fail(Errc::kInvalidArgument, "the backup file has no name");
  options.restore = text;
  return {};
}

Applied apply_request_bytes(const std::string& text, Options& options) {
  const auto size = parse_size(text);
  if (!size) return fail(size.error());
  if (*size == 0 || *size > limits::kMostRequestBytes) {
    return fail(Errc::kInvalidArgument, "\"" + text + "\" must be between 1B and " +
                                            std::to_string(limits::kMostRequestBytes / limits::kMiB) + "MiB");
  }
  options.requests.bytes = *size;
  return {};
}

Applied apply_transaction_operations(const std::string& text, Options& options) {
  if (auto counted = apply_count(text, options.requests.operations); !counted) return counted;
  if (options.requests.operations <= limits::kMostTransactionOperations) return {};
  return fail(Errc::kInvalidArgument,
              "\"" + text + "\" must be at most " + std::to_string(limits::kMostTransactionOperations));
}

Applied apply_level(const std::string& text, LogLevel& out) {
  if (text == "debug") return out = LogLevel::kDebug, Applied();
  if (text == "info") return out = LogLevel::kInfo, Applied();
  if (text == "warn") return out = LogLevel::kWarn, Applied();
  if (text == "error") return out = LogLevel::kError, Applied();
  return fail(Errc::kInvalidArgument, "\"" + text + "\" is no level; write debug, info, warn or error");
}

Applied apply_format(const std::string& text, LogFormat& out) {
  if (text == "text") return out = LogFormat::kText, Applied();
  if (text == "json") return out = LogFormat::kJson, Applied();
  return fail(Errc::kInvalidArgument, "\"" + text + "\" is no format; write text or json");
}

Applied apply_name(const std::string& text, Options& options) {
  if (auto good = check_member_name(text); !good) return good;
  options.name = text;
  return {};
}

Applied apply_data_dir(const std::string& text, Options& options) {
  if (text.empty()) return fail(Errc::kInvalidArgument, "the data directory has no name");
  options.data_dir = text;
  return {};
}

Applied apply_cluster(const std::string& text, Options& options) {
  auto cluster = parse_cluster(text);
  if (!cluster) return fail(cluster.error());
  options.cluster = *std::move(cluster);
  return {};
}

Applied apply_allowed_hosts(const std::string& text, Options& options) {
  options.allow_host = split_list(text);
  for (const std::string& name : options.allow_host) {
    if (name.empty() || name.find_first_of("*/: ") != std::string::npos) {
      return fail(Errc::kInvalidArgument, "\"" + name +
                                              "\" is no host name; write names without scheme and port, for "
                                              "example holdfast.example,n1.example");
    }
  }
  return {};
}

Applied apply_peer_secret_file(const std::string& path, Options& options) {
  constexpr std::size_t kLeastBytes = 32;
  const auto bytes = read_file(path, limits::kKiB);
  if (!bytes) return fail(Errc::kInvalidArgument, path + " cannot be read: " + std::strerror(bytes.error()));
  // A text means the same with a line end or a byte order mark.
  std::string_view secret = *bytes;
  if (is_utf8(secret)) secret = trimmed(secret.substr(secret.starts_with("\xEF\xBB\xBF") ? 3 : 0));
  if (secret.size() < kLeastBytes || secret.size() > limits::kKiB) {
    return fail(Errc::kInvalidArgument,
                path + " must have 32 to 1024 random bytes: head -c 32 /dev/urandom >" + path);
  }
  options.peer_secret = secret;
  return {};
}

Applied apply_peer_secret(const std::string& text, Options& options) {
  if (text != "optional" && text != "required")
    return fail(Errc::kInvalidArgument,
                "write optional or required; the secret itself is in --peer-secret-file");
  if (options.peer_secret.empty()) return fail(Errc::kInvalidArgument, "it needs --peer-secret-file");
  options.is_peer_secret_optional = text == "optional";
  return {};
}

Applied apply_dns_domain(const std::string& text, Options& options) {
  constexpr std::size_t kLongest = rpc::dns::Zone::kMaxDomainBytes;
  if (text.size() > kLongest || !rpc::dns::parse_host_name(text)) {
    return fail(Errc::kInvalidArgument, "\"" + text + "\" is no domain; write at most " +
                                            std::to_string(kLongest) +
                                            " letters, digits and - with dots between, at most 63 from dot "
                                            "to dot, for example consul or sd.example.com");
  }
  options.dns.domain = text;
  return {};
}

/// "0" stands for no limit.
Applied apply_dns_rate(const std::string& text, Options& options) {
  constexpr std::size_t kMost = rpc::dns::RateLimit::kMaxRate;
  if (text == "0") return options.dns.rate = 0, Applied();
  if (apply_count(text, options.dns.rate) && options.dns.rate <= kMost) return {};
  return fail(Errc::kInvalidArgument,
              "\"" + text + "\" must be between 1 and " + std::to_string(kMost) + ", or 0 for no limit");
}

std::vector<OptionValue> options_of_member() {
  return {
      {"name", "NAME", "Name of this member [n1]", apply_name},
      {"data-dir", "DIR", "Where it keeps its log and state [./holdfast-data]", apply_data_dir},
      {"listen", "HOST:PORT,...", "Where clients are accepted [127.0.0.1:2379]",
       [](const std::string& text, Options& options) { return apply_endpoints(text, options.listen); }},
      {"pages-listen", "HOST:PORT,...",
       "Where health and metrics alone are served, in plaintext and without a certificate: for probes "
       "[nowhere]",
       [](const std::string& text, Options& options) { return apply_endpoints(text, options.pages_listen); }},
      {"peer-listen", "HOST:PORT", "Where other members are accepted [127.0.0.1:2380]",
       [](const std::string& text, Options& options) { return apply_endpoint(text, options.peer_listen); }},
      {"advertise", "HOST:PORT",
       "Where clients reach it [the first address of --listen that is not loopback]",
       [](const std::string& text, Options& options) { return apply_advertised(text, options.advertise); }},
      {"peer-advertise", "HOST:PORT", "Where other members reach it [its entry in --cluster]",
       [](const std::string& text, Options& options) {
         return apply_advertised(text, options.peer_advertise);
       }},
      {"peer-secret-file", "FILE",
       "32 random bytes, the same on all members, by which they know each other without TLS",
       apply_peer_secret_file},
      {"peer-secret", "MODE", "required, or optional while a cluster moves to the secret [required]",
       apply_peer_secret},
      {"allow-host", "NAME,...",
       "Names by which web pages may call this member on a loopback address, for example that of a proxy in "
       "front of it [localhost and that of --advertise]",
       apply_allowed_hosts},
      {"cluster", "NAME=HOST:PORT,...",
       "All members with their peer addresses, this one too. The first boot founds the cluster with them; "
       "later boots look for members there that have moved [itself]",
       apply_cluster},
      {"cluster-token", "TOKEN", "Tells this cluster from others; the same on all members [holdfast]",
       [](const std::string& text, Options& options) { return options.cluster_token = text, Applied(); }},
      {"join", "HOST:PORT,...",
       "Come into the running cluster whose clients use these; first: holdfast member add. At the first boot "
       "only",
       [](const std::string& text, Options& options) { return apply_endpoints(text, options.join); }},
      {"rejoin", "",
       "With --join, for a member that was removed and added again: sets its old data directory aside",
       [](const std::string& text, Options& options) { return apply_switch(text, options.rejoin); }},
      {"accept-older-copy", "",
       "Take part although the data directory is an older copy of itself; for one start, when the others "
       "cannot go on without it: what only newer data had is lost",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.accept_older_copy);
       }},
      {"hold-feature-level", "",
       "Keep the way back to the version before: the cluster's feature level does not rise while any member "
       "is started so",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.hold_feature_level);
       }},
  };
}

std::vector<OptionValue> options_of_dns() {
  return {
      {"dns-listen", "HOST:PORT,...",
       "Where services are served by DNS, over UDP and TCP, unencrypted and to everybody; for example "
       "127.0.0.1:8600 [nowhere]",
       [](const std::string& text, Options& options) { return apply_endpoints(text, options.dns.listen); }},
      {"dns-domain", "DOMAIN", "The names are SERVICE.service.DOMAIN [holdfast]", apply_dns_domain},
      {"dns-user", "USER",
       "With users enabled, DNS shows the services that this one may read [none: DNS refuses]",
       [](const std::string& text, Options& options) { return options.dns.user = text, Applied(); }},
      {"dns-rate", "NUMBER",
       "Queries a second from one address over UDP; further ones are sent to TCP; 0: without limit [1000]",
       apply_dns_rate},
  };
}

std::vector<OptionValue> options_of_data() {
  return {
      {"history-age", "DURATION",
       "For so long changes of the configuration can be watched from; 0: without limit [7d]",
       apply_history_age},
      {"history-size", "SIZE",
       "Of so many bytes of changes at most, for example 512MiB; 0: without limit. Clusters of the first "
       "release keep all until this or --history-age is given [1GiB]",
       apply_history_size},
      {"vacuum", "", "Make the files as small as what they hold before it starts",
       [](const std::string& text, Options& options) { return apply_switch(text, options.vacuum); }},
      {"restore", "FILE",
       "Found the cluster with this backup, the same on all its members; first: holdfast snapshot save. At "
       "the first boot only",
       apply_restore},
      {"force-new-cluster", "",
       "Found a new cluster with this member's data alone, when most members are lost for good: what only "
       "they had is lost",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.force_new_cluster);
       }},
  };
}

std::vector<OptionValue> options_of_process() {
  return {
      {"election-timeout", "DURATION", "Without a leader for so long, it calls an election [800ms]",
       [](const std::string& text, Options& options) {
         Applied applied = apply_duration(text, 2 * kLeast, options.election_timeout);
         options.requests.leader_patience = 3 * options.election_timeout;
         return applied;
       }},
      {"heartbeat-interval", "DURATION", "How often a leader shows itself [100ms]",
       [](const std::string& text, Options& options) {
         return apply_duration(text, kLeast, options.heartbeat_interval);
       }},
      {"max-connections", "NUMBER",
       "Of clients at a time; fewer if the system gives fewer descriptors [10000]",
       [](const std::string& text, Options& options) { return apply_count(text, options.max_connections); }},
      {"max-request-bytes", "SIZE",
       "Of the keys and values in one write, at most 12MiB; the same on all members [1536KiB]",
       apply_request_bytes},
      {"max-txn-ops", "NUMBER",
       "Of the comparisons, and of the steps, in one transaction, at most 10000 [128]",
       apply_transaction_operations},
      {"watch-progress-interval", "DURATION",
       "Watches through etcd's API that ask for it are told their progress after so long without a change "
       "[10m]",
       apply_watch_progress},
      {"handshake-timeout", "DURATION",
       "Within so long a client has to say something after it connected [10s]",
       [](const std::string& text, Options& options) {
         return apply_duration(text, kLeast, options.handshake_timeout);
       }},
      {"slow", "DURATION",
       "A call that takes as long leaves a line in the log that says where its time went; 0: none does "
       "[100ms]",
       apply_slow},
      {"log-level", "LEVEL", "debug, info, warn or error [info]",
       [](const std::string& text, Options& options) { return apply_level(text, options.log_level); }},
      {"log-format", "FORMAT", "text or json [text]",
       [](const std::string& text, Options& options) { return apply_format(text, options.log_format); }},
  };
}

}  // namespace

const std::vector<OptionValue>& option_values() {
  static const std::vector<OptionValue> values = [] {
    std::vector<OptionValue> all = options_of_member();
    for (const auto& more : {options_of_tls(), options_of_dns(), options_of_data(), options_of_process()}) {
      all.insert(all.end(), more.begin(), more.end());
    }
    return all;
  }();
  return values;
}

std::string unknown_option(const std::string& typed, const std::string& dashes) {
  std::vector<std::string> names;
  for (const OptionValue& option : option_values()) names.push_back(dashes + option.name);
  const auto meant = closest(typed, names);
  return "there is no option \"" + typed + "\"" +
         (meant ? ": did you mean " + *meant + "?" : "; see holdfastd --help");
}

Result<void> apply_switch(const std::string& text, bool& out) {
  if (text == "true" || text == "1") return out = true, Applied();
  if (text == "false" || text == "0") return out = false, Applied();
  return fail(Errc::kInvalidArgument, "\"" + text + "\" is neither true nor false");
}

Result<milliseconds> parse_duration(const std::string& text) {
  if (const auto duration = holdfast::parse_duration(text)) return *duration;
  return fail(Errc::kInvalidArgument,
              "\"" + text + "\" is an invalid duration (use 500ms, 10s, 2m, 1h or 7d)");
}

Result<std::uint64_t> parse_size(const std::string& text) {
  constexpr std::pair<std::string_view, std::uint64_t> kUnits[] = {
      {"B", 1},         {"kB", 1'000},    {"MB", 1'000'000},         {"GB", 1'000'000'000}, {"KiB", 1 << 10},
      {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TB", 1'000'000'000'000}, {"TiB", 1ull << 40}};
  std::uint64_t number = 0;
  const auto [unit_begin, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  const std::string_view unit(unit_begin, static_cast<std::size_t>(text.data() + text.size() - unit_begin));
  if (error == std::errc() && number == 0 && unit.empty()) return 0;
  for (const auto& [name, bytes] : kUnits) {
    if (error == std::errc() && unit == name && number <= kMostBytes / bytes) return number * bytes;
  }
  return fail(Errc::kInvalidArgument,
              "invalid size \"" + text + "\"; write a number and a unit, for example 512MiB, 1GiB or 10GB");
}

Result<std::vector<ClusterMember>> parse_cluster(const std::string& text) {
  std::vector<ClusterMember> members;
  std::set<std::string> names;
  std::set<Endpoint> addresses;
  for (const std::string& entry : split_list(text)) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string::npos) {
      return fail(Errc::kInvalidArgument,
                  "\"" + entry + "\" is no member; write NAME=HOST:PORT, several separated by commas");
    }
    ClusterMember member{entry.substr(0, equals), {}};
    if (auto good = check_member_name(member.name); !good) return fail(good.error());
    auto peer = parse_pasted_endpoint(entry.substr(equals + 1));
    if (!peer) return fail(peer.error());
    if (peer->port == 0) return fail(Errc::kInvalidArgument, "member \"" + member.name + "\" has port 0");
    member.peer = *std::move(peer);
    if (!names.insert(member.name).second) {
      return fail(Errc::kInvalidArgument, "member \"" + member.name + "\" is named twice");
    }
    if (!addresses.insert(member.peer).second) {
      return fail(Errc::kInvalidArgument, "two members have the address " + member.peer.to_string());
    }
    members.push_back(std::move(member));
  }
  return members;
}

Result<void> check_together(const Options& options) {
  if (options.heartbeat_interval * 2 > options.election_timeout) {
    return fail(Errc::kInvalidArgument, "--heartbeat-interval " +
                                            std::to_string(options.heartbeat_interval.count()) +
                                            "ms must be at most half of --election-timeout " +
                                            std::to_string(options.election_timeout.count()) + "ms");
  }
  if (!options.join.empty() && !options.cluster.empty()) {
    return fail(Errc::kInvalidArgument,
                "--join comes into a running cluster and --cluster founds a new one; write one of them");
  }
  if (options.rejoin && options.join.empty()) {
    return fail(Errc::kInvalidArgument, "--rejoin needs --join HOST:PORT, a member of the cluster to ask");
  }
  if (!options.restore.empty() && !options.join.empty()) {
    return fail(Errc::kInvalidArgument,
                "--restore founds a new cluster and --join comes into a running one, which has its state "
                "already; write one of them");
  }
  if (options.force_new_cluster && options.rejoin) {
    return fail(Errc::kInvalidArgument,
                "--force-new-cluster goes on with this member's data and --rejoin sets it aside; write one "
                "of them");
  }
  if (auto good = check_addresses(options); !good) return good;
  return check_tls(options);
}

}  // namespace holdfast::server
