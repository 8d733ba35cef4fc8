#include "node/node.h"

#include <utility>

#include "node/history/history_compaction.h"
#include "node/node_impl.h"
#include "raft/quorum.h"

namespace holdfast::node {

Node::Node(Options options, Ports ports, raft::Restored restored, std::unique_ptr<state::Machine> machine)
    : impl_(std::make_unique<Impl>(std::move(options), ports, std::move(restored), std::move(machine))) {}

Node::~Node() = default;

void Node::start() { impl_->start(); }
void Node::stop(Callback<void()> done) { impl_->stop(std::move(done)); }
void Node::withdraw(std::string reason) {
  impl_->shutdown_.withdraw(std::move(reason));
  impl_->settle();
}
void Node::on_alarm() { impl_->on_alarm(); }
void Node::receive(raft::Message message) { impl_->receive(std::move(message)); }
void Node::peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                          std::uint16_t feature_level) {
  impl_->peer_connected(member, std::move(client_endpoint), std::move(info), feature_level);
}
void Node::peer_greeted(raft::PeerInfo info) { impl_->peer_greeted(std::move(info)); }
void Node::peer_lost(MemberId member) { impl_->peer_lost(member); }
void Node::space_changed(Space space) { impl_->space_changed(space); }
void Node::report_overload(milliseconds busy) { impl_->report_overload(busy); }

void Node::propose(state::Operation operation, state::Stamp stamp, Duration timeout,
                   Callback<void(state::Reply)> done, std::optional<state::Author> author) {
  impl_->propose({stamp, {}, std::move(operation), {}, std::move(author)}, timeout, std::move(done));
}
Result<DryRun> Node::dry_run(state::Transaction transaction, std::optional<state::Author> author,
                             const Growth& earlier) {
  return impl_->dry_run({{}, {}, std::move(transaction), {}, std::move(author)}, earlier);
}
void Node::linearizable_read(Duration timeout, Callback<void(Result<void>)> ready) {
  impl_->linearizable_read(timeout, std::move(ready));
}
void Node::keep_alive(std::vector<LeaseId> leases, Duration timeout,
                      Callback<void(Result<std::vector<KeptAlive>>)> done, std::vector<ClaimBelief> claims,
                      IfUndecided if_undecided) {
  impl_->keep_alive(std::move(leases), std::move(claims), timeout, std::move(done), if_undecided);
}
void Node::when_leader_known(Duration timeout, Callback<void(Result<LeaderInfo>)> done) {
  impl_->when_leader_known(timeout, std::move(done));
}

void Node::change_membership(raft::Membership target, Duration timeout, Callback<void(Result<Index>)> done,
                             std::string user) {
  impl_->change_membership(std::move(target), timeout, std::move(done), std::move(user));
}

void Node::transfer_leadership(MemberId to, Duration timeout, Callback<void(Result<void>)> done) {
  impl_->transfer_leadership(to, timeout, std::move(done));
}

void Node::write_checkpoint(Callback<void(Result<void>)> done) { impl_->write_checkpoint(std::move(done)); }

Grants& Node::grants() { return impl_->grants_; }
WatchHub& Node::watches() { return impl_->watches_; }
ChangeTracker& Node::changes() { return impl_->changes_; }
PastReads& Node::past_reads() { return impl_->past_reads_; }
const state::Machine& Node::machine() const { return *impl_->machine_; }
ClusterTime Node::cluster_time() const { return impl_->cluster_time(impl_->now()); }
WallTime Node::wall_time() const { return impl_->wall_clock_.at(impl_->ports_.loop.recent()); }

std::optional<milliseconds> Node::lock_pause_left() const {
  const auto until = machine().locks().paused_until();
  return until && is_leader() ? std::optional(*until - cluster_time()) : std::nullopt;
}

raft::Status Node::status() const { return impl_->driver_.status(); }
const raft::Membership& Node::membership() const { return impl_->driver_.membership(); }
bool Node::is_membership_settled() const {
  const MembershipIndex index = impl_->driver_.membership_index();
  return index.settled == index.in_force && !membership().is_joint();
}
MemberId Node::id() const { return impl_->options_.raft.self; }
std::optional<LeaderInfo> Node::leader() const { return impl_->directory_.leader(); }
Freshness Node::freshness() const { return impl_->contact_.freshness(impl_->now()); }
milliseconds Node::clock_skew() const { return impl_->wall_clock_.skew(); }
std::vector<std::string> Node::awaited_founders() const { return impl_->driver_.awaited_founders(); }
std::vector<raft::FollowerStatus> Node::followers() const { return impl_->driver_.followers(); }
bool Node::is_leader() const { return impl_->is_leader(); }
bool Node::is_serving_leader() const { return impl_->is_serving_leader_; }
Term Node::term() const { return impl_->driver_.term(); }
std::vector<Condition> Node::conditions() const { return conditions_of(impl_->facts()); }
bool Node::reaches(MemberId member) const { return impl_->directory_.is_connected(member); }
std::string Node::client_endpoint(MemberId member) const { return impl_->directory_.client_endpoint(member); }
std::uint16_t Node::announced_level() const { return impl_->announced_level_; }

HistoryLimits Node::history_limits() const { return limits_of(impl_->options_.history, machine()); }
bool Node::is_stopping() const { return impl_->shutdown_.has_begun(); }
Error Node::stopping_error() const { return impl_->shutdown_.error(); }
MemoryStatus Node::memory() const { return impl_->memory_.status(); }
WritePace Node::write_pace() const { return impl_->checkpointer_.write_pace(); }
const Counters& Node::counters() const { return impl_->counters_; }
LogTimes::Times Node::log_times() const { return impl_->driver_.log_times(); }

milliseconds Node::remaining(LeaseId lease) const {
  if (impl_->lease_clock_.counting()) return impl_->lease_clock_.remaining(lease, impl_->now());
  const lease::Lease* known = machine().leases().find(lease);
  return known && !known->ending ? known->ttl : milliseconds(0);
}

Held Node::held() const {
  Held held;
  impl_->proposals_.count(held);
  impl_->reads_.count(held);
  impl_->watches_.count(held);
  return held;
}

Facts Node::Impl::facts() const {
  const raft::Membership& membership = driver_.membership();
  const std::vector<MemberId> everybody = raft::all_members(membership);
  Facts facts;
  facts.stopping = shutdown_.has_begun();
  facts.withdrawal = shutdown_.withdrawal();
  facts.has_membership = !everybody.empty();
  facts.is_member = raft::is_member(membership, options_.raft.self);
  facts.awaits_promotion = facts.is_member && !raft::is_voter(membership, options_.raft.self) &&
                           raft::find_member(membership, options_.raft.self)->is_to_vote;
  facts.awaited_founders = driver_.awaited_founders();
  facts.awaits_users = awaits_users();
  if (machine_->feature_level() < kOldestServedLevel && !is_new_cluster(*machine_))
    facts.old_level = machine_->feature_level();
  facts.rolled_back = driver_.status().rolled_back;
  facts.is_only_voter = !membership.is_joint() && membership.voters.size() == 1 &&
                        raft::is_voter(membership, options_.raft.self);
  facts.in_doubt = driver_.status().in_doubt;
  facts.unsurveyed_voters = driver_.unsurveyed_voters();
  facts.freshness = contact_.freshness(now());
  for (const MemberId member : everybody) {
    if (member == options_.raft.self) continue;
    ++facts.others;
    if (directory_.is_connected(member)) ++facts.reached;
  }
  facts.leads = is_leader();
  facts.backlog = driver_.status().last.value() - machine_->applied().value();
  facts.backlog_age = backlog_.age(machine_->applied(), now());
  facts.disputed = comparison_.is_disputed();
  facts.space = disk_.space();
  facts.snapshot_missing_bytes = snapshot_space_.missing_bytes(machine_->applied());
  return facts;
}

}  // namespace holdfast::node
