#include "base/ip_network.h"

#include "tests/catch.h"

namespace holdfast {

namespace {

bool is_in_network(const char* network, const char* address) {
  return IpNetwork::parse(network).value().contains(IpAddress::parse(address).value());
}

}  // namespace

TEST_CASE("an IP address has one value and one text, however it is written") {
  CHECK(IpAddress::parse("::ffff:10.0.0.1") == IpAddress::parse("10.0.0.1"));
  CHECK(IpAddress::parse("[::FFFF:a00:1]").value().to_string() == "10.0.0.1");
  CHECK(IpAddress::parse("fe80:0::1%eth0").value().to_string() == "fe80::1");
  for (const char* invalid : {"", "localhost", "10.0.0", "10.0.0.256", "[10.0.0.1]", "10.0.0.1:80", "[::1"})
    CHECK_FALSE(IpAddress::parse(invalid));
}

TEST_CASE("only 127.0.0.1 and ::1 are localhost") {
  CHECK(IpAddress::parse("127.0.0.1").value().is_localhost());
  CHECK(IpAddress::parse("::1").value().is_localhost());
  CHECK_FALSE(IpAddress::parse("127.0.0.2").value().is_localhost());
  CHECK(IpAddress::parse("127.0.0.2").value().is_loopback());
  CHECK_FALSE(IpAddress::parse("::7f00:1").value().is_loopback());
}

TEST_CASE("a network contains the addresses of its family that share its prefix") {
  CHECK(is_in_network("172.16.0.0/12", "172.31.255.255"));
  CHECK_FALSE(is_in_network("172.16.0.0/12", "172.32.0.0"));
  CHECK(is_in_network("10.1.2.3/8", "::ffff:10.9.9.9"));
  CHECK(is_in_network("10.0.0.1", "10.0.0.1"));
  CHECK_FALSE(is_in_network("10.0.0.1", "10.0.0.2"));
  CHECK(is_in_network("fc00::/7", "fd00::1"));
  CHECK(is_in_network("0.0.0.0/0", "192.0.2.1"));
  CHECK_FALSE(is_in_network("0.0.0.0/0", "fd00::1"));
  CHECK_FALSE(is_in_network("::/0", "192.0.2.1"));
}

TEST_CASE("an invalid network in a list is named") {
  CHECK(parse_networks("10.0.0.0/8, fd00::/8").value().size() == 2);
  for (const std::string invalid :
       {"10.0.0.0/33", "::/129", "10.0.0.0/", "10.0.0.0/-1", "10.0.0.0/8x", "lan"}) {
    const auto parsed = parse_networks("10.0.0.0/8," + invalid);
    REQUIRE_FALSE(parsed);
    CHECK_THAT(parsed.error().message, Catch::Contains('"' + invalid + '"'));
  }
}

}  // namespace holdfast
