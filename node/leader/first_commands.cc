#include "node/leader/first_commands.h"

#include <utility>
#include <variant>

#include "base/check.h"
#include "node/leader/user_setup.h"

namespace holdfast::node {

namespace {

// The numbers of a cluster that is founded with a backup go on from the time, in 2^20 parts of a second:
// above those of every cluster that was founded with the same one before. Ref:
// docs/internals/design.md#restore
constexpr unsigned kSecondBits = 20;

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

FirstCommands::FirstCommands(const state::Machine& machine, Proposals& proposals, std::uint64_t seed,
                             std::function<WallTime()> wall_clock, std::optional<InitialUsers> users)
    : machine_(machine),
      proposals_(proposals),
      random_(Random(seed).fork()),
      wall_clock_(std::move(wall_clock)),
      users_(std::move(users)) {}

void FirstCommands::queued(const state::Operation& operation) {
  needs_epoch_ |= !std::holds_alternative<state::CompareStates>(operation) &&
                  !std::holds_alternative<state::CorrectWallTime>(operation) &&
                  !std::holds_alternative<state::RecordCluster>(operation) &&
                  !std::holds_alternative<state::RecordMember>(operation) &&
                  !std::holds_alternative<state::CompactHistory>(operation);
}

void FirstCommands::add(ClusterTime now) {
  const bool has_epochs = machine_.feature_level() >= state::level::kSecondRelease;
  if (std::exchange(needs_epoch_, false) && !epoch_begun_ && has_epochs) {
    add(state::BeginEpoch{random_epoch(random_)}, now, epoch_begun_);
  }
  if (pressing()) {
    // The fraction counts too. Two restores at one revision would look like one history to a watch.
    const std::uint64_t time = count_of(wall_time());
    const std::uint64_t floor = (time / 1000 << kSecondBits) + (time % 1000 << kSecondBits) / 1000;
    const bool has_level =
        lock_pause_ > milliseconds(0) || machine_.feature_level() >= state::level::kLockPause;
    add(state::BeginRestored{floor, lock_pause_, has_level ? machine_.wall_time() : WallTime(0)}, now,
        restored_begun_);
    if (!users_) return;
    std::vector<auth::Change> changes = changes_before_restore(*users_, machine_);
    for (; !changes.empty(); changes.pop_back())
      add(std::move(changes.back()), now, [](const state::Reply&) {});
  }
}

void FirstCommands::add(state::Operation operation, ClusterTime now, bool& begun) {
  begun = true;
  add(std::move(operation), now, [&begun](const state::Reply& reply) {
    if (!reply) begun = false;
  });
}

void FirstCommands::add(state::Operation operation, ClusterTime now, Proposals::Done done) {
  Result<Blob> command = state::encode({state::Stamp(), now, std::move(operation), wall_time()});
  INVARIANT(command, "a number or a user fits an entry");
  proposals_.add_first(*std::move(command), std::move(done));
}

}  // namespace holdfast::node
