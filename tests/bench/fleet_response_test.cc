#include <string>
#include <string_view>

#include "bench/fleet/response.h"
#include "tests/catch.h"

namespace holdfast::bench::fleet {

TEST_CASE("a fleet's stream yields only complete events, wherever its bytes are split") {
  const std::string_view bytes =
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
      "b\r\nevent: a\nda\r\nd\r\nta: {}\n\nevent\r\n0\r\n\r\n";
  for (std::size_t split = 0; split < bytes.size(); ++split) {
    Response response;
    response.feed(bytes.substr(0, split));
    CHECK_FALSE(response.is_complete());
    std::string events = response.take_events();
    response.feed(bytes.substr(split));
    events += response.take_events();
    CHECK(events == "event: a\ndata: {}\n\n");
    CHECK(response.is_ok());
  }
}

TEST_CASE("a fleet reads the hint of an overloaded member") {
  Response response;
  response.feed("HTTP/1.1 503 Busy\r\nretry-after: 2\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}");
  CHECK(response.is_complete());
  CHECK_FALSE(response.is_ok());
  CHECK(response.closes_connection());
  CHECK(response.retry_after().count() == 2'000'000);
}

TEST_CASE("a fleet reads integers from numbers, strings and lists") {
  const std::string_view json =
      R"({"modRevision":1,"revision":2,"epoch":"18446744073709551615","ttlMs":[3]})";
  CHECK(json_number(json, "revision") == 2);
  CHECK(json_number(json, "epoch") == UINT64_MAX);
  CHECK(json_number(json, "ttlMs") == 3);
  CHECK(json_number(json, "missing") == 0);
}

}  // namespace holdfast::bench::fleet
