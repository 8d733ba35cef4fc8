/// A log agent: it runs on every machine and collects the log files that its configuration names. To change
/// what a machine collects, somewhere on the network somebody says
///
///     holdfast put /logagent/10.0.0.7/collect '[{"path": "/var/log/app.log", "topic": "app"}]'
///
/// and the agent at 10.0.0.7 follows at once. What it collects comes out as JSON lines, {"topic", "path",
/// "line"}; a real one would send them to a message queue. It is listed by `holdfast resolve log-agent` for
/// as long as it lives. The key /logagent/IP/interval sets how often the agent reads the files.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>

#include "examples/log_agent/collect_list.h"
#include "examples/log_agent/tail.h"
#include "holdfast/client.h"

namespace log_agent {

namespace client = holdfast::client;

/// How often the files are read. A signal is noticed only between reads, which limits the interval.
constexpr client::milliseconds kDefaultInterval{100};
constexpr client::milliseconds kMinInterval{10};
constexpr client::milliseconds kMaxInterval{5000};

// Atomic: a signal may find any thread, the client's own too.
std::atomic<bool> stop_asked = false;

/// On one line, whatever a configuration has in its paths.
void say(std::string message) {
  const auto is_control = [](char letter) { return static_cast<unsigned char>(letter) < 0x20; };
  std::replace_if(message.begin(), message.end(), is_control, '?');
  std::cerr << "log_agent: " << message << std::endl;
}

void print(const Collected& collected, std::string_view line) {
  const nlohmann::ordered_json json = {{"topic", collected.topic}, {"path", collected.path}, {"line", line}};
  // Logs hold any bytes; what is not UTF-8 is replaced. Flushed at once: the reader follows, too.
  std::cout << json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) << std::endl;
}

/// The files being collected, as the newest good configuration has them.
class Collection {
 public:
  /// Starts and stops tails so that they are those of the document. A malformed document changes nothing: a
  /// slip in the configuration must not stop the collecting.
  void configure(const std::optional<std::string>& document) {
    const auto wanted = parse_collect_list(document.value_or("[]"));
    if (!wanted) {
      say("ignoring the malformed configuration: " + wanted.error());
      return;
    }
    std::map<Collected, Tail> next;
    for (const Collected& collected : *wanted) {
      auto running = tails_.extract(collected);
      if (running.empty()) {
        say("start " + collected.path + " (topic " + collected.topic + ")");
        next.emplace(collected, Tail(collected.path));
      } else {
        next.insert(std::move(running));
      }
    }
    for (const auto& [collected, tail] : tails_)
      say("stop " + collected.path + " (topic " + collected.topic + ")");
    tails_ = std::move(next);
  }

  void collect() {
    const auto now = std::chrono::steady_clock::now();
    for (auto& [collected, tail] : tails_) {
      tail.collect(now, [&file = collected](std::string_view line) { print(file, line); });
    }
  }

 private:
  std::map<Collected, Tail> tails_;
};

/// The address from which this machine reaches the service: the one under which the service's other users
/// reach it.
client::Result<std::string> own_address(client::Client& client) {
  auto address = client.who_am_i();
  if (address) address->resize(address->rfind(':'));
  return address;
}

int run(client::Client& client, const std::string& ip) {
  client::Instance self;
  self.id = ip;
  self.address = ip;
  const auto registration = client.register_instance("log-agent", self);
  if (!registration) {
    say("cannot register: " + registration.error().message);
    return 1;
  }
  const std::string prefix = "/logagent/" + ip + "/";
  const auto settings =
      client.follow(prefix, {.on_error = [](const client::Error& error) { say(error.message); }});
  if (!settings) {
    say(settings.error().message);
    return 1;
  }
  say("following " + prefix + "collect");
  client::SettingsSnapshot current = settings->snapshot();
  std::optional<std::string> list = current.find(prefix + "collect");
  Collection collection;
  collection.configure(list);
  while (!stop_asked) {
    collection.collect();
    // During an outage the snapshot stays the same, so the agent keeps collecting the same files.
    const auto interval = current.get_duration(prefix + "interval", kDefaultInterval);
    current = settings->wait_for_change(current, std::clamp(interval, kMinInterval, kMaxInterval));
    const auto previous = std::exchange(list, current.find(prefix + "collect"));
    if (list == previous) continue;
    say("the list was: " + describe_list(previous) + "; it is now: " + describe_list(list));
    collection.configure(list);
  }
  return 0;  // the registration's destructor deregisters
}

}  // namespace log_agent

int main(int argc, char** argv) {
  CLI::App app("Collects the log files listed in the key /logagent/IP/collect.", "log_agent");
  auto options = holdfast::client::options_from_environment();
  if (!options) {
    log_agent::say(options.error().message);
    return 1;
  }
  std::string ip;
  app.add_option("--endpoints", options->endpoints, "Members of the cluster: HOST:PORT,...")->delimiter(',');
  app.add_option("--ip", ip, "This machine's address (default: the address it uses to reach the cluster)");
  CLI11_PARSE(app, argc, argv);

  const auto ask_to_stop = [](int) { log_agent::stop_asked = true; };
  std::signal(SIGINT, ask_to_stop);
  std::signal(SIGTERM, ask_to_stop);

  holdfast::client::Client client(*options);
  if (ip.empty()) {
    const auto address = log_agent::own_address(client);
    if (!address) {
      log_agent::say("cannot determine this machine's address: " + address.error().message);
      return 1;
    }
    ip = *address;
  }
  return log_agent::run(client, ip);
}
