#include "rpc/call.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/seeded_bug.h"
#include "raft/quorum.h"
#include "rpc/auth/audit_log.h"
#include "rpc/auth/warn_list.h"
#include "rpc/propose.h"
#include "rpc/reads/blocking_read.h"
#include "rpc/reads/own_writes.h"
#include "rpc/request_level.h"

namespace holdfast::rpc {

namespace {

// Between attempts: a leader that hands over in order has a successor within milliseconds.
constexpr milliseconds kFirstPause{2};
constexpr milliseconds kPause{10};
// The leader answers in time if it lives; this is for the way.
constexpr milliseconds kGrace{50};
// For a follower to answer by itself: it may be far behind, or its leader silent.
constexpr milliseconds kPatienceHere{250};

/// True for an answer after which another attempt is worth making: nothing happened, and a leader may be
/// found now. Disks that are full stay so until somebody sees to it.
constexpr bool is_worth_another_attempt(Errc code) {
  return is_safe_to_retry(code) && code != Errc::kOverloaded && code != Errc::kDiskFull;
}

/// A read whose response depends on what the user may see.
template <typename Asked>
constexpr bool kReadsAsUser = requires(const Asked& asked, ServiceContext& context) {
  asked.look(context, UserId());
};
template <typename Asked>
constexpr bool kIsRead = kReadsAsUser<Asked> || requires(const Asked& asked, ServiceContext& context) {
  asked.look(context);
};
template <typename Asked>
constexpr bool kStarts = requires {
  &Asked::start;
};

/// May it be answered from this member's state as it is?
template <typename Asked>
bool is_serializable(const Asked& asked) {
  if constexpr (requires { asked.serializable; }) return asked.serializable;
  return RowOf<Asked>::kAnsweredBy == AnsweredBy::kThisMember;
}

/// A transaction is a write, unless it has nothing but reads.
bool only_reads(const Request& request) {
  const auto* const transact = std::get_if<Transact>(&request);
  return transact && state::is_read_only(transact->transaction);
}

AnsweredBy answered_by(const Request& request) {
  if (only_reads(request)) return AnsweredBy::kAnyMember;
  // Observers are many, and any member serves them. Queues are shown with their ages, which the leader
  // counts.
  const auto* const inspect = std::get_if<InspectLocks>(&request);
  if (inspect != nullptr && !inspect->holders_only) return AnsweredBy::kLeader;
  return std::visit(
      []<typename Asked>(const Asked& asked) {
        const AnsweredBy by = RowOf<Asked>::kAnsweredBy;
        return by == AnsweredBy::kLeader && is_serializable(asked) ? AnsweredBy::kAnyMember : by;
      },
      request);
}

IfLost if_lost(const Request& request) {
  if (only_reads(request)) return IfLost::kAskAgain;
  return std::visit([]<typename Asked>(const Asked&) { return RowOf<Asked>::kIfLost; }, request);
}

/// Writes keep their order. What waits, or is a matter of several steps, has none to keep.
bool has_order(const Request& request) {
  if (std::holds_alternative<Transact>(request)) return !only_reads(request);
  return std::visit(
      []<typename Asked>(const Asked&) {
        return RowOf<Asked>::kIfLost == IfLost::kUnknown && !kStarts<Asked>;
      },
      request);
}

/// A place in a lock's queue is waited for as long as the claim says.
bool waits_without_bound(const Request& request) {
  const auto* const acquire = std::get_if<AcquireLock>(&request);
  return acquire != nullptr && acquire->acquire.queue;
}

/// The name of what it is about, if it has one.
std::string subject_of(const Request& request) {
  const std::vector<Use> uses = uses_of(request);
  return uses.empty() ? std::string() : uses.front().range.begin;
}

template <typename Asked>
auto look(ServiceContext& context, const Asked& asked, [[maybe_unused]] UserId user) {
  if constexpr (kReadsAsUser<Asked>) {
    return asked.look(context, user);
  } else {
    return asked.look(context);
  }
}

template <typename Asked>
void read(ServiceContext& context, const Asked& asked, Duration within, Pending pending) {
  std::size_t cost = 1;
  if constexpr (requires { asked.cost(); }) cost = asked.cost();
  // `asked` is the call's, which is there while the answer is wanted.
  auto ready = [&context, &asked, cost, pending = std::move(pending)](Result<void> confirmed) mutable {
    if (!confirmed) return pending.end(fail(std::move(confirmed.error())));
    pending.end_in_turn(cost, [&context, &asked, user = pending.user()]() -> Result<Answer> {
      auto found = look(context, asked, user);
      if (!found) return fail(std::move(found.error()));
      return Answer(std::move(*found));
    });
  };
  if (is_serializable(asked)) return ready({});
  context.node.linearizable_read(within, std::move(ready));
}

template <typename Asked>
void run(ServiceContext& context, const Asked& asked, const CallOptions& options, Duration within,
         Pending pending) {
  if constexpr (kIsRead<Asked>) {
    read(context, asked, within, std::move(pending));
  } else if constexpr (kStarts<Asked>) {
    asked.start(context, options, within, std::move(pending));
  } else {
    using Expected = typename RowOf<Asked>::Answer;
    state::Operation operation = [&]() -> state::Operation {
      if constexpr (requires { asked.operation(context); })
        return asked.operation(context);
      else
        return asked;
    }();
    propose<Expected>(context, std::move(operation), options, within, std::move(pending),
                      [](Pending answered, Expected reply) { answered.end(Answer(std::move(reply))); });
  }
}

/// A new leader may not have applied the caller's user, the end of its token, or the feature level from which
/// commands name their author. With that level and no users an anonymous caller may go on: its command is
/// judged when it is applied.
bool may_have_stale_rights(const ServiceContext& context, const Caller& caller) {
  if (context.node.is_serving_leader() || HOLDFAST_SEEDED_BUG(new_leader_judges_by_stale_rights))
    return false;
  const bool is_anonymous = caller.token_hash.empty() && caller.user.empty() && caller.names.empty();
  return !is_anonymous || context.has_users() ||
         context.node.machine().feature_level() < state::level::kUsers;
}

Error not_leader_here(const node::Node& node) {
  const auto leader = node.leader();
  return {Errc::kNotLeader,
          leader ? "this member is not the leader; " + leader->name + " is the leader"
                 : std::string("this member is not the leader, and no leader is known"),
          {}};
}

/// A member that is behind can forward a read, but only a change that the member applies would end a wait.
bool must_wait_elsewhere(const ServiceContext& context, const Request& request) {
  return context.node.freshness().is_behind &&
         !std::visit([](const auto& asked) { return is_serializable(asked); }, request);
}

Error behind_the_cluster() {
  return {Errc::kUnavailable,
          "this member is behind the cluster and cannot wait for changes; use another member"};
}

Error no_leader(const Error& last) {
  return {Errc::kUnavailable,
          "no leader accepted the request in time, and nothing was changed; last error: " + last.message,
          {}};
}

Error may_have_acted(const Error& last) {
  return {Errc::kUnknown, "timed out; the request may still take effect. Last error: " + last.message, {}};
}

Error lost(IfLost if_lost, const std::string& why) {
  if (if_lost == IfLost::kUnknown) {
    return {Errc::kUnknown, "the leader did not respond; the request may still take effect: " + why, {}};
  }
  return {Errc::kUnavailable, "the leader did not respond: " + why, {}};
}

}  // namespace

Result<void> validate(const Request& request) {
  return std::visit(
      []<typename Asked>(const Asked& asked) -> Result<void> {
        if constexpr (requires { asked.validate(); }) return asked.validate();
        if constexpr (requires { state::OperationTraits<Asked>::validate(asked); }) {
          return state::OperationTraits<Asked>::validate(asked);
        }
        return {};
      },
      request);
}

Call::Call(ServiceContext& context, Request request, const CallOptions& options, WriteOrder* order)
    : context_(context),
      request_(std::move(request)),
      options_(options),
      order_(order && options.reach == Reach::kCluster && has_order(request_) ? order : nullptr),
      pause_(kFirstPause) {}

Call::~Call() {
  if (audited_user_) audit(fail(is_sent_ || may_have_acted_ ? Errc::kUnknown : Errc::kCancelled, ""));
  if (pending_) pending_->call_ = nullptr;
  if (place_ != 0) order_->end(place_, is_under_way_);
}

void Call::start() {
  times_.begun = context_.loop.now();
  deadline_ = times_.begun + options_.timeout;
  if (context_.audit != nullptr && options_.caller && options_.protocol != Protocol::kPeer)
    audited_user_.emplace();
  if (options_.reach == Reach::kCluster) {
    if (Result<void> fits = check_size(request_, context_); !fits) return finish(fail(fits.error()));
  }
  if (options_.wait) {
    if (Result<void> valid = check_can_wait(request_); !valid) return finish(fail(std::move(valid.error())));
  }
  if (options_.caller && !options_.caller->token_hash.empty()) {
    user_ = context_.gate.identify(options_, request_);
    if (options_.reach == Reach::kCluster && (options_.wait || waits_without_bound(request_)))
      login_ = context_.gate.hold(*options_.caller);
  }
  if (order_) place_ = order_->enter();
  if (options_.at_once || !must_await_own_writes(context_, request_)) return attempt();
  // Half of the timeout remains for the read itself.
  context_.read_fence.hold(remaining() / 2, guard([this] {
                             user_ = {};  // it was found in an older state
                             attempt();
                           }));
}

Duration Call::remaining() const { return std::max<Duration>(deadline_ - context_.loop.now(), Duration(0)); }

void Call::attempt() {
  if (audited_user_) note_user();
  const node::Node& node = context_.node;
  const AnsweredBy by = answered_by(request_);
  if (by == AnsweredBy::kThisMember) return attempt_here(remaining());
  if (node.is_stopping()) return give_up_stopping();
  if (options_.term && options_.term != node.term()) return finish(fail(not_leader_here(node)));
  if (node.is_leader()) {
    if (order_ && !is_its_turn(context_.identity.member, node.term())) return;
    if (by == AnsweredBy::kLeader && options_.caller && may_have_stale_rights(context_, *options_.caller)) {
      return settle({Errc::kUnavailable, "the new leader is catching up with its log; try again"});
    }
    return attempt_here(remaining());
  }
  if (by == AnsweredBy::kAnyMember && !std::exchange(tried_here_, true)) {
    return attempt_here(std::min<Duration>(remaining(), kPatienceHere));
  }
  if (options_.reach == Reach::kThisMember) return finish(fail(not_leader_here(node)));
  if (audited_user_ && lacks_audited_user()) return catch_up_and_retry();
  find_leader();
}

Result<void> Call::check_rights() {
  const std::uint64_t revision = context_.node.machine().auth().revision();
  if (revision == judged_at_ || !options_.caller) return {};
  if (!user_) user_ = context_.gate.identify(options_, request_);
  Result<void> allowed = context_.gate.check(*options_.caller, user_, request_);
  if (allowed) judged_at_ = revision;
  return allowed;
}

/// A token may have ended in what this member had not applied yet when the read came.
Result<void> Call::check_again() {
  if (!waits_without_bound(request_) && context_.gate.identify(options_, request_) != user_) {
    user_ = {};
    judged_at_ = 0;
  }
  return check_rights();
}

void Call::confirm_refusal(Duration within) {
  const bool lacks_login = options_.caller->token_index > context_.node.machine().applied();
  // What needs no quorum is refused without one, too.
  const bool needs_quorum = lacks_login || answered_by(request_) != AnsweredBy::kThisMember;
  context_.node.linearizable_read(
      needs_quorum ? within : std::min<Duration>(within, kPatienceHere),
      guard([this, needs_quorum](Result<void> confirmed) {
        if (!confirmed && needs_quorum) return settle(std::move(confirmed.error()));
        // A certificate may have stood for another user in the older state.
        user_ = {};
        judged_at_ = 0;
        const Result<void> allowed = check_rights();
        settle(allowed
                   ? Error{Errc::kUnavailable,
                           "this member had to catch up with changes to the caller's permissions; try again"}
                   : allowed.error());
      }));
}

void Call::attempt_here(Duration within) {
  if (Result<void> allowed = check_rights(); !allowed) {
    return options_.at_once ? finish(fail(std::move(allowed.error()))) : confirm_refusal(within);
  }
  is_sent_ = true;
  passed_to_ = MemberId();
  times_.sent_at(context_.loop.recent());
  std::visit([&](const auto& asked) { run(context_, asked, options_, within, Pending(*this)); }, request_);
}

void Call::catch_up_and_retry() {
  context_.node.linearizable_read(remaining(), guard([this](Result<void> confirmed) {
                                    if (!confirmed) return settle(std::move(confirmed.error()));
                                    has_caught_up_ = true;
                                    attempt();
                                  }));
}

void Call::find_leader() {
  // Where it is carried out it is checked as well; but there may be no leader for some time.
  if (Result<void> valid = validate(request_); !valid) return finish(fail(std::move(valid.error())));
  context_.node.when_leader_known(remaining(), guard([this](Result<node::LeaderInfo> leader) {
                                    if (!leader) return settle(std::move(leader.error()));
                                    if (leader->id == context_.identity.member)
                                      return settle(not_leader_here(context_.node));
                                    pass_on(*leader);
                                  }));
}

void Call::pass_on(const node::LeaderInfo& leader) {
  if (Result<void> supported = check_leader_level(context_.node.machine(), leader.id, request_); !supported) {
    tried_here_ = false;  // a read is retried on this member
    return settle(may_have_acted_ ? may_have_acted(supported.error()) : std::move(supported.error()));
  }
  const Term term = context_.node.term();
  if (order_ && !is_its_turn(leader.id, term)) return;
  CallOptions options = options_;
  options.timeout = std::max<Duration>(remaining(), milliseconds(1));
  options.reach = Reach::kThisMember;
  if (order_) options.term = term;
  const auto within = waits_without_bound(request_) ? std::nullopt : std::optional(options.timeout + kGrace);
  is_sent_ = true;
  passed_to_ = leader.id;
  times_.sent_at(context_.loop.recent());
  const auto* const inspect = std::get_if<InspectLocks>(&request_);
  times_.waits |= waits_without_bound(request_) || (inspect != nullptr && inspect->wait > milliseconds(0));
  waiting_ = context_.others.call({leader.id, leader.name, leader.client_endpoint}, request_, options, within,
                                  [this](PassedOn outcome) { returned(std::move(outcome)); });
}

bool Call::is_its_turn(MemberId leader, Term term) {
  switch (order_->begin(place_, {leader, term}, guard([this] {
                          timer_.reset();
                          user_ = {};  // it was found in an older state
                          attempt();
                        }))) {
    case WriteOrder::Turn::kNow:
      is_under_way_ = true;
      return true;
    case WriteOrder::Turn::kLater:
      timer_ = context_.loop.after(remaining(), [this] {
        finish(fail(Errc::kUnavailable,
                    "timed out waiting for earlier writes on the same connection; nothing was changed"));
      });
      return false;
    case WriteOrder::Turn::kOvertaken:
      break;
  }
  finish(fail(
      Errc::kUnavailable,
      "the leader changed, and a later write on the same connection took effect first; nothing was changed"));
  return false;
}

void Call::returned(PassedOn outcome) {
  const auto waiting = std::move(waiting_);
  const IfLost lost_means = if_lost(request_);
  if (outcome.answer) {
    if (lost_means != IfLost::kAskAgain) record_acknowledgement(context_, request_, *outcome.answer);
    return finish(std::move(outcome.answer));
  }
  switch (outcome.fate) {
    case PassedOn::Fate::kAnswered:
      return settle(std::move(outcome.answer.error()));
    case PassedOn::Fate::kNotSent:
      is_sent_ = false;
      return settle(std::move(outcome.answer.error()));
    case PassedOn::Fate::kLost:
      may_have_acted_ |= lost_means == IfLost::kRepeat;
      return settle(lost(lost_means, outcome.answer.error().message));
  }
}

void Call::ended_here(Result<Answer> answer) {
  pending_ = nullptr;
  const auto work = std::move(work_);
  if (options_.caller && context_.has_users()) {
    // A claim that was cancelled may have lost its right.
    const bool has_no_effect =
        if_lost(request_) == IfLost::kAskAgain || (!answer && answer.error().code == Errc::kCancelled);
    const bool is_final = answer || !is_safe_to_retry(answer.error().code);
    if (has_no_effect && is_final &&
        !(HOLDFAST_SEEDED_BUG(follower_reads_by_a_stale_role) && !context_.node.is_leader())) {
      const UserId read_as = user_;
      if (Result<void> allowed = check_again(); !allowed) return settle(std::move(allowed.error()));
      if (answer && user_ != read_as)
        return settle({Errc::kUnavailable, "the caller's user changed; try again"});
    }
    if (answer) context_.gate.filter(*options_.caller, user_, request_, *answer);
  }
  const bool is_damaged_here = !answer && answer.error().code == Errc::kCorrupt;
  if (is_damaged_here && tried_here_ && !context_.node.is_leader())
    answer.error().code = Errc::kUnavailable;  // the next attempt goes to the leader
  if (!answer) return settle(std::move(answer.error()));
  finish(std::move(answer));
}

void Call::settle(Error error) {
  // What waited in a lock's queue still stands there, though its leader answers that it is none any more.
  const bool was_sent = std::exchange(is_sent_, false);
  const bool left_waiting = error.code == Errc::kNotLeader || error.code == Errc::kStopping;
  may_have_acted_ |= was_sent && if_lost(request_) == IfLost::kRepeat && left_waiting;
  const bool may_ask = options_.reach == Reach::kCluster && is_worth_another_attempt(error.code);
  if (may_ask && context_.node.is_stopping()) return give_up_stopping();
  if (may_ask && remaining() > kPause) {
    if (std::exchange(is_under_way_, false)) order_->again(place_);
    // The caller was identified by a state that may have been old. Only a claim that was let in here, and may
    // be queued, outlasts its token.
    if (!may_have_acted_ || judged_at_ == 0) {
      user_ = {};
      judged_at_ = 0;
    }
    const milliseconds pause = std::exchange(pause_, std::min(2 * pause_, kPause));
    timer_ = context_.loop.after(pause, [this] { attempt(); });
    return;
  }
  // That the last attempt had no effect says nothing of those before it.
  const bool said_nothing =
      options_.reach == Reach::kCluster && (is_safe_to_retry(error.code) || is_access_refusal(error.code));
  if (may_have_acted_ && said_nothing) return finish(fail(may_have_acted(error)));
  finish(fail(may_ask ? no_leader(error) : std::move(error)));
}

void Call::give_up_stopping() {
  if (!may_have_acted_) return finish(fail(Errc::kStopping, "this member is stopping; use another member"));
  finish(fail(Errc::kUnknown,
              "this member is stopping, and the request may have taken effect; repeat the request on another "
              "member, or cancel it there"));
}

bool Call::keeps_waiting(const Answer& answer) {
  const Wait& wait = *options_.wait;
  const AfterRead next = after_read(context_, request_, answer, wait.after);
  if (next == AfterRead::kCatchUp && !has_caught_up_) {
    catch_up_and_retry();
    return true;
  }
  const Duration left = times_.begun + wait.limit - context_.loop.now();
  if (next == AfterRead::kRespond || next == AfterRead::kCatchUp) return false;
  if (left <= Duration(0) || context_.parked.is_stopping()) return false;
  if (must_wait_elsewhere(context_, request_)) {
    finish(fail(behind_the_cluster()));
    return true;
  }
  times_.waits = true;
  // Thousands of reads can wake together. The high estimate lets other clients' cheap requests pass them.
  auto wake = guard(
      [this] { context_.answers.add(options_.connection(), kCostOfPage, guard([this] { read_again(); })); });
  if (next == AfterRead::kReadAgain) {
    wake();
  } else {
    keep_parked(context_.parked.await_change(ReadSubject(request_).get(), wait.after, left, std::move(wake)));
  }
  return true;
}

void Call::read_again() {
  work_.reset();
  if (must_wait_elsewhere(context_, request_)) return finish(fail(behind_the_cluster()));
  deadline_ = context_.loop.now() + options_.timeout;
  pause_ = kFirstPause;
  tried_here_ = is_sent_ = false;
  user_ = {};
  judged_at_ = 0;
  attempt();
}

void Call::keep_parked(ParkedCalls::Ticket ticket) {
  struct Parked {
    Parked(ParkedCalls::Ticket parked, const Call& call)
        : ticket(std::move(parked)),
          read(call.context_.gate.warn_list(), call.options_.caller.get(), call.options_.protocol, call.user_,
               uses_of(call.request_)) {}
    ParkedCalls::Ticket ticket;
    OpenRead read;
  };
  work_ = std::make_shared<Parked>(std::move(ticket), *this);
}

void Call::finish(Result<Answer> answer) {
  if (answer && options_.protocol != Protocol::kEtcd) {
    set_changed_revision(context_, request_, *answer);
    if (options_.wait && keeps_waiting(*answer)) return;
  }
  if (place_ != 0) order_->end(std::exchange(place_, 0), answer || is_unknown(answer.error().code));
  measure(answer);
  if (audited_user_) audit(answer);
  answered(std::move(answer));
}

void Call::note_user() {
  const std::string_view name = audited_user(context_, *options_.caller, user_, request_);
  if (!name.empty()) audited_user_ = name;
}

bool Call::lacks_audited_user() const {
  return audited_user_ == "" && !has_caught_up_ && !options_.caller->token_hash.empty() &&
         !std::holds_alternative<KeepAlive>(request_) && password_user(request_) == nullptr;
}

void Call::audit(const Result<Answer>& answer) {
  if (audited_user_ == "") note_user();
  const std::string user = std::exchange(audited_user_, std::nullopt).value_or("");
  context_.audit->record(context_.wall_time(), {*options_.caller, options_.protocol, user}, request_, answer);
}

void Call::measure(const Result<Answer>& answer) {
  const Instant ended = context_.loop.recent();
  const Duration took = ended - times_.begun;
  const bool is_slow = !times_.waits && context_.slow_calls.is_slow(took);
  if (is_slow) tell_slow(answer, ended);
  if (options_.reach != Reach::kCluster) return context_.counters.calls_of_members.add();
  CallCounters& counters = context_.counters.calls[request_.index()];
  if (is_slow) counters.slow.add();
  if (!times_.waits) counters.durations.add(took);
  if (answer) return counters.succeeded.add();
  (is_unknown(answer.error().code) ? counters.unknown : counters.failed).add();
}

void Call::tell_slow(const Result<Answer>& answer, Instant ended) const {
  const raft::Member* const other = raft::find_member(context_.node.membership(), passed_to_);
  const std::string subject = subject_of(request_);
  SlowCall slow{Methods::kNames[request_.index()], subject, answer ? "ok" : name_of(answer.error().code),
                times_, ended};
  if (passed_to_) slow.passed_to = other ? other->name : "a former member";
  if (times_.is_applied) slow.log = context_.node.log_times();
  context_.slow_calls.write(slow);
}

}  // namespace holdfast::rpc
