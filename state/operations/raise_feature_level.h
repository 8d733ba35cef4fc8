#pragma once

#include <algorithm>

#include "state/operations/operation.h"

namespace holdfast::state {

/// From here on all members understand more: feature_level.h. Proposed only by the leader.
struct RaiseFeatureLevel {
  std::uint16_t level = 1;
};

template <>
struct OperationTraits<RaiseFeatureLevel> {
  static std::uint16_t level_of(const RaiseFeatureLevel&) { return level::kFirst; }

  static Result<void> validate(const RaiseFeatureLevel& raise) {
    if (raise.level >= level::kFirst && raise.level <= kSupportedLevel) return {};
    return fail(Errc::kInvalidArgument, "there is no feature level " + std::to_string(raise.level));
  }

  static void encode(const RaiseFeatureLevel& raise, auto to) {
    to.initRaiseFeatureLevel().setLevel(raise.level);
  }
  static bool is_in(auto from) { return from.isRaiseFeatureLevel(); }
  static Result<RaiseFeatureLevel> decode(auto from, const Blob&) {
    return RaiseFeatureLevel{from.getRaiseFeatureLevel().getLevel()};
  }

  static Reply apply(const RaiseFeatureLevel& raise, Tables& tables) {
    if (tables.feature_level < level::kSecondRelease && raise.level >= level::kSecondRelease) {
      // A new cluster gets here in one step; one of the first release had come to a level of its own.
      tables.is_history_limited = tables.feature_level == level::kFirst;
      tables.first_with_values = tables.at();
      tables.history_marks.begin(tables.at(), tables.time);
      // The first write of a new cluster has revision 2, so that no answer has revision 0.
      tables.revision = std::max(tables.revision, Revision(1));
    }
    tables.feature_level = std::max(tables.feature_level, raise.level);
    if (!tables.timeline.rows().members.all().empty())
      tables.timeline.start(tables.wall_time, tables.feature_level >= level::kReasons);
    return Done{tables.revision};
  }
};

}  // namespace holdfast::state
