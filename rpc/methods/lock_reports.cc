#include <algorithm>
#include <iterator>
#include <utility>

#include "rpc/auth/gate.h"
#include "rpc/methods/locks.h"
#include "rpc/pending.h"
#include "rpc/wire_size.h"
#include "state/rolling_digest.h"

/// The requests of rpc/methods/locks.h that read.
namespace holdfast::rpc {

namespace {

// In reads of one key. Elections have many observers, and each reads only one holder.
constexpr std::size_t kCostOfReport = 8;

std::size_t cost_of(const InspectLocks& request) {
  return request.holders_only && !request.lock.empty() ? kCostOfReport : kCostOfPage;
}

/// Lists locks with their holders and waiters until the page is full.
class LockLister {
 public:
  LockLister(const node::Node& node, Pager& pager, bool holders_only)
      : table_(node.machine().locks()),
        now_(node.cluster_time()),
        wall_(node.wall_time()),
        pager_(pager),
        holders_only_(holders_only) {}

  std::vector<LockDetails> one(const std::string& name) && {
    if (const lock::Lock* const lock = table_.find(name)) add(name, *lock);
    return std::move(locks_);
  }

  std::vector<LockDetails> all(const auth::NameRanges& readable) && {
    const auto& table = table_.all();
    for (auto next = table.lower_bound(pager_.start().name);
         !pager_.has_more() && (next = readable.seek(table, next)) != table.end(); ++next) {
      add(next->first, next->second);
    }
    return std::move(locks_);
  }

 private:
  enum Section : std::uint8_t { kHolders, kWaiters };  // the cursor's number is a token or a ticket

  milliseconds age(const auto& claim) const { return lock::age_of(claim, now_, wall_); }

  /// A time that is over is shown as 1 ms until the leader has removed the former holder.
  void add_former_holders(const lock::Lock& lock, LockDetails& details) const {
    constexpr milliseconds kOverdue{1};
    for (const auto& [token, former] : lock.lost) {
      if (former.terms.delay > milliseconds(0))
        details.delay = std::max({details.delay, former.terms.delay - age(former), kOverdue});
      const milliseconds left = std::max(lock::minimum_hold_left(former, now_, wall_), kOverdue);
      if (former.terms.at_least <= milliseconds(0) || left <= details.at_least) continue;
      details.at_least = left;
      details.at_least_owner = former.owner;
    }
  }

  void add(const std::string& name, const lock::Lock& lock) {
    const Cursor start = name == pager_.start().name ? pager_.start() : Cursor();
    LockDetails details{name, {}, {}, lock.permits()};
    add_former_holders(lock, details);
    // Counted with the lock's first item.
    std::size_t name_bytes = wire_bytes_of_lock(name) + details.at_least_owner.size();
    const auto fits = [&](std::size_t bytes, Section section, std::uint64_t number) {
      if (!pager_.take(bytes + name_bytes)) pager_.stop_at({section, number, name});
      if (!pager_.has_more()) name_bytes = 0;
      return !pager_.has_more();
    };
    if (start.section == kHolders) {
      for (auto next = lock.holders.lower_bound(Token(start.number)); next != lock.holders.end(); ++next) {
        const auto& [token, holder] = *next;
        if (!fits(wire_bytes(holder), kHolders, token.value())) break;
        details.holders.push_back({token, holder.lease, holder.mode, holder.owner, age(holder),
                                   holder.terms.value, holder.is_asked_to_resign, holder.successor,
                                   holder.eviction, lock::minimum_hold_left(holder, now_, wall_),
                                   holder.value_revision});
      }
    }
    const auto& waiters = lock.queue.waiters();
    for (auto next = waiters.lower_bound(start.section == kWaiters ? start.number : 0);
         !holders_only_ && !pager_.has_more() && next != waiters.end(); ++next) {
      const auto& [ticket, waiter] = *next;
      if (!fits(wire_bytes(waiter), kWaiters, ticket)) break;
      if (details.waiters.empty()) details.first_position = lock.queue.position(ticket);
      details.waiters.push_back(
          {{}, waiter.lease, waiter.mode, waiter.owner, age(waiter), waiter.terms.value});
    }
    // A lock in its delay may have nothing to list, and is then an item itself.
    if (name_bytes == 0 || (!pager_.has_more() && fits(0, kHolders, 0))) locks_.push_back(std::move(details));
  }

  const lock::LockTable& table_;
  const ClusterTime now_;
  const WallTime wall_;
  Pager& pager_;
  const bool holders_only_;
  std::vector<LockDetails> locks_;
};

/// An empty name: all locks that the user may read. The permission for a named lock was checked with the
/// request.
std::vector<LockDetails> locks_named(const std::string& name, bool holders_only, Pager& pager,
                                     const node::Node& node, const Gate& gate, UserId user) {
  LockLister lister(node, pager, holders_only);
  if (!name.empty()) return std::move(lister).one(name);
  return std::move(lister).all(gate.readable(user, Right::Kind::kLocks));
}

/// As many as fit beside the locks.
std::vector<lock::Cycle> cycles_through(const std::string& name, const node::Node& node, const Gate& gate,
                                        UserId user) {
  constexpr std::size_t kMostBytes = 512 * limits::kKiB;
  std::vector<lock::Cycle> cycles = lock::find_cycles(node.machine().locks(), name);
  if (cycles.empty()) return cycles;
  const auth::NameRanges readable = gate.readable(user, Right::Kind::kLocks);
  const auto is_hidden = [&readable](const lock::Blocked& wait) { return !readable.contains(wait.lock); };
  std::vector<lock::Cycle> found;
  std::size_t bytes = 0;
  for (lock::Cycle& cycle : cycles) {
    if (std::any_of(cycle.begin(), cycle.end(), is_hidden)) continue;
    for (const lock::Blocked& wait : cycle)
      bytes += wire_bytes(wait.lock) + wire_bytes(wait.owner) + wire_bytes(wait.blocker);
    if (bytes > kMostBytes) break;
    found.push_back(std::move(cycle));
  }
  return found;
}

std::uint64_t digest_of(const LockReport& report) {
  state::RollingDigest digest;
  const auto add = [&digest](const auto&... parts) { (digest.add(parts), ...); };
  for (const LockDetails& lock : report.locks) {
    add(lock.lock, std::uint64_t{lock.delay > milliseconds(0)});
    if (lock.at_least > milliseconds(0)) add(lock.at_least_owner);
    for (const auto* const claims : {&lock.holders, &lock.waiters}) {
      for (const LockDetails::Claim& claim : *claims) {
        add(claim.token.value(), claim.lease.value(), claim.owner, claim.value,
            std::uint64_t{claim.is_asked_to_resign}, claim.successor, claim.eviction.by, claim.eviction.why);
      }
    }
  }
  for (const lock::PastHolder& holder : report.past) add(holder.token.value());
  for (const lock::Cycle& cycle : report.cycles) {
    for (const lock::Blocked& wait : cycle) add(wait.lease.value());
  }
  if (!report.page.value_or("").empty()) add(std::string("more"));
  return digest.value();
}

Result<LockReport> report_of(const InspectLocks& request, const node::Node& node, const Gate& gate,
                             UserId user) {
  auto pager = Pager::open(request.page);
  if (!pager) return fail(pager.error());
  const state::Machine& machine = node.machine();
  auto report =
      pager->finish(LockReport{locks_named(request.lock, request.holders_only, *pager, node, gate, user),
                               {},
                               {},
                               0,
                               machine.revision()},
                    "the locks and their queues");
  if (!report) return report;
  const bool is_first_page = !request.page || request.page->cursor.empty();
  if (request.past && is_first_page) report->past = machine.locks().past().of(request.lock);
  if (request.cycles && is_first_page) report->cycles = cycles_through(request.lock, node, gate, user);
  report->digest = digest_of(*report);
  return report;
}

}  // namespace

Result<LockList> ShowLocks::read(const node::Node& node, const Gate& gate, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  return pager->finish(
      LockList{locks_named(lock, false, *pager, node, gate, user), node.machine().revision()},
      "the locks and their queues");
}

Result<LockChecked> CheckLock::read(const node::Node& node) const {
  const state::Machine& machine = node.machine();
  return LockChecked{machine.locks().find_holder(lock, token) != nullptr, machine.revision()};
}

Route InspectLocks::route() const {
  // Any member serves the many observers of a lock's holders. Only the leader knows the ages of the waiters.
  return Route::read(holders_only ? AnsweredBy::kAnyMember : AnsweredBy::kLeader, serializable,
                     wait > milliseconds(0) ? Route::kWaitsForChange : Route::kNoFlags);
}

node::Subject InspectLocks::waits_for(SubjectStorage& /*storage*/) const {
  using enum node::Subject::Kind;
  if (cycles) return {kLocks};  // a cycle can run through any lock
  return {holders_only ? kLockHolders : kLocks, nullptr, lock};
}

Result<void> InspectLocks::validate() const {
  if (past && lock.empty()) return fail(Errc::kInvalidArgument, "listing past holders requires a lock name");
  return {};
}

Result<HeldKeyList> ListHeldKeys::read(const node::Node& node, const Gate& gate, UserId user) const {
  constexpr std::size_t kHeldKeyBytes = 64;
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const state::Machine& machine = node.machine();
  const auth::NameRanges readable = gate.readable(user, Right::Kind::kKeys);
  const auto& sessions = machine.catalog().rows().sessions.all();
  const LeaseId first(pager->start().number);
  HeldKeyList list{{}, machine.revision()};
  for (auto row = sessions.lower_bound(first); row != sessions.end() && !pager->has_more(); ++row) {
    const auto& [id, session] = *row;
    const auto* const keys = machine.config().held_by(id);
    if (keys == nullptr) continue;
    for (auto key = keys->lower_bound(std::max(prefix, id == first ? pager->start().name : ""));
         key != keys->end() && key->starts_with(prefix); ++key) {
      if (!readable.contains(*key)) continue;
      if (!pager->take(kHeldKeyBytes + wire_bytes(*key) + wire_bytes(session->name) +
                       wire_bytes(session->node))) {
        pager->stop_at({.number = id.value(), .name = *key});
        break;
      }
      const config::KeyValue& held = *machine.config().find(*key);
      list.keys.push_back({*key, id, session->name, session->node, held.extras().lock_index, held.time()});
    }
  }
  return pager->finish(std::move(list), "the held keys");
}

void InspectLocks::start(const node::Node& node, const Gate& gate, ParkedCalls& parked,
                         Pending pending) const {
  const Duration max_wait =
      std::min<Duration>(std::min(wait, limits::kMaxCallTimeout), pending.options().timeout / 2);
  auto read = [this, &node, &gate, &parked, max_wait](Pending scheduled) {
    Result<LockReport> report = report_of(*this, node, gate, scheduled.user());
    if (!report || report->digest != seen || max_wait == Duration(0) || parked.is_stopping())
      return scheduled.end(std::move(report));
    const auto kind = holders_only ? node::Subject::Kind::kLockHolders : node::Subject::Kind::kLocks;
    const auto await_change = [&](Callback<void()> wake) {
      return parked.await_change({kind, nullptr, lock}, report->revision, max_wait, std::move(wake));
    };
    // No second confirmation is needed: the state is at least as new as when the read was confirmed.
    scheduled.park(await_change, [this, &node, &gate](Pending woken) {
      woken.end(report_of(*this, node, gate, woken.user()));
    });
  };
  pending.schedule(cost_of(*this), read);
}

}  // namespace holdfast::rpc
