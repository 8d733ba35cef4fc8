/// orders ID PORT: serves requests, follows its settings, and ships orders while it leads. See README.md.
#include <err.h>
#include <netinet/in.h>
#include <unistd.h>
#include <csignal>
#include <future>
#include <iostream>

#include "holdfast/client.h"

using namespace holdfast::client;
using namespace std::chrono_literals;

Result<milliseconds> read_pause(const SettingsSnapshot& settings) {
  if (const auto pause = settings.get_duration("orders/pause", 100ms); pause > 0ms) return pause;
  return tl::unexpected(Error{Errc::kInvalidArgument, "orders/pause must be greater than 0"});
}

void serve(int listener, const std::string& line) {
  for (int peer = 0; (peer = accept(listener, nullptr, nullptr)) >= 0; close(peer))
    send(peer, line.data(), line.size(), MSG_NOSIGNAL);
}

int main(int argc, char** argv) {
  const int port = argc == 3 ? std::atoi(argv[2]) : 0;
  if (port < 1 || port > 65535) errx(1, "usage: orders ID PORT");
  const std::string id = argv[1];
  const int listener = socket(AF_INET, SOCK_STREAM, 0), reuse = 1;
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse);
  sockaddr_in local{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  if (bind(listener, reinterpret_cast<sockaddr*>(&local), sizeof local) || listen(listener, SOMAXCONN))
    err(1, "cannot listen on port %d", port);
  const auto server = std::async(std::launch::async, serve, listener, id + "\n");
  static std::atomic<bool> terminated;
  std::signal(SIGTERM, [](int) { terminated = true; });

  Client client(*options_from_environment());  // on an error, * prints it and ends the program
  const auto pause = *client.follow("orders/", read_pause);
  auto registration = *client.register_instance("orders", {id, "127.0.0.1", ntohs(local.sin_port)});
  std::cout << id + " is ready\n" << std::flush;

  const auto ship = [&](Leadership& leadership, const std::stop_token& stop) {
    const std::string token = std::to_string(leadership.token());
    do {
      leadership.transact({.then = {PutStep{"shipped", token}}}).value();
      std::cout << id + " ships an order with token " + token + "\n" << std::flush;
    } while (!wait_for_stop(stop, *pause.value()));
    return Result<void>();
  };
  const auto led = client.lead("shipping", id, ship, {.ttl = 2s, .stop_flag = &terminated});
  if (const auto drained = registration.drain(3s); !drained) warnx("%s", drained.error().message.c_str());
  if (!terminated) errx(1, "%s", led.error().message.c_str());
  shutdown(listener, SHUT_RD);  // ends serve()
}
