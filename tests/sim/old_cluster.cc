#include <algorithm>
#include <utility>

#include "tests/sim/world.h"

/// Clusters that are founded with what another one has left.
namespace holdfast::sim {

namespace {

constexpr std::uint64_t kFurther = 3;  // entries, at which another backup stands

bool has_state(const Member& member, const Oracle& oracle) {
  const StoredCheckpoint* checkpoint = member.disk().checkpoint();
  return checkpoint && checkpoint->applied && !has_lost_its_disk(member, oracle.membership()) &&
         !member.is_lone_copy(oracle.membership());
}

std::shared_ptr<const Backup> another(const Backup& backup) {
  std::vector<raft::Entry> entries;
  for (std::uint64_t i = 1; i <= kFurther; ++i) {
    entries.push_back({Term(1), backup.checkpoint.applied + i, raft::EntryKind::kNoop, {}});
  }
  Backup other = backup;
  if (auto checkpoint = with_entries(backup.checkpoint, entries, other.changes))
    other.checkpoint = *std::move(checkpoint);
  return std::make_shared<const Backup>(std::move(other));
}

}  // namespace

/// A world of its own comes to its end.
std::shared_ptr<const Backup> World::old_cluster() {
  WorldOptions options = draw_options(options_.old_cluster);
  options.old_cluster = 0;
  options.old_level = 0;
  options.disk.sqlite = false;
  World old(options_.old_cluster, options);
  if (out_) old.print_to(out_);
  Result<Backup> backup = old.leave(options_.is_survivor);
  if (const auto& failure = old.verdict_.failure()) {
    verdict_.fail(failure->invariant, "in the cluster before, " + failure->what);
  } else if (!backup) {
    verdict_.fail(Invariant::kRestored, "there is no backup: " + backup.error().message);
  }
  verdict_.trace("the old cluster ends", "");
  verdict_.count(Figure::kRestored);
  return backup ? std::make_shared<const Backup>(*std::move(backup)) : nullptr;
}

/// What a member has on its disk after a while: its checkpoint, or all that is in its log too.
Result<Backup> World::leave(bool with_log) {
  begin();
  run_for(milliseconds(random_.between(300, 2500)));
  std::vector<Member*> able;
  const auto find_able = [&] {
    for (const auto& member : members_) {
      if (has_state(*member, oracle_)) able.push_back(member.get());
    }
    return !able.empty();
  };
  if (!run_until(std::chrono::seconds(1), find_able)) {
    heal();
    // A member in doubt needs the operator if another voter has lost its disk (seed 1020270404224).
    if (!run_until(std::chrono::seconds(30), find_able) && accept_older_copies())
      run_until(std::chrono::seconds(30), find_able);
  }
  if (able.empty()) return fail(Errc::kUnavailable, "nobody has a checkpoint");
  return left_by(*able[random_.below(able.size())], with_log);
}

Result<Backup> World::left_by(Member& member, bool with_log) const {
  member.crash();
  Backup backup;
  const StoredCheckpoint* const written = member.disk().checkpoint();
  StoredCheckpoint checkpoint = written ? *written : StoredCheckpoint();
  const auto machine = load(checkpoint);
  if (!machine) return fail(machine.error());
  for (const config::Change& change : oracle_.changes()) {
    if (change.revision() <= (*machine)->revision()) backup.changes.push_back(change);
  }
  if (with_log) {
    const auto& entries = member.disk().durable().entries;
    auto whole = with_entries(checkpoint, {entries.begin(), entries.end()}, backup.changes);
    if (!whole) return fail(whole.error());
    checkpoint = *std::move(whole);
  }
  auto made = backup_of(checkpoint);
  if (!made) return fail(made.error());
  backup.checkpoint = *std::move(made);
  backup.revision = oracle_.machine().revision();
  backup.token = oracle_.machine().locks().last_token();
  return backup;
}

Result<Backup> World::stop_for_restore(Index index) {
  is_stopped_ = true;
  faults_.end();
  for (auto& member : members_) member->crash();
  std::vector<raft::Entry> entries;
  for (Index each = oracle_.founded_at().next(); each <= index; each = each.next())
    entries.push_back(oracle_.entry(each));
  Backup backup{{}, {}, oracle_.machine().revision(), oracle_.machine().locks().last_token()};
  if (backup_) backup.changes = backup_->changes;
  const auto checkpoint =
      with_entries(backup_ ? backup_->checkpoint : StoredCheckpoint(), entries, backup.changes);
  auto made = checkpoint ? backup_of(*checkpoint) : checkpoint;
  if (!made) return fail(made.error());
  backup.checkpoint = *std::move(made);
  return backup;
}

/// Nobody can lead any more, and the operator goes on with this member: a new cluster begins with all that it
/// has, and this one is over.
void World::force_new_cluster(Member& survivor) {
  verdict_.trace("new cluster forced", survivor.name());
  check_survivor(survivor);
  if (options_.disk.sqlite) return;  // whose checkpoints cannot be read here
  Result<Backup> backup = left_by(survivor, true);
  if (!backup) return verdict_.fail(Invariant::kRestored, "it cannot be left: " + backup.error().message);
  WorldOptions options = options_;
  options.voters = 1;
  options.old_cluster = 0;
  options.old_level = 0;
  options.mistaken_backup = false;
  options.faults.older_copy = 0;  // or it may have to be left, too
  World next(random_.next(), options);
  next.backup_ = std::make_shared<const Backup>(*std::move(backup));
  if (out_) next.print_to(out_);
  const WorldResult result = next.run();
  if (result.failure) verdict_.fail(result.failure->invariant, "in the new cluster, " + result.failure->what);
  verdict_.trace("the new cluster ends", "", result.trace_digest);
}

/// What it never had may be lost, and nothing that another member still has.
void World::check_survivor(const Member& survivor) {
  for (Index each = oracle_.founded_at().next(); each <= oracle_.committed(); each = each.next()) {
    const Term term = oracle_.entry(each).term;
    const auto has = [&](const Member& member) {
      const StoredLog& log = member.disk().durable();
      return log.base >= each || log.term_at(each) == term;
    };
    if (has(survivor)) continue;
    const bool had = survivor.has_promised(survivor.data_id(), each, term);
    const bool is_there = std::any_of(members_.begin(), members_.end(), [&](const auto& member) {
      return find(oracle_.membership(), member->id()) && has(*member);
    });
    if (had || is_there)
      verdict_.fail(Invariant::kDurability,
                    "entry " + std::to_string(each.value()) + " is lost with " + survivor.name());
  }
}

/// One founder is started with another file than the others. Until that is mended there is no cluster.
void World::mistake_backup() {
  Member& member = *members_[random_.below(options_.voters)];
  member.restore_with(another(*backup_));
  schedule_.after(milliseconds(random_.between(100, 2000)), [this, &member] {
    if (oracle_.has_begun())
      verdict_.fail(Invariant::kRestored, "founders with different backups found a cluster");
    member.wipe();
    member.restore_with(backup_);
    member.found();
    member.start();
  });
}

}  // namespace holdfast::sim
