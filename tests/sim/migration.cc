#include <algorithm>
#include <memory>
#include <utility>

#include "tests/sim/model_disk.h"
#include "tests/sim/old_release.h"
#include "tests/sim/world.h"

/// Clusters that start with the data of a release below kOldestServedLevel.
namespace holdfast::sim {

std::shared_ptr<const Backup> World::old_backup() {
  Result<Backup> backup = backup_of_log(draw_old_log(random_, options_.old_level, first_membership()));
  if (!backup) verdict_.fail(Invariant::kRestored, "there is no backup: " + backup.error().message);
  verdict_.count(Figure::kMigrated);
  return backup ? std::make_shared<const Backup>(*std::move(backup)) : nullptr;
}

/// The members were killed, so their logs end differently. The entries on a majority were acknowledged.
void World::write_old_logs() {
  raft::Membership members = first_membership();
  for (std::size_t i = 0; i < options_.voters; ++i) members.voters[i].data_id = members_[i]->data_id();
  const std::vector<raft::Entry> log = draw_old_log(random_, options_.old_level, members);
  std::vector<std::size_t> lengths;
  for (std::size_t i = 0; i < options_.voters; ++i) {
    StoredLog stored{{kOldTerm, members.voters.front().id}, {}, {}, {}, {log.begin(), log.end()}};
    stored.entries.resize(lengths.emplace_back(random_.between(2, log.size())));
    dynamic_cast<ModelDisk&>(members_[i]->disk()).set_log(stored);
  }
  std::ranges::sort(lengths);
  oracle_.expect_old_entries(kOldTerm);
  for (std::size_t i = 0; i < lengths[(options_.voters - 1) / 2]; ++i)
    checker_.record_commit(log[i], kOldTerm);
  verdict_.count(Figure::kMigrated);
}

void World::migrate_without(const Member& absent) {
  for (auto& member : members_) {
    if (member.get() != &absent) member->start();
  }
  const auto has_risen = [this] { return oracle_.machine().feature_level() >= kOldestServedLevel; };
  if (!run_until(options_.election_timeout * 20, has_risen))
    verdict_.fail(Invariant::kProgress, "the migration waits for an absent member" + standing());
}

}  // namespace holdfast::sim
