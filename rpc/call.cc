#include "rpc/call.h"

#include <algorithm>
#include <utility>

#include "rpc/service_context.h"
#include "rpc/stages/accounting.h"
#include "rpc/stages/blocking.h"
#include "rpc/stages/execution.h"
#include "rpc/stages/readiness.h"
#include "rpc/stages/validation.h"

namespace holdfast::rpc {

Call::Call(const CallLayer& layer, Request&& request, const CallOptions& options, WriteOrder* order)
    : context_(layer.service_),
      request_(std::move(request)),
      options_(options),
      routing_(route_of(request_)),
      ordering_(order, options_, routing_.route()) {}

Call::~Call() {
  if (audit_.is_open()) {
    const Errc outcome = routing_.may_take_effect() ? Errc::kUnknown : Errc::kCancelled;
    audit_.close(*context_.audit, context_.gate, context_.node.wall_time(), identity_.user(), options_,
                 request_, fail(outcome, ""));
  }
  if (pending_) pending_->call_ = nullptr;
  ordering_.cancel();
}

void Call::start() {
  metrics_.start(context_.loop.now());
  routing_.start(metrics_.started() + options_.timeout);
  if (context_.audit != nullptr) audit_.open(options_);
  identity_.start(context_.gate, options_, request_, routing_.route());
  const bool is_sample =
      options_.caller && count_request(context_.accounts, metrics_.started(), options_, request_);
  begin();
  // The fair queue times its own tasks.
  if (is_sample && !context_.answers.is_running())
    count_start(context_.accounts, options_, context_.loop.now() - metrics_.started());
}

void Call::begin() {
  if (auto accepted = check_on_arrival(context_.limits, options_, request_, routing_.route()); !accepted)
    return finish(fail(std::move(accepted.error())));
  if (auto able = check_is_not_stranded(context_.node, request_, routing_.route()); !able)
    return finish(fail(std::move(able.error())));
  ordering_.start();
  if (const auto* const renewal = std::get_if<KeepAlive>(&request_)) {
    if (const auto when = context_.renewal_ticks.start_of(*renewal, options_, metrics_.started()))
      return context_.renewal_ticks.wait(*when, guard([this] { retry(); }));
  }
  if (options_.at_once || !must_await_own_writes()) return attempt();
  // Half of the timeout remains for the read itself.
  context_.read_fence.hold(remaining() / 2, guard([this] { retry(); }));
}

bool Call::must_await_own_writes() const {
  const ReadFence& fence = context_.read_fence;
  if (routing_.route().consistency != Consistency::kSerializable || !fence.is_closed()) return false;
  // Writes cannot change an applied revision, so the later pages of a range read do not wait for them.
  const Revision fixed = fixed_revision_of(request_);
  return !fixed || fixed > context_.node.machine().revision() || fence.awaits_compaction();
}

void Call::record_acknowledgement(const Answer& answer) {
  if (routing_.route().is_read()) return;
  std::visit(
      [this](const auto& response) {
        if constexpr (requires { response.revision.value(); }) {
          if (routing_.route().has(Route::kCompaction))
            return context_.read_fence.acknowledge_compaction(response.revision);
          context_.read_fence.acknowledge_write(response.revision);
        }
      },
      answer);
}

Duration Call::remaining() const { return routing_.remaining(context_.loop.recent()); }

void Call::attempt() {
  audit_.note_user(context_.gate, identity_.user(), options_, request_);
  auto target = routing_.choose(context_.node, options_);
  if (!target) return finish(fail(std::move(target.error())));
  switch (*target) {
    case RoutingStage::Target::kThisMember:
      return execute_here(remaining());
    case RoutingStage::Target::kThisFollower:
      return execute_here(std::min<Duration>(remaining(), RoutingStage::kFollowerTimeout));
    case RoutingStage::Target::kThisLeader:
      if (!take_write_turn(context_.identity.member)) return;
      if (auto ready = check_leader_can_authorize(context_.node, options_); !ready)
        return attempt_failed(std::move(ready.error()));
      return execute_here(remaining());
    case RoutingStage::Target::kRemoteLeader:
      if (audit_.lacks_user(options_, request_) && !routing_.has_caught_up()) return catch_up_and_retry();
      return find_leader();
  }
}

void Call::retry() {
  static_cast<void>(context_.loop.now());
  identity_.before_retry(routing_.may_have_acted());
  attempt();
}

void Call::catch_up_and_retry() {
  auto caught_up = guard([this](Result<void> confirmed) {
    if (!confirmed) return attempt_failed(std::move(confirmed.error()));
    routing_.mark_caught_up();
    retry();
  });
  context_.node.linearizable_read(remaining(), std::move(caught_up));
}

bool Call::take_write_turn(MemberId leader) {
  const WriteOrder::Turn turn = ordering_.begin_attempt({leader, context_.node.term()});
  if (turn == WriteOrder::Turn::kOvertaken) finish(fail(OrderingStage::overtaken()));
  if (turn == WriteOrder::Turn::kLater) {
    ordering_.wait(guard([this] {
      timer_.reset();
      retry();
    }));
    timer_ = context_.loop.after(remaining(), [this] { finish(fail(OrderingStage::timed_out())); });
  }
  return turn == WriteOrder::Turn::kNow;
}

void Call::execute_here(Duration timeout) {
  if (auto ready = check_is_ready(context_.node, options_, request_, routing_.route()); !ready)
    return attempt_failed(std::move(ready.error()));
  if (auto allowed = identity_.authorize(context_.gate, options_, request_); !allowed)
    return options_.at_once ? finish(fail(std::move(allowed.error()))) : confirm_denial(timeout);
  routing_.mark_sent();
  metrics_.mark_executing(context_.loop.recent());
  execute_method(context_, request_, timeout, Pending(*this));  // continues in executed()
}

void Call::confirm_denial(Duration timeout) {
  const bool needs_quorum = denial_needs_quorum(context_.node.machine(), *options_.caller, routing_.route());
  if (!needs_quorum) timeout = std::min<Duration>(timeout, RoutingStage::kFollowerTimeout);
  auto caught_up = guard([this, needs_quorum](Result<void> confirmed) {
    if (!confirmed && needs_quorum) return attempt_failed(std::move(confirmed.error()));
    Error error = identity_.recheck_denial(context_.gate, options_, request_);
    // A request for this member alone has no later attempt.
    if (error.code != Errc::kUnavailable || options_.reach != Reach::kThisMember || routing_.has_caught_up())
      return attempt_failed(std::move(error));
    routing_.mark_caught_up();
    retry();
  });
  context_.node.linearizable_read(timeout, std::move(caught_up));
}

void Call::executed(Result<Answer>&& answer) {
  pending_ = nullptr;
  const auto work = std::move(work_);  // released when this function returns
  identity_.authorize_response(context_.gate, context_.node, options_, request_, routing_.route(), answer);
  if (answer && options_.caller) count_grant(context_.accounts, options_, *answer);
  if (!answer) routing_.classify_local_error(context_.node, answer.error());
  attempt_ended(std::move(answer));
}

void Call::find_leader() {
  // The leader validates the request too, but an invalid request should not wait for an election.
  if (auto valid = validate(request_); !valid) return finish(fail(std::move(valid.error())));
  auto found = guard([this](Result<node::LeaderInfo> leader) {
    if (!leader) return attempt_failed(explain_missing_leader(context_.node, std::move(leader.error())));
    forward_to(*leader);
  });
  context_.node.when_leader_known(remaining(), std::move(found));
}

void Call::forward_to(const node::LeaderInfo& leader) {
  if (auto able = routing_.check_leader(context_.node, context_.identity.member, leader.id, request_); !able)
    return attempt_failed(std::move(able.error()));
  if (!take_write_turn(leader.id)) return;
  CallOptions options = options_;
  options.timeout = routing_.remaining(context_.loop.now());
  if (ordering_.is_ordered()) options.term = context_.node.term();
  metrics_.mark_forwarded(context_.loop.recent(), leader.id, routing_.route());
  auto responded = [this](ForwardResult result) {
    const auto forwarded = std::move(forwarded_);  // released when this function returns
    // This member may not have applied the login yet, and the token may be revoked before its next use.
    if (result.token_user && options_.caller) options_.caller->proven = result.token_user;
    context_.read_fence.learn(result.revision);
    if (result.answer) record_acknowledgement(*result.answer);
    attempt_ended(routing_.classify_forwarded(std::move(result)));
  };
  OtherMembers& others = RenewalMerger::can_merge(request_) ? context_.renewal_merger : context_.others;
  forwarded_ = routing_.forward(others, leader, std::move(options), request_, responded);
}

void Call::attempt_ended(Result<Answer>&& answer) {
  if (!answer) return attempt_failed(std::move(answer.error()));
  if (routing_.route().is_read() &&
      options_.protocol != Protocol::kEtcd) {  // etcd's API has no blocking reads
    set_changed_revision(context_.node, request_, *answer);
    if (options_.wait) return wait_for_change(*options_.wait, *std::move(answer));
  }
  finish(std::move(answer));
}

void Call::attempt_failed(Error error) {
  auto backoff = routing_.plan_retry(context_.node, context_.loop.now(), options_, std::move(error));
  if (!backoff) return finish(fail(std::move(backoff.error())));
  ordering_.requeue();
  timer_ = context_.loop.after(*backoff, [this] { retry(); });
}

void Call::wait_for_change(const Wait& wait, Answer&& answer) {
  const AfterRead next = after_read(context_.node, request_, answer, wait.after);
  if (next == AfterRead::kCatchUp && !routing_.has_caught_up()) return catch_up_and_retry();
  if (next == AfterRead::kCatchUp || next == AfterRead::kRespond) return finish(std::move(answer));
  const Duration left = metrics_.started() + wait.limit - context_.loop.now();
  if (left <= Duration(0) || context_.parked.is_stopping()) return finish(std::move(answer));
  if (auto able = check_can_wait_here(context_.node, routing_.route()); !able)
    return finish(fail(std::move(able.error())));
  metrics_.mark_waiting();
  // Thousands of reads can wake together. The high estimate lets other clients' cheap requests pass them.
  auto wake =
      guard([this] { context_.answers.add(options_.share(), kCostOfPage, guard([this] { read_again(); })); });
  if (next == AfterRead::kReadAgain) return wake();
  auto is_revoked = [this] { return options_.caller && context_.gate.is_revoked(*options_.caller); };
  auto ticket = context_.parked.await_change(ReadSubject(request_).get(), wait.after, left, std::move(wake),
                                             is_revoked);
  work_ = hold_parked_read(std::move(ticket), context_.gate.warn_list(), context_.watchers, identity_.user(),
                           options_, request_);
}

void Call::read_again() {
  work_.reset();
  if (auto able = check_can_wait_here(context_.node, routing_.route()); !able)
    return finish(fail(std::move(able.error())));
  routing_.start(context_.loop.now() + options_.timeout);
  retry();
}

Callback<void()> Call::time_sending() const {
  return [&context = context_, read = metrics_.trace(context_.loop.recent(), options_, request_)] {
    context.slow_calls.response_sent(read, context.loop.now());
  };
}

void Call::finish(Result<Answer>&& answer) {
  ordering_.finish(answer);
  const Instant now = context_.loop.recent();
  metrics_.finish(context_.counters, context_.slow_calls, context_.node, now, options_, request_,
                  routing_.route().is_read(), answer);
  if (options_.caller) count_outcome(context_.accounts, context_.gate, now, options_, request_, answer);
  if (audit_.is_open()) {
    audit_.close(*context_.audit, context_.gate, context_.node.wall_time(), identity_.user(), options_,
                 request_, answer);
  }
  answered(std::move(answer));
}

}  // namespace holdfast::rpc
