#pragma once

#include <algorithm>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Sets the replicated wall time back after a wrong clock has advanced it. Proposed only by the leader.
struct CorrectWallTime {
  WallTime to{0};
};

template <>
struct OperationTraits<CorrectWallTime> {
  static std::uint16_t level_of(const CorrectWallTime&) { return level::kClocks; }
  static Result<void> validate(const CorrectWallTime&) { return {}; }

  static void encode(const CorrectWallTime& correct, auto to) { to.setCorrectWallTime(count_of(correct.to)); }
  static bool is_in(auto from) { return from.isCorrectWallTime(); }
  static Result<CorrectWallTime> decode(auto from, const Blob&) {
    return CorrectWallTime{time_of(from.getCorrectWallTime())};
  }

  static Reply apply(const CorrectWallTime& correct, Tables& tables) {
    if (correct.to >= tables.wall_time) return Done{tables.revision};
    tables.auth.correct_time(tables.wall_time, correct.to, tables.time);
    const WallCorrections before = tables.wall_corrections;
    const bool is_in_history = before.revision >= tables.first_watchable;
    tables.wall_corrections = {tables.revision, correct.to,
                               is_in_history ? std::min(before.earliest, correct.to) : correct.to,
                               tables.wall_time};
    tables.wall_time = correct.to;
    return Done{tables.revision};
  }
};

}  // namespace holdfast::state
