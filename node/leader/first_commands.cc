#include "node/leader/first_commands.h"

#include <utility>
#include <variant>

#include "base/check.h"

namespace holdfast::node {

namespace {

// The numbers of a cluster that is founded with a backup go on from the time, in 2^20 parts of a second:
// above those of every cluster that was founded with the same one before. Ref:
// docs/internals/decisions/0053-restoring.md
constexpr unsigned kSecondBits = 20;

}  // namespace

FirstCommands::FirstCommands(const state::Machine& machine, Proposals& proposals, std::uint64_t seed,
                             std::function<WallTime()> wall_clock)
    : machine_(machine),
      proposals_(proposals),
      random_(Random(seed).fork()),
      wall_clock_(std::move(wall_clock)) {}

void FirstCommands::queued(const state::Operation& operation) {
  needs_epoch_ |= !std::holds_alternative<state::CompareStates>(operation) &&
                  !std::holds_alternative<state::CorrectWallTime>(operation) &&
                  !std::holds_alternative<state::RecordCluster>(operation) &&
                  !std::holds_alternative<state::CompactHistory>(operation);
}

void FirstCommands::add(ClusterTime now) {
  const bool has_epochs = machine_.feature_level() >= state::level::kSecondRelease;
  if (std::exchange(needs_epoch_, false) && !epoch_begun_ && has_epochs) {
    const std::uint64_t epoch = random_.next() | 1;  // zero stands for none
    add(state::BeginEpoch{epoch}, now, epoch_begun_);
  }
  if (pressing()) {
    const std::uint64_t seconds = count_of(wall_time()) / 1000;
    add(state::BeginRestored{seconds << kSecondBits}, now, restored_begun_);
  }
}

void FirstCommands::add(state::Operation operation, ClusterTime now, bool& begun) {
  begun = true;
  Result<Blob> command = state::encode({state::Stamp(), now, std::move(operation), wall_time()});
  INVARIANT(command, "a number fits an entry");
  proposals_.add_first(*std::move(command), [&begun](const state::Reply& reply) {
    if (!reply) begun = false;
  });
}

}  // namespace holdfast::node
