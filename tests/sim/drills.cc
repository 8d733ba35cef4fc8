#include <algorithm>

#include "tests/sim/roster.h"
#include "tests/sim/world.h"

namespace holdfast::sim {

void World::run_drill() {
  Member* const leader = leader_of(members_);
  if (leader == nullptr) return verdict_.fail(Invariant::kProgress, "a healthy cluster has no leader");
  Member& follower = *members_[leader->number() % options_.voters];
  if (options_.drill == Drill::kSlowDisks) slow_down_disks(*leader);
  if (options_.drill == Drill::kHungDisk) hang_disk(random_.chance(50) ? *leader : follower);
  if (options_.drill == Drill::kWrongClock) skew_clock(*leader);
  if (options_.drill == Drill::kDamagedCheckpoint) damage_checkpoint(*leader, follower);
}

void World::slow_down_disks(Member& leader) {
  const std::uint64_t sync_ms = random_.between(400, 2000);
  for (const auto& member : members_) member->disk().set_sync_time(milliseconds(sync_ms - random_.below(50)));
  const auto is_behind = [](const auto& member) {
    return member->up() && member->node()->freshness().is_behind;
  };
  if (run_until(std::chrono::seconds(15),
                [&] { return !leader.node()->is_leader() || std::ranges::any_of(members_, is_behind); }))
    return verdict_.fail(Invariant::kProgress,
                         "equally slow disks cost the leader or readiness" + standing());

  leader.crash();
  const auto has_leader = [&] {
    if (std::ranges::any_of(members_, is_behind))
      verdict_.fail(Invariant::kFreshness, "a slow election makes a member behind" + standing());
    const Member* const next = leader_of(members_);
    return next != nullptr && next->node()->is_serving_leader();
  };
  if (!run_until(std::chrono::seconds(40), has_leader))
    verdict_.fail(Invariant::kProgress, "slow disks prevent an election" + standing());
}

void World::hang_disk(Member& member) {
  const Duration time = std::chrono::seconds(12);
  const Duration detection = std::chrono::seconds(4);
  member.disk().stall(schedule_.now() + time);
  run_for(time - 2 * detection);
  const Index committed = oracle_.committed();
  run_for(detection);
  if (member.node()->is_leader() || oracle_.committed() == committed)
    verdict_.fail(Invariant::kProgress, "one hung disk holds up the cluster" + standing());
  if (member.node()->machine().applied() < committed && !member.node()->freshness().is_behind)
    verdict_.fail(Invariant::kFreshness, member.name() + ": does not report that it is behind");
  run_for(detection);
}

void World::skew_clock(Member& leader) {
  const auto check = [this](const char* when) {
    if (std::chrono::abs(oracle_.machine().wall_time() - true_wall_time()) > std::chrono::seconds(3))
      verdict_.fail(Invariant::kWallTime, std::string("the wall time is wrong ") + when);
  };
  const milliseconds error = std::chrono::minutes(random_.between(1, 600'000));
  clock_errors_[leader.id()] = random_.chance(70) ? error : -error;
  run_for(std::chrono::seconds(4));
  check("while only the leader's clock is");

  for (const auto& member : members_) clock_errors_[member->id()] = error;
  run_for(std::chrono::seconds(3));
  clock_errors_.clear();
  run_for(std::chrono::seconds(4));
  check("after all clocks were corrected");
}

/// The world must also come to rest, with the follower up to date.
void World::damage_checkpoint(Member& leader, Member& follower) {
  follower.crash();
  leader.disk().set_checkpoint_damage(Damage::kHistory);
  if (options_.voters == 5)
    members_[follower.number() % options_.voters]->disk().set_checkpoint_damage(Damage::kHistory);
  const Index needed = leader.node()->status().last;
  if (!run_until(std::chrono::seconds(20), [&] { return leader.disk().durable().base > needed; }))
    verdict_.fail(Invariant::kBoundedMemory, "the log is not compacted while a member is down");
  follower.start();
  const auto is_damaged = [](const auto& member) {
    return member->disk().checkpoint_damage() != Damage::kNone;
  };
  if (!run_until(std::chrono::seconds(30), [&] { return std::ranges::none_of(members_, is_damaged); }))
    verdict_.fail(Invariant::kProgress, "a damaged checkpoint is not repaired" + standing());

  // A process repairs its checkpoint only once a day.
  Member& other = *members_[random_.below(options_.voters)];
  other.crash();
  other.start();
  const bool is_found_at_start = random_.chance(50);
  run_for(std::chrono::seconds(3));
  if (is_found_at_start) other.crash();
  other.disk().set_checkpoint_damage(Damage::kRows);
  other.start();
  if (!run_until(std::chrono::seconds(20), [&] { return !is_damaged(&other) && other.serves(); }))
    verdict_.fail(Invariant::kProgress, "a checkpoint with damaged rows is not repaired" + standing());
  fail_repairs(other);
  withhold_room(other);
}

/// A repair never leaves a member worse off.
void World::fail_repairs(Member& member) {
  member.crash();
  member.start();
  run_for(std::chrono::seconds(3));
  Disk& disk = member.disk();
  disk.limit_received_bytes(100);
  disk.set_checkpoint_damage(Damage::kHistory);
  if (!run_until(std::chrono::seconds(10), [&] { return disk.received_bytes() > 100; }))
    verdict_.fail(Invariant::kProgress, "a damaged member receives no snapshot" + standing());
  // A leader with a short log may have dropped an entry that never reached the member.
  const Member* const leader = leader_of(members_);
  const raft::Status status = member.node()->status();
  const bool needs_snapshot = leader != nullptr && leader->disk().durable().base > status.last;
  const Index committed = needs_snapshot ? status.commit : oracle_.committed();
  const auto works = [&] {
    return member.node()->machine().applied() >= committed && disk.received_bytes() == 0;
  };
  if (!run_until(std::chrono::seconds(3), works))
    verdict_.fail(Invariant::kProgress, "a failed repair stops its member or leaves a file" + standing());
  disk.limit_received_bytes(UINT64_MAX);
  disk.set_checkpoint_damage(Damage::kNone);
}

/// A member that lags or has lost its state waits until the snapshot fits, at no cost to the leader.
void World::withhold_room(Member& member) {
  member.crash();
  Disk& disk = member.disk();
  disk.set_room(100);
  if (random_.chance(50)) disk.set_checkpoint_damage(Damage::kRows);
  const Duration patience = options_.node.snapshot_patience;
  run_for(patience + std::chrono::seconds(3));  // the others compact their logs
  member.start();
  const std::uint64_t incarnation = member.incarnation();
  run_for(std::chrono::seconds(3));
  // A leader with a short log may have to copy its checkpoint for another follower.
  bool is_copy_for_another = false;
  const auto is_disturbed = [&] {
    if (const Member* const leader = leader_of(members_)) {
      for (const raft::FollowerStatus& follower : leader->node()->followers())
        is_copy_for_another |= follower.id != member.id() && follower.pace == raft::Pace::kNeedsSnapshot;
    }
    const bool has_copy =
        std::ranges::any_of(members_, [](const auto& each) { return each->disk().has_snapshot_copy(); });
    return !member.up() || member.incarnation() != incarnation || disk.received_bytes() > 0 ||
           (has_copy && !is_copy_for_another);
  };
  if (run_until(2 * patience, is_disturbed))
    verdict_.fail(Invariant::kProgress,
                  "a snapshot that does not fit is retried or ends its member" + standing());

  const Index committed = oracle_.committed();
  const auto is_current = [&] { return member.serves() && member.node()->machine().applied() >= committed; };
  if (run_until(std::chrono::seconds(1), is_current))
    verdict_.fail(Invariant::kProgress, "a member has installed a snapshot that does not fit");
  disk.set_room(UINT64_MAX);
  if (!run_until(2 * patience, is_current))
    verdict_.fail(Invariant::kProgress, "a member does not catch up when the snapshot fits" + standing());
}

}  // namespace holdfast::sim
