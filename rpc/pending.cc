#include <utility>

#include "rpc/call.h"

namespace holdfast::rpc {

namespace {

// In reads of one key.
constexpr std::size_t kCostlyAnswer = 64;

}  // namespace

Pending::Pending(Call& call) : call_(&call) { call.pending_ = this; }
Pending::Pending(Pending&& other) noexcept : call_(std::exchange(other.call_, nullptr)) {
  if (call_) call_->pending_ = this;
}
Pending::~Pending() {
  if (call_) end(fail(Errc::kUnknown, "this member is stopping; the request may still take effect"));
}

bool Pending::has_room() const { return !call_ || call_->has_room(); }

void Pending::end(Result<Answer> answer) {
  if (call_) std::exchange(call_, nullptr)->ended_here(std::move(answer));
}

void Pending::reached(Point point) {
  if (!call_) return;
  CallTimes& times = call_->times_;
  if (point == Point::kProposed) times.proposed = call_->context_.loop.recent();
  times.is_applied = point == Point::kApplied;
  times.waits |= point == Point::kQueued;
}

template <typename Then>
void Pending::in_turn(std::size_t cost, Then then) {
  if (!call_) return;
  Call& call = *call_;
  call.times_.confirmed = call.context_.loop.recent();
  auto go_on = [pending = std::move(*this), then = std::move(then)]() mutable {
    if (!pending.call_) return;
    Call& waits = *pending.call_;
    waits.times_.answering = waits.context_.loop.recent();
    if (waits.has_room()) return then(std::move(pending));
    waits.when_room([pending = std::move(pending), then = std::move(then)]() mutable {
      if (pending.call_) then(std::move(pending));
    });
  };
  call.context_.answers.add(call.options_.connection(), cost, std::move(go_on));
}

void Pending::end_in_turn(std::size_t cost, Callback<Result<Answer>()> make) {
  in_turn(cost, [cost, make = std::move(make)](Pending pending) mutable {
    Result<Answer> answer = make();
    // Durations are measured with the last reading of the clock, so refresh it after expensive work.
    if (cost >= kCostlyAnswer && pending.call_) static_cast<void>(pending.call_->context_.loop.now());
    pending.end(std::move(answer));
  });
}

void Pending::begin_in_turn(std::size_t cost, Callback<void(Pending)> begin) {
  in_turn(cost, std::move(begin));
}

void Pending::park(const std::function<ParkedCalls::Ticket(Callback<void()>)>& await,
                   Callback<void(Pending)> resume) {
  reached(Point::kQueued);
  Call& call = *call_;
  call.keep_parked(await([pending = std::move(*this), resume = std::move(resume)]() mutable {
    pending.begin_in_turn(kCostOfPage, std::move(resume));
  }));
}

UserId Pending::user() const { return call_ ? call_->user_ : UserId(); }

std::optional<state::Author> Pending::author() const {
  const state::Machine& machine = call_->context_.node.machine();
  if (!call_->options_.caller || machine.feature_level() < state::level::kUsers) return std::nullopt;
  state::Author author{call_->user_};
  if (!author.user) return author;
  if (const auth::User* const known = machine.auth().find(author.user)) author.name = known->name;
  if (const auto* const transact = std::get_if<Transact>(&call_->request_))
    author.reads = reads_of(*transact);
  return author;
}

Result<void> Pending::check_rights() { return call_ ? call_->check_rights() : Result<void>(); }

void Pending::keep(std::shared_ptr<void> work) {
  if (call_) call_->work_ = std::move(work);
}

}  // namespace holdfast::rpc
