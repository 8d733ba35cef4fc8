#include "base/text.h"

#include <cstdint>
#include <string>

#include "base/unicode.h"
#include "tests/catch.h"

namespace holdfast {

TEST_CASE("only whole characters in their shortest form are UTF-8") {
  for (const char* text : {"", "a", "\u00e9", "\u65e5", "\U0001F600", "a\u00e9\u65e5\U0001F600z"}) {
    CHECK(is_utf8(text));
  }
  // A lone continuation, cut characters, overlong forms, half of a pair, beyond the last character.
  for (const char* bytes : {"\x80", "\xc3", "\xe6\x97", "\xf0\x9f\x98", "\xc0\xaf", "\xe0\x80\xaf",
                            "\xf0\x80\x80\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xff"}) {
    CHECK_FALSE(is_utf8(bytes));
  }
}

TEST_CASE("an abbreviated text ends at a character boundary") {
  CHECK(abbreviated("abcd", 4) == "abcd");
  CHECK(abbreviated("abcde", 4) == "abcd...");
  CHECK(abbreviated("a\U0001F600z", 4) == "a...");
  CHECK(abbreviated("a\U0001F600z", 5) == "a\U0001F600...");
  CHECK(abbreviated("\x80\x80\x80", 2) == "\x80\x80...");
  CHECK(abbreviated(std::string(1'000'000, 'x')).size() == 131);
}

TEST_CASE("hexadecimal digits are as many as are asked for, or more") {
  CHECK(hex(0) == "0");
  CHECK(hex(0x1a) == "1a");
  CHECK(hex(0x1a, 4) == "001a");
  CHECK(hex(0x1234, 2) == "1234");
  CHECK(hex(UINT64_MAX, 16) == "ffffffffffffffff");
}

TEST_CASE("secrets differ if their lengths or any of their bytes differ") {
  for (std::size_t size = 0; size <= 25; ++size) {
    const std::string secret(size, 's');
    CHECK(is_same_secret(secret, std::string(size, 's')));
    CHECK_FALSE(is_same_secret(secret, secret + 's'));
    for (std::size_t at = 0; at < size; ++at) {
      std::string other = secret;
      other[at] = 'r';
      CHECK_FALSE(is_same_secret(secret, other));
    }
  }
}

TEST_CASE("base64 is read as it is written, and in its other forms") {
  for (const std::string bytes : {"", "a", "ab", "abc", "\xff\xfe\xfd\xfc"}) {
    std::string text;
    write_base64(bytes, text);
    CHECK(text.size() % 4 == 0);
    std::string read;
    CHECK(read_base64(text, read));
    CHECK(read == bytes);
  }
  std::string read;
  CHECK(read_base64("_-8\r\n", read));
  CHECK(read == "\xff\xef");
  CHECK_FALSE(read_base64("ab!=", read));
  CHECK_FALSE(read_base64("a", read));
}

TEST_CASE("a size is rounded down, and has a decimal only below 10 units") {
  CHECK(size_text(0) == "0 B");
  CHECK(size_text(1023) == "1023 B");
  CHECK(size_text(1024) == "1 KiB");
  CHECK(size_text(1536) == "1.5 KiB");
  CHECK(size_text(10'239) == "9.9 KiB");
  CHECK(size_text(11'000) == "10 KiB");
  CHECK(size_text((1U << 20U) - 1) == "1023 KiB");
  CHECK(size_text(1U << 20U) == "1 MiB");
  CHECK(size_text(UINT64_MAX) == "17592186044415 MiB");
}

}  // namespace holdfast
