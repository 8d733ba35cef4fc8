#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "node/node.h"
#include "rpc/auth/gate.h"
#include "rpc/call_options.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

/// Identifies and authorizes the caller, and caches both results for one attempt.
///
/// The member that executes a request authorizes it first. Permissions can change while the request waits, so
/// a read is authorized again against the state that it read, and a write when its command is applied.
class IdentityStage {
 public:
  /// Renews the caller's login. A call that can wait for long keeps the login alive until it ends.
  void start(Gate& gate, const CallOptions& options, const Request& request, const Route& route);
  /// Errors: those of Gate::check().
  Result<void> authorize(Gate& gate, const CallOptions& options, const Request& request);
  /// Repeats a failed authorization after this member has caught up.
  /// Returns: the denial, or a retryable error if the request is now allowed.
  Error recheck_denial(Gate& gate, const CallOptions& options, const Request& request);
  /// Removes the items that the user may not see, or replaces the response with an error.
  void authorize_response(Gate& gate, const node::Node& node, const CallOptions& options,
                          const Request& request, const Route& route, Result<Answer>& answer);
  /// Discards the cached results, which come from an older state. The exception is an authorized claim that
  /// `may_be_queued` for a lock, because such a claim outlasts its token.
  void before_retry(bool may_be_queued);

  /// Zero if the caller is not authenticated, or has not been identified yet.
  UserId user() const { return user_; }
  /// The author of the call's command. None if the command needs no authorization when it is applied.
  std::optional<state::Author> author(const state::Machine& machine, const CallOptions& options) const;

 private:
  void forget_user();
  Result<void> reauthorize(Gate& gate, const CallOptions& options, const Request& request);

  UserId user_;
  std::uint64_t authorized_at_ = 0;  // a revision of the permissions; zero: not authorized yet
  std::shared_ptr<void> login_;      // see Gate::hold()
};

/// Errors: kUnavailable while a new leader may not have applied the entries that concern the caller.
Result<void> check_leader_can_authorize(const node::Node& node, const CallOptions& options);

/// False if a denial stands even when this member cannot reach a quorum to confirm that it is up to date.
bool denial_needs_quorum(const state::Machine& machine, const Caller& caller, const Route& route);

}  // namespace holdfast::rpc
