#include "node/leader/epoch_start.h"

#include <utility>
#include <variant>

#include "base/check.h"
#include "state/machine.h"

namespace holdfast::node {

namespace {

/// The HTTP API returns an integer below 2^53 as a JSON number, and a larger integer as a string. If rare
/// epochs led to small IDs, an election could break a program that has only ever received strings.
std::uint64_t random_epoch(Random& random) {
  constexpr std::uint64_t kMinId = std::uint64_t{1} << 53;
  while (true) {
    const std::uint64_t epoch = random.next() | 1;
    state::Epochs epochs;
    epochs.load(Revision(1), epoch);
    if (epoch >= kMinId && epochs.lease_granted_at(Index()).value() >= kMinId) return epoch;
  }
}

}  // namespace

void EpochStart::queued(const state::Operation& operation) {
  is_needed_ |= !std::holds_alternative<state::CompareStates>(operation) &&
                !std::holds_alternative<state::CorrectWallTime>(operation) &&
                !std::holds_alternative<state::RecordCluster>(operation) &&
                !std::holds_alternative<state::RecordMember>(operation) &&
                !std::holds_alternative<state::CompactHistory>(operation);
}

void EpochStart::add(ClusterTime now, WallTime wall_time) {
  if (!std::exchange(is_needed_, false) || std::exchange(has_begun_, true)) return;
  Result<Blob> command =
      state::encode({state::Stamp(), now, state::BeginEpoch{random_epoch(random_)}, wall_time});
  INVARIANT(command, "a number fits an entry");
  proposals_.add_first(*std::move(command), [this](const state::Reply& reply) {
    if (!reply) has_begun_ = false;
  });
}

}  // namespace holdfast::node
