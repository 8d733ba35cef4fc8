#include "server/start/open_ports.h"

#include <vector>

#include "tests/catch.h"

namespace holdfast::server {

namespace {

using Use = net::Encryption::Use;

class Lines final : public LogSink {
 public:
  void write(LogLevel level, std::string_view event, std::initializer_list<LogField> fields) override {
    CHECK(level == LogLevel::kWarn);
    std::string line(event);
    for (const LogField& field : fields) line.append(" ").append(field.key).append("=").append(field.value);
    all.push_back(line);
  }
  std::vector<std::string> all;
};

std::vector<std::string> warned(const Endpoint& clients, Use of_clients, const Endpoint& members,
                                Use of_members) {
  Lines lines;
  warn_of_open_ports("n1", {clients}, members, {{of_clients, nullptr}, {of_members, nullptr}}, lines);
  return lines.all;
}

const Endpoint kLocal{"127.0.0.1", 2379};
const Endpoint kClients{"10.0.0.7", 2379};
const Endpoint kMembers{"10.0.0.7", 2380};

}  // namespace

TEST_CASE("ports that no other machine reaches, and those that take only TLS, are not warned of") {
  CHECK(warned(kLocal, Use::kOff, {"localhost", 2380}, Use::kOff).empty());
  CHECK(warned(kLocal, Use::kOptional, {"::1", 2380}, Use::kOptional).empty());
  CHECK(warned(kClients, Use::kRequired, kMembers, Use::kRequired).empty());
  CHECK(warned(kClients, Use::kRequired, kLocal, Use::kOff).empty());
}

TEST_CASE("one line names all ports that others reach without TLS, and what to do") {
  const auto both = warned(kClients, Use::kOff, kMembers, Use::kOff);
  REQUIRE(both.size() == 1);
  CHECK_THAT(both[0], Catch::StartsWith("open_port name=n1 ports=10.0.0.7:2379,10.0.0.7:2380 ") &&
                          Catch::Contains("--certs") && Catch::Contains("--auto-tls"));
  const auto one = warned(kClients, Use::kRequired, kMembers, Use::kOff);
  REQUIRE(one.size() == 1);
  CHECK_THAT(one[0], Catch::Contains("ports=10.0.0.7:2380 "));
}

TEST_CASE("a port that takes plaintext beside TLS is warned of, with the option to leave out") {
  const auto lines = warned(kClients, Use::kOptional, kMembers, Use::kRequired);
  REQUIRE(lines.size() == 1);
  CHECK_THAT(lines[0], Catch::Contains("ports=10.0.0.7:2379 ") && Catch::Contains("--tls optional"));
}

}  // namespace holdfast::server
