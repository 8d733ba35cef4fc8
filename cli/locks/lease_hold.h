#pragma once

#include "cli/guard/guard.h"
#include "holdfast/client.h"

/// Keeps a lock taken after COMMAND has exited, by leaving its lease alive. This is how --at-least works
/// below feature level 10, where the cluster cannot store a minimum hold time. It also keeps the lock of a
/// killed wrapper for one TTL.
namespace holdfast::cli {

/// Returns: the options for a second attempt, with a lease that lasts for the minimum hold time. The time
/// that the first attempt took is deducted from the wait.
client::LockOptions with_minimum_hold_as_ttl(client::LockOptions options, milliseconds waited);

/// Renews the lease, which started before the wait. Returns: the end of the minimum hold time.
client::Result<BootClock::time_point> start_minimum_hold(client::Client& client, const client::Lock& lock,
                                                         milliseconds at_least);

/// Lets the wrapper exit, and leaves the lock taken until `time`. Usually the guard exits too, and the lease
/// expires. The guard stays until `time` if the lease would last longer, or if its expiry would start a lock
/// delay although COMMAND finished. Returns only in those cases, and the caller then releases the lock.
/// Requires: the lease lasts at least until `time`.
void leave_taken(Guard& guard, client::Client& client, const client::Lock& lock, BootClock::time_point time,
                 bool has_lock_delay, const Guard::End& end);

}  // namespace holdfast::cli
