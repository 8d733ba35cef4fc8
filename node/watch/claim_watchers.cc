#include "node/watch/claim_watchers.h"

#include <algorithm>

#include "node/grants.h"

namespace holdfast::node {

namespace {

ClaimReport claim_report_of(const lock::Change& change) {
  ClaimReport report{change.lock, change.lease, change.attempt, change.token, change.revision, change.user};
  if (auto outcome = outcome_of_wait(change); !outcome) report.token = fail(std::move(outcome).error());
  return report;
}

}  // namespace

void ClaimWatchers::open(WatchId id, lock::ClaimGroup group) {
  watchers_.emplace(id, Watcher{group});
  by_group_.emplace(group, id);
  notify_(id);
}

bool ClaimWatchers::close(WatchId id) {
  const auto found = watchers_.find(id);
  if (found == watchers_.end()) return false;
  by_group_.erase({found->second.group, id});
  watchers_.erase(found);
  return true;
}

ClaimsBatch ClaimWatchers::take(WatchId id) {
  Watcher& watcher = watchers_.at(id);
  if (std::exchange(watcher.needs_snapshot, false)) return snapshot(watcher.group);
  watcher.queue_bytes = 0;
  return {std::exchange(watcher.queue, {})};
}

void ClaimWatchers::count(Held& held) const {
  held.watches += watchers_.size();
  for (const auto& [id, watcher] : watchers_)
    held.largest_watch_queue_bytes = std::max(held.largest_watch_queue_bytes, watcher.queue_bytes);
}

void ClaimWatchers::on_change(const lock::Change& change) {
  if (!change.ends_wait) return;
  const lock::ClaimGroup group = lock::claim_group_of(change.attempt);
  for (auto at = by_group_.lower_bound({group, 0}); at != by_group_.end() && at->first == group; ++at) {
    Watcher& watcher = watchers_.at(at->second);
    if (watcher.needs_snapshot) continue;
    watcher.queue_bytes += watcher.queue.emplace_back(claim_report_of(change)).bytes();
    if (watcher.queue_bytes > max_queue_bytes_) watcher = Watcher{group};
    notify_(at->second);
  }
}

void ClaimWatchers::replaced() {
  for (auto& [id, watcher] : watchers_) {
    watcher = Watcher{watcher.group};
    notify_(id);
  }
}

ClaimsBatch ClaimWatchers::snapshot(lock::ClaimGroup group) const {
  const lock::LockTable& locks = machine_.locks();
  const Revision revision = machine_.revision();
  ClaimsBatch batch{{}, revision};
  // The old cluster may have ended a restored hold. A waiter that misses its claim repeats its request.
  const bool hides_holders = locks.paused_until() || machine_.backup_made() != 0;
  const auto add = [&](const std::string& name, const auto& claim, Token token, UserId user) {
    if (lock::claim_group_of(claim.attempt) == group)
      batch.claims.push_back({name, claim.lease, claim.attempt, token, revision, user});
  };
  for (const LeaseId lease : locks.groups().leases(group)) {
    for (const auto& [name, claim] : locks.by_lease().at(lease)) {
      const lock::Lock& claimed = locks.all().at(name);
      if (claim.holds) {
        const lock::Holder& holder = claimed.holders.at(Token(claim.number));
        if (!hides_holders) add(name, holder, holder.token, UserId());
      } else {
        const lock::Waiter& waiter = claimed.queue.waiters().at(claim.number);
        add(name, waiter, Token(), waiter.user);
      }
    }
  }
  return batch;
}

}  // namespace holdfast::node
