#include "rpc/protocols/http/origin.h"

#include <vector>

#include "rpc/protocols/http/route_table.h"
#include "tests/catch.h"

namespace holdfast::rpc::http {

TEST_CASE("which web pages may call a member") {
  constexpr const char* kNone = nullptr;
  constexpr const char* kOwn = "/v1/config/put";
  constexpr const char* kEtcds = "/v3/kv/put";
  constexpr const char* kServed = "";
  constexpr const char* kOther = "cross-origin requests";
  constexpr const char* kName = "--allow-host ";
  struct Case {
    const char* path;
    const char* origin;
    const char* host;
    bool is_on_loopback, is_certified;
    const char* refusal;
    std::optional<std::string_view> fetch_site = {};
  };
  const Case cases[] = {
      // Programs, by whatever name.
      {kOwn, kNone, "anything.example:2379", true, true, kServed},
      {kEtcds, kNone, "anything.example:2379", true, true, kServed},
      // Pages of this member's own address.
      {kOwn, "http://n1.example:2379", "n1.example:2379", false, false, kServed},
      {kOwn, "https://N1.example", "n1.example", false, true, kServed},
      {kOwn, "http://localhost:2379", "localhost:2379", true, false, kServed},
      {kOwn, "http://LOCALHOST:2379", "LocalHost:2379", true, false, kServed},
      {kOwn, "http://127.0.0.1:2379", "127.0.0.1:2379", true, false, kServed},
      {kOwn, "http://[::1]:2379", "[::1]:2379", true, false, kServed},
      {kOwn, "http://[::1]", "[::1]", true, false, kServed},
      {kOwn, "https://allowed.example", "allowed.example", true, false, kServed},
      {kOwn, "https://Allowed.example:444", "allowed.example:444", true, false, kServed},
      // Of other sites, and of files on the reader's disk.
      {kOwn, "http://evil.example", "n1.example:2379", false, false, kOther},
      {kOwn, "http://n1.example:80", "n1.example:2379", false, false, kOther},
      {kOwn, "null", "127.0.0.1:2379", true, false, kOther},
      {kOwn, "", "", true, false, kOther},
      // A name that its owner has pointed at the reader's own machine.
      {kOwn, "http://evil.example:2379", "evil.example:2379", true, false, kName},
      {kOwn, "http://localhost.evil.example", "localhost.evil.example", true, false, kName},
      {kOwn, "http://127.0.0.1.evil.example", "127.0.0.1.evil.example", true, false, kName},
      // etcd's gateway takes all, but not with the certificate of the page's reader.
      {kEtcds, "http://evil.example", "n1.example:2379", false, false, kServed},
      {kEtcds, "http://evil.example", "n1.example:2379", true, false, kOther},
      {kEtcds, "http://evil.example", "localhost:12379", false, false, kOther},
      {kEtcds, "http://localhost:3000", "localhost:12379", false, false, kServed},
      {kEtcds, "http://evil.example", "n1.example:2379", false, true, kOther},
      {"/v3beta/kv/put", "http://evil.example", "n1.example:2379", false, true, kOther},
      {kEtcds, "https://n1.example:2379", "n1.example:2379", false, true, kServed},
      {kEtcds, "https://evil.example", "evil.example", true, true, kName},
      // A proxy that replaces Host with the member's address or the name of its upstream, or drops the port.
      {kOwn, "https://allowed.example", "127.0.0.1:2379", true, false, kServed},
      {kOwn, "https://allowed.example:8443", "members", false, true, kServed, "same-origin"},
      {kOwn, "http://allowed.example:8080", "allowed.example", true, false, kServed},
      {kOwn, "https://allowed.example", "allowed.example:2379", false, false, kServed, "same-origin"},
      {kOwn, "https://allowed.example", "127.0.0.1:2379", true, false, kOther, "cross-site"},
      {kOwn, "https://allowed.example:444", "127.0.0.1:2379", true, false, kOther, "same-site"},
      {kOwn, "http://allowed.example:8080", "allowed.example:2379", true, false, kOther},
      {kOwn, "https://allowed.example.evil.example", "127.0.0.1:2379", true, false, kOther},
      {kOwn, "https://evil.example", "127.0.0.1:2379", true, false, kOther, "same-origin"},
      {kOwn, "https://evil.example", "allowed.example", true, false, kOther},
      {kOwn, "http://localhost:3000", "127.0.0.1:2379", true, false, kOther},
      {kOwn, "ftp://allowed.example", "127.0.0.1:2379", true, false, kOther},
      // A path without a route has the strictest policy.
      {"/v2/keys", "http://evil.example", "n1.example:2379", false, false, kOther},
      // Health and metrics change nothing.
      {"/readyz", "http://evil.example", "n1.example:2379", true, true, kServed},
  };
  const std::vector<std::string> names = {"n1.example"};
  const std::vector<std::string> proxies = {"allowed.example"};
  for (const Case& one : cases) {
    INFO(one.path << " from " << (one.origin ? one.origin : "a program") << " to " << one.host);
    std::optional<std::string_view> origin;
    if (one.origin != nullptr) origin = one.origin;
    const Access access{true, one.is_on_loopback, one.is_certified, names, proxies};
    const std::string refusal = refusal_of_page(find_route(kj::HttpMethod::POST, one.path).origin,
                                                {origin, one.host, one.fetch_site}, access);
    CHECK(refusal.empty() == std::string_view(one.refusal).empty());
    CHECK_THAT(refusal, Catch::Contains(one.refusal));
  }
}

}  // namespace holdfast::rpc::http
