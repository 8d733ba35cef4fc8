#include "base/endpoint.h"

#include "tests/catch.h"

using namespace holdfast;

TEST_CASE("an endpoint is read and written the same") {
  for (const char* text :
       {"127.0.0.1:2379", "node-1.example:80", "[::1]:2380", "localhost:0", "holdfast_1:2379"}) {
    const auto endpoint = parse_endpoint(text);
    REQUIRE(endpoint);
    CHECK(endpoint->to_string() == text);
  }
}

TEST_CASE("a wrong endpoint is named in the error") {
  for (const char* text :
       {"127.0.0.1", ":2379", "host:", "host:65536", "host:-1", "host:1x", "::1:2379", "[]:1", "*:2379"}) {
    const auto endpoint = parse_endpoint(text);
    REQUIRE_FALSE(endpoint);
    CHECK(endpoint.error().code == Errc::kInvalidArgument);
    CHECK(endpoint.error().message.find(text) != std::string::npos);
  }
}

TEST_CASE("an endpoint is called an IPv6 address only if it is one") {
  const std::pair<const char*, const char*> cases[] = {
      {"::1:2379", "is an IPv6 address without brackets"},
      {"::1", "is an IPv6 address without brackets"},
      {"fe80::1%eth0:2379", "is an IPv6 address without brackets"},
      {"[::1]", "has no port"},
      {"n1.example:2379:2380", "has too many colons"},
      {"n1.example:2379/v3", "has a path"},
      {"ftp://127.0.0.1:1", "has the unsupported scheme \"ftp\"; use HOST:PORT, for example"},
      {"tcp://[::1]:1", "has the unsupported scheme \"tcp\""},
      {"unix:///run/holdfast", "has the unsupported scheme \"unix\""}};
  for (const auto& [text, problem] : cases) {
    INFO(text);
    const auto endpoint = parse_endpoint(text);
    REQUIRE_FALSE(endpoint);
    CHECK_THAT(endpoint.error().message, Catch::Contains(problem));
  }
}

TEST_CASE("a URL without a port has the port of its scheme, but only for a client") {
  const std::pair<const char*, const char*> cases[] = {
      {"https://n1.example", "n1.example:443"}, {" HTTP://holdfast_1/ ", "holdfast_1:80"},
      {"https://[::1]/", "[::1]:443"},          {"https://[::1]:2379", "[::1]:2379"},
      {"http://n1:2379/", "n1:2379"},           {"n1.example", "n1.example"}};
  for (const auto& [text, address] : cases) CHECK(PastedEndpoint(text).address == address);
  CHECK_THAT(parse_endpoint(PastedEndpoint("https://n1/v1").address).error().message,
             Catch::Contains("has a path"));
  CHECK_THAT(parse_pasted_endpoint("http://n1").error().message, Catch::Contains("has no port"));
}

TEST_CASE("a list of endpoints is separated by commas and never empty") {
  CHECK(parse_endpoints("a:1,b:2")->size() == 2);
  CHECK_FALSE(parse_endpoints(""));
  CHECK_FALSE(parse_endpoints("a:1,,b:2"));
}

TEST_CASE("an endpoint is a wildcard in every spelling that the system takes for any address") {
  for (const char* text :
       {"0.0.0.0:1", "0:1", "0.0:1", "0x0:1", "000.000.0.0:1", "[::]:1", "[::0]:1", "[0::0]:1",
        "[0:0:0:0:0:0:0:0]:1", "[::0.0.0.0]:1", "[::ffff:0.0.0.0]:1", "[::ffff:0:0]:1"}) {
    INFO(text);
    CHECK(parse_endpoint(text)->is_wildcard());
  }
  for (const char* text :
       {"127.0.0.1:1", "0.0.0.1:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "localhost:1", "o:1", "0.example:1"}) {
    INFO(text);
    CHECK_FALSE(parse_endpoint(text)->is_wildcard());
  }
}
