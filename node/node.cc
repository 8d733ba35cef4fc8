#include "node/node.h"

#include <utility>

#include "node/node_impl.h"

namespace holdfast::node {

Node::Node(Options options, Ports ports, raft::Restored restored, std::unique_ptr<state::Machine> machine)
    : impl_(std::make_unique<Impl>(std::move(options), ports, std::move(restored), std::move(machine))) {}

Node::~Node() = default;

void Node::start() { impl_->start(); }
void Node::on_alarm() { impl_->on_alarm(); }
void Node::receive(raft::Message message) { impl_->receive(std::move(message)); }
void Node::peer_connected(MemberId member, std::string client_endpoint, raft::PeerInfo info,
                          std::uint16_t feature_level) {
  impl_->peer_connected(member, std::move(client_endpoint), std::move(info), feature_level);
}
void Node::peer_greeted(raft::PeerInfo info) { impl_->peer_greeted(std::move(info)); }

std::string Node::client_endpoint(MemberId member) const { return impl_->client_endpoint(member); }
void Node::peer_lost(MemberId member) { impl_->peer_lost(member); }
void Node::space_changed(Space space) { impl_->space_changed(space); }
void Node::report_overload(milliseconds busy) { impl_->report_overload(busy); }

void Node::propose(state::Operation operation, state::Stamp stamp, Duration timeout,
                   Callback<void(state::Reply)> done, std::optional<state::Author> author) {
  impl_->propose({stamp, {}, std::move(operation), {}, std::move(author)}, timeout, std::move(done));
}
void Node::linearizable_read(Duration timeout, Callback<void(Result<void>)> ready) {
  impl_->linearizable_read(timeout, std::move(ready));
}
void Node::keep_alive(std::vector<LeaseId> leases, Duration timeout,
                      Callback<void(Result<std::vector<KeptAlive>>)> done, std::vector<ClaimBelief> claims) {
  impl_->keep_alive(std::move(leases), std::move(claims), timeout, std::move(done));
}
milliseconds Node::remaining(LeaseId lease) const { return impl_->remaining(lease); }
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

void Node::write_checkpoint(Callback<void()> durable) { impl_->write_checkpoint(std::move(durable)); }

Grants& Node::grants() { return impl_->grants(); }
WatchHub& Node::watches() { return impl_->watches(); }
ChangeTracker& Node::changes() { return impl_->changes(); }
PastReads& Node::past_reads() { return impl_->past_reads(); }
const state::Machine& Node::machine() const { return impl_->machine(); }
ClusterTime Node::cluster_time() const { return impl_->cluster_time(); }
WallTime Node::wall_time() const { return impl_->wall_time(); }

raft::Status Node::status() const { return impl_->driver().status(); }
const raft::Membership& Node::membership() const { return impl_->membership(); }
bool Node::is_membership_settled() const {
  const MembershipIndex index = impl_->driver().membership_index();
  return index.settled == index.in_force && !membership().is_joint();
}
MemberId Node::id() const { return impl_->id(); }
std::optional<LeaderInfo> Node::leader() const { return impl_->leader(); }
Freshness Node::freshness() const { return impl_->freshness(); }
milliseconds Node::clock_skew() const { return impl_->clock_skew(); }
std::vector<std::string> Node::awaited_founders() const { return impl_->awaited_founders(); }
std::vector<raft::FollowerStatus> Node::followers() const { return impl_->driver().followers(); }
bool Node::is_leader() const { return impl_->is_leader(); }
bool Node::is_serving_leader() const { return impl_->is_serving_leader(); }
Term Node::term() const { return impl_->term(); }
std::vector<Condition> Node::conditions() const { return conditions_of(impl_->facts()); }
bool Node::reaches(MemberId member) const { return impl_->reaches(member); }
std::uint16_t Node::announced_level() const { return impl_->announced_level(); }

HistoryLimits Node::history_limits() const { return impl_->history_limits(); }
bool Node::is_stopping() const { return impl_->is_stopping(); }
Held Node::held() const { return impl_->held(); }
MemoryStatus Node::memory() const { return impl_->memory(); }
const Counters& Node::counters() const { return impl_->counters(); }
LogTimes::Times Node::log_times() const { return impl_->driver().log_times(); }

void Node::stop(Callback<void()> done) { impl_->stop(std::move(done)); }

}  // namespace holdfast::node
