/// orders ID PORT: registers itself, follows its settings, and takes turns at shipping orders. See README.md.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

#include "holdfast/client.h"

using namespace holdfast::client;
using namespace std::chrono_literals;

void print(const std::string& line) { std::cout << line + "\n" << std::flush; }

int report(const Error& error) {
  std::cerr << error.message + "\n";
  return 1;
}

Result<void> ship_batch(const std::string& id, Lock& lock, const SettingsSnapshot& settings) {
  const std::int64_t batch = settings.get_int("orders/batch", 3);
  const std::string token = std::to_string(lock.token());
  for (std::int64_t order = 1; order <= batch && lock.is_safe(); ++order) {
    print(id + " ships order " + std::to_string(order) + " of " + std::to_string(batch) + " with token " +
          token);
    lock.wait_lost(settings.get_duration("orders/pause", 100ms));
  }
  return lock.transact({.then = {PutStep{"shipped", token}}}).and_then([&](auto&&) {
    return lock.release();
  });
}

int main(int argc, char** argv) {
  const int port = argc == 3 ? std::atoi(argv[2]) : 0;
  if (port < 1 || port > 65535) return report({Errc::kInvalidArgument, "usage: orders ID PORT"});
  const std::string id = argv[1];
  const auto options = options_from_environment();
  if (!options) return report(options.error());
  Client client(*options);

  const auto registration =
      client.register_instance("orders", {id, "127.0.0.1", static_cast<std::uint16_t>(port)});
  if (!registration) return report(registration.error());
  const auto settings = client.follow("orders/");
  if (!settings) return report(settings.error());
  print(id + " is ready");

  while (true) {
    if (auto lock = client.lock("shipping", {.ttl = 2s})) {
      if (const auto shipped = ship_batch(id, *lock, settings->snapshot()); !shipped) report(shipped.error());
    } else {
      report(lock.error());
      settings->wait_for_change(settings->snapshot(), 1s);  // pauses before the next attempt
    }
  }
}
