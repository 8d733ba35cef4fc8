#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "base/callback.h"
#include "node/lifetime.h"
#include "rpc/call_layer.h"
#include "rpc/methods.h"
#include "rpc/other_members.h"
#include "rpc/pending.h"
#include "rpc/stages/audit.h"
#include "rpc/stages/identity.h"
#include "rpc/stages/metrics.h"
#include "rpc/stages/ordering.h"
#include "rpc/stages/routing.h"

namespace holdfast::rpc {

/// Takes one request through the stages in rpc/stages/ until it has a response. The stages make the
/// decisions, and Call does the waiting between them.
///
///     start --> attempt --+--> execute_here ------------------+--> attempt_ended --> finish
///                  ^      `--> find_leader --> forward_to ----'          |
///                  `-- retry <-- attempt_failed, wait_for_change <-------'
///
/// Each protocol derives from this class to send the response. Destroying a call cancels its waiting, but a
/// write that is already in the log still takes effect. Thread: the loop's.
class Call {
 public:
  /// `order`: orders the writes of the call's connection. Null if their order does not matter.
  Call(const CallLayer& layer, Request&& request, const CallOptions& options, WriteOrder* order);
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  virtual ~Call();

  /// May call answered() before it returns, for example if the request is invalid.
  void start();

 protected:
  const Request& request() const { return request_; }
  const CallOptions& options() const { return options_; }
  /// For a large response, after answered(). Run the result when the response has been sent, to log a slow
  /// send. The result may outlive the call.
  Callback<void()> time_sending() const;
  /// Runs once. Must not destroy the call.
  virtual void answered(Result<Answer> answer) = 0;
  /// Backpressure: false while the connection has too much unsent output to build a large response.
  virtual bool has_room() const { return true; }
  /// Runs `then` when the connection's output has drained.
  virtual void when_room(Callback<void()> then) { then(); }

 private:
  friend Pending;

  /// True for a serializable read that could miss a write that this member has acknowledged.
  bool must_await_own_writes() const;
  void record_acknowledgement(const Answer& answer);

  void begin();
  void attempt();
  /// Starts every attempt that follows a wait.
  void retry();
  void catch_up_and_retry();
  /// Returns: true if the request may be sent to this leader now. Otherwise the call waits or has failed.
  bool take_write_turn(MemberId leader);

  void execute_here(Duration timeout);
  /// This member may not have applied the caller's login or permission yet, so it catches up before it
  /// denies.
  void confirm_denial(Duration timeout);
  void executed(Result<Answer>&& answer);

  void find_leader();
  void forward_to(const node::LeaderInfo& leader);

  void attempt_ended(Result<Answer>&& answer);
  void attempt_failed(Error error);
  /// Finishes a blocking read with `answer`, or waits and reads again.
  void wait_for_change(const Wait& wait, Answer&& answer);
  void read_again();
  void finish(Result<Answer>&& answer);

  /// By the last reading of the clock, which start() and retry() refresh.
  Duration remaining() const;
  /// Wraps a callback that may outlive the call. The first use allocates.
  template <typename F>
  auto guard(F function) {
    if (!lifetime_) lifetime_.emplace();
    return lifetime_->guard(std::move(function));
  }

  ServiceContext& context_;
  const Request request_;
  const CallOptions options_;

  IdentityStage identity_;
  RoutingStage routing_;
  OrderingStage ordering_;
  AuditStage audit_;
  MetricsStage metrics_;

  // What the call is waiting for.
  Pending* pending_ = nullptr;                        // the method that is executing on this member
  std::shared_ptr<void> work_;                        // that method's state, or the ticket of a parked read
  std::unique_ptr<OtherMembers::Waiting> forwarded_;  // the leader's response
  std::unique_ptr<Loop::Timer> timer_;                // a backoff, or the deadline of a queued write
  std::optional<node::Lifetime> lifetime_;
};

}  // namespace holdfast::rpc
