#include "base/unicode.h"

#include <cstdint>
#include <string>

#include "tests/catch.h"

namespace holdfast {
namespace {

using namespace std::string_literals;

// The state machine validates names with is_utf8(), so members of all versions must agree on these cases.
TEST_CASE("overlong, truncated and out-of-range sequences are not UTF-8") {
  for (const char* bytes : {"\x80", "\xC0\x80", "\xC1\xBF", "\xE0\x9F\xBF", "\xED\xA0\x80", "\xED\xBF\xBF",
                            "\xF0\x8F\xBF\xBF", "\xF4\x90\x80\x80", "\xF5\x80\x80\x80",
                            "\xF8\x88\x80\x80\x80", "\xFF", "\xC3", "\xE2\x82", "\xE2\x82x"}) {
    INFO(bytes);
    CHECK_FALSE(is_utf8(bytes));
    CHECK(character_length(bytes) == 0);
  }
}

TEST_CASE("the first and last code points of each length are encoded and decoded") {
  std::size_t length = 0;
  for (const auto& range : {std::pair<std::uint32_t, std::uint32_t>{0, 0x7F},
                            {0x80, 0x7FF},
                            {0x800, 0xFFFF},
                            {0x10000, 0x10FFFF}}) {
    ++length;
    for (const std::uint32_t code : {range.first, range.second}) {
      std::string text;
      REQUIRE(append_code_point(text, code));
      CHECK(character_length(text + "\x80") == length);
      CHECK(static_cast<std::uint32_t>(first_code_point(text)) == code);
    }
  }
  std::string text;
  CHECK_FALSE(append_code_point(text, 0xD800));
  CHECK_FALSE(append_code_point(text, 0x110000));
  CHECK(text.empty());
}

TEST_CASE("only a byte order mark selects the encoding of a text file") {
  const std::string text = "a\n\xF0\x9F\x94\x92";
  CHECK(decode_text_file(text) == text);
  CHECK(decode_text_file("\xEF\xBB\xBF" + text) == text);
  CHECK(decode_text_file("\xFF\xFE\x61\0\r\0\n\0\x3D\xD8\x12\xDD"s) == text);
  CHECK(decode_text_file("\xFE\xFF\0a\0\r\xD8\x3D\xDD\x12"s) == text);
  CHECK(decode_text_file("a\0b\0"s) == "a\0b\0"s);
  CHECK(decode_text_file("caf\xE9") == "caf\xE9");
  CHECK(decode_text_file("\xFF\xFE") == "");
}

TEST_CASE("a text file with invalid UTF-16 is rejected") {
  for (const std::string& bytes : {"\xFF\xFE\x61"s, "\xFF\xFE\x3D\xD8"s, "\xFF\xFE\x12\xDD\x61\0"s}) {
    const auto text = decode_text_file(bytes);
    REQUIRE_FALSE(text);
    CHECK_THAT(text.error().message, Catch::Contains("not valid UTF-16"));
  }
}

}  // namespace
}  // namespace holdfast
