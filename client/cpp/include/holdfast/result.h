#pragma once

#include <functional>
#include <tl/expected.hpp>
#include <type_traits>
#include <utility>

#include "holdfast/error.h"

namespace holdfast::client {

/// What a call returns: its value, or the error for which there is none. To ignore it is worth a warning. A
/// program that takes a value that is not there ends, with the error on stderr; value() throws instead, a
/// tl::bad_expected_access<Error> whose what() has the error.
template <typename T>
using Result = tl::expected<T, Error>;

namespace detail {

/// An error inside a Result: a type of its own, so that a Result can be made of tl's template.
struct Failure : Error {
  // Implicit, so that tl::unexpected<Error> becomes one by itself.
  Failure(Error error) : Error(std::move(error)) {}  // NOLINT(google-explicit-constructor)
};

[[noreturn]] void end_without_value(const Error& error);
[[noreturn]] void end_without_error();
[[noreturn]] void throw_without_value(const Error& error);

template <typename Of>
decltype(auto) call(auto& function, Of&& result) {
  if constexpr (std::is_void_v<typename std::remove_cvref_t<Of>::value_type>) {
    return std::invoke(function);
  } else {
    return std::invoke(function, *std::forward<Of>(result));
  }
}

template <typename Of>
auto and_then(Of&& result, auto& next) {
  using Next = std::decay_t<decltype(call(next, std::forward<Of>(result)))>;
  if (!result) return Next(tl::unexpect, std::forward<Of>(result).error());
  return Next(call(next, std::forward<Of>(result)));
}

template <typename Of>
auto map(Of&& result, auto& change) {
  using Changed = std::decay_t<decltype(call(change, std::forward<Of>(result)))>;
  if (!result) return Result<Changed>(tl::unexpect, std::forward<Of>(result).error());
  if constexpr (std::is_void_v<Changed>) {
    call(change, std::forward<Of>(result));
    return Result<void>();
  } else {
    return Result<Changed>(tl::in_place, call(change, std::forward<Of>(result)));
  }
}

template <typename Of>
auto map_error(Of&& result, auto& change) {
  using Value = typename std::remove_cvref_t<Of>::value_type;
  using Changed = std::decay_t<decltype(std::invoke(change, std::forward<Of>(result).error()))>;
  using Next = tl::expected<Value, std::conditional_t<std::is_void_v<Changed>, tl::monostate, Changed>>;
  if (!result) {
    if constexpr (std::is_void_v<Changed>) {
      std::invoke(change, std::forward<Of>(result).error());
      return Next(tl::unexpect, tl::monostate());
    } else {
      return Next(tl::unexpect, std::invoke(change, std::forward<Of>(result).error()));
    }
  }
  if constexpr (std::is_void_v<Value>) {
    return Next();
  } else {
    return Next(tl::in_place, *std::forward<Of>(result));
  }
}

template <typename Of>
std::remove_cvref_t<Of> or_else(Of&& result, auto& next) {
  if (result) return std::forward<Of>(result);
  if constexpr (std::is_void_v<decltype(std::invoke(next, std::forward<Of>(result).error()))>) {
    std::invoke(next, std::forward<Of>(result).error());
    return std::forward<Of>(result);
  } else {
    return std::invoke(next, std::forward<Of>(result).error());
  }
}

}  // namespace detail
}  // namespace holdfast::client

/// tl's own template, which takes what is not there from memory, is replaced for the library's errors: so a
/// Result still is the tl::expected<T, Error> that programs may call it.
template <typename T>
class [[nodiscard]] tl::expected<T, holdfast::client::Error>
    : private tl::expected<T, holdfast::client::detail::Failure> {
  using Base = tl::expected<T, holdfast::client::detail::Failure>;
  using Error = holdfast::client::Error;

 public:
  using value_type = T;
  using error_type = Error;
  using unexpected_type = tl::unexpected<Error>;

  using Base::Base;
  using Base::emplace;
  using Base::has_value;
  using Base::operator bool;
  using Base::value_or;
  void swap(expected& other) noexcept(noexcept(std::declval<Base&>().swap(other))) { Base::swap(other); }

  T* operator->() { return expect_value(), Base::operator->(); }
  const T* operator->() const { return expect_value(), Base::operator->(); }
  std::add_lvalue_reference_t<T> operator*() & { return *operator->(); }
  std::add_lvalue_reference_t<const T> operator*() const& { return *operator->(); }
  std::add_rvalue_reference_t<T> operator*() && { return std::move(*operator->()); }

  std::add_lvalue_reference_t<T> value() & { return throw_without_value(), *operator->(); }
  std::add_lvalue_reference_t<const T> value() const& { return throw_without_value(), *operator->(); }
  std::add_rvalue_reference_t<T> value() && { return throw_without_value(), std::move(*operator->()); }

  Error& error() & { return expect_error(), Base::error(); }
  const Error& error() const& { return expect_error(), Base::error(); }
  Error&& error() && { return std::move(error()); }

  auto and_then(auto&& next) & { return holdfast::client::detail::and_then(*this, next); }
  auto and_then(auto&& next) const& { return holdfast::client::detail::and_then(*this, next); }
  auto and_then(auto&& next) && { return holdfast::client::detail::and_then(std::move(*this), next); }
  auto or_else(auto&& next) & { return holdfast::client::detail::or_else(*this, next); }
  auto or_else(auto&& next) const& { return holdfast::client::detail::or_else(*this, next); }
  auto or_else(auto&& next) && { return holdfast::client::detail::or_else(std::move(*this), next); }
  auto map(auto&& change) & { return holdfast::client::detail::map(*this, change); }
  auto map(auto&& change) const& { return holdfast::client::detail::map(*this, change); }
  auto map(auto&& change) && { return holdfast::client::detail::map(std::move(*this), change); }
  auto transform(auto&& change) & { return holdfast::client::detail::map(*this, change); }
  auto transform(auto&& change) const& { return holdfast::client::detail::map(*this, change); }
  auto transform(auto&& change) && { return holdfast::client::detail::map(std::move(*this), change); }
  auto map_error(auto&& change) & { return holdfast::client::detail::map_error(*this, change); }
  auto map_error(auto&& change) const& { return holdfast::client::detail::map_error(*this, change); }
  auto map_error(auto&& change) && { return holdfast::client::detail::map_error(std::move(*this), change); }
  auto transform_error(auto&& change) & { return holdfast::client::detail::map_error(*this, change); }
  auto transform_error(auto&& change) const& { return holdfast::client::detail::map_error(*this, change); }
  auto transform_error(auto&& change) && {
    return holdfast::client::detail::map_error(std::move(*this), change);
  }

 private:
  void expect_value() const {
    if (!has_value()) holdfast::client::detail::end_without_value(Base::error());
  }
  void expect_error() const {
    if (has_value()) holdfast::client::detail::end_without_error();
  }
  void throw_without_value() const {
    if (!has_value()) holdfast::client::detail::throw_without_value(Base::error());
  }
};
