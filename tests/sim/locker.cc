#include "tests/sim/locker.h"

#include <algorithm>
#include <utility>

#include "tests/sim/door.h"

namespace holdfast::sim {

namespace {

std::string locker_name(std::uint64_t number) { return "locker" + std::to_string(number); }
/// Of a world's lockers of other kinds than the first.
constexpr std::uint64_t kMostWithModes = 6;

constexpr std::uint64_t kTables = 3;
std::string table_name(std::uint64_t number) { return "table" + std::to_string(number % kTables); }
/// Mostly the same table, so that nested requests meet multi-lock claims.
std::string draw_inner_table(Random& random) { return table_name(random.chance(85) ? 1 : 2); }

}  // namespace

Locker::Locker(Surroundings surroundings, Random random, int number, Kind kind)
    : world_(surroundings),
      random_(random.fork()),
      caller_(surroundings, random.fork()),
      kind_(kind),
      name_(locker_name(static_cast<std::uint64_t>(number))),
      ttl_(random_.between(400, 2000)) {
  if (kind == Kind::kExclusive && random_.chance(50)) {
    session_.emplace(surroundings, caller_, random.fork(), ttl_);
  } else {
    lease_.emplace(surroundings, caller_, random.fork());
  }
  if (kind == Kind::kOuter)
    inner_ = std::make_unique<Locker>(surroundings, random.fork(), number, Kind::kInner);
}

void Locker::start() {
  if (session_) session_->start();
  next();
}

void Locker::finish() {
  finishing_ = true;
  if (inner_) inner_->finish();
}

void Locker::run_inside(const lock::Acquire& outer) {
  outer_ = outer;
  busy_ = true;
  with_lease();
}

void Locker::next() {
  busy_ = false;
  if (kind_ == Kind::kInner) return;
  world_.after(milliseconds(random_.between(1, 200)), [this] {
    if (finishing_) return;
    busy_ = true;
    with_lease();
  });
}

void Locker::with_lease() {
  if (lease().id()) return acquire();
  if (session_) return next();
  lease_->grant(ttl_, [this](Result<LeaseId> lease) {
    if (!lease) return next();
    acquire();
  });
}

void Locker::acquire() {
  wish_ = {};
  wish_.lock = "lock" + std::to_string(random_.below(2));
  wish_.lease = lease().id();
  wish_.owner = name_;
  wish_.queue = random_.chance(75);
  if (random_.chance(50)) wish_.wait = milliseconds(random_.between(10, 1500));
  wish_.attempt = ++attempts_;
  if (kind_ != Kind::kExclusive) draw_terms();
  Request request{repeat(), milliseconds(random_.between(500, 3000)), true};
  // A waiting call has no time of its own; the client leaves a member that no longer answers.
  request.attempt = milliseconds(random_.between(300, 2000));
  caller_.call<node::Grant>(
      request,
      [wish = wish_](const Attempt& attempt, Callback<void(Result<node::Grant>)> done) {
        acquire_and_wait(attempt, wish, std::move(done));
      },
      [this](Result<node::Grant> grant) {
        if (!grant) return cancel();
        // A nested reader has nothing to release.
        if (grant->outer_lease) return revoke(false);
        wish_.terms.defers_run ? start_run(grant->token) : granted(grant->token);
      });
}

void Locker::draw_terms() {
  if (random_.chance(30)) wish_.terms.delay = milliseconds(random_.between(50, 600));
  const bool nests = kind_ == Kind::kOuter || kind_ == Kind::kInner;
  if (kind_ != Kind::kCandidates && random_.chance(nests ? 5 : 25))
    wish_.terms.at_least = milliseconds(random_.between(50, 700));
  if (kind_ != Kind::kCandidates && random_.chance(nests ? 2 : 8))
    wish_.terms.at_most = wish_.terms.at_least + milliseconds(random_.between(100, 900));
  if (kind_ == Kind::kReadersAndWriters) {
    draw_tables();
  } else if (kind_ == Kind::kOuter) {
    draw_outer_tables();
  } else if (kind_ == Kind::kInner) {
    draw_inner_tables();
  } else if (kind_ == Kind::kPermits) {
    wish_.lock = "pool";
    wish_.mode = lock::Mode::kPermit;
    wish_.terms.permits = random_.chance(60) ? 2 : static_cast<std::uint32_t>(random_.between(1, 4));
  } else if (kind_ == Kind::kCandidates) {
    wish_.lock = "leader";
    wish_.mode = lock::Mode::kCandidate;
    wish_.terms.value = "first value";
  } else {
    wish_.lock = "job";
    wish_.terms.once = "run" + std::to_string(attempts_ / 2 + random_.below(2));
    if (world_.has_cleanup && random_.chance(60)) {
      // A run with a fixed name is requested again after its record has expired.
      if (random_.chance(50)) wish_.terms.once = "periodic";
      wish_.terms.keep = milliseconds(random_.between(1000, 1300));
    }
    if (random_.chance(30)) wish_.also = {"table0"};
    if (random_.chance(40)) wish_.mode = lock::Mode::kShared;
    wish_.terms.defers_run = random_.chance(60);
  }
  world_.after(milliseconds(random_.between(1, 400)), [this] { meddle(); });
}

void Locker::draw_tables() {
  const std::uint64_t first = random_.below(kTables);
  wish_.lock = table_name(first);
  if (random_.chance(60)) wish_.mode = lock::Mode::kShared;
  for (std::uint64_t more = random_.below(kTables); more > 0; --more)
    wish_.also.push_back(table_name(first + more));
}

/// Mostly in one order: the outer hold is on the first table, and multi-lock claims wait for that table.
void Locker::draw_outer_tables() {
  if (random_.chance(25)) return draw_tables();
  wish_.lock = table_name(0);
  if (random_.chance(50)) wish_.mode = lock::Mode::kShared;
  if (random_.chance(45)) wish_.also = {draw_inner_table(random_)};
}

void Locker::draw_inner_tables() {
  wish_.terms.inside = {outer_.lease};
  const bool reads_outer_lock = random_.chance(20);
  if (reads_outer_lock || random_.chance(25)) wish_.mode = lock::Mode::kShared;
  wish_.lock = reads_outer_lock ? outer_.lock : draw_inner_table(random_);
  const std::string other = table_name(random_.between(1, 2));
  if (other != wish_.lock && random_.chance(25)) wish_.also = {other};
}

/// What others than the holder do. It may meet any holder, or none.
void Locker::meddle() {
  const auto ignore = [](const state::Reply&) {};
  const Duration patience = milliseconds(500);
  if (finishing_) return;
  if (random_.chance(10)) return say(lock::Unlock{wish_.lock, {}, random_.chance(30)}, patience, ignore);
  if (random_.chance(10)) {
    lock::Acquire second = wish_;
    second.owner += ", second thread";
    second.attempt += random_.below(2);
    return say(std::move(second), patience, ignore);
  }
  if (kind_ != Kind::kCandidates) return;
  if (held_) return say(state::Proclaim{wish_.lock, held_, "second value"}, patience, ignore);
  if (random_.chance(50))
    say(state::AskToResign{wish_.lock, {}, locker_name(random_.below(kMostWithModes))}, patience, ignore);
}

void Locker::start_run(Token token) {
  if (random_.chance(15)) return revoke(false);  // the waiter has died
  say(lock::StartRun{wish_.lock, token}, ttl_,
      [this, token](const state::Reply& reply) { reply ? granted(token) : cancel(); });
}

/// The grant proves that the lease lived then; to be sure of it now, a keepalive may have to say so.
void Locker::granted(Token token) {
  if (lease().id() != wish_.lease) return over(false);
  if (lease().safe()) return hold(token);
  lease().confirm([this, token](bool lives) {
    if (!lives) return over(false);
    granted(token);
  });
}

void Locker::hold(Token token) {
  held_ = token;
  world_.oracle.holder_believes(wish_.lock, token, [this] { return lease().safe(); });
  lease().watch([this, token] {
    if (held_ != token) return;
    let_go();
    kind_ == Kind::kExclusive ? over(false) : revoke(false);
  });
  lease().insist();
  // Handovers and overtaking are rare unless a world has many holds.
  const bool is_brief = kind_ == Kind::kCandidates || kind_ == Kind::kOuter || kind_ == Kind::kInner;
  Duration long_enough = milliseconds(random_.between(1, is_brief ? 100 : 400));
  if (random_.chance(is_brief ? 4 : 8)) {
    // Cut off from the cluster, and slow to notice: when the lock goes to the next, it must know.
    long_enough = 4 * Duration(ttl_);
    lease().cut_off(long_enough);
  }
  if (inner_ && inner_->idle() && !finishing_ && random_.chance(80)) inner_->run_inside(wish_);
  world_.after(long_enough, [this, token] { end_hold(token); });
}

void Locker::end_hold(Token token) {
  if (held_ != token) return;
  if (inner_ && !inner_->idle()) return world_.after(milliseconds(20), [this, token] { end_hold(token); });
  if (kind_ == Kind::kExclusive) return release(token);
  if (wish_.mode == lock::Mode::kExclusive && random_.chance(30)) return downgrade(token);
  if (wish_.terms.at_least == milliseconds(0) || random_.chance(50)) return release(token);
  // The command could not be started, or the lease ends without a release.
  let_go();
  random_.chance(50) ? cancel() : revoke(false);
}

void Locker::let_go() {
  world_.oracle.holder_lets_go(held_);
  held_ = {};
}

template <typename Operation>
void Locker::say(Operation operation, Duration total, std::function<void(const state::Reply&)> done) {
  caller_.call<state::ReplyBody>(
      {repeat(), total, true},
      [operation = std::move(operation)](const Attempt& attempt, Callback<void(state::Reply)> answered) {
        attempt.node.propose(operation, attempt.stamp, attempt.timeout, std::move(answered));
      },
      std::move(done));
}

void Locker::downgrade(Token token) {
  let_go();
  say(lock::Downgrade{wish_.lock, wish_.lease, token}, std::chrono::seconds(3),
      [this](const state::Reply& reply) {
        if (!reply) return cancel();
        wish_.mode = lock::Mode::kShared;
        granted(std::get<state::LockAnswer>(*reply).acquired.token);
      });
}

void Locker::release(Token token) {
  let_go();
  state::ReleaseLock release{wish_.lock, token};
  if (kind_ == Kind::kCandidates && random_.chance(90))
    release.successor = locker_name(random_.below(kMostWithModes));
  // The checkers ignore reasons, because a reason must not change who gets the lock, or when.
  release.reason.kind = static_cast<EndReason::Kind>(token.value() % 3);
  send_release(std::move(release));
}

void Locker::send_release(state::ReleaseLock release) {
  say(release, std::chrono::seconds(3), [this, release](const state::Reply& reply) {
    if (!reply && reply.error().code == Errc::kNotEnabled && !release.reason.empty())
      return send_release({release.lock, release.token, release.successor});
    bool gone = reply || reply.error().code == Errc::kNotHolder;
    if (session_ && !gone) return cancel();
    session_ ? over(gone) : revoke(false);
  });
}

void Locker::cancel() {
  if (lease().id() != wish_.lease) return over(false);
  say(state::CancelAcquire{wish_.lock, wish_.lease, wish_.attempt}, ttl_, [this](const state::Reply& reply) {
    bool acknowledged = reply || reply.error().code == Errc::kLeaseNotFound;
    if (session_ && !acknowledged) return cancel();
    session_ ? over(true) : revoke(acknowledged);
  });
}

void Locker::revoke(bool acknowledged) {
  lease().drop();
  // Now and then it is left to run out.
  if (random_.chance(20)) return over(acknowledged);
  say(state::RevokeLease{wish_.lease}, ttl_, [this, acknowledged](const state::Reply& reply) {
    over(acknowledged || reply || reply.error().code == Errc::kLeaseNotFound);
  });
}

/// Unless a member said so, what it claimed may last as long as its lease.
void Locker::over(bool acknowledged) {
  if (acknowledged || !finishing_) return next();
  world_.after(2 * Duration(ttl_) + std::chrono::seconds(2), [this] { busy_ = false; });
}

}  // namespace holdfast::sim
