#pragma once

#include <cstddef>
#include <string>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Removes the records of runs, so that those runs can be granted again. The reply is Deleted.
struct ForgetRuns {
  static constexpr std::size_t kMaxRuns = 10'000;  ///< for one command

  std::string prefix;  ///< of the locks
  milliseconds older_than{0};
};

template <>
struct OperationTraits<ForgetRuns> {
  static std::uint16_t level_of(const ForgetRuns&) { return level::kCleanup; }

  static Result<void> validate(const ForgetRuns& forget) {
    if (forget.older_than < milliseconds(0))
      return fail(Errc::kInvalidArgument, "the age of the runs is negative");
    return check_text("the prefix", forget.prefix, limits::kMaxNameBytes);
  }

  static void add_uses(const ForgetRuns& forget, Uses& uses) {
    uses.found.push_back({How::kAdminister, What::kLocks, config::KeyRange::prefix(forget.prefix)});
  }

  static void encode(const ForgetRuns& forget, auto to) {
    auto out = to.initForgetRuns();
    out.setPrefix(as_text(forget.prefix));
    out.setOlderThanMs(count_of(forget.older_than));
  }

  static bool is_in(auto from) { return from.isForgetRuns(); }

  static Result<ForgetRuns> decode(auto from, const Blob&) {
    return ForgetRuns{string_of(from.getForgetRuns().getPrefix()),
                      time_of(from.getForgetRuns().getOlderThanMs())};
  }

  static Reply apply(const ForgetRuns& forget, Tables& tables) {
    const std::size_t count =
        tables.locks.runs().forget(forget.prefix, tables.time - forget.older_than, ForgetRuns::kMaxRuns);
    return Deleted{tables.left_at(), count, count == ForgetRuns::kMaxRuns};
  }
};

}  // namespace holdfast::state
