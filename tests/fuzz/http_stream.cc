#include "tests/fuzz/server_under_fire.h"
#include "tests/fuzz/targets.h"

namespace holdfast::fuzz {

namespace {

std::string post(const std::string& path, const std::string& json) {
  return "POST " + path + " HTTP/1.1\r\nHost: h\r\nContent-Length: " + std::to_string(json.size()) +
         "\r\n\r\n" + json;
}
std::string get(const std::string& path) { return "GET " + path + " HTTP/1.1\r\nHost: h\r\n\r\n"; }

}  // namespace

void http_stream(std::string_view bytes) { ServerUnderFire::standing().take(net::Protocol::kHttp1, bytes); }

std::vector<std::string> http_stream_seeds() {
  const std::string put = post("/v3/kv/put", R"({"key":"aw==","value":"dg=="})");
  return {put + post("/v3/kv/range", R"({"key":"aw==","range_end":"bA==","limit":"2"})"),
          post("/v3/kv/txn", R"({"compare":[{"target":"MOD","key":"aw==","mod_revision":"0"}],)"
                             R"("success":[{"request_put":{"key":"aw==","value":"dg=="}}],)"
                             R"("failure":[{"requestRange":{"key":"aw=="}}]})"),
          put + post("/v3/watch", R"({"create_request":{"key":"aw==","start_revision":"1"}})"),
          post("/v3/lease/grant", R"({"TTL":"10","ID":7})") + post("/v3/lease/keepalive", R"({"ID":"7"})"),
          get("/health") + get("/metrics") + get("/version"),
          "POST /v3/kv/put HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
          "e\r\n{\"key\":\"aw==\"}\r\n0\r\n\r\n",
          "POST /v3/watch HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: "
          "33\r\n\r\n{\"create_request\":{\"key\":\"aw==\"}}",
          "POST /v3/kv/put HTTP/1.1\r\nHost: h\r\nContent-Length : 2\r\nA: b\rc\r\n d\r\n\r\n{}",
          "GET /v1/kv/?recurse HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip;q=0.5, *;q=0\r\n\r\n"};
}

}  // namespace holdfast::fuzz
