#include "holdfast/result.h"

#include <memory>
#include <string>
#include <type_traits>

#include "tests/catch.h"

using namespace holdfast::client;
using Catch::Contains;

namespace {

Result<int> failure() { return tl::unexpected(Error{Errc::kUnavailable, "nobody is there", 7}); }

}  // namespace

TEST_CASE("a result is the tl::expected that programs may call it") {
  STATIC_REQUIRE(std::is_same_v<Result<int>, tl::expected<int, Error>>);
  // A type derived from it would become true here, whatever it holds.
  const auto value_of = [](const tl::expected<bool, Error>& result) { return *result; };
  CHECK_FALSE(value_of(Result<bool>(false)));
  const Result<long> widened = Result<int>(3);
  CHECK(widened == 3);
  CHECK(failure() != 3);
}

TEST_CASE("a result of what cannot be copied is moved") {
  Result<std::unique_ptr<int>> made = std::make_unique<int>(3);
  Result<std::unique_ptr<int>> taken = std::move(made);
  const std::unique_ptr<int> value = *std::move(taken);
  CHECK(*value == 3);
  CHECK(*Result<std::unique_ptr<int>>(std::make_unique<int>(4)).map([](std::unique_ptr<int> p) {
    return *p;
  }) == 4);
}

TEST_CASE("what is done with a value is not done without one, and the error stays") {
  const auto twice = [](int value) { return 2 * value; };
  CHECK(Result<int>(2).map(twice) == 4);
  const auto failed =
      failure().map(twice).and_then([](int value) { return Result<std::string>(std::to_string(value)); });
  REQUIRE_FALSE(failed);
  CHECK(failed.error().code == Errc::kUnavailable);
  CHECK(failed.error().revision == 7);
  CHECK(failure().or_else(
            [](const Error& error) -> Result<int> { return static_cast<int>(error.revision); }) == 7);
  CHECK(failure().map_error([](const Error& error) { return error.message; }).error() == "nobody is there");

  int calls = 0;
  CHECK(Result<void>().and_then([&] { return Result<int>(++calls); }) == 1);
  CHECK(Result<void>().map([&] { ++calls; }).has_value());
  CHECK(Result<void>(tl::unexpect, Error{}).map([&] { ++calls; }).error().code == Errc::kInternal);
  CHECK(calls == 2);
}

TEST_CASE("value() throws the error in its own words") {
  CHECK_THROWS_AS(failure().value(), tl::bad_expected_access<Error>);
  CHECK_THROWS_WITH(failure().value(), Contains("unavailable: nobody is there"));
  CHECK(Result<int>(3).value() == 3);
}
