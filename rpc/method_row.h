#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>
#include <type_traits>
#include <variant>

#include "base/ids.h"

/// The columns of the method table in rpc/methods.h.
namespace holdfast::rpc {

struct ServiceContext;

enum class AnsweredBy {
  kLeader,
  kAnyMember,   ///< the one that was called, once it is known to be up to date; if it cannot soon, the leader
  kThisMember,  ///< always the one that was called
};

/// The outcome of a forwarded call if the leader fails before it responds.
enum class IfLost {
  kUnknown,   ///< a write: it may have taken effect
  kRepeat,    ///< a write that does no more when it is made twice: it is made again, as long as there is time
  kAskAgain,  ///< a read
};

/// How a response is limited to what the caller may read.
enum class Filter {
  kNone,       ///< the permissions that the request needs (uses_of()) cover the entire response
  kInRead,     ///< the read skips what the user may not see, so that a cursor cannot reveal a hidden name
  kAfterRead,  ///< the request's filter(context, user, response) removes items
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

/// `Asked`: an operation of the log, or a struct with operation(), which makes one; with look(), which reads;
/// or with start(), which does what it must. `Answered`: what it is answered with.
template <Name kText, typename Asked, typename Answered, Filter kFiltered, AnsweredBy kBy,
          IfLost kLost = IfLost::kAskAgain>
struct Row {
  static_assert((kFiltered == Filter::kAfterRead) == requires(ServiceContext & context, Answered& list) {
    Asked::filter(context, UserId(), list);
  });

  using Request = Asked;
  using Answer = Answered;
  static constexpr std::string_view kName = kText.view();
  static constexpr Filter kFilter = kFiltered;
  static constexpr AnsweredBy kAnsweredBy = kBy;
  static constexpr IfLost kIfLost = kLost;
};

template <typename Asked, typename... Rows>
struct FindRow;
template <typename Asked, typename First, typename... Rest>
struct FindRow<Asked, First, Rest...>
    : std::conditional_t<std::is_same_v<Asked, typename First::Request>, std::type_identity<First>,
                         FindRow<Asked, Rest...>> {};

template <typename... Rows>
struct Table {
  using Request = std::variant<typename Rows::Request...>;
  template <typename Asked>
  using RowOf = typename FindRow<Asked, Rows...>::type;
  /// By the index of the alternative in Request.
  static constexpr std::array<std::string_view, sizeof...(Rows)> kNames = {Rows::kName...};
  static constexpr std::array<Filter, sizeof...(Rows)> kFilters = {Rows::kFilter...};
};

}  // namespace holdfast::rpc
