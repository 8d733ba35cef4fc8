#include "lock/rejections.h"

#include <algorithm>
#include <chrono>

#include "base/text.h"

namespace holdfast::lock {

std::unexpected<Error> busy(const std::string& name, const Lock& lock) {
  std::string why;
  if (!lock.holders.empty()) {
    const Holder& holder = lock.holders.begin()->second;
    why = "is held by \"" + holder.owner + "\" with token " + std::to_string(holder.token.value());
    if (lock.holders.size() > 1) why += " and by " + std::to_string(lock.holders.size() - 1) + " more";
  } else if (!lock.lost.empty() && lock.lost.begin()->second.terms.at_least > milliseconds(0)) {
    why = "is held by \"" + lock.lost.begin()->second.owner + "\" until its minimum hold time ends";
  } else if (!lock.lost.empty()) {
    why = "is unavailable during its lock delay: the previous holder \"" + lock.lost.begin()->second.owner +
          "\" lost the lock";
  } else {
    why = "is not held";
  }
  if (!lock.queue.empty())
    why += ", and \"" + lock.queue.find(lock.queue.front())->owner + "\" is next in the queue";
  return fail(Errc::kLockHeld, "lock \"" + name + "\" " + why);
}

std::unexpected<Error> other_permits(const std::string& name, std::uint32_t has, std::uint32_t asked) {
  const auto text = [](std::uint32_t permits) {
    return permits == 0 ? std::string("no permits") : std::to_string(permits) + " permits";
  };
  const std::string fix = has != 0 && asked != 0 ? "use the same number" : "use the same mode";
  return fail(Errc::kInvalidArgument, "lock \"" + name + "\" is in use with " + text(has) +
                                          ", but this request specifies " + text(asked) + "; " + fix +
                                          ", or wait until the lock has no holders or waiters");
}

std::unexpected<Error> other_terms(const Acquire& acquire) {
  return fail(Errc::kInvalidArgument,
              "the lease already holds or is waiting for lock \"" + acquire.lock +
                  "\", or a lock requested with it, with a different mode, options or set of locks; release "
                  "or cancel that request first, or use another lease");
}

std::unexpected<Error> other_owner(const Acquire& acquire, const std::string& owner) {
  return fail(Errc::kInvalidArgument, "the lease already holds or is waiting for lock \"" + acquire.lock +
                                          "\" as owner \"" + owner + "\", so owner \"" + acquire.owner +
                                          "\" cannot use it; grant a separate lease for each acquire");
}

std::unexpected<Error> finished(const Acquire& acquire, bool is_paused) {
  if (!acquire.queue)
    return fail(Errc::kLockHeld, "lock \"" + acquire.lock + "\" was busy, or this request has already ended");
  // A new lease would leave the client in doubt about its run, which is known to be unused.
  if (acquire.wait && !acquire.terms.once.empty()) {
    if (is_paused) return timed_out_in_pause(acquire.lock);
    return fail(Errc::kWaitTimedOut, "the wait for lock \"" + acquire.lock + "\" has ended without a grant");
  }
  return fail(Errc::kLeaseNotFound, "the lease's request for lock \"" + acquire.lock +
                                        "\" has ended; request the lock again with a new lease");
}

std::unexpected<Error> outdated(const Acquire& acquire) {
  return fail(Errc::kCancelled, "attempt " + std::to_string(acquire.attempt) + " to acquire lock \"" +
                                    acquire.lock + "\" was replaced by a newer attempt with the same lease");
}

std::unexpected<Error> paused(const std::string& name, milliseconds left) {
  return fail({Errc::kUnavailable,
               "lock \"" + name + "\" cannot be granted yet: " + describe_pause(left) +
                   "; try again, or wait for the lock",
               {},
               Reason::kLocksPaused});
}

std::unexpected<Error> timed_out_in_pause(const std::string& name) {
  return fail({Errc::kWaitTimedOut,
               "timed out waiting for lock \"" + name +
                   "\", which may be free: after a restore, the cluster grants no locks for a while; "
                   "holdfast status shows the remaining time",
               {},
               Reason::kLocksPaused});
}

std::string describe_pause(milliseconds left) {
  const auto rounded = std::chrono::ceil<std::chrono::seconds>(std::max(left, milliseconds(1)));
  return "after a restore, the cluster grants no locks for another " + duration_text(rounded) +
         ", so that earlier holders can stop";
}

}  // namespace holdfast::lock
