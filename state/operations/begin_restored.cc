#include "state/operations/begin_restored.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::state {

namespace {

// No clock shows so much, and numbers can go on from here.
constexpr std::uint64_t kHighestFloor = std::uint64_t{1} << 62;

}  // namespace

Reply OperationTraits<BeginRestored>::apply(const BeginRestored& begin, Tables& tables) {
  if (std::exchange(tables.backup_made, 0) == 0) return Done{tables.revision};
  const auto raised = [floor = std::min(begin.floor, kHighestFloor)](std::uint64_t number) {
    return std::max(number + limits::kRestoreJump, floor);
  };
  tables.revision = Revision(raised(tables.revision.value()));
  if (!HOLDFAST_SEEDED_BUG(restored_tokens_count_on)) {
    tables.locks.load_last_token(Token(raised(tables.locks.last_token().value())));
  }
  tables.first_watchable = tables.first_with_values = tables.at();
  tables.history_marks.begin(tables.at(), tables.time);
  tables.record({timeline::Type::kClusterRestored, timeline::Cause::kOperator});
  return Done{tables.revision};
}

}  // namespace holdfast::state
