#include "rpc/stages/routing.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "state/feature_level.h"

namespace holdfast::rpc {

namespace {

// The backoff is short because a leadership transfer takes only milliseconds.
constexpr milliseconds kFirstRetryBackoff{2};
constexpr milliseconds kMaxRetryBackoff{10};
// A live leader responds within the call's timeout. The margin covers the network.
constexpr milliseconds kForwardingMargin{50};

/// Retries would add to an overload, a full disk needs an operator, and a lock pause outlasts most calls.
bool is_worth_retrying(const Error& error) {
  return is_safe_to_retry(error.code) && error.code != Errc::kOverloaded && error.code != Errc::kDiskFull &&
         error.reason != Reason::kLocksPaused;
}

Error not_leader_error(const node::Node& node) {
  const auto leader = node.leader();
  return {Errc::kNotLeader, leader ? "this member is not the leader; " + leader->name + " is the leader"
                                   : std::string("this member is not the leader, and no leader is known")};
}

Error no_leader_error(const Error& last) {
  return {Errc::kUnavailable,
          "no leader accepted the request in time, and nothing was changed; last error: " + last.message};
}

Error unknown_outcome_error(const Error& last) {
  return {Errc::kUnknown, "timed out; the request may still take effect. Last error: " + last.message};
}

Error lost_response_error(IfLost rule, const std::string& reason) {
  if (rule == IfLost::kUnknown)
    return {Errc::kUnknown, "the leader did not respond; the request may still take effect: " + reason};
  return {Errc::kUnavailable, "the leader did not respond: " + reason};
}

/// An older leader would ignore unknown fields, and report success.
/// Errors: kNotEnabled, or kUnavailable for a read that this member can serve after catching up.
Result<void> check_leader_level(const state::Machine& machine, MemberId leader, const Route& route,
                                std::uint16_t required) {
  if (required <= std::max({kOldestServedLevel, machine.feature_level(), machine.level_of(leader)}))
    return {};
  if (route.answered_by == AnsweredBy::kAnyMember) {
    return fail(Errc::kUnavailable,
                "this member is behind, and the leader's version does not support this read; try again");
  }
  // A write cannot wait until this member has applied the leader's announcement of its level.
  if (!machine.members().contains(leader)) return {};
  return state::check_level(required, machine.feature_level());
}

}  // namespace

void RoutingStage::start(Instant deadline) {
  deadline_ = deadline;
  backoff_ = kFirstRetryBackoff;
  tried_as_follower_ = is_sent_ = false;
}

Result<RoutingStage::Target> RoutingStage::choose(const node::Node& node, const CallOptions& options) {
  const AnsweredBy by = route_.answered_by;
  if (by == AnsweredBy::kThisMember) return Target::kThisMember;
  if (node.is_stopping()) return fail(stopping_error(node));
  if (options.term && options.term != node.term()) return fail(not_leader_error(node));
  if (node.is_leader()) return by == AnsweredBy::kLeader ? Target::kThisLeader : Target::kThisMember;
  if (by == AnsweredBy::kAnyMember && !std::exchange(tried_as_follower_, true)) return Target::kThisFollower;
  if (options.reach == Reach::kThisMember) return fail(not_leader_error(node));
  return Target::kRemoteLeader;
}

void RoutingStage::classify_local_error(const node::Node& node, Error& error) const {
  if (error.code == Errc::kCorrupt && tried_as_follower_ && !node.is_leader())
    error.code = Errc::kUnavailable;
}

Result<void> RoutingStage::check_leader(const node::Node& node, MemberId self, MemberId leader,
                                        const Request& request) {
  if (leader == self) return fail(not_leader_error(node));  // elected meanwhile, so the retry runs here
  Result<void> supported = check_leader_level(node.machine(), leader, route_, required_level(request));
  if (supported) return supported;
  tried_as_follower_ = false;  // a read is retried on this member
  if (may_have_acted_) return fail(unknown_outcome_error(supported.error()));
  return supported;
}

std::unique_ptr<OtherMembers::Waiting> RoutingStage::forward(OtherMembers& others,
                                                             const node::LeaderInfo& leader,
                                                             CallOptions options, const Request& request,
                                                             Callback<void(ForwardResult)> done) {
  options.timeout = std::max<Duration>(options.timeout, milliseconds(1));
  options.reach = Reach::kThisMember;
  const auto limit =
      route_.has(Route::kWaitsForLock) ? std::nullopt : std::optional(options.timeout + kForwardingMargin);
  mark_sent();
  return others.call({leader.id, leader.name, leader.client_endpoint}, request, options, limit,
                     std::move(done));
}

Result<Answer> RoutingStage::classify_forwarded(ForwardResult&& result) {
  switch (result.fate) {
    case ForwardResult::Fate::kAnswered:
      break;
    case ForwardResult::Fate::kNotSent:
      is_sent_ = false;
      break;
    case ForwardResult::Fate::kLost:
      may_have_acted_ |= route_.if_lost == IfLost::kRepeat;
      return fail(lost_response_error(route_.if_lost, result.answer.error().message));
  }
  return std::move(result.answer);
}

Result<milliseconds> RoutingStage::plan_retry(const node::Node& node, Instant now, const CallOptions& options,
                                              Error error) {
  // A claim stays in its lock's queue when the leader steps down or stops.
  const bool was_sent = std::exchange(is_sent_, false);
  const bool leader_left = error.code == Errc::kNotLeader || error.code == Errc::kStopping;
  may_have_acted_ |= was_sent && leader_left && route_.if_lost == IfLost::kRepeat;
  if (options.reach != Reach::kCluster) return fail(std::move(error));

  const bool is_retryable = is_worth_retrying(error);
  if (is_retryable && node.is_stopping()) return fail(stopping_error(node));
  if (is_retryable && remaining(now) > kMaxRetryBackoff)
    return std::exchange(backoff_, std::min(2 * backoff_, kMaxRetryBackoff));
  // These errors only prove that the last attempt had no effect.
  if (may_have_acted_ && (is_safe_to_retry(error.code) || is_access_refusal(error.code)))
    return fail(unknown_outcome_error(error));
  return fail(is_retryable ? no_leader_error(error) : std::move(error));
}

Error RoutingStage::stopping_error(const node::Node& node) const {
  if (!may_have_acted_) return node.stopping_error();
  return {Errc::kUnknown,
          "this member is stopping, and the request may have taken effect; repeat the request on another "
          "member, or cancel it there"};
}

}  // namespace holdfast::rpc
