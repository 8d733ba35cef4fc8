#include "base/read_file.h"

#include <cerrno>
#include <fstream>
#include <string>

#include "base/limits.h"
#include "tests/catch.h"
#include "tests/temporary_directory.h"

namespace holdfast {
namespace {

Result<std::string> secret_in(const std::string& content) {
  const TemporaryDirectory directory;
  std::ofstream(directory.file("file")) << content;
  return read_secret_file(directory.file("file"));
}

}  // namespace

TEST_CASE("a file is read up to its limit and no further") {
  const TemporaryDirectory directory;
  std::ofstream(directory.file("file")) << "12345";
  CHECK(read_file(directory.file("file"), 5).value() == "12345");
  CHECK(read_file(directory.file("file"), 5).value().capacity() < 100);
  CHECK(read_file(directory.file("file"), 4).error() == EFBIG);
  CHECK(read_file("/dev/zero").error() == EFBIG);
}

TEST_CASE("a secret is the first line of its file, with its spaces") {
  for (const char* content : {" a b ", " a b \n", " a b \r\nmore\n", "\xEF\xBB\xBF a b \r\n"})
    CHECK(secret_in(content).value() == " a b ");
  const std::string longest(limits::kMaxJwtBytes, 'x');
  CHECK(secret_in(longest + "\n").value() == longest);
  CHECK(secret_in("\xEF\xBB\xBF" + longest + "\r\n").value() == longest);
  std::string utf16 = "\xFF\xFE";
  for (const char letter : longest) utf16 += {letter, '\0'};
  CHECK(secret_in(utf16).value() == longest);
  CHECK_FALSE(secret_in(utf16 + utf16 + utf16));
}

TEST_CASE("a file that has no secret is refused by its name, and nothing of it is shown") {
  for (const std::string& content :
       {std::string(), std::string("\nhidden"), std::string("hidden\xff"), std::string("hidden\0x", 8),
        "hidden" + std::string(limits::kMaxJwtBytes - 5, 'x'),
        "\xEF\xBB\xBFhidden" + std::string(100'000, 'x')}) {
    const auto secret = secret_in(content);
    REQUIRE_FALSE(secret);
    CHECK_THAT(secret.error().message, Catch::Contains("/file") && !Catch::Contains("hidden"));
  }
  CHECK_THAT(read_secret_file(TemporaryDirectory().file("none")).error().message,
             Catch::Contains("cannot be read"));
}

}  // namespace holdfast
