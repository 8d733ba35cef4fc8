#include <string>
#include <vector>

#include "server/options/options.h"
#include "server/probes/address_rules.h"
#include "server/probes/probe_target.h"
#include "tests/catch.h"

// These tests call the deciding functions only, and open no connection.
namespace holdfast::server {

namespace {

IpAddress ip(const std::string& text) { return IpAddress::parse(text).value(); }

CheckNetworks allowing(const char* networks) { return {false, parse_networks(networks).value()}; }

CheckOrigin remote_client() { return {ip("10.0.0.5"), false}; }
CheckOrigin local_client() { return {ip("127.0.0.1"), true}; }

/// Empty if the call is allowed. This host is 10.0.0.1, and another member is at 10.0.0.2.
std::string refusal_of(const CheckNetworks& allowed, const CheckOrigin& origin, const std::string& address,
                       std::uint16_t port = 8080) {
  const MemberHosts members{{ip("10.0.0.1")}, {ip("10.0.0.2")}, {2379, 2380}};
  return reason_not_to_call(allowed, members, origin, ip(address), port).value_or("");
}

catalog::Check check_of(catalog::Check::Kind kind, const std::string& target) {
  catalog::Check check{"check"};
  check.kind = kind;
  check.probe.target = target;
  return check;
}

Result<Parsed> parse_arguments(const std::vector<std::string>& arguments) {
  return parse_options(arguments, [](const std::string&) { return std::nullopt; });
}

}  // namespace

TEST_CASE("a check may call the address that registered it, and the allowed networks") {
  CHECK(refusal_of({}, remote_client(), "10.0.0.5").empty());
  CHECK_THAT(refusal_of({}, remote_client(), "10.0.0.6"), Catch::Contains("--check-networks"));
  CHECK(refusal_of(allowing("10.0.0.0/24"), remote_client(), "10.0.0.6").empty());
  CHECK_FALSE(refusal_of(allowing("10.0.0.0/24"), remote_client(), "10.0.1.6").empty());
  CHECK(refusal_of({.is_off = true}, remote_client(), "10.0.0.5") == "--check-networks is off");
}

TEST_CASE("only a client on the member's host may call the other addresses of that host") {
  for (const char* address : {"10.0.0.1", "127.0.1.1", "::1"}) {
    CHECK(refusal_of({}, local_client(), address).empty());
    CHECK_FALSE(refusal_of({}, remote_client(), address).empty());
  }
  CHECK_FALSE(refusal_of({}, local_client(), "10.0.0.2").empty());
}

TEST_CASE("a wide network does not allow the member's loopback addresses") {
  for (const char* address : {"127.0.0.2", "::1", "0.0.0.0", "::"})
    CHECK_FALSE(refusal_of(allowing("0.0.0.0/0,::/0"), remote_client(), address).empty());
  CHECK_FALSE(refusal_of({}, {ip("::"), false}, "::").empty());
  CHECK(refusal_of(allowing("127.0.0.0/8"), remote_client(), "127.0.0.2").empty());
}

TEST_CASE("a link-local address is never called") {
  const CheckNetworks everything = allowing("0.0.0.0/0,::/0,169.254.0.0/16,fe80::/10");
  for (const char* address : {"169.254.0.1", "169.254.255.255", "fe80::1", "febf::1", "::ffff:169.254.0.1",
                              "::169.254.0.1", "64:ff9b::169.254.0.1"}) {
    CHECK_THAT(refusal_of(everything, remote_client(), address), Catch::Contains("link-local"));
    CHECK_THAT(refusal_of(everything, {ip(address), true}, address), Catch::Contains("link-local"));
  }
  CHECK(refusal_of(everything, remote_client(), "169.255.0.1").empty());
}

TEST_CASE("a member's port is never called on a member's host") {
  const CheckNetworks everything = allowing("0.0.0.0/0,127.0.0.0/8");
  for (const char* address : {"10.0.0.1", "10.0.0.2", "127.0.0.1", "127.0.0.9"})
    CHECK_THAT(refusal_of(everything, {ip(address), true}, address, 2380),
               Catch::Contains("belongs to a member"));
  CHECK(refusal_of({}, remote_client(), "10.0.0.5", 2380).empty());
}

TEST_CASE("localhost and names without a usable address stand for the client") {
  const std::vector<IpAddress> client = {remote_client().address};
  for (const char* host : {"127.0.0.1", "::1", "0.0.0.0", "::"})
    CHECK(target_addresses(remote_client(), host, {}) == client);
  CHECK(target_addresses(remote_client(), "unknown", {}) == client);
  CHECK(target_addresses(remote_client(), "debian", {ip("127.0.1.1"), ip("::1")}) == client);
  CHECK(target_addresses(remote_client(), "other", {ip("10.0.0.6")}) == std::vector{ip("10.0.0.6")});
  CHECK(target_addresses(remote_client(), "127.0.0.3", {}) == std::vector{ip("127.0.0.3")});
  CHECK(target_addresses(local_client(), "debian", {ip("127.0.1.1")}) ==
        std::vector{ip("127.0.0.1"), ip("127.0.1.1")});
}

TEST_CASE("the target of a check is http or https, and is shown without its secrets") {
  using Kind = catalog::Check::Kind;
  const ProbeTarget target =
      parse_target(check_of(Kind::kHttp, "https://user:secret@Web/health?key=secret")).value();
  CHECK(target.host == "web");
  CHECK(target.port == 443);
  CHECK(target.description == "https://Web/health");
  CHECK(redirect_target(target, "//[fd00::1]:8443/").value().host == "fd00::1");
  CHECK_FALSE(redirect_target(target, "ftp://web/"));
  for (const char* url : {"file:///health", "gopher://web/", "web:80", "http://web:0/", ""})
    CHECK_FALSE(parse_target(check_of(Kind::kHttp, url)));
  CHECK(parse_target(check_of(Kind::kGrpc, "web:50051/a.Service")).value().port == 50051);
  CHECK(parse_target(check_of(Kind::kTcp, ":5432")).value().host == "localhost");
  CHECK_FALSE(parse_target(check_of(Kind::kTcp, "web")));
}

TEST_CASE("the options for checks accept networks, off and never") {
  CHECK(parse_arguments({}).value().options.consul.unreachable_after == std::chrono::minutes(1));
  CHECK(parse_arguments({"--check-networks", "off"}).value().options.consul.check_networks.is_off);
  CHECK(parse_arguments({"--unreachable-after", "never"}).value().options.consul.unreachable_after ==
        milliseconds(0));
  CHECK(parse_arguments({"--trusted-proxies", "10.0.0.1,fd00::/8"})
            .value()
            .options.consul.trusted_proxies.size() == 2);
  CHECK_FALSE(parse_arguments({"--check-networks", "off,10.0.0.0/8"}));
  CHECK_FALSE(parse_arguments({"--unreachable-after", "0s"}));
}

}  // namespace holdfast::server
