#include "node/migration/lock_pause.h"

#include <algorithm>
#include <string>

#include "base/text.h"

namespace holdfast::node {

namespace {

/// How long a holder of the old cluster may still be at work, as far as the backup shows.
milliseconds needed_lock_pause(const state::Tables& tables) {
  milliseconds needed = tables.lock_ttl.value();
  const auto include = [&](const auto& claim) {
    const lease::Lease* const lease = tables.leases.find(claim.lease);
    needed = std::max(needed, (lease != nullptr ? lease->ttl : milliseconds(0)) + claim.terms.delay);
  };
  for (const auto& [name, lock] : tables.locks.all()) {
    for (const auto& [token, holder] : lock.holders) include(holder);
    for (const auto& [token, former] : lock.lost) include(former);
    for (const auto& [ticket, waiter] : lock.queue.waiters()) include(waiter);
  }
  // The backup may be from the pause of an earlier restore.
  return std::max(needed, tables.locks.paused_until().value_or(tables.time) - tables.time);
}

}  // namespace

milliseconds decide_lock_pause(const Options& options, const state::Machine& machine, LogSink& logging) {
  // A migration from etcd has no earlier holders, unless the operator has asked for a pause.
  const bool is_requested = options.min_lock_pause == options.max_lock_pause;
  if (machine.backup_made() == state::kEtcdSnapshotTime && !is_requested) return milliseconds(0);
  const milliseconds needed = needed_lock_pause(machine.tables());
  const milliseconds pause = std::clamp(needed, options.min_lock_pause, options.max_lock_pause);
  if (pause == milliseconds(0)) return pause;
  logging.write(
      LogLevel::kInfo, "locks_paused",
      {{"pause", duration_text(pause)},
       {"explanation",
        "no locks are granted for this time, so that the holders from before the restore can stop"}});
  if (pause >= needed) return pause;
  logging.write(LogLevel::kWarn, "lock_pause_too_short",
                {{"pause", duration_text(pause)},
                 {"needed", duration_text(needed)},
                 {"explanation",
                  "a lock's TTL plus lock delay exceeds the pause, so a holder from before the restore may "
                  "still be at work afterward; unless the old cluster has been down for the difference, "
                  "stop such holders, or restore with a longer --restore-lock-pause"}});
  return pause;
}

}  // namespace holdfast::node
