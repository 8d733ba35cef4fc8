#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/callback.h"
#include "node/lifetime.h"
#include "rpc/methods.h"
#include "rpc/other_members.h"
#include "rpc/service_context.h"
#include "rpc/write_order.h"

namespace holdfast::rpc {

class Call;

/// Held by what carries a call out here, until it has ended. The call may be dropped meanwhile: then
/// nobody wants the answer any more.
class Pending {
 public:
  explicit Pending(Call& call);
  Pending(Pending&& other) noexcept;
  Pending& operator=(Pending&&) = delete;
  /// A call that was not ended is told that its fate is not known.
  ~Pending();

  bool is_wanted() const { return call_ != nullptr; }
  /// So little waits on the connection that a large answer may be made at once.
  bool has_room() const;
  void end(Result<Answer> answer);
  /// For an answer that may be large, and one of many that could be made now: `make` runs when it is this
  /// connection's turn, and not while those before it wait to leave. It does not run if nobody waits. `cost`:
  /// beside other answers; reading one key is one.
  void end_in_turn(std::size_t cost, Callback<Result<Answer>()> make);
  /// The same for an answer that takes more than one step to make: `begin` runs then.
  void begin_in_turn(std::size_t cost, Callback<void(Pending)> begin);
  /// Waits in ParkedCalls. `await` parks the call with the callback that it receives, and returns the ticket.
  /// After the wake-up, `resume` runs in the connection's turn. Requires: is_wanted().
  void park(const std::function<ParkedCalls::Ticket(Callback<void()>)>& await,
            Callback<void(Pending)> resume);
  /// For SlowCalls. Cheap.
  enum class Point {
    kProposed,
    kApplied,  ///< by the entry that is being applied
    kQueued,   ///< it waits for others, or makes something large: that takes as long as it does
  };
  void reached(Point point);
  /// `work` is destroyed with the call, or when it has ended.
  void keep(std::shared_ptr<void> work);
  /// Who asks; zero: nobody who is logged in.
  UserId user() const;
  /// For the command that the call proposes. Requires: is_wanted().
  std::optional<state::Author> author() const;
  /// Asks again, if rights have changed: for what takes effect later, and not by a command.
  Result<void> check_rights();

 private:
  friend Call;

  template <typename Then>
  void in_turn(std::size_t cost, Then then);

  Call* call_;
};

/// One call on its way to its answer. A member that leads answers it; any other passes it on, once, to the
/// leader and hands the answer back, unless it can answer by itself. What certainly had no effect is tried
/// again until the call's time is over, but not by a member that is stopping: it refuses, so that the caller
/// goes to another one. What may have had an effect is reported as unknown.
///
/// The member that answers checks the caller's rights. A read is checked again by the state that answers it,
/// a write when it is applied.
///
/// Whoever takes calls in, by whatever protocol, derives from this. Destroying it ends the waiting; what is
/// in the log takes effect all the same. Thread: the loop's.
class Call {
 public:
  /// `order`: of the writes that came with it over one connection; null: it is not kept.
  Call(ServiceContext& context, Request request, const CallOptions& options, WriteOrder* order);
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;
  virtual ~Call();

  /// An invalid request is answered at once, on any member.
  void start();

 protected:
  const Request& request() const { return request_; }
  /// Runs once. Must not destroy the call.
  virtual void answered(Result<Answer> answer) = 0;
  /// Does so little wait on the connection that a large answer may be made?
  virtual bool has_room() const { return true; }
  /// Runs `then` once that may be so.
  virtual void when_room(Callback<void()> then) { then(); }

 private:
  friend Pending;

  /// Counts it, and tells of it if it took long.
  void measure(const Result<Answer>& answer);
  void tell_slow(const Result<Answer>& answer, Instant ended) const;
  /// Stores the name of the caller's user for the audit log, because the call may remove that user.
  void note_user();
  /// True if the audit log needs the user of a token that this member may not have applied yet.
  bool lacks_audited_user() const;
  void audit(const Result<Answer>& answer);
  void attempt();
  void attempt_here(Duration within);
  Result<void> check_rights();
  Result<void> check_again();
  /// This member may lack the login or the right that the caller was told of: it brings itself up to date
  /// first.
  void confirm_refusal(Duration within);
  void catch_up_and_retry();
  void find_leader();
  void pass_on(const node::LeaderInfo& leader);
  /// Returns: whether it may go to that leader now; else it has been seen to.
  bool is_its_turn(MemberId leader, Term term);
  void returned(PassedOn outcome);
  void ended_here(Result<Answer> answer);
  void settle(Error error);
  /// Ends the call on a member that is stopping.
  void give_up_stopping();
  void finish(Result<Answer> answer);
  /// For a blocking read. Returns: true if the call waits for a change instead of returning this result.
  bool keeps_waiting(const Answer& answer);
  void read_again();
  /// Keeps the ticket, and lists the call as an open read in warn mode.
  void keep_parked(ParkedCalls::Ticket ticket);
  Duration remaining() const;
  /// For what waits elsewhere while this may be destroyed.
  template <typename F>
  auto guard(F function) {
    if (!lifetime_) lifetime_.emplace();
    return lifetime_->guard(std::move(function));
  }

  ServiceContext& context_;
  const Request request_;
  const CallOptions options_;
  Instant deadline_ = kNever;
  CallTimes times_;
  WriteOrder* order_;
  WriteOrder::Number place_ = 0;  // in order_; zero: none
  bool is_under_way_ = false;     // there

  UserId user_;
  std::uint64_t judged_at_ = 0;              // the revision of the rights by which it was let in here
  std::shared_ptr<void> login_;              // in use while it waits: Gate::hold()
  std::optional<std::string> audited_user_;  // set until the call is passed to the audit log, if there is one
  bool has_caught_up_ = false;

  bool tried_here_ = false;  // without leading
  bool is_sent_ = false;     // somebody who can carry it out has it, in the attempt under way
  bool may_have_acted_ = false;
  MemberId passed_to_;  // the last one
  milliseconds pause_;
  Pending* pending_ = nullptr;                      // while it is carried out here
  std::shared_ptr<void> work_;                      // that Pending::keep() was given
  std::unique_ptr<OtherMembers::Waiting> waiting_;  // while another member has it
  std::unique_ptr<Loop::Timer> timer_;              // of a pause, or the last moment to be sent
  std::optional<node::Lifetime> lifetime_;
};

}  // namespace holdfast::rpc
