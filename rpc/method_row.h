#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <variant>

/// The columns of the method table in rpc/methods.h.
namespace holdfast::rpc {

enum class AnsweredBy {
  kLeader,
  kAnyMember,   ///< the member that was called, or the leader if that member cannot catch up soon
  kThisMember,  ///< always the member that was called
};

/// The outcome of a forwarded call if the leader fails before it responds.
enum class IfLost {
  kUnknown,    ///< a write: it may have taken effect
  kRepeat,     ///< an idempotent write: it is retried until the deadline
  kReadAgain,  ///< a read
};

/// How a response is limited to what the caller may read.
enum class Filter {
  kNone,       ///< the permissions that the request needs (uses_of()) cover the entire response
  kInRead,     ///< the read skips what the user may not see, so that a cursor cannot reveal a hidden name
  kAfterRead,  ///< the request's filter(node, gate, user, response) removes items
};

/// What metrics and the log call a method. DO NOT CHANGE: dashboards ask for them.
template <std::size_t kSize>
struct Name {
  consteval Name(const char (&text)[kSize]) {  // NOLINT(google-explicit-constructor): rows have the text
    std::copy_n(text, kSize, letters.data());
  }
  constexpr std::string_view view() const { return {letters.data(), kSize - 1}; }
  std::array<char, kSize> letters = {};
};

/// A read of the state in memory. read() returns the response, and takes the first of these that suffices:
/// (node), (node, gate, user), (context) or (context, user).
template <typename Method>
concept ReadMethod = requires {
  &Method::read;
};

/// A method that controls its own steps with start(node or context, options, timeout, pending).
template <typename Method>
concept MultiStepMethod = requires {
  &Method::start;
};

/// See Filter::kAfterRead. The function is static, unlike a request's field of the same name.
template <typename Method>
concept FilteredMethod = std::is_pointer_v<decltype(&Method::filter)>;

/// `Method` is the type of the request: a ReadMethod, a MultiStepMethod or a write. A write is an operation
/// of the log, or a struct whose operation(node) returns one.
template <Name kText, typename Method, typename Response, Filter kFiltered, AnsweredBy kBy,
          IfLost kLost = IfLost::kReadAgain>
struct Row {
  static_assert((kFiltered == Filter::kAfterRead) == FilteredMethod<Method>);

  using Request = Method;
  using Answer = Response;
  static constexpr std::string_view kName = kText.view();
  static constexpr Filter kFilter = kFiltered;
  static constexpr AnsweredBy kAnsweredBy = kBy;
  static constexpr IfLost kIfLost = kLost;
};

template <typename Method, typename... Rows>
struct FindRow;
template <typename Method, typename First, typename... Rest>
struct FindRow<Method, First, Rest...>
    : std::conditional_t<std::is_same_v<Method, typename First::Request>, std::type_identity<First>,
                         FindRow<Method, Rest...>> {};

template <typename... Rows>
struct Table {
  using Request = std::variant<typename Rows::Request...>;
  template <typename Method>
  using RowOf = typename FindRow<Method, Rows...>::type;
  /// By the index of the alternative in Request.
  static constexpr std::array<std::string_view, sizeof...(Rows)> kNames = {Rows::kName...};
  static constexpr std::array<Filter, sizeof...(Rows)> kFilters = {Rows::kFilter...};
  static constexpr std::array<AnsweredBy, sizeof...(Rows)> kAnsweredBy = {Rows::kAnsweredBy...};
  static constexpr std::array<IfLost, sizeof...(Rows)> kIfLost = {Rows::kIfLost...};
  static constexpr std::array<bool, sizeof...(Rows)> kIsMultiStep = {
      MultiStepMethod<typename Rows::Request>...};
};

}  // namespace holdfast::rpc
