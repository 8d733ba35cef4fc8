#include "cli/locks/lease_hold.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

namespace holdfast::cli {

client::LockOptions with_minimum_hold_as_ttl(client::LockOptions options, milliseconds waited) {
  options.ttl = std::max(options.ttl, std::exchange(options.at_least, milliseconds(0)));
  if (options.wait) options.wait = std::max(*options.wait - waited, milliseconds(0));
  return options;
}

client::Result<BootClock::time_point> start_minimum_hold(client::Client& client, const client::Lock& lock,
                                                         milliseconds at_least) {
  const BootClock::time_point end = BootClock::now() + at_least;
  return client.keep_alive({lock.lease()}).map([end](const auto&) { return end; });
}

void leave_taken(Guard& guard, client::Client& client, const client::Lock& lock, BootClock::time_point time,
                 bool has_lock_delay, const Guard::End& end) {
  constexpr milliseconds kCloseEnough{500};
  guard.detach(end.exit_status);
  const auto lease = client.show_lease(lock.lease());
  const bool releases = has_lock_delay ? end.cause == Guard::End::Cause::kFinished
                                       : lease && BootClock::now() + lease->remaining > time + kCloseEnough;
  if (!releases || !guard.wait_until(time)) _exit(end.exit_status);  // the destructors would release the lock
}

}  // namespace holdfast::cli
