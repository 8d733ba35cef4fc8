#include "bench/command_line.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>

#include "base/read_file.h"
#include "bench/library.h"
#include "client/cpp/link/encryption.h"

namespace holdfast::bench {
namespace {

constexpr int kWrongUsage = 2;

/// Times in seconds, as typed.
struct Seconds {
  double duration = 0.0;
  double kill_after = 2.0;
};

Duration from_seconds(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

/// The options of every operation.
void add_options(CLI::App& app, Load& load, Seconds& seconds) {
  auto* const connections = app.add_option("--connections", load.connections, "Number of connections");
  connections->check(CLI::Range(1, 10'000));
  app.add_option("--in-flight", load.in_flight, "Number of concurrent operations, across all connections")
      ->check(CLI::Range(1, 1'000'000));
  auto* const total = app.add_option("--total", load.total, "Total number of operations");
  total->check(CLI::Range(1, 1'000'000'000));
  app.add_option("--duration", seconds.duration, "Run for this many seconds instead of --total operations")
      ->check(CLI::Range(0.001, 1e6))
      ->excludes(total);
  app.add_option("--rate", load.rate,
                 "Start this many operations per second, whether or not earlier ones have completed")
      ->check(CLI::Range(0.001, 1e7));
  app.add_option("--value-size", load.value_bytes, "Size of each value in bytes")
      ->check(CLI::Range(0, 1 << 20));
  app.add_option("--key-space", load.key_space, "Number of distinct keys")
      ->check(CLI::Range(1, 1'000'000'000));
  auto* const spread = app.add_flag("--spread", load.spread,
                                    "Spread requests over all endpoints instead of using only the leader");
  app.add_option("--call-timeout", load.call_timeout, "Request timeout in milliseconds")
      ->check(CLI::Range(1, 600'000));
  app.add_option("--seed", load.seed, "Random seed for the sequence of keys");
  app.add_flag(
         "--library", load.library,
         "Use the C++ client library, with one client and one thread per concurrent operation (at most 256)")
      ->excludes(connections)
      ->excludes(spread);
}

void add_tls_options(CLI::App& app, client::TlsOptions& tls) {
  using Use = client::TlsOptions::Use;
  const std::map<std::string, Use> uses = {
      {"off", Use::kOff}, {"optional", Use::kOptional}, {"required", Use::kRequired}};
  // CLI11 2.4 ignores a variable that an option's validator rejects, so a typo would turn TLS off.
  const auto set_use = [&tls, to_number = CLI::CheckedTransformer(uses)](std::string text) {
    if (const std::string why = to_number(text); !why.empty()) throw CLI::ValidationError("--tls", why);
    tls.use = static_cast<Use>(std::stoi(text));
  };
  app.add_option_function<std::string>("--tls", set_use, "Whether to use TLS: off, optional or required")
      ->envname("HOLDFAST_TLS");
  const auto add_file = [&app](const char* name, std::string& file, const char* variable,
                               const char* description) {
    app.add_option(name, file, description)->envname(variable);
  };
  add_file("--certs", tls.certs, "HOLDFAST_CERTS", "Directory with ca.pem, cert.pem, key.pem and crl.pem");
  add_file("--ca", tls.ca, "HOLDFAST_CA", "File with the CA certificates for verifying members");
  add_file("--cert", tls.cert, "HOLDFAST_CERT", "File with the client certificate");
  add_file("--key", tls.key, "HOLDFAST_KEY", "File with the private key of the client certificate");
  add_file("--crl", tls.crl, "HOLDFAST_CRL", "File with the certificate revocation list");
  app.add_flag("--auto-tls", tls.auto_tls, "Use TLS without verifying certificates")
      ->envname("HOLDFAST_AUTO_TLS");
}

void add_credential_options(CLI::App& app, client::Credentials& credentials) {
  app.add_option("--user", credentials.user, "Log in as this user")->envname("HOLDFAST_USER");
  const auto add_file = [&app](const char* name, std::string& secret, const char* variable,
                               const char* description) {
    const auto read = [name, &secret](const std::string& path) {
      const auto found = read_secret_file(path);
      if (!found) throw CLI::ValidationError(name, found.error().message);
      secret = *found;
    };
    app.add_option_function<std::string>(name, read, description)->envname(variable);
  };
  add_file("--password-file", credentials.password, "HOLDFAST_PASSWORD_FILE",
           "File that contains the user's password");
  add_file("--token-file", credentials.token, "HOLDFAST_TOKEN_FILE",
           "File that contains an access token to use instead of a user and password");
}

CLI::App* add_operation(CLI::App& app, Load& load, Op op, const char* name, const char* description) {
  return app.add_subcommand(name, description)->callback([&load, op] { load.op = op; });
}

void add_call_operations(CLI::App& app, Load& load) {
  auto* const put = add_operation(app, load, Op::kPut, "put", "Write keys durably");
  put->add_flag("--in-order", load.in_order, "Write the keys sequentially instead of at random");
  put->add_option("--delete-percent", load.delete_percent,
                  "Percentage of requests that delete their key instead of writing it")
      ->check(CLI::Range(0, 100));
  add_operation(app, load, Op::kGet, "get", "Read keys, linearizably by default")
      ->add_flag("--serializable", load.serializable,
                 "Read the connected member's local state, which may be stale");
  add_operation(app, load, Op::kMixed, "mixed", "Read and write keys")
      ->add_option("--read-percent", load.read_percent, "Percentage of requests that are reads")
      ->check(CLI::Range(0, 100));
  add_operation(app, load, Op::kLock, "lock", "Acquire and release uncontended locks")
      ->add_option("--held", load.held, "Number of other locks to acquire before the run")
      ->check(CLI::Range(1, 10'000'000));
  add_operation(app, load, Op::kContended, "contended",
                "Acquire and release one lock that all workers compete for")
      ->add_option("--permits", load.permits, "Use the lock as a semaphore with this many holders")
      ->check(CLI::Range(1, 1'000'000));
  add_operation(app, load, Op::kLease, "lease", "Grant and revoke leases");
}

void add_lease_operations(CLI::App& app, Load& load) {
  auto* const keepalive = add_operation(app, load, Op::kKeepAlive, "keepalive",
                                        "Renew leases; each renewed lease counts as one operation");
  auto* const churn =
      add_operation(app, load, Op::kChurn, "churn", "Register and deregister service instances");
  for (CLI::App* const operation : {keepalive, churn}) {
    operation->add_option("--leases-per-call", load.leases_per_call, "Number of leases to renew per request")
        ->check(CLI::Range(1, 10'000));
  }
  auto* const instances = churn->add_option("--instances", load.instances,
                                            "Number of instances to register before the run and keep alive");
  instances->check(CLI::Range(1, 10'000'000));
  churn
      ->add_flag("--live", load.live,
                 "Only keep the instances alive; each renewed lease counts as one operation")
      ->needs(instances);
  churn->add_option("--ttl", load.ttl, "TTL of the instances' leases in milliseconds")
      ->check(CLI::Range(300, 3'600'000));
}

void add_connect(CLI::App& app, Load& load) {
  add_operation(app, load, Op::kConnect, "connect",
                "Connect (with a TLS handshake if enabled), read once and disconnect");
}

void add_watch(CLI::App& app, Load& load) {
  auto* const watch =
      add_operation(app, load, Op::kWatch, "watch",
                    "Write watched keys; each event that a watcher receives counts as one operation");
  watch->add_option("--watchers", load.watchers, "Number of watchers, across all connections")
      ->check(CLI::Range(1, 1'000'000));
  watch->add_flag("--own-prefix", load.own_prefix,
                  "Give each watcher its own prefix instead of one shared key");
  watch->add_flag("--in-step", load.in_step,
                  "Write again only after all watchers have received the previous change");
}

void add_discovery(CLI::App& app, Load& load) {
  auto* const discovery =
      add_operation(app, load, Op::kDiscovery, "discovery",
                    "Change a service and wait until all watchers have received the change");
  discovery->add_option("--instances", load.instances, "Number of instances to keep alive, 100 per service")
      ->check(CLI::Range(1, 10'000'000));
  discovery->add_option("--ttl", load.ttl, "TTL of the instances' leases in milliseconds")
      ->check(CLI::Range(300, 3'600'000));
  discovery->add_option("--watchers", load.watchers, "Number of watchers, across all connections")
      ->check(CLI::Range(1, 1'000'000));
  discovery->add_flag("--all-services", load.all_services,
                      "Watch all services instead of only the one that changes");
}

void add_fleet(CLI::App& app, Load& load) {
  auto* const fleet =
      add_operation(app, load, Op::kFleet, "fleet",
                    "Run typical service instances, and time a changed setting until all have it");
  const auto add_count = [fleet](const char* name, std::uint64_t& count, const char* description) {
    return fleet->add_option(name, count, description)->check(CLI::Range(1, 10'000'000));
  };
  add_count("--instances", load.instances, "Number of instances, across all shards")->required();
  add_count("--service-size", load.service_size, "Number of instances per service");
  add_count("--ramp", load.ramp, "Number of instances to start per second, across all shards");
  fleet->add_option("--ttl", load.ttl, "TTL of the instances' leases in milliseconds")
      ->check(CLI::Range(300, 3'600'000));
  auto* const passive =
      fleet->add_flag("--passive", load.passive,
                      "Do not change the setting, and print the status as JSON ten times per second");
  add_count("--shards", load.shards, "Number of processes that share the instances")->needs(passive);
  fleet->add_option("--shard", load.shard, "Index of this process, starting at 0");
}

void add_failover(CLI::App& app, Load& load, Seconds& seconds) {
  auto* const failover = add_operation(app, load, Op::kFailover, "failover",
                                       "Write through all members while one of them fails");
  failover
      ->add_option("--kill", load.kill_pid, "PID of the process to kill with SIGKILL, such as the leader's")
      ->check(CLI::Range(2, 1 << 30));
  failover->add_option("--kill-after", seconds.kill_after, "Seconds to wait before sending the signal")
      ->check(CLI::Range(0.0, 1e6));
  const auto add_signal = [&load, failover](const char* flag, int signal, const char* description) {
    return failover->add_flag_callback(
        flag, [&load, signal] { load.kill_signal = signal; }, description);
  };
  auto* const stop = add_signal("--stop", SIGSTOP, "Send SIGSTOP instead, and SIGCONT at the end");
  add_signal("--terminate", SIGTERM, "Send SIGTERM instead")->excludes(stop);
}

/// Defaults that depend on the operation.
void set_defaults(const CLI::App& app, Load& load) {
  const auto given = [&app](const char* option) { return app.get_option(option)->count() > 0; };
  const bool bounded = given("--total") || given("--duration");
  if (load.library && !given("--in-flight")) load.in_flight = kMaxLibraryThreads;
  if (load.op == Op::kWatch) {
    if (!given("--in-flight")) load.in_flight = 1;
    if (!bounded) load.total = 1000;
  }
  if (load.op == Op::kDiscovery && !bounded) load.total = 100;
  if (load.op == Op::kFleet && !bounded) load.total = 10;
  if (load.op == Op::kConnect) {
    if (!given("--in-flight")) load.in_flight = 8;
    if (!bounded) load.duration = std::chrono::seconds(10);
  }
  if (load.op == Op::kFailover) {
    if (!given("--in-flight")) load.in_flight = 2 * load.endpoints.size();
    if (!given("--call-timeout")) load.call_timeout = milliseconds(1000);
    if (!bounded) load.duration = std::chrono::seconds(10);
  }
  if (load.live && !bounded) load.duration = std::chrono::seconds(30);
}

/// Why the options do not fit together; empty: they do.
std::string conflict(const Load& load) {
  if (!load.credentials.user.empty() && load.credentials.password.empty() && load.credentials.token.empty())
    return "--user needs --password-file";
  if (load.live && load.duration == Duration(0)) return "churn --live requires --duration instead of --total";
  if (load.op == Op::kFleet && load.shard >= std::min(load.shards, load.instances))
    return "--shard must be less than --shards and --instances";
  if (load.library && !is_library_op(load.op))
    return "--library supports only put, get, mixed, lock and contended";
  if (load.library && load.held > 0) return "--held cannot be used with --library";
  if (load.library && load.in_flight > kMaxLibraryThreads)
    return "with --library, --in-flight must be at most " + std::to_string(kMaxLibraryThreads) +
           " because each operation needs a thread";
  return {};
}

}  // namespace

std::optional<CommandLine> read_command_line(int argc, char** argv, int& status) {
  CLI::App app("Generates load on a Holdfast cluster and measures throughput and latency.", "holdfast-bench");
  app.require_subcommand(1);
  app.fallthrough();
  CommandLine line;
  Seconds seconds;
  std::string endpoints = "127.0.0.1:2379";
  std::string output = "text";
  app.add_option("--endpoints", endpoints, "Addresses of cluster members: HOST:PORT[,...]")
      ->envname("HOLDFAST_ENDPOINTS");
  add_options(app, line.load, seconds);
  add_tls_options(app, line.load.tls);
  add_credential_options(app, line.load.credentials);
  add_call_operations(app, line.load);
  add_lease_operations(app, line.load);
  add_watch(app, line.load);
  add_discovery(app, line.load);
  add_fleet(app, line.load);
  add_connect(app, line.load);
  add_failover(app, line.load, seconds);
  app.add_option("-o,--output", output, "Output format: text or json")
      ->check(CLI::IsMember({"text", "json"}));
  app.add_option("--plot", line.plot, "Write a plot of the latencies to this SVG file");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    status = app.exit(e) == 0 ? 0 : kWrongUsage;
    return std::nullopt;
  }
  const auto refuse = [&status](const std::string& reason) {
    std::cerr << "holdfast-bench: " << reason << "\n";
    status = kWrongUsage;
    return std::nullopt;
  };
  auto parsed = parse_endpoints(endpoints);
  if (!parsed) return refuse(parsed.error().message);
  line.load.endpoints = *std::move(parsed);
  auto encryption = sdk::encryption_of(line.load.tls);
  if (!encryption) return refuse(encryption.error().message);
  line.load.encryption = *std::move(encryption);
  line.load.duration = from_seconds(seconds.duration);
  line.load.kill_after = from_seconds(seconds.kill_after);
  set_defaults(app, line.load);
  if (const std::string reason = conflict(line.load); !reason.empty()) return refuse(reason);
  line.json = output == "json";
  line.op = app.get_subcommands().front()->get_name();
  return line;
}

}  // namespace holdfast::bench
