#pragma once

#include <string>
#include <utility>

#include "holdfast/result.h"
#include "tests/catch.h"

/// What a test expects of a result: a value, or an error's message.
namespace holdfast::cli {

template <typename T>
T value(client::Result<T> result) {
  if (!result) FAIL(result.error().message);
  return *std::move(result);
}

template <typename T>
std::string message(const client::Result<T>& result) {
  REQUIRE_FALSE(result.has_value());
  return result.error().message;
}

}  // namespace holdfast::cli
