#include <algorithm>
#include <cctype>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/http/http2_client.h"

namespace holdfast::test {

namespace {

/// What an answer is, over either protocol.
struct Seen {
  unsigned status = 0;
  std::string type;    // content-type
  std::string length;  // content-length, if it was said
  std::string body;
  bool operator==(const Seen&) const = default;
};
std::ostream& operator<<(std::ostream& out, const Seen& seen) {
  return out << seen.status << ' ' << seen.type << ' ' << seen.length << ' ' << seen.body;
}

std::string lower(std::string text) {
  std::transform(text.begin(), text.end(), text.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return text;
}

struct Asked {
  std::string verb;
  std::string path;
  std::string body;
  unsigned status;
  std::string contains;  // in the answer's body
  Fields fields = {};
};

Seen over_http1(Cluster& cluster, const HttpPort& port, const Asked& asked) {
  HttpClient client(cluster, port);
  std::string text = asked.verb + " " + asked.path + " HTTP/1.1\r\nHost: a\r\nConnection: close\r\n";
  for (const auto& [name, value] : asked.fields) text += name + ": " + value + "\r\n";
  client.send(text + "Content-Length: " + std::to_string(asked.body.size()) + "\r\n\r\n" + asked.body);
  REQUIRE(client.wait_for_end());
  const std::size_t end = client.incoming.find("\r\n\r\n");
  REQUIRE(end != std::string::npos);
  const std::string head = client.incoming.substr(0, end + 2);
  const auto field = [&](const std::string& name) {
    const std::size_t at = lower(head).find("\r\n" + name + ": ");
    if (at == std::string::npos) return std::string();
    const std::size_t begin = at + name.size() + 4;
    return head.substr(begin, head.find("\r\n", begin) - begin);
  };
  return {static_cast<unsigned>(std::stoul(head.substr(9, 3))), field("content-type"),
          field("content-length"), client.incoming.substr(end + 4)};
}

Seen over_http2(Http2Client& client, const Asked& asked) {
  const auto& answer = client.answer(client.request(asked.verb, asked.path, asked.body, asked.fields));
  Seen seen{answer.status, "", "", answer.body};
  for (const auto& [name, value] : answer.fields) {
    CHECK(name == lower(name));
    for (const std::string refused : {"connection", "transfer-encoding", "keep-alive", "upgrade"}) {
      CHECK(name != refused);
    }
    if (name == "content-type") seen.type = value;
    if (name == "content-length") seen.length = value;
  }
  return seen;
}

const std::string kPut = R"({"put":{"key":"a","value":"1"}})";

const std::vector<Asked> kTable = {
    {"GET", "/", "", 200, "Holdfast\n"},
    {"GET", "/version", "", 200, "etcdserver"},
    {"GET", "/health", "", 200, R"("health":"true")"},
    {"HEAD", "/health", "", 200, ""},
    {"HEAD", "/metrics", "", 200, ""},
    {"GET", "/readyz?verbose", "", 200, "linearizable_read"},
    {"GET", "/readyz?verbose&exclude=linearizable%5fread", "", 200, "serializable_read ok\n/readyz check"},
    {"GET", "/v1/", "", 200, "POST /v1/config/put"},
    {"GET", "/v1/openapi.json", "", 200, "openapi"},
    {"GET", "/%68ealth", "", 200, R"("health":"true")"},
    {"GET", "/v1%2F", "", 404, "unknown path /v1%2F"},
    {"GET", "/none", "", 404, "unknown path /none"},
    {"POST", "/v1/config/none", "", 404, "there is no method"},
    {"GET", "/v1/config/put", "", 405, "accepts only POST"},
    {"POST", "/health", "", 405, ""},
    {"DELETE", "/metrics", "", 405, "accepts only GET"},
    {"GET", "/v3/kv/put", "", 405, "accepts only POST"},
    {"FETCH", "/health", "", 501, "method"},
    {"OPTIONS", "/v3/kv/put", "", 200, ""},
    {"POST", "/v1/config/put", "{", 400, "parse error"},
    {"POST", "/v1/config/get", R"({"get":{"range":{"key":"a"}}})", 200, R"("value":"0")"},
    {"POST", "/v1/config/put", kPut, 403, "", {{"origin", "http://elsewhere"}}},
    {"POST", "/v3/kv/range", R"({"key":"YQ=="})", 200, R"("value":"MA==")"},
    {"POST", "/v3/kv/range", "[]", 400, "error"},
    {"POST", "/v3/lease/keepalive", R"({"ID":5}{"ID":6})", 200, R"("ID":"6")"},
};

}  // namespace

TEST_CASE("every path answers the same over HTTP/1.1 and HTTP/2") {
  Cluster cluster;
  HttpPort one(cluster, cluster.leader());
  HttpPort two(cluster, cluster.leader(), {}, net::Protocol::kHttp2);
  HttpClient first(cluster, one);
  REQUIRE(first.post("/v1/config/put", R"({"put":{"key":"a","value":"0"}})").status == 200);
  Http2Client client(cluster, two);
  for (const Asked& asked : kTable) {
    INFO(asked.verb << ' ' << asked.path << ' ' << asked.body);
    const Seen before = over_http1(cluster, one, asked);
    const Seen after = over_http2(client, asked);
    CHECK(after.status == asked.status);
    CHECK(after.body.find(asked.contains) != std::string::npos);
    if (asked.path == "/metrics") {  // it counts
      CHECK(before.status == after.status);
      CHECK(before.type == after.type);
      continue;
    }
    if (after.length.empty()) {  // HTTP/1.1 has chunks there
      CHECK(before.status == after.status);
      continue;
    }
    CHECK(before == after);
  }
}

TEST_CASE("a request in HTTP/1.1 may have all that RFC 9112 allows") {
  Cluster cluster;
  HttpPort port(cluster, cluster.leader());
  HttpClient client(cluster, port);
  SECTION("an empty line before it") { client.send("\r\nGET /version HTTP/1.1\r\nHost: a\r\n\r\n"); }
  SECTION("the form for proxies") { client.send("GET http://a:2379/version HTTP/1.1\r\nHost: a\r\n\r\n"); }
  SECTION("escapes that it does not need") { client.send("GET /v%65rsion HTTP/1.1\r\nHost: a\r\n\r\n"); }
  CHECK(client.answer().json().contains("etcdserver"));
  // The connection is still of use: what follows is answered once.
  client.send(
      "POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
      "2;name=value\r\n[]\r\n0\r\nChecksum: 1\r\nAnother: 2\r\n\r\n");
  CHECK(client.answer().status == 400);
  CHECK(client.get("/version").json().contains("etcdserver"));
  cluster.run_for(milliseconds(10));
  CHECK(client.incoming.empty());
}

}  // namespace holdfast::test
