#include "rpc/methods/cluster.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "raft/quorum.h"
#include "rpc/pending.h"
#include "rpc/service_context.h"

namespace holdfast::rpc {

namespace {

constexpr const char* kWayOut = "; read the current state and start again from there";

Result<void> compare(const state::Machine& machine, const Position& seen) {
  const std::string revision = std::to_string(seen.revision.value());
  if (seen.revision > machine.revision()) {
    return fail(Errc::kHistoryChanged,
                "the client has seen revision " + revision + ", but the cluster is at revision " +
                    std::to_string(machine.revision().value()) +
                    ": its data was rolled back to an older copy or wiped" + kWayOut,
                machine.revision());
  }
  if (machine.epochs().at(seen.revision) != seen.epoch) {
    return fail(Errc::kHistoryChanged,
                "revision " + revision +
                    " differs from the one that the client has seen: the cluster's data was rolled back to "
                    "an older copy or wiped" +
                    kWayOut,
                machine.revision());
  }
  return {};
}

}  // namespace

Position position_at(const ServiceContext& context, Revision revision) {
  const state::Machine& machine = context.node.machine();
  return {context.identity.cluster, revision,
          revision <= machine.revision() ? machine.epochs().at(revision) : 0};
}

Result<void> check_cluster(const ServiceContext& context, ClusterId cluster) {
  if (!cluster || cluster == context.identity.cluster) return {};
  return fail(Errc::kHistoryChanged,
              "the member at " + context.identity.client_endpoint +
                  " belongs to another cluster, not the one that was watched; a restore creates a new "
                  "cluster, so start the watch again, or else check the endpoints");
}

void check_position(ServiceContext& context, const Position& seen, Duration within,
                    Callback<void(Result<void>)> done) {
  const state::Machine& machine = context.node.machine();
  if (auto same = check_cluster(context, seen.cluster); !same) return done(std::move(same));
  if (seen.epoch == 0) return done({});
  if (seen.revision <= machine.revision()) return done(compare(machine, seen));
  // It lags, or there is no such revision any more: its leader knows.
  context.node.linearizable_read(within, [&machine, seen, done = std::move(done)](Result<void> read) mutable {
    done(read ? compare(machine, seen) : std::move(read));
  });
}

namespace {

/// Asks the other members for their status, all at once, and answers when each has answered or its time is
/// over.
class StatusRound {
 public:
  StatusRound(ServiceContext& context, Pending pending)
      : context_(context), pending_(std::move(pending)), members_(silent_members(context)) {}

  /// `self`: what keeps this as long as the call waits.
  static void begin(const std::shared_ptr<StatusRound>& self, Duration within) {
    self->pending_.keep(self);
    self->left_ = self->members_.size() + 1;
    for (MemberStatus& member : self->members_) self->ask(member, within);
    self->count_down();
  }

 private:
  void ask(MemberStatus& member, Duration within) {
    if (member.id == context_.identity.member) {
      member = own_status(context_);
      return count_down();
    }
    if (member.endpoint.empty()) {
      add_unreachable(member, "has never connected, so its client address is unknown");
      return count_down();
    }
    CallOptions options;
    options.timeout = within;
    options.reach = Reach::kThisMember;
    waiting_.push_back(context_.others.call({member.id, member.name, member.endpoint}, OwnStatus{}, options,
                                            within, [this, &member](ForwardResult outcome) {
                                              take(member, std::move(outcome.answer));
                                              count_down();
                                            }));
  }

  static void take(MemberStatus& member, Result<Answer> answer) {
    if (!answer) return add_unreachable(member, answer.error().message);
    auto& status = std::get<MemberStatus>(*answer);
    if (status.id != member.id) {
      return add_unreachable(member, "member " + status.name + " responds at its address instead");
    }
    member = std::move(status);
  }

  static void add_unreachable(MemberStatus& member, const std::string& why) {
    member.conditions.push_back({"unreachable", why});
  }

  void count_down() {
    if (--left_ > 0) return;
    add_what_others_see(members_);
    name_survivor(members_);
    const int tolerance = failure_tolerance(context_.node.membership(), members_);
    list_warnings_as_conditions(members_);
    std::string leader = leader_among(members_);
    Pending pending = std::move(pending_);  // this goes with the call
    pending.end(
        Answer(ClusterStatus{context_.identity.cluster, std::move(leader), std::move(members_), tolerance}));
  }

  ServiceContext& context_;
  Pending pending_;
  std::vector<MemberStatus> members_;
  std::size_t left_ = 0;
  std::vector<std::unique_ptr<OtherMembers::Waiting>> waiting_;
};

}  // namespace

Result<Position> NewestRevision::read(ServiceContext& context) const {
  return position_at(context, context.node.machine().revision());
}

std::vector<MemberEntry> member_entries(const raft::Membership& membership) {
  std::map<std::string, MemberEntry> by_name;
  const auto add = [&by_name](const raft::Member& member, MemberRole role) {
    by_name[member.name] = {member, role, {}, {}};
  };
  for (const raft::Member& member : membership.learners) add(member, MemberRole::kLearner);
  for (const raft::Member& member : membership.outgoing_voters) add(member, MemberRole::kLeaving);
  const bool joint = !membership.outgoing_voters.empty();
  for (const raft::Member& member : membership.voters) {
    const auto old = by_name.find(member.name);
    const bool votes_already = old != by_name.end() && old->second.role == MemberRole::kLeaving;
    add(member, joint && !votes_already ? MemberRole::kJoining : MemberRole::kVoter);
  }
  std::vector<MemberEntry> list;
  for (auto& [name, entry] : by_name) list.push_back(std::move(entry));
  return list;
}

Result<MemberList> ListMembers::read(ServiceContext& context) const {
  const node::Node& node = context.node;
  const auto leader = node.leader();
  MemberList list;
  list.cluster = context.identity.cluster;
  if (leader) list.leader = leader->name;
  list.changing = !node.membership().outgoing_voters.empty();
  list.last = node.status().last;
  list.members = member_entries(node.membership());
  list.founders = context.identity.founders;
  list.desired_size = node.membership().desired_size;

  std::map<MemberId, Index> match = {{context.identity.member, node.status().durable}};
  for (const auto& follower : node.followers()) match[follower.id] = follower.match;
  const auto& pattern = context.member_pattern;
  for (MemberEntry& entry : list.members) {
    if (const auto known = match.find(entry.member.id); known != match.end()) entry.match = known->second;
    entry.client_endpoint = node.client_endpoint(entry.member.id);
    // After a change of pattern, a member that has not connected yet is on record with its old address.
    const auto ordinal =
        pattern && list.desired_size != 0 ? pattern->ordinal_of(entry.member.name) : std::nullopt;
    if (ordinal && entry.client_endpoint.empty()) entry.member.peer_address = pattern->address_of(*ordinal);
  }
  return list;
}

Result<MemberStatus> OwnStatus::read(ServiceContext& context) const { return own_status(context); }

void ShowStatus::start(ServiceContext& context, const CallOptions&, Duration within, Pending pending) const {
  // The answer is back within half of the caller's time.
  StatusRound::begin(std::make_shared<StatusRound>(context, std::move(pending)), within * 2 / 5);
}

void ShowCaller::start(ServiceContext& /*context*/, const CallOptions& options, Duration /*within*/,
                       Pending pending) const {
  pending.end(Answer(options.caller ? *options.caller : Caller()));
}

void AwaitEndpoints::start(ServiceContext& context, const CallOptions& options, Duration within,
                           Pending pending) const {
  if (context.parked.is_stopping())
    return pending.end(fail(Errc::kStopping, "this member is stopping; use another member"));
  Endpoints current{context.parked.endpoints()};
  if (!current.list.empty() && current != known) return pending.end(Answer(std::move(current)));
  pending.park([&context](Callback<void()> wake) { return context.parked.await_endpoints(std::move(wake)); },
               [this, &context, &options, within](Pending woken) {
                 start(context, options, within, std::move(woken));
               });
}

}  // namespace holdfast::rpc
