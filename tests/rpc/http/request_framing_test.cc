#include "rpc/protocols/http/transport/request_framing.h"

#include <string>
#include <string_view>

#include "tests/catch.h"

namespace holdfast::test {

namespace {

using rpc::http::BodyFraming;

/// Returns: the content, "|", and the input after the body. Otherwise "malformed" or "incomplete".
std::string decode_body(BodyFraming body, std::string_view text, std::size_t piece_bytes) {
  std::string content;
  std::string rest;
  for (std::size_t at = 0; at < text.size(); at += piece_bytes) {
    std::string_view input = text.substr(at, piece_bytes);
    for (auto piece = body.take(input, 3); !piece.empty(); piece = body.take(input, 3)) content += piece;
    rest += input;
  }
  if (body.is_malformed()) return "malformed";
  return body.is_complete() ? content + "|" + rest : "incomplete";
}

}  // namespace

TEST_CASE("a chunked body is decoded in the same way wherever the input is split") {
  const std::string_view cases[][2] = {
      {"5\r\n\r\nabc\r\nA\r\n0123456789\r\n0\r\n\r\nGET", "\r\nabc0123456789|GET"},
      {"2 ;a=b;c\r\nab\r\n0;d\r\n\r\nGET", "ab|GET"},
      {"1\r\na\r\n0\r\nA: 1\r\nB: 2\r\n\r\nGET", "a|GET"},
      {"1 \r\na\r\n0\r\n\r\n", "a|"},
      {"1\na\r\n0\r\n\r\n", "malformed"},
      {"1\r\na\n0\r\n\r\n", "malformed"},
      {"0\r\n\nGET", "malformed"},
      {"1 1\r\na\r\n0\r\n\r\n", "malformed"},
      {" 1\r\na\r\n0\r\n\r\n", "malformed"},
      {"0x1\r\na\r\n0\r\n\r\n", "malformed"},
      {"00000000000000000001\r\na\r\n0\r\n\r\n", "a|"},
      {"1\r\na\r\n0\r\n", "incomplete"},
      {"zz\r\n", "malformed"},
      {"\r\n", "malformed"},
      {"-1\r\n", "malformed"},
      {"1\r0\r\n", "malformed"},
      {"1\r\nab\r\n0\r\n\r\n", "malformed"},
      {"1;a\nb\r\n0\r\n\r\n", "malformed"},
      {"10000000000000001\r\na\r\n0\r\n\r\n", "malformed"},
  };
  const auto chunked = BodyFraming::from_headers({}, "Chunked ");
  REQUIRE(chunked);
  for (const auto& each : cases) {
    INFO(each[0]);
    for (std::size_t bytes = 1; bytes <= each[0].size(); ++bytes)
      REQUIRE(decode_body(*chunked, each[0], bytes) == each[1]);
  }
}

TEST_CASE("the headers must define exactly one length of the body") {
  CHECK(decode_body(BodyFraming::from_headers({}, {}).value(), "GET", 1) == "|GET");
  CHECK(decode_body(BodyFraming::from_headers("4 ", {}).value(), "\r\n\r\nGET", 5) == "\r\n\r\n|GET");
  CHECK(decode_body(BodyFraming::from_headers("18446744073709551617", {}).value(), "ab", 1) == "incomplete");
  for (const char* length : {"", "a", "-1", "+1", "2, 2", "0x2", "1 1"})
    CHECK(!BodyFraming::from_headers(length, {}));
  CHECK(!BodyFraming::from_headers("2", "chunked"));
  CHECK(!BodyFraming::from_headers({}, "gzip, chunked"));
  CHECK(!BodyFraming::from_headers({}, "identity"));
}

TEST_CASE("the end of a head is found as soon as it arrives") {
  rpc::http::HeadScanner scanner;
  for (const std::string head :
       {"GET /a HTTP/1.1\r\nA: 1\r\n\r\n", "GET  /a HTTP/1.1\n\n", "GET /a\r\n \r\n\n"}) {
    for (std::size_t bytes = 0; bytes < head.size(); ++bytes)
      REQUIRE(scanner.scan(head.substr(0, bytes)) == 0);
    CHECK(scanner.scan(head + "\r\n\r\n") == head.size());
    CHECK(rpc::http::request_target(head) == "/a");
  }
}

}  // namespace holdfast::test
