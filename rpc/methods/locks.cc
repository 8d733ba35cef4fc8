#include "rpc/methods/locks.h"

#include <memory>
#include <optional>
#include <utility>

#include "base/seeded_bug.h"
#include "lock/rejections.h"
#include "rpc/propose.h"

namespace holdfast::rpc {

namespace {

using Outcome = Result<node::Grant>;

/// How the claim stands now, if that answers the call: it may have been granted, or have ended, since the
/// acquire was applied, and an outcome from the session's window may be old. None: it waits.
std::optional<Outcome> standing(const state::Machine& machine, const lock::Acquire& acquire) {
  const Outcome taken_over =
      fail(Errc::kCancelled,
           "a newer attempt with the same lease replaced this request for lock \"" + acquire.lock + "\"");
  const lock::Lock* lock = machine.locks().find(acquire.lock);
  const auto* claims = machine.locks().attached_to(acquire.lease);
  const auto claim = claims ? claims->find(acquire.lock) : lock::LockTable::Claims::const_iterator();
  if (lock && claims && claim != claims->end()) {
    if (!claim->second.holds) {
      const lock::Waiter* waiter = lock->queue.find(claim->second.number);
      if (waiter && waiter->attempt == acquire.attempt) return std::nullopt;
      return taken_over;
    }
    const Token token(claim->second.number);
    const auto holder = lock->holders.find(token);
    if (holder == lock->holders.end() || holder->second.attempt != acquire.attempt) return taken_over;
    return Outcome(node::Grant{token, machine.revision()});
  }
  if (!machine.leases().is_live(acquire.lease)) {
    return Outcome(fail(Errc::kLeaseNotFound,
                        "the lease expired or was revoked while waiting for lock \"" + acquire.lock + "\""));
  }
  if (const lock::Run* const run =
          machine.locks().runs().find(acquire.lock, acquire.terms.once, machine.time())) {
    return Outcome(fail(lock::already_run(acquire.lock, acquire.terms.once, run->owner)));
  }
  if (acquire.wait && machine.locks().paused_until()) return Outcome(lock::timed_out_in_pause(acquire.lock));
  return Outcome(fail(acquire.wait ? Errc::kWaitTimedOut : Errc::kCancelled,
                      "the wait for lock \"" + acquire.lock + "\" timed out or was cancelled"));
}

bool is_run_started(const state::Machine& machine, const lock::Acquire& acquire, Token token) {
  if (!acquire.terms.defers_run) return false;
  const lock::Holder* const holder = machine.locks().find_holder(acquire.lock, token);
  return holder != nullptr &&
         (!holder->terms.defers_run || HOLDFAST_SEEDED_BUG(repeated_grant_skips_the_start));
}

/// Goes with the call that waits.
struct PlaceAmongWaiters {
  explicit PlaceAmongWaiters(node::Grants& grants_in) : grants(grants_in) {}
  ~PlaceAmongWaiters() { grants.forget(id); }
  PlaceAmongWaiters(const PlaceAmongWaiters&) = delete;
  PlaceAmongWaiters& operator=(const PlaceAmongWaiters&) = delete;

  node::Grants& grants;
  std::uint64_t id = 0;
};

/// The next holder's answer is made when the release is applied, before the releaser's own: who holds the
/// lock is who the others wait for.
void wait_in_queue(node::Node& node, const lock::Acquire& acquire, Pending pending) {
  if (!node.is_leader()) {
    return pending.end(fail(Errc::kNotLeader, "this member is no longer the leader; try again"));
  }
  if (auto already = standing(node.machine(), acquire)) return pending.end(*std::move(already));
  pending.reached(Pending::Point::kQueued);
  auto place = std::make_shared<PlaceAmongWaiters>(node.grants());
  PlaceAmongWaiters& mine = *place;
  pending.keep(std::move(place));
  mine.id = node.grants().await(
      acquire.lock, acquire.lease, acquire.attempt,
      [pending = std::move(pending)](Outcome grant) mutable { pending.end(std::move(grant)); });
}

/// The claim waits at the returned revision, so its outcome has a higher revision. The command that queued it
/// raised the revision, so a snapshot from before that command has a lower revision.
Outcome outcome_of_enqueue(const state::Machine& machine, const lock::Acquire& acquire) {
  return standing(machine, acquire).value_or(node::Grant{Token(), machine.revision()});
}

/// A client that releases an unlocked lock before its next renewal cannot know about the unlock, and may
/// reuse the lease. The lease cannot be renewed, so the next lock would be lost too.
bool is_new_claim_of_unlocked_lease(const state::Machine& machine, const lock::Acquire& acquire) {
  const lease::Lease* const lease = machine.leases().find(acquire.lease);
  if (lease == nullptr || !lease->is_unlocked) return false;
  const auto* const claims = machine.locks().attached_to(acquire.lease);
  if (claims != nullptr && claims->find(acquire.lock) != claims->end()) return false;
  return machine.locks().runs().find(acquire.lock, acquire.terms.once, machine.time()) == nullptr;
}

}  // namespace

/// The call's timeout bounds finding the leader and joining the queue. In the queue, the claim's own deadline
/// counts, and the log keeps it.
void AcquireLock::start(node::Node& node, Proposer& proposer, Duration within, Pending pending) const {
  if (is_new_claim_of_unlocked_lease(node.machine(), acquire)) return pending.end(state::unlocked_lease());
  proposer.propose<state::LockAnswer>(
      Proposal{acquire}, within, std::move(pending),
      [&node, this](Pending wanted, const state::LockAnswer& answer) {
        const lock::Acquired& acquired = answer.acquired;
        if (acquired.token) {
          return wanted.end(Answer(node::Grant{acquired.token, answer.revision, acquired.outer_lease,
                                               is_run_started(node.machine(), acquire, acquired.token)}));
        }
        if (returns_when_queued) return wanted.end(outcome_of_enqueue(node.machine(), acquire));
        wait_in_queue(node, acquire, std::move(wanted));
      });
}

void DowngradeLock::start(Proposer& proposer, Duration within, Pending pending) const {
  proposer.propose<state::LockAnswer>(
      {downgrade}, within, std::move(pending), [](Pending wanted, const state::LockAnswer& answer) {
        wanted.end(Answer(node::Grant{answer.acquired.token, answer.revision}));
      });
}

}  // namespace holdfast::rpc
