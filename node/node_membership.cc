#include <algorithm>
#include <string>
#include <utility>

#include "node/node_impl.h"

/// A node's part in changes of the membership.
namespace holdfast::node {

namespace {

std::string names_of(const std::vector<raft::Member>& members) {
  std::string names;
  for (const raft::Member& member : members) names += (names.empty() ? "" : ",") + member.name;
  return names;
}

}  // namespace

void Node::Impl::membership_changed(const raft::Membership& membership) {
  ports_.transport.set_members(driver_.everybody(machine_->applied()), driver_.membership_index());
  duties_.membership_changed();
  memory_.membership_changed(membership);
  const std::string voters = names_of(membership.voters);
  const std::string learners = names_of(membership.learners);
  const std::string members = voters + "/" + learners + (membership.is_joint() ? "/joint" : "");
  // An entry that only records a start of a member's process is no news to people.
  if (std::exchange(told_members_, members) == members) return;
  ports_.logging.write(LogLevel::kInfo, "membership",
                       {{"voters", voters},
                        {"learners", membership.learners.size()},
                        {"joint", membership.is_joint() ? "true" : "false"},
                        {"term", driver_.status().term},
                        {"index", driver_.status().last}});
}

void Node::Impl::peer_greeted(raft::PeerInfo info) {
  driver_.peer_greeted(std::move(info));
  settle();
}

void Node::Impl::diverged() {
  halted_ = true;
  const Error error{Errc::kCorrupt,
                    "the data directory is an older copy from when this member was the only voter. The "
                    "cluster now has other voters, but this member acted as the leader on its own, so the "
                    "writes that it accepted are not in the cluster. Restart it, and it will follow the "
                    "other members. If it exits with this error again, run holdfast member remove " +
                        options_.name + " and holdfast member add, then start it with --join and --rejoin"};
  ports_.logging.write(LogLevel::kError, "older_copy_has_led", {{"error", error.message}});
  INVARIANT(options_.diverged, "a member that has led an older copy has somebody who ends it");
  options_.diverged(error);
}

std::vector<std::string> Node::Impl::names(const std::vector<MemberId>& members) const {
  std::vector<std::string> found;
  for (const MemberId member : members) found.push_back(name_of(member));
  return found;
}

/// Once it has lasted for an election timeout, and when it changes.
void Node::Impl::tell_why_it_waits() {
  std::string founders;
  for (const std::string& name : awaited_founders()) founders += (founders.empty() ? "" : ",") + name;
  if (founders != std::exchange(told_founders_, founders) && !founders.empty()) {
    ports_.logging.write(
        LogLevel::kWarn, "waiting_for_founders",
        {{"names", founders},
         {"explanation",
          "a new cluster starts only after every initial member has confirmed that it is new; start the "
          "missing members. If you use --cluster, you can also restart all members with a list that omits "
          "them"}});
  }
  const raft::Status status = driver_.status();
  if (status.in_doubt != std::exchange(told_doubt_, status.in_doubt)) {
    if (status.in_doubt) {
      ports_.logging.write(LogLevel::kWarn, "in_doubt", {{"explanation", in_doubt_reason(facts())}});
    } else {
      ports_.logging.write(LogLevel::kInfo, "doubt_settled", {{"index", status.last}, {"term", status.term}});
    }
  }
  const bool rolled_back = status.rolled_back;
  if (rolled_back == std::exchange(told_rolled_back_, rolled_back)) return;
  if (rolled_back) {
    ports_.logging.write(LogLevel::kError, "older_copy",
                         {{"explanation", older_copy_reason(facts().is_only_voter)}});
  } else {
    ports_.logging.write(LogLevel::kInfo, "older_copy_caught_up", {{"index", driver_.status().commit}});
  }
}

void Node::Impl::change_membership(raft::Membership target, Duration timeout, MembershipCalls::Changed done,
                                   std::string user) {
  if (stopping_) return done(fail(stopping_error()));
  if (!is_leader()) return done(fail(not_leader()));
  const Instant deadline = deadline_of(timeout);
  Result<raft::Accepted> accepted = driver_.change_membership(std::move(target));
  if (accepted) timeline_.membership_requested(std::move(user));
  if (!accepted) {
    done(fail(accepted.error()));
  } else if (driver_.membership().is_joint() || machine_->applied() < accepted->first) {
    membership_calls_.changing(*accepted, deadline, std::move(done));
  } else {
    done(accepted->first);  // a cluster of one has committed it already
  }
  settle();
}

void Node::Impl::transfer_leadership(MemberId to, Duration timeout, MembershipCalls::Transferred done) {
  if (stopping_) return done(fail(stopping_error()));
  if (!is_leader()) return done(fail(not_leader()));
  if (to == options_.raft.self) return done({});
  if (membership_calls_.is_transferring()) {
    return done(
        fail(Errc::kChangeInProgress, "a leadership transfer is already in progress; wait for it to finish"));
  }
  Result<void> begun = driver_.transfer_leadership(to);
  if (!begun) {
    done(fail(begun.error()));
  } else {
    membership_calls_.transferring(to, name_of(to), deadline_of(timeout), std::move(done));
  }
  settle();
}

void Node::Impl::look_at_followers() { sender_.run(now(), driver_.followers(), checkpointer_.newest()); }

}  // namespace holdfast::node
