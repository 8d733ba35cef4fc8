#include "holdfast/fence.h"

#include <catch2/catch.hpp>
#include <chrono>
#include <fstream>
#include <future>
#include <optional>

#include "base/read_file.h"
#include "tests/temporary_directory.h"

namespace holdfast::client {

TEST_CASE("a fence lets in the highest token, and remembers it") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  CHECK(Fence::enter(file, 5));
  CHECK(Fence::enter(file, 5));
  CHECK(Fence::enter(file, 1ULL << 40U));
  const auto late = Fence::enter(file, 5);
  REQUIRE_FALSE(late);
  CHECK(late.error().code == Errc::kNotHolder);
  CHECK_THAT(late.error().message, Catch::Contains("1099511627776"));
  CHECK(read_file(file).value() == "00000001099511627776\n");
}

TEST_CASE("a newer holder waits until the older one's write is over") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::optional<Fence> older(Fence::enter(file, 1).value());
  auto newer = std::async(std::launch::async, [&file] { return Fence::enter(file, 2).has_value(); });
  CHECK(newer.wait_for(std::chrono::milliseconds(100)) == std::future_status::timeout);
  older.reset();
  CHECK(newer.get());
  CHECK_FALSE(Fence::enter(file, 1));
}

TEST_CASE("a fence that cannot be trusted lets nobody in, and leaves its file alone") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  const std::string content =
      GENERATE(as<std::string>(), "my data\n", "-1", " \n", "99999999999999999999999", std::string(21, '\0'));
  std::ofstream(file) << content;
  CHECK(Fence::enter(file, 7).error().code == Errc::kInvalidArgument);
  CHECK(read_file(file).value() == content);
}

TEST_CASE("a fence takes a token that somebody wrote by hand, and says why it has no file") {
  const TemporaryDirectory directory;
  const std::string file = directory.file("fence");
  std::ofstream(file) << "  12                         \r\n";
  CHECK_FALSE(Fence::enter(file, 11));
  CHECK(Fence::enter(file, 13));
  CHECK_FALSE(Fence::enter(file, 12));
  CHECK_THAT(Fence::enter(directory.file("no/fence"), 1).error().message, Catch::Contains("No such file"));
  CHECK(Fence::enter(file, 0).error().code == Errc::kInvalidArgument);
}

}  // namespace holdfast::client
