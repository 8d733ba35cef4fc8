#pragma once

#include <algorithm>

#include "state/operations/operation.h"

namespace holdfast::state {

/// The history of the configuration begins with `first` from here on: what is older cannot be watched.
struct CompactHistory {
  Revision first;
};

template <>
struct OperationTraits<CompactHistory> {
  static std::uint16_t level_of(const CompactHistory&) { return level::kSecondRelease; }
  static Result<void> validate(const CompactHistory&) { return {}; }
  static void encode(const CompactHistory& compact, auto to) {
    to.initCompactHistory().setFirstRevision(compact.first.value());
  }
  static bool is_in(auto from) { return from.isCompactHistory(); }
  static Result<CompactHistory> decode(auto from, const Blob&) {
    return CompactHistory{Revision(from.getCompactHistory().getFirstRevision())};
  }
  /// Answers with the revision with which the history begins.
  static Reply apply(const CompactHistory& compact, Tables& tables) {
    const Revision first = std::min(compact.first, tables.at());
    if (first > tables.first_watchable) {
      tables.first_watchable = first;
      tables.history_began_empty = tables.feature_level >= level::kLockPause && first == tables.at();
      tables.history_marks.compact(first, tables.config_revision);
    }
    return Done{tables.first_watchable};
  }
};

}  // namespace holdfast::state
