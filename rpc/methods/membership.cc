#include "rpc/methods/membership.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/limits.h"
#include "base/member_name.h"
#include "node/membership/next_changes.h"
#include "rpc/member_info.h"
#include "rpc/methods/cluster.h"
#include "rpc/pending.h"

namespace holdfast::rpc {

namespace {

using Members = std::vector<raft::Member>;

auto find(const Members& members, const std::string& name) {
  return std::find_if(members.begin(), members.end(),
                      [&](const raft::Member& member) { return member.name == name; });
}

bool contains(const Members& members, const std::string& name) {
  return find(members, name) != members.end();
}

void erase(Members& members, const std::string& name) {
  std::erase_if(members, [&](const raft::Member& member) { return member.name == name; });
}

std::unexpected<Error> not_found(const raft::Membership& now, const std::string& name) {
  std::string names;
  for (const auto* part : {&now.voters, &now.learners}) {
    for (const raft::Member& member : *part) names += (names.empty() ? "" : ", ") + member.name;
  }
  return fail(Errc::kMemberNotFound, "there is no member \"" + name + "\"; the members are " + names);
}

Result<void> check_address(const std::string& address) {
  if (address.size() > limits::kMaxAddressBytes) {
    return fail(Errc::kLimitExceeded, "the peer address has " + std::to_string(address.size()) +
                                          " bytes, but the limit is " +
                                          std::to_string(limits::kMaxAddressBytes));
  }
  const auto endpoint = parse_endpoint(address);
  if (!endpoint) return fail(endpoint.error());
  if (endpoint->port == 0) {
    return fail(Errc::kInvalidArgument,
                "the peer address " + address + " has port 0; use the port that the member listens on");
  }
  if (endpoint->is_wildcard()) {
    return fail(Errc::kInvalidArgument,
                "the peer address " + address +
                    " is a wildcard address; use an address that other members can reach");
  }
  return {};
}

/// Nobody else may be called so or listen there.
Result<void> check_free(const raft::Membership& now, const std::string& name, const std::string& address) {
  const Standing standing = standing_of(now, name);
  if (standing == Standing::kLearner) {
    return fail(Errc::kMemberExists,
                "member \"" + name +
                    "\" already exists as a learner; promote it to make it a voter, or remove it first");
  }
  if (standing == Standing::kVoter) {
    return fail(Errc::kMemberExists,
                "member \"" + name + "\" already exists; choose another name, or remove it first");
  }
  for (const auto* part : {&now.voters, &now.outgoing_voters, &now.learners}) {
    for (const raft::Member& member : *part) {
      if (member.peer_address != address) continue;
      return fail(Errc::kMemberExists,
                  "the peer address " + address + " is already used by member \"" + member.name + "\"");
    }
  }
  return {};
}

/// A member that was added by its address keeps its id when it moves elsewhere.
Result<void> check_unused(const raft::Membership& now, MemberId id, const std::string& address) {
  for (const auto* part : {&now.voters, &now.outgoing_voters, &now.learners}) {
    for (const raft::Member& member : *part) {
      if (member.id != id) continue;
      return fail(Errc::kMemberExists,
                  "member \"" + member.name + "\" was originally added with the address " + address +
                      "; add the new member by name: holdfast member add NAME " + address);
    }
  }
  return {};
}

/// Added by that address alone. Returns: null if there is none.
raft::Member* find_nameless(raft::Membership& membership, const std::string& address) {
  const auto found =
      std::find_if(membership.learners.begin(), membership.learners.end(), [&](const raft::Member& member) {
        return member.peer_address == address && is_named_for_address(member);
      });
  return found == membership.learners.end() ? nullptr : &*found;
}

}  // namespace

Result<raft::Member> member_named(const raft::Membership& membership, const std::string& name) {
  for (const auto* part : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    if (const auto found = find(*part, name); found != part->end()) return *found;
  }
  return not_found(membership, name);
}

Result<raft::Member> voter_named(const raft::Membership& membership, const std::string& name) {
  if (standing_of(membership, name) == Standing::kLearner) {
    return fail(Errc::kInvalidArgument,
                "member \"" + name + "\" is a learner, and only a voter can be the leader; promote it first");
  }
  return member_named(membership, name);
}

Standing standing_of(const raft::Membership& membership, const std::string& name) {
  if (contains(membership.voters, name) || contains(membership.outgoing_voters, name))
    return Standing::kVoter;
  return contains(membership.learners, name) ? Standing::kLearner : Standing::kNone;
}

bool is_named_for_address(const raft::Member& member) {
  return is_name_for_address(member.name, member.peer_address);
}

bool is_to_vote(ClusterId cluster, const raft::Member& member) {
  return member.id == member_id(cluster, name_for_address(member.peer_address, true));
}

Result<raft::Membership> with_learner(const raft::Membership& now, ClusterId cluster, const std::string& name,
                                      const std::string& peer_address) {
  if (auto good = check_member_name(name); !good) return fail(good.error());
  if (auto good = check_address(peer_address); !good) return fail(good.error());
  raft::Membership target = now;
  if (raft::Member* const nameless = find_nameless(target, peer_address);
      nameless && standing_of(now, name) == Standing::kNone &&
      !is_named_for_address({{}, name, peer_address})) {
    nameless->name = name;
    return target;
  }
  if (auto free = check_free(now, name, peer_address); !free) return fail(free.error());
  raft::Member member;
  member.id = member_id(cluster, name);
  if (auto free = check_unused(now, member.id, peer_address); !free) return fail(free.error());
  member.name = name;
  member.peer_address = peer_address;
  target.learners.push_back(std::move(member));
  return target;
}

Result<raft::Membership> with_promoted(const raft::Membership& now, const std::string& name) {
  const auto learner = find(now.learners, name);
  if (learner == now.learners.end()) {
    const auto known = member_named(now, name);
    if (!known) return fail(known.error());
    if (known->is_to_vote) return now;  // The leader was faster than the client.
    return fail(Errc::kInvalidArgument, "member \"" + name + "\" is already a voter");
  }
  raft::Membership target = now;
  target.voters.push_back(*learner);
  erase(target.learners, name);
  return target;
}

Result<raft::Membership> without(const raft::Membership& now, const std::string& name) {
  if (auto known = member_named(now, name); !known) return fail(known.error());
  raft::Membership target = now;
  erase(target.voters, name);
  erase(target.learners, name);
  if (target.voters.empty()) {
    return fail(Errc::kWouldLoseQuorum,
                "member \"" + name + "\" is the only voter; add and promote another one before removing it");
  }
  return target;
}

Result<raft::Membership> with_replacement(const raft::Membership& now, const std::string& name,
                                          const std::string& replacement) {
  if (auto known = member_named(now, name); !known) return fail(known.error());
  const auto learner = find(now.learners, replacement);
  if (learner == now.learners.end()) {
    if (auto known = member_named(now, replacement); !known) return fail(known.error());
    return fail(Errc::kMemberExists,
                "member \"" + replacement + "\" is already a voter; remove \"" + name + "\" instead");
  }
  const bool voter = contains(now.voters, name);
  const raft::Member& successor = *learner;
  raft::Membership target = now;
  erase(target.voters, name);
  erase(target.learners, name);
  if (voter) {
    erase(target.learners, replacement);
    target.voters.push_back(successor);
  }
  return target;
}

Result<raft::Membership> with_size(raft::Membership now, std::uint32_t size) {
  if (size < 1 || size > raft::kMaxVoters) {
    return fail(Errc::kInvalidArgument, "the size is " + std::to_string(size) + "; choose a size from 1 to " +
                                            std::to_string(raft::kMaxVoters));
  }
  if (now.desired_size == 0) {
    return fail(Errc::kNotEnabled,
                "this cluster does not use automatic membership; start its members with --member-address, or "
                "use holdfast member add and holdfast member remove");
  }
  now.desired_size = static_cast<std::uint8_t>(size);
  now.confirmed_size = std::min(now.confirmed_size, now.desired_size);
  return now;
}

/// How callers change who takes part. What the membership is to become follows from the one in force
/// (membership_edits); whether it may, the core decides.
namespace {

// The leader changes the membership by itself when it first sees a member's data directory. Who asks
// meanwhile waits for that, and for a change that somebody else has open, but not for long.
constexpr milliseconds kPatience{1000};
constexpr milliseconds kPauseOfChange{20};

/// From the membership in force to the one wanted.
using Edit = std::function<Result<raft::Membership>(const raft::Membership&)>;

/// One change on the leader, about member `name`, asked for again while another one is open.
class MembershipChange {
 public:
  MembershipChange(Loop& loop, node::Node& node, std::string name, Edit edit, Duration within,
                   Pending pending)
      : loop_(loop),
        node_(node),
        name_(std::move(name)),
        edit_(std::move(edit)),
        deadline_(loop.now() + within),
        retry_until_(std::min<Instant>(deadline_, loop.now() + kPatience)),
        pending_(std::move(pending)) {}

  /// `self`: what keeps this as long as the call waits.
  static void begin(const std::shared_ptr<MembershipChange>& self) {
    self->pending_.keep(self);
    self->attempt();
  }

 private:
  void attempt() {
    if (auto allowed = pending_.authorize(); !allowed) return end(fail(allowed.error()));
    const raft::Membership& now = node_.membership();
    if (!now.outgoing_voters.empty()) {
      return settle(fail(Errc::kChangeInProgress,
                         "another membership change is in progress; try again when it is done"));
    }
    if (const auto known = member_named(now, name_)) id_ = known->id;
    Result<raft::Membership> target = edit_(now);
    if (!target) return settle(fail(std::move(target.error())));
    const Duration left = std::max<Duration>(deadline_ - loop_.now(), Duration(0));
    if (*target == now) return confirm_unchanged(left);
    const auth::User* const user = node_.machine().auth().find(pending_.user());
    node_.change_membership(*std::move(target), left,
                            lifetime_.guard([this](Result<Index> changed) { settle(std::move(changed)); }),
                            user != nullptr ? user->name : "");
  }

  /// The requested membership is already in force, but it may not be committed.
  void confirm_unchanged(Duration left) {
    node_.linearizable_read(left, lifetime_.guard([this](Result<void> read) {
      if (!read) return end(fail(std::move(read.error())));
      const auto target = edit_(node_.membership());
      if (node_.is_membership_settled() && target && *target == node_.membership())
        return settle(node_.status().commit);
      settle(fail(Errc::kChangeInProgress,
                  "another membership change is in progress; try again when it is done"));
    }));
  }

  void settle(Result<Index> changed) {
    if (!changed) {
      const bool again = changed.error().code == Errc::kChangeInProgress && node_.is_leader() &&
                         loop_.now() + kPauseOfChange < retry_until_;
      if (!again) return end(fail(std::move(changed.error())));
      pause_ = loop_.after(kPauseOfChange, [this] { attempt(); });
      return;
    }
    const raft::Membership& now = node_.membership();
    // A resize names no member, and is complete only when its edit has nothing left to wait for.
    if (const auto target = name_.empty() ? edit_(now) : now; !target) return settle(fail(target.error()));
    if (const auto known = member_named(now, name_)) id_ = known->id;
    const bool learns = standing_of(now, name_) == Standing::kLearner;
    end(Answer(MemberChanged{id_, learns ? MemberRole::kLearner : MemberRole::kVoter, *changed}));
  }

  void end(Result<Answer> answer) {
    Pending pending = std::move(pending_);  // this goes with the call
    pending.end(std::move(answer));
  }

  Loop& loop_;
  node::Node& node_;
  const std::string name_;
  MemberId id_;  // looked up before the change: a member that was removed has none
  const Edit edit_;
  const Instant deadline_;
  const Instant retry_until_;
  Pending pending_;
  std::unique_ptr<Loop::Timer> pause_;
  node::Lifetime lifetime_;
};

void change(Loop& loop, node::Node& node, const std::string& name, Edit edit, Duration within,
            Pending pending) {
  MembershipChange::begin(
      std::make_shared<MembershipChange>(loop, node, name, std::move(edit), within, std::move(pending)));
}

}  // namespace

void AddMember::start(Loop& loop, node::Node& node, const MemberInfo& member, Duration within,
                      Pending pending) const {
  const auto edit = [&member, request = *this](const raft::Membership& now) {
    auto target = with_learner(now, member.identity.cluster, request.name, request.peer_address);
    const bool is_new = target && target->learners.size() > now.learners.size();
    if (is_new) target->learners.back().is_to_vote = request.is_to_vote;
    return target;
  };
  change(loop, node, name, edit, within, std::move(pending));
}

void PromoteMember::start(Loop& loop, node::Node& node, Duration within, Pending pending) const {
  const auto edit = [request = *this](const raft::Membership& now) {
    return with_promoted(now, request.name);
  };
  change(loop, node, name, edit, within, std::move(pending));
}

void RemoveMember::start(Loop& loop, node::Node& node, Duration within, Pending pending) const {
  const auto edit = [request = *this](const raft::Membership& now) { return without(now, request.name); };
  change(loop, node, name, edit, within, std::move(pending));
}

void ReplaceMember::start(Loop& loop, node::Node& node, Duration within, Pending pending) const {
  const auto edit = [request = *this](const raft::Membership& now) {
    return with_replacement(now, request.name, request.new_name);
  };
  change(loop, node, new_name, edit, within, std::move(pending));
}

void ResizeCluster::start(Loop& loop, node::Node& node, const MemberInfo& member, Duration within,
                          Pending pending) const {
  const auto edit = [&pattern = member.member_pattern,
                     request = *this](const raft::Membership& now) -> Result<raft::Membership> {
    // A leader without the option would never act on the size.
    auto target = with_size(pattern ? now : raft::Membership(), request.size);
    if (!target || *target != now) return target;
    const std::size_t in_use = node::ordinals_in_use(*pattern, now);
    if (in_use <= request.size) return target;
    return fail(Errc::kChangeInProgress,
                "the size is recorded, but " + pattern->name_of(in_use - 1) +
                    " has not been removed yet; a removal needs a majority of the remaining members");
  };
  change(loop, node, "", edit, within, std::move(pending));
}

void TransferLeadership::start(node::Node& node, Duration within, Pending pending) const {
  auto tell = [&node, leader = name, pending = std::move(pending)](Result<void> done) mutable {
    if (!done) return pending.end(fail(std::move(done.error())));
    pending.end(Answer(LeadershipTransferred{leader, node.term()}));
  };
  const Result<raft::Member> next = voter_named(node.membership(), name);
  if (!next) return tell(fail(next.error()));
  if (next->id == node.id()) return tell({});
  node.transfer_leadership(next->id, within, std::move(tell));
}

}  // namespace holdfast::rpc
