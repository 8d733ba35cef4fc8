#include <algorithm>
#include <utility>
#include <variant>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "node/node_impl.h"
#include "raft/quorum.h"
#include "state/command.h"
#include "state/feature_level.h"

/// The callers' side of a node. The replica's side is node_impl.cc.
namespace holdfast::node {

namespace {

// Before a duty that was refused is proposed again.
constexpr milliseconds kDutyPause{10};

// What a leader that lives may miss on a busy machine.
constexpr int kSilentHeartbeats = 3;

/// The leases that an operation ends: until that is decided, they must not be renewed.
std::vector<LeaseId> ends_of(const state::Operation& operation) {
  if (const auto* revoke = std::get_if<state::RevokeLease>(&operation)) return {revoke->lease};
  if (const auto* end = std::get_if<state::EndLeases>(&operation)) return end->leases;
  return {};
}

/// What members of the first release take, as long as there may be one.
Result<void> check_entry(std::size_t bytes, std::uint16_t feature_level) {
  if (feature_level >= state::level::kSecondRelease || bytes <= limits::kMaxEntryBytesOfFirstRelease)
    return {};
  return fail(Errc::kLimitExceeded, "the request needs " + std::to_string(bytes) +
                                        " bytes in the log, but the limit is " +
                                        std::to_string(limits::kMaxEntryBytesOfFirstRelease) +
                                        " until all members run this version");
}

}  // namespace

Error Node::Impl::stopping_error() {
  return {Errc::kStopping, "this member is stopping; use another member", {}};
}

void Node::Impl::propose(state::Command&& command, Duration timeout, Proposals::Done done) {
  if (stopping_) return done(fail(stopping_error()));
  if (Result<void> valid = state::validate(command.operation); !valid) return done(fail(valid.error()));
  if (!is_leader()) return done(fail(not_leader()));
  if (std::optional<Error> refused = why_no_space(command.operation, command.stamp))
    return done(fail(*std::move(refused)));
  if (awaits_users() || (is_founding() && !HOLDFAST_SEEDED_BUG(write_before_the_first_revision))) {
    return done(fail(Errc::kUnavailable, "this new cluster is still initializing; try again"));
  }
  Result<void> queued = enqueue(std::move(command), deadline_of(timeout), true, done);
  if (!queued) return done(fail(queued.error()));
  settle();
}

Result<void> Node::Impl::enqueue(state::Command&& unstamped, Instant deadline, bool bounded,
                                 Proposals::Done& done) {
  const state::Operation& operation = unstamped.operation;
  if (auto allowed = state::check_level(state::level_of(operation), machine_->feature_level()); !allowed) {
    return allowed;
  }
  std::vector<LeaseId> ends = ends_of(operation);
  first_commands_.queued(operation);
  unstamped.time = cluster_time();
  unstamped.wall_time = wall_time();
  Result<Blob> command = state::encode(unstamped);
  if (!command) return fail(command.error());
  if (Result<void> fits = check_entry(command->size(), machine_->feature_level()); !fits) return fits;
  std::size_t growth_bytes = 0;
  if (bounded) {
    if (Result<void> room = proposals_.has_room(command->size()); !room) return room;
    const bool is_stalled = checkpointer_.backlog() == Checkpointer::Backlog::kStalled;
    const Result<std::size_t> admitted = memory_.admit(unstamped, proposals_.growth_bytes(), is_stalled);
    if (!admitted) return fail(admitted.error());
    growth_bytes = *admitted;
  }
  // While not leading they are told when the clock starts.
  if (is_serving_leader_) {
    for (LeaseId lease : ends) lease_clock_.end_proposed(lease);
  }
  proposals_.add(std::move(*command), deadline, std::move(ends), std::move(done), bounded, growth_bytes);
  post_flush();
  return {};
}

void Node::Impl::propose_duty(state::Operation operation, Callback<void()> settled) {
  const auto* const end = std::get_if<state::EndLeases>(&operation);
  Proposals::Done done = [this, ends = end ? end->leases.size() : 0,
                          settled = std::move(settled)](const state::Reply& reply) mutable {
    if (reply) counters_.leases_expired.add(ends);
    // Too much waits to be committed: the loop must not spin until there is room.
    if (!reply && reply.error().code == Errc::kOverloaded) duties_.pause_until(now() + kDutyPause);
    settled();
  };
  Result<void> queued = enqueue({{}, {}, std::move(operation)}, kNever, false, done);
  INVARIANT(queued, "what a leader proposes itself is bounded in batches that fit an entry");
}

void Node::Impl::linearizable_read(Duration timeout, Reads::Ready ready) {
  if (HOLDFAST_SEEDED_BUG(read_without_asking) && is_serving_leader_) return ready({});
  if (stopping_) return ready(fail(stopping_error()));
  const bool can_ask = machine_->feature_level() >= state::level::kFollowersRead;
  if (!is_leader() && (!can_ask || !contact_.leader() || leader_is_silent()))
    return ready(fail(not_leader()));
  reads_.add(deadline_of(timeout), std::move(ready));
  post_flush();
  settle();
}

void Node::Impl::when_confirmed_with_others(Duration timeout, std::size_t weight, Reads::Ready ready) {
  if (stopping_) return ready(fail(stopping_error()));
  if (!is_leader()) return ready(fail(not_leader()));
  reads_.add_deferrable(deadline_of(timeout), weight, std::move(ready));
  if (reads_.can_ask(now())) post_flush();
  settle();
}

void Node::Impl::keep_alive(std::vector<LeaseId> leases, std::vector<ClaimBelief> claims, Duration timeout,
                            KeepAlives::Done done) {
  Instant deadline = deadline_of(timeout);
  if (HOLDFAST_SEEDED_BUG(keepalive_before_the_no_op) && is_leader() && !is_serving_leader_) {
    // As counted from its election on, by the leases that it knows of.
    lease_clock_.start(machine_->leases(), now());
    return keep_alives_.renew(judge_claims(*machine_, leases, claims, cluster_time()), deadline, now(),
                              std::move(done));
  }
  const std::size_t weight = leases.size();
  auto ready = [this, leases = std::move(leases), claims = std::move(claims), deadline,
                done = std::move(done)](Result<void> confirmed) mutable {
    if (!confirmed) return done(fail(confirmed.error()));
    keep_alives_.renew(judge_claims(*machine_, leases, claims, cluster_time()), deadline, now(),
                       std::move(done));
  };
  if (HOLDFAST_SEEDED_BUG(keepalive_without_asking) && is_serving_leader_) return ready({});
  when_confirmed_with_others(timeout, weight, std::move(ready));
}

void Node::Impl::post_flush() {
  if (flush_posted_) return;
  flush_posted_ = true;
  ports_.loop.post(lifetime_.guard([this] {
    flush_posted_ = false;
    flush();
    settle();
  }));
}

void Node::Impl::when_leader_known(Duration timeout, LeaderWaiters::Done done) {
  if (stopping_) return done(fail(stopping_error()));
  leader_waiters_.add(deadline_of(timeout), std::move(done));
  tell_leader();
  settle();
}

/// It may only be slow, and elections wait longer; but what is passed on to it now may wait for nothing, and
/// then its caller cannot know what became of it. Whoever waits here learns of the next leader at once.
bool Node::Impl::leader_is_silent() const {
  return contact_.silence(now()) > kSilentHeartbeats * options_.raft.heartbeat_interval;
}

void Node::Impl::tell_leader() {
  if (leader_waiters_.empty() || leader_is_silent()) return;
  std::optional<LeaderInfo> known = leader();
  if (known && !known->client_endpoint.empty()) leader_waiters_.tell(*known);
}

std::optional<LeaderInfo> Node::Impl::leader() const {
  MemberId id = driver_.status().leader;
  if (!id) return std::nullopt;
  LeaderInfo info{id, name_of(id), {}};
  auto reached = reached_.find(id);
  if (id == options_.raft.self) {
    info.client_endpoint = options_.client_endpoint;
  } else if (reached != reached_.end() && !reached->second.empty()) {
    info.client_endpoint = reached->second;
  } else {
    info.client_endpoint = client_endpoint(id);
  }
  return info;
}

std::string Node::Impl::client_endpoint(MemberId member) const {
  if (!options_.has_moved) {
    const auto announced = machine_->members().find(member);
    return announced == machine_->members().end() ? "" : announced->second.client_endpoint;
  }
  if (member == options_.raft.self) return options_.client_endpoint;
  const auto presented = moved_endpoints_.find(member);
  return presented == moved_endpoints_.end() ? "" : presented->second;
}

milliseconds Node::Impl::remaining(LeaseId lease) const {
  if (lease_clock_.counting()) return lease_clock_.remaining(lease, now());
  const lease::Lease* known = machine_->leases().find(lease);
  return known && !known->ending ? known->ttl : milliseconds(0);
}

ClusterTime Node::Impl::cluster_time() const {
  return is_serving_leader_ ? cluster_clock_.at(now()) : machine_->time();
}

WallTime Node::Impl::wall_time() const {
  return machine_->feature_level() >= state::level::kSecondRelease ? wall_clock_.at(ports_.loop.recent())
                                                                   : WallTime(0);
}

void Node::Impl::write_checkpoint(Callback<void()> durable) {
  if (stopping_) return;
  checkpointer_.write(std::move(durable));
  settle();
}

void Node::Impl::stop(Callback<void()> done) {
  stopping_ = true;
  stopped_ = std::move(done);
  bool handing_over = is_leader() && driver_.membership().voters.size() > 1;
  if (handing_over) {
    handing_over_until_ = now() + options_.raft.election_timeout;
    // Refused if it is handed over already: then that is waited for.
    Result<void> begun = driver_.transfer_leadership();
    handing_over = begun || driver_.status().transferring;
  }
  if (!handing_over) return answer_the_last();
  settle();
}

/// Leads no more, or never did: what is in the log is decided by the others, within moments if they can.
void Node::Impl::answer_the_last() {
  handing_over_until_ = kNever;
  answering_until_ = now() + options_.raft.election_timeout;
  Error error = stopping_error();
  proposals_.refused(error);
  reads_.fail_all(error);
  keep_alives_.fail_all(error);
  grants_.fail_all(error);
  leader_waiters_.fail_all(error);
  if (!started_) return finish_stopping();
  settle();
}

void Node::Impl::finish_stopping() {
  handing_over_until_ = kNever;
  answering_until_ = kNever;
  if (!stopped_) return;
  Error error = stopping_error();
  proposals_.give_up(error, {Errc::kUnknown, "this member is stopping; the write may still take effect", {}});
  reads_.fail_all(error);
  keep_alives_.fail_all(error);
  grants_.fail_all(error);
  leader_waiters_.fail_all(error);
  membership_calls_.fail_all(error);
  checkpointer_.finish(std::exchange(stopped_, {}));
}

Instant Node::Impl::deadline_of(Duration timeout) const {
  return now() + std::min<Duration>(timeout, limits::kMaxCallTimeout);
}

Held Node::Impl::held() const {
  Held held;
  proposals_.count(held);
  reads_.count(held);
  watches_.count(held);
  return held;
}

Facts Node::Impl::facts() const {
  const raft::Membership& membership = driver_.membership();
  const std::vector<MemberId> everybody = raft::all_members(membership);
  Facts facts;
  facts.stopping = stopping_;
  facts.has_membership = !everybody.empty();
  facts.is_member = raft::is_member(membership, options_.raft.self);
  facts.awaits_promotion = facts.is_member && !raft::is_voter(membership, options_.raft.self) &&
                           raft::find_member(membership, options_.raft.self)->is_to_vote;
  facts.awaited_founders = awaited_founders();
  facts.awaits_users = awaits_users();
  facts.rolled_back = driver_.status().rolled_back;
  facts.is_only_voter = !membership.is_joint() && membership.voters.size() == 1 &&
                        raft::is_voter(membership, options_.raft.self);
  facts.in_doubt = driver_.status().in_doubt;
  facts.unsurveyed_voters = names(driver_.unsurveyed_voters());
  facts.freshness = freshness();
  for (const MemberId member : everybody) {
    if (member == options_.raft.self) continue;
    ++facts.others;
    if (reaches(member)) ++facts.reached;
  }
  facts.leads = is_leader();
  facts.backlog = driver_.status().last.value() - machine_->applied().value();
  facts.backlog_age = backlog_.age(machine_->applied(), now());
  facts.disputed = disputed_ && disputed_ == comparison_.own().index;
  facts.space = space_;
  return facts;
}

Error Node::Impl::not_leader() const {
  std::optional<LeaderInfo> known = leader();
  if (!known || known->id == options_.raft.self) {
    return {Errc::kNotLeader, "this member is not the leader, and no leader is known yet", {}};
  }
  return {Errc::kNotLeader, "this member is not the leader; the leader is '" + known->name + "'", {}};
}

}  // namespace holdfast::node
