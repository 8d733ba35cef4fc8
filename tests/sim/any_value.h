#pragma once

#include <any>
#include <concepts>
#include <utility>

namespace holdfast::sim {

/// The value of any response. Result<std::any> is not usable, because std::any could contain the Result
/// itself, which makes the constraints of std::expected recursive.
struct AnyValue {
  template <std::same_as<std::any> Any>
  AnyValue(Any given) : content(std::move(given)) {}  // NOLINT(google-explicit-constructor)

  std::any content;
};

}  // namespace holdfast::sim
