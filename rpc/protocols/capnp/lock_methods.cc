#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "schema/lock.h"

namespace holdfast::rpc {

namespace {

using Locks = schema::Locks;

struct AnsweredWithGrant {
  static void fill(const node::Grant& grant, Locks::Grant::Builder ok) {
    ok.setToken(grant.token.value());
    ok.setRevision(grant.revision.value());
    ok.setOuterLease(grant.outer_lease.value());
    ok.setRunStarted(grant.is_run_started);
  }
  static node::Grant parse(Locks::Grant::Reader ok) {
    return {Token(ok.getToken()), Revision(ok.getRevision()), LeaseId(ok.getOuterLease()),
            ok.getRunStarted()};
  }
};

struct AcquireMethod : Translation<&Locks::Client::acquireRequest, AcquireLock, AnsweredWithGrant> {
  static AcquireLock read(Params::Reader params) {
    return {read_lock_request<lock::Acquire>(params.getAcquire())};
  }
  static void write(const AcquireLock& request, Params::Builder params) {
    write_lock_request(request.acquire, params.initAcquire());
  }
};

struct EnqueueMethod : Translation<&Locks::Client::enqueueRequest, AcquireLock, AnsweredWithGrant> {
  static AcquireLock read(Params::Reader params) {
    return {.acquire = read_lock_request<lock::Acquire>(params.getAcquire()), .returns_when_queued = true};
  }
  static void write(const AcquireLock& request, Params::Builder params) {
    write_lock_request(request.acquire, params.initAcquire());
  }
};

struct DowngradeMethod : Translation<&Locks::Client::downgradeRequest, DowngradeLock, AnsweredWithGrant> {
  static Request read(Params::Reader params) { return {read_downgrade<lock::Downgrade>(params)}; }
  static void write(const Request& request, Params::Builder params) {
    write_downgrade(request.downgrade, params);
  }
};

struct StartRunMethod : Translation<&Locks::Client::startRunRequest, lock::StartRun> {
  static Request read(Params::Reader params) {
    return {string_of(params.getLock()), Token(params.getToken())};
  }
  static void write(const Request& start, Params::Builder params) {
    params.setLock(as_text(start.lock));
    params.setToken(start.token.value());
  }
};

struct CancelMethod : Translation<&Locks::Client::cancelRequest, state::CancelAcquire> {
  static state::CancelAcquire read(Params::Reader params) {
    return {string_of(params.getLock()), LeaseId(params.getLease()), params.getAttempt(),
            params.getSequence()};
  }
  static void write(const state::CancelAcquire& cancel, Params::Builder params) {
    params.setLock(as_text(cancel.lock));
    params.setLease(cancel.lease.value());
    params.setAttempt(cancel.attempt);
    params.setSequence(cancel.sequence);
  }
};

struct ReleaseMethod : Translation<&Locks::Client::releaseRequest, state::ReleaseLock> {
  static Request read(Params::Reader params) {
    auto release = read_succession<Request>(params);
    if (params.hasReason()) release.reason = read_given_reason(params);
    return release;
  }
  static void write(const Request& release, Params::Builder params) {
    write_succession(release, params);
    write_end_reason(release.reason, params);
  }
};

struct ProclaimMethod : Translation<&Locks::Client::proclaimRequest, state::Proclaim> {
  static Request read(Params::Reader params) {
    auto proclaim = read_proclamation<Request>(params);
    proclaim.value_revision = Revision(params.getValueRevision());
    return proclaim;
  }
  static void write(const Request& proclaim, Params::Builder params) {
    write_proclamation(proclaim, params);
    params.setValueRevision(proclaim.value_revision.value());
  }
};

struct AskToResignMethod : Translation<&Locks::Client::askToResignRequest, state::AskToResign> {
  static Request read(Params::Reader params) { return read_succession<Request>(params); }
  static void write(const Request& ask, Params::Builder params) { write_succession(ask, params); }
};

struct UnlockMethod : Translation<&Locks::Client::unlockRequest, lock::Unlock> {
  static Request read(Params::Reader params) { return read_unlock<Request>(params); }
  static void write(const Request& unlock, Params::Builder params) { write_unlock(unlock, params); }
};

struct CheckLockMethod : Translation<&Locks::Client::checkRequest, CheckLock> {
  static CheckLock read(Params::Reader params) {
    return {string_of(params.getLock()), Token(params.getToken())};
  }
  static void write(const CheckLock& check, Params::Builder params) {
    params.setLock(as_text(check.lock));
    params.setToken(check.token.value());
  }
  static void fill(const LockChecked& checked, Locks::Checked::Builder ok) {
    ok.setHolds(checked.holds);
    ok.setRevision(checked.revision.value());
  }
  static LockChecked parse(Locks::Checked::Reader ok) { return {ok.getHolds(), Revision(ok.getRevision())}; }
};

/// Holder or Waiter, whose common fields have the same names.
template <typename Builder>
void write_claim(const LockDetails::Claim& claim, Builder out) {
  out.setLease(claim.lease.value());
  out.setMode(static_cast<Locks::Mode>(claim.mode));
  out.setOwner(as_text(claim.owner));
  if (!claim.value.empty()) out.setValue(as_text(claim.value));
}
template <typename Reader>
LockDetails::Claim read_claim(Reader in, Token token, std::uint64_t since_ms) {
  return {token,
          LeaseId(in.getLease()),
          enum_of<lock::Mode>(in.getMode()),
          string_of(in.getOwner()),
          time_of(since_ms),
          string_of(in.getValue())};
}

/// Of a Holder or PastHolder.
void write_eviction(const lock::Eviction& eviction, auto out) {
  if (eviction.by.empty()) return;
  out.setUnlockedBy(as_text(eviction.by));
  out.setUnlockedWhy(as_text(eviction.why));
}
lock::Eviction read_eviction(auto in) {
  return {string_of(in.getUnlockedBy()), string_of(in.getUnlockedWhy())};
}

void write_lock(const LockDetails& lock, Locks::Lock::Builder out) {
  out.setLock(as_text(lock.lock));
  out.setPermits(lock.permits);
  out.setDelayMs(count_of(lock.delay));
  out.setAtLeastMs(count_of(lock.at_least));
  if (!lock.at_least_owner.empty()) out.setAtLeastOwner(as_text(lock.at_least_owner));
  auto holders = out.initHolders(static_cast<unsigned>(lock.holders.size()));
  for (unsigned i = 0; i < holders.size(); ++i) {
    const LockDetails::Claim& holder = lock.holders[i];
    write_claim(holder, holders[i]);
    holders[i].setToken(holder.token.value());
    holders[i].setHeldMs(count_of(holder.since));
    holders[i].setAtLeastMs(count_of(holder.at_least));
    holders[i].setAskedToResign(holder.is_asked_to_resign);
    holders[i].setValueRevision(holder.value_revision.value());
    if (!holder.successor.empty()) holders[i].setSuccessor(as_text(holder.successor));
    write_eviction(holder.eviction, holders[i]);
  }
  auto queue = out.initQueue(static_cast<unsigned>(lock.waiters.size()));
  for (unsigned i = 0; i < queue.size(); ++i) {
    write_claim(lock.waiters[i], queue[i]);
    queue[i].setPosition(lock.first_position + i);
    queue[i].setWaitingMs(count_of(lock.waiters[i].since));
  }
}

/// Of a LockList or Report.
void write_locks(const std::vector<LockDetails>& locks, auto out) {
  auto list = out.initLocks(static_cast<unsigned>(locks.size()));
  for (unsigned i = 0; i < list.size(); ++i) write_lock(locks[i], list[i]);
}

std::vector<LockDetails> read_locks(capnp::List<Locks::Lock>::Reader list) {
  std::vector<LockDetails> locks;
  for (const auto in : list) {
    LockDetails& lock = locks.emplace_back(
        LockDetails{string_of(in.getLock()), {}, {}, in.getPermits(), time_of(in.getDelayMs())});
    lock.at_least = time_of(in.getAtLeastMs());
    lock.at_least_owner = string_of(in.getAtLeastOwner());
    for (const auto holder : in.getHolders()) {
      auto& claim =
          lock.holders.emplace_back(read_claim(holder, Token(holder.getToken()), holder.getHeldMs()));
      claim.is_asked_to_resign = holder.getAskedToResign();
      claim.value_revision = Revision(holder.getValueRevision());
      claim.successor = string_of(holder.getSuccessor());
      claim.eviction = read_eviction(holder);
      claim.at_least = time_of(holder.getAtLeastMs());
    }
    if (in.getQueue().size() > 0) lock.first_position = in.getQueue()[0].getPosition();
    for (const auto waiter : in.getQueue())
      lock.waiters.push_back(read_claim(waiter, {}, waiter.getWaitingMs()));
  }
  return locks;
}

struct ShowLocksMethod : Translation<&Locks::Client::showRequest, ShowLocks> {
  static ShowLocks read(Params::Reader params) { return {string_of(params.getLock())}; }
  static void write(const ShowLocks& show, Params::Builder params) { params.setLock(as_text(show.lock)); }
  static void fill(const LockList& list, Locks::LockList::Builder ok) {
    ok.setRevision(list.revision.value());
    write_locks(list.locks, ok);
  }
  static LockList parse(Locks::LockList::Reader ok) {
    return {read_locks(ok.getLocks()), Revision(ok.getRevision())};
  }
};

void write_past_holder(const lock::PastHolder& holder, Locks::PastHolder::Builder out) {
  out.setToken(holder.token.value());
  out.setMode(static_cast<Locks::Mode>(holder.mode));
  out.setOwner(as_text(holder.owner));
  out.setWaitedMs(count_of(holder.waited));
  out.setHeldMs(count_of(holder.held));
  out.setEndedMs(count_of(holder.ended));
  const bool has_lost_contact = holder.reason.kind == EndReason::Kind::kLostContact;
  out.setEnding(has_lost_contact ? Locks::Ending::LOST : static_cast<Locks::Ending>(holder.ending));
  write_end_reason(holder.reason, out);
  write_eviction(holder.eviction, out);
  if (!holder.once.empty()) out.setOnce(as_text(holder.once));
}

lock::PastHolder read_past_holder(Locks::PastHolder::Reader in) {
  return {{},
          Token(in.getToken()),
          enum_of<lock::Mode>(in.getMode()),
          string_of(in.getOwner()),
          time_of(in.getWaitedMs()),
          time_of(in.getHeldMs()),
          time_of(in.getEndedMs()),
          enum_of<lock::Ending>(in.getEnding()),
          read_eviction(in),
          string_of(in.getOnce()),
          read_end_reason<EndReason>(in)};
}

void write_cycle(const lock::Cycle& cycle, Locks::Cycle::Builder out) {
  auto waits = out.initWaits(static_cast<unsigned>(cycle.size()));
  for (unsigned i = 0; i < waits.size(); ++i) {
    waits[i].setLock(as_text(cycle[i].lock));
    waits[i].setLease(cycle[i].lease.value());
    waits[i].setOwner(as_text(cycle[i].owner));
    waits[i].setBlocker(as_text(cycle[i].blocker));
  }
}

lock::Cycle read_cycle(Locks::Cycle::Reader in) {
  lock::Cycle cycle;
  for (const auto wait : in.getWaits()) {
    cycle.push_back({string_of(wait.getLock()), LeaseId(wait.getLease()), string_of(wait.getOwner()),
                     string_of(wait.getBlocker())});
  }
  return cycle;
}

struct InspectLocksMethod : Translation<&Locks::Client::inspectRequest, InspectLocks> {
  static InspectLocks read(Params::Reader params) {
    return {string_of(params.getLock()), params.getHoldersOnly(), params.getPast(),
            params.getCycles(),          params.getSeen(),        time_of(params.getWaitMs())};
  }
  static void write(const InspectLocks& inspect, Params::Builder params) {
    params.setLock(as_text(inspect.lock));
    params.setHoldersOnly(inspect.holders_only);
    params.setPast(inspect.past);
    params.setCycles(inspect.cycles);
    params.setSeen(inspect.seen);
    params.setWaitMs(count_of(inspect.wait));
  }
  static void fill(const LockReport& report, Locks::Report::Builder ok) {
    ok.setRevision(report.revision.value());
    ok.setDigest(report.digest);
    write_locks(report.locks, ok);
    auto past = ok.initPast(static_cast<unsigned>(report.past.size()));
    for (unsigned i = 0; i < past.size(); ++i) write_past_holder(report.past[i], past[i]);
    auto cycles = ok.initCycles(static_cast<unsigned>(report.cycles.size()));
    for (unsigned i = 0; i < cycles.size(); ++i) write_cycle(report.cycles[i], cycles[i]);
  }
  static LockReport parse(Locks::Report::Reader ok) {
    LockReport report{read_locks(ok.getLocks()), {}, {}, ok.getDigest(), Revision(ok.getRevision())};
    for (const auto holder : ok.getPast()) report.past.push_back(read_past_holder(holder));
    for (const auto cycle : ok.getCycles()) report.cycles.push_back(read_cycle(cycle));
    return report;
  }
};

struct HeldKeysMethod : Translation<&Locks::Client::heldKeysRequest, ListHeldKeys> {
  static ListHeldKeys read(Params::Reader params) { return {string_of(params.getPrefix())}; }
  static void write(const ListHeldKeys& request, Params::Builder params) {
    params.setPrefix(as_data(request.prefix));
  }
  static void fill(const HeldKeyList& list, Locks::HeldKeyList::Builder ok) {
    ok.setRevision(list.revision.value());
    auto keys = ok.initKeys(static_cast<unsigned>(list.keys.size()));
    for (unsigned i = 0; i < keys.size(); ++i) {
      const HeldKeyList::Held& held = list.keys[i];
      keys[i].setKey(as_data(held.key));
      keys[i].setSession(held.session.value());
      keys[i].setSessionName(as_text(held.session_name));
      keys[i].setNode(as_text(held.node));
      keys[i].setLockIndex(held.lock_index);
      keys[i].setChangedMs(count_of(held.changed));
    }
  }
  static HeldKeyList parse(Locks::HeldKeyList::Reader ok) {
    HeldKeyList list{{}, Revision(ok.getRevision())};
    for (const auto in : ok.getKeys()) {
      list.keys.push_back({string_of(in.getKey()), LeaseId(in.getSession()), string_of(in.getSessionName()),
                           string_of(in.getNode()), in.getLockIndex(), time_of(in.getChangedMs())});
    }
    return list;
  }
};

}  // namespace

std::vector<ApiMethod> lock_methods() {
  return {api_method<Locks, HeldKeysMethod>("heldKeys"),       api_method<Locks, AcquireMethod>("acquire"),
          api_method<Locks, CancelMethod>("cancel"),           api_method<Locks, ReleaseMethod>("release"),
          api_method<Locks, ShowLocksMethod>("show"),          api_method<Locks, CheckLockMethod>("check"),
          api_method<Locks, InspectLocksMethod>("inspect"),    api_method<Locks, ProclaimMethod>("proclaim"),
          api_method<Locks, AskToResignMethod>("askToResign"), api_method<Locks, UnlockMethod>("unlock"),
          api_method<Locks, DowngradeMethod>("downgrade"),     api_method<Locks, EnqueueMethod>("enqueue"),
          api_method<Locks, StartRunMethod>("startRun")};
}

}  // namespace holdfast::rpc
