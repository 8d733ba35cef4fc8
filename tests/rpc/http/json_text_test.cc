#include "rpc/protocols/http/json_text.h"

#include <string>

#include "rpc/protocols/http/gateway/etcd_json.h"
#include "tests/catch.h"
#include "tests/growth.h"

namespace holdfast::test {
namespace {

using rpc::http::parse_json;

std::string repeated(const std::string& text, std::size_t count) {
  std::string all;
  for (std::size_t i = 0; i < count; ++i) all += text;
  return all;
}

// A request with 150,000 empty objects blocked a leader for 9 s.
TEST_CASE("JSON is parsed in linear time") {
  const std::string item = GENERATE("{}", "[]", "0", R"({"a":{}})");
  CAPTURE(item);
  const auto list = [&item](std::size_t count) {
    return [text = "[" + repeated(item + ",", count) + "0]"] { REQUIRE(parse_json(text)); };
  };
  const auto fields = [&item](std::size_t count) {
    std::string text = "{";
    for (std::size_t i = 0; i < count; ++i) text += "\"" + std::to_string(i) + "\":" + item + ",";
    return [text = text + R"("last":0})"] { REQUIRE(parse_json(text)); };
  };
  CHECK(growth(list, 4000) < kLinearGrowth);
  CHECK(growth(fields, 4000) < kLinearGrowth);
}

TEST_CASE("a stream of JSON objects is split in linear time") {
  const auto stream = [](std::size_t count) {
    return [count, text = repeated("{}", count)] {
      rpc::http::JsonObjects objects;
      objects.add(text);
      std::size_t found = 0;
      for (std::string object; objects.next(object);) ++found;
      REQUIRE(found == count);
    };
  };
  CHECK(growth(stream, 20'000) < kLinearGrowth);
}

TEST_CASE("the limits of JSON count structure and ignore strings") {
  const auto error_of = [](const std::string& text) {
    const auto parsed = parse_json(text);
    return parsed ? "" : parsed.error().message;
  };
  CHECK(error_of(repeated("[", 64) + repeated("]", 64)).empty());
  CHECK_THAT(error_of(repeated("[", 65) + repeated("]", 65)), Catch::Contains("nested too deeply"));
  CHECK(error_of("[" + repeated("0,", 299'999) + "0]").empty());
  CHECK_THAT(error_of("[" + repeated("0,", 300'000) + "0]"), Catch::Contains("at most 300000"));
  CHECK(error_of("\"" + repeated(R"(\"[{,:\\)", 200'000) + "\"").empty());
  CHECK_THAT(error_of(R"(["\\",)" + repeated("[", 64)), Catch::Contains("nested too deeply"));
}

}  // namespace
}  // namespace holdfast::test
