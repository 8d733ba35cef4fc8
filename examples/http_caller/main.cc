/// Calls a service over HTTP through the resolver: one GET for each path on standard input.
///
///     echo /hello | http_caller web [CACHE_FILE]
///     200 id=web-1 tries=1 basis=health age_ms=0
///
/// A call that fails goes to another instance, and the resolver leaves the first one out for a while. Calls
/// go on while the cluster is down; with a cache file the program also starts then.
#include <netdb.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>

#include "holdfast/resolver.h"

namespace {

namespace client = holdfast::client;

constexpr int kMostTries = 3;
constexpr timeval kSilenceLimit{1, 0};

/// Returns: the answer's status; 0: there was none.
int get(const client::Instance& instance, const std::string& request) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(instance.address.c_str(), std::to_string(instance.port).c_str(), &hints, &found) != 0)
    return 0;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> address(found, freeaddrinfo);
  const int connection = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &kSilenceLimit, sizeof kSilenceLimit);
  setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &kSilenceLimit, sizeof kSilenceLimit);
  std::string answer;
  ssize_t size = -1;
  if (connect(connection, address->ai_addr, address->ai_addrlen) == 0 &&
      send(connection, request.data(), request.size(), MSG_NOSIGNAL) == std::ssize(request)) {
    std::array<char, 4096> buffer{};
    while ((size = recv(connection, buffer.data(), buffer.size(), 0)) > 0) {
      if (answer.size() < buffer.size()) answer.append(buffer.data(), static_cast<std::size_t>(size));
    }
  }
  close(connection);
  const std::size_t blank = answer.find(' ');
  return size == 0 && answer.starts_with("HTTP/") && blank != std::string::npos ? std::atoi(&answer[blank])
                                                                                : 0;
}

/// Only a request that does no harm when it runs twice may be tried again.
std::string call(client::Resolver& resolver, const std::string& request) {
  std::string id = "-";
  int tries = 0;
  while (tries < kMostTries) {
    const auto picked = resolver.pick();
    if (!picked) break;
    id = picked->instance().id;
    ++tries;
    const int status = get(picked->instance(), request);
    if (status > 0 && status < 500)
      return std::to_string(status) + " id=" + id + " tries=" + std::to_string(tries);
    picked->failed();
  }
  return "failed id=" + id + " tries=" + std::to_string(tries);
}

const char* name_of(client::Resolution::Basis basis) {
  using Basis = client::Resolution::Basis;
  return basis == Basis::kHealth          ? "health"
         : basis == Basis::kHealthIgnored ? "health_ignored"
                                          : "leases_lost";
}

int fail(const client::Error& error) {
  std::cerr << "http_caller: " << error.message << std::endl;
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2 || argc > 3 || argv[1][0] == '-') {
    std::cerr << "usage: http_caller SERVICE [CACHE_FILE] < PATHS" << std::endl;
    return 2;
  }
  const std::string service = argv[1];
  const auto options = client::options_from_environment();
  if (!options) return fail(options.error());
  client::Client cluster(*options);
  auto resolver = client::Resolver::open(cluster, service, {.cache_file = argc == 3 ? argv[2] : ""});
  if (!resolver) return fail(resolver.error());

  for (std::string path; std::cin >> path;) {
    const std::string outcome = call(*resolver, "GET " + path + " HTTP/1.0\r\nHost: " + service + "\r\n\r\n");
    const client::Resolution resolution = resolver->resolution();
    std::cout << outcome << " basis=" << name_of(resolution.basis) << " age_ms=" << resolution.age.count()
              << std::endl;
  }
  return 0;
}
