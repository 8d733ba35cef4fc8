#include "rpc/http/request_framing.h"

#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast::test {

namespace {

std::string framed(const std::string& text, std::size_t pieces_of) {
  rpc::http::RequestFraming framing;
  std::string out;
  for (std::size_t at = 0; at < text.size(); at += pieces_of) framing.pass(text.substr(at, pieces_of), out);
  return out;
}

struct Case {
  std::string name, text, expected;
};

const std::string kNext = "GET /next HTTP/1.1\r\n\r\n";
const std::string kChunked = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";

const std::vector<Case> kCases = {
    {"plain requests", kNext + kNext, kNext + kNext},
    {"empty lines before a request", "\r\n\n" + kNext + "\r\n" + kNext, kNext + kNext},
    {"a body, whose empty lines are its own", "POST / HTTP/1.1\r\ncontent-length: 4\r\n\r\n\r\n\r\n" + kNext,
     "POST / HTTP/1.1\r\ncontent-length: 4\r\n\r\n\r\n\r\n" + kNext},
    {"a length on the line after its name", "POST / HTTP/1.1\r\nContent-Length:\r\n 2\r\n\r\n\r\n" + kNext,
     "POST / HTTP/1.1\r\nContent-Length:\r\n 2\r\n\r\n\r\n" + kNext},
    {"chunks", kChunked + "5\r\n\r\nabc\r\nA\r\n0123456789\r\n0\r\n\r\n" + kNext,
     kChunked + "5\r\n\r\nabc\r\nA\r\n0123456789\r\n0\r\n\r\n" + kNext},
    {"extensions of chunks", kChunked + "2 ;a=b;c\r\nab\r\n0;d\r\n\r\n" + kNext,
     kChunked + "2\r\nab\r\n0\r\n\r\n" + kNext},
    {"trailers", kChunked + "1\r\na\r\n0\r\nA: 1\r\nB: 2\r\n\r\n" + kNext,
     kChunked + "1\r\na\r\n0\r\n\r\n" + kNext},
    {"chunks that are none", kChunked + "zz\r\n\r\n\r\n", kChunked + "zz\r\n\r\n\r\n"},
    {"a chunk of more than there is", kChunked + "12345678901234567\r\n\r\n",
     kChunked + "12345678901234567\r\n\r\n"},
    {"a length that is none", "POST / HTTP/1.1\r\nContent-Length: a\r\n\r\n\r\n\r\n",
     "POST / HTTP/1.1\r\nContent-Length: a\r\n\r\n\r\n\r\n"},
    {"two lengths", "POST / HTTP/1.1\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n\r\n\r\n",
     "POST / HTTP/1.1\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n\r\n\r\n"},
};

}  // namespace

TEST_CASE("requests are passed on without what KJ's parser does not know") {
  for (const Case& each : kCases) {
    INFO(each.name);
    for (std::size_t pieces_of = 1; pieces_of <= each.text.size(); ++pieces_of) {
      REQUIRE(framed(each.text, pieces_of) == each.expected);
    }
  }
}

}  // namespace holdfast::test
