#pragma once

#include <algorithm>
#include <memory>

#include "base/callback.h"
#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/methods.h"
#include "rpc/other_members.h"

namespace holdfast::rpc {

/// Chooses the member for each attempt, forwards the request, and decides whether a failed attempt is
/// retried.
///
/// An attempt that certainly had no effect is retried until the deadline. A member that is stopping does not
/// retry, so that the client moves to another member. A call that may have had an effect fails with kUnknown.
class RoutingStage {
 public:
  /// How long a follower tries to catch up for a request. It may be far behind, or its leader may be silent.
  static constexpr milliseconds kFollowerTimeout{250};

  enum class Target {
    kThisMember,    ///< the request needs no particular role
    kThisFollower,  ///< a read gets one attempt here before it is forwarded
    kThisLeader,    ///< the request needs the leader, which is this member
    kRemoteLeader,
  };

  explicit RoutingStage(const Route& route) : route_(route) {}
  const Route& route() const { return route_; }

  /// Starts a series of attempts. A blocking read starts a new series after each wait.
  void start(Instant deadline);
  Duration remaining(Instant now) const { return std::max<Duration>(deadline_ - now, Duration(0)); }
  /// Errors: the final error of the call.
  Result<Target> choose(const node::Node& node, const CallOptions& options);

  /// The attempt has been handed to a member that can execute it.
  void mark_sent() { is_sent_ = true; }
  /// Makes a read that found damaged data on a follower retryable, so that the leader serves it.
  void classify_local_error(const node::Node& node, Error& error) const;

  /// Errors: the error of the attempt, if the request cannot be forwarded to `leader`.
  Result<void> check_leader(const node::Node& node, MemberId self, MemberId leader, const Request& request);
  /// Sends the request to the leader, which will not forward it again. See OtherMembers::call().
  std::unique_ptr<OtherMembers::Waiting> forward(OtherMembers& others, const node::LeaderInfo& leader,
                                                 CallOptions options, const Request& request,
                                                 Callback<void(ForwardResult)> done);
  /// Returns: the outcome of the forwarded attempt.
  Result<Answer> classify_forwarded(ForwardResult&& result);

  /// Returns: the delay before the next attempt. Errors: the final error of the call.
  Result<milliseconds> plan_retry(const node::Node& node, Instant now, const CallOptions& options,
                                  Error error);

  /// True if an earlier attempt of an idempotent write may have taken effect.
  bool may_have_acted() const { return may_have_acted_; }
  /// True if the request may take effect even if the call is cancelled now.
  bool may_take_effect() const { return is_sent_ || may_have_acted_; }

  /// This member has applied everything that was committed when the call started.
  void mark_caught_up() { has_caught_up_ = true; }
  bool has_caught_up() const { return has_caught_up_; }

 private:
  Error stopping_error(const node::Node& node) const;

  const Route route_;
  Instant deadline_ = kNever;
  milliseconds backoff_{0};
  bool tried_as_follower_ = false;
  bool is_sent_ = false;  // in the current attempt
  bool may_have_acted_ = false;
  bool has_caught_up_ = false;
};

}  // namespace holdfast::rpc
