#include "node/leader/cluster_observer.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "raft/quorum.h"

namespace holdfast::node {

namespace {

// In election timeouts.
constexpr int kUnreachableAfter = 2;
constexpr int kLongestElection = 5;

// In the order of raft::Handover.
constexpr std::array kHandoverTexts = {"",
                                       " on request",
                                       " because it was shutting down",
                                       " because its disk was nearly full",
                                       " because its disk was slow",
                                       " because its checkpoint was damaged",
                                       " because it was removed",
                                       " because its data files were lost"};

std::string rounded_text(milliseconds time) {
  if (time >= std::chrono::seconds(10)) return duration_text(std::chrono::floor<std::chrono::seconds>(time));
  const auto tenths = std::max<milliseconds::rep>(time.count() / 100, 1);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + "s";
}

/// A learner that has been added is not unreachable before its first start.
bool is_expected(const raft::Membership& membership, MemberId member) {
  const auto learner = std::ranges::find(membership.learners, member, &raft::Member::id);
  return learner != membership.learners.end() ? !learner->data_id.empty()
                                              : raft::is_incoming_voter(membership, member);
}

}  // namespace

void ClusterObserver::handover_received(Term term, raft::Handover why) {
  election_term_ = term.next();
  handover_ = static_cast<std::size_t>(why) < kHandoverTexts.size() ? why : raft::Handover::kUnknown;
}

void ClusterObserver::leader_changed(MemberId leader, Instant now) {
  if (!contact_.leader() || contact_.leader() == leader) return;
  previous_ = contact_.leader();
  previous_heard_ = now - contact_.silence(now);
}

ElectionReason ClusterObserver::start_leading(Instant now, WallTime wall) {
  leading_since_ = next_check_ = now;
  if (election_term_ == driver_.term()) {
    return {previous_name() + " transferred the leadership" +
                kHandoverTexts.at(static_cast<std::size_t>(handover_)),
            handover_ == raft::Handover::kRequested};
  }
  if (machine_.tables().timeline.rows().members.all().empty() || machine_.backup_made() != 0)
    return {"the cluster started"};
  const Freshness freshness = contact_.freshness(now);
  if (!freshness.has_caught_up) {
    const bool is_alone = machine_.tables().timeline.rows().members.all().size() == 1;
    return {std::string("this member had just started") +
            (is_alone ? "" : " and found no leader, as after a loss of the quorum") +
            "; the last write was " + rounded_text(wall - machine_.wall_time()) + " earlier"};
  }
  // The last heartbeat would mislead, because a member that was paused receives old heartbeats afterward.
  const std::string outage =
      "; no leader for about " + rounded_text(std::chrono::floor<milliseconds>(freshness.age));
  if (previous_ == options_.raft.self || freshness.age > kLongestElection * options_.raft.election_timeout)
    return {"the cluster lost its quorum" + outage};
  return {previous_name() + " " + state::silence_text(has_disconnected(previous_, previous_heard_)) + outage};
}

SilentMembers ClusterObserver::check_members(Instant now, WallTime wall) {
  next_check_ = now + options_.raft.election_timeout / 2;
  SilentMembers silent;
  for (const raft::FollowerStatus& follower : driver_.followers()) {
    if (!is_expected(driver_.membership(), follower.id)) continue;
    // A new leader counts the silence of every member from its election.
    const bool has_responded = follower.last_heard > leading_since_;
    const Instant heard = !has_responded && follower.id == previous_ ? previous_heard_ : follower.last_heard;
    const bool is_silent = now - follower.last_heard >= kUnreachableAfter * options_.raft.election_timeout;
    const timeline::Member* const known = machine_.tables().timeline.rows().members.find(follower.id);
    if (known != nullptr && known->silent_since != WallTime(0)) {
      if (is_silent || !has_responded) silent.since[follower.id] = known->silent_since;
    } else if (is_silent) {
      silent.since[follower.id] = std::max(wall - std::chrono::floor<milliseconds>(now - heard), WallTime(1));
      if (has_disconnected(follower.id, heard)) silent.disconnected.insert(follower.id);
    }
  }
  return silent;
}

bool ClusterObserver::has_disconnected(MemberId member, Instant last_heard) const {
  const auto found = disconnected_at_.find(member);
  return found != disconnected_at_.end() &&
         std::chrono::abs(found->second - last_heard) < options_.raft.election_timeout / 2;
}

/// The timeline still lists a leader that has just removed itself.
std::string ClusterObserver::previous_name() const {
  const timeline::Member* const known = machine_.tables().timeline.rows().members.find(previous_);
  return known != nullptr ? abbreviated(known->name) : "the previous leader";
}

}  // namespace holdfast::node
