#include "rpc/pending.h"

#include <utility>

#include "rpc/call.h"
#include "rpc/service_context.h"
#include "rpc/stages/blocking.h"

namespace holdfast::rpc {

Pending::Pending(Call& call) : call_(&call) { call.pending_ = this; }

// GCC reports the address of a temporary, although the next move or the destructor replaces that address.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wdangling-pointer"
#endif
Pending::Pending(Pending&& other) noexcept : call_(std::exchange(other.call_, nullptr)) {
  if (call_) call_->pending_ = this;
}
#pragma GCC diagnostic pop

Pending::~Pending() {
  if (call_) end(fail(Errc::kUnknown, "this member is stopping; the request may still take effect"));
}

bool Pending::has_room() const { return !call_ || call_->has_room(); }

const CallOptions& Pending::options() const { return call_->options_; }
const Route& Pending::route() const { return call_->routing_.route(); }

void Pending::end(Result<Answer>&& answer) {
  if (call_) std::exchange(call_, nullptr)->executed(std::move(answer));
}

void Pending::enqueue(Call& call, std::size_t cost, Callback<void()> task) {
  call.metrics_.mark_enqueued(call.context_.loop.recent());
  call.context_.answers.add(call.options_.share(), cost, std::move(task));
}

void Pending::mark_dequeued() { call_->metrics_.mark_dequeued(call_->context_.loop.recent()); }

void Pending::await_room(Callback<void(Pending)> task) {
  Call& call = *call_;
  call.when_room([pending = std::move(*this), task = std::move(task)]() mutable {
    if (pending.is_wanted()) task(std::move(pending));
  });
}

void Pending::end_scheduled(std::size_t cost, Result<Answer>&& answer) {
  if (!call_) return;
  // Durations are measured with the last reading of the clock, so refresh it after expensive work.
  if (cost >= kCostOfPage) static_cast<void>(call_->context_.loop.now());
  std::exchange(call_, nullptr)->executed(std::move(answer));
}

void Pending::park(const std::function<ParkedCalls::Ticket(Callback<void()>)>& await,
                   Callback<void(Pending)> resume) {
  reached(Point::kQueued);
  Call& call = *call_;
  auto ticket = await([pending = std::move(*this), resume = std::move(resume)]() mutable {
    pending.schedule(kCostOfPage, std::move(resume));
  });
  call.work_ = hold_parked_read(std::move(ticket), call.context_.gate.warn_list(), call.context_.watchers,
                                call.identity_.user(), call.options_, call.request_);
}

void Pending::keep(std::shared_ptr<void> work) {
  if (call_) call_->work_ = std::move(work);
}

void Pending::reached(Point point) {
  if (!call_) return;
  switch (point) {
    case Point::kProposed:
      return call_->metrics_.mark_proposed(call_->context_.loop.recent());
    case Point::kApplied:
      return call_->metrics_.mark_applied();
    case Point::kQueued:
      return call_->metrics_.mark_waiting();
  }
}

UserId Pending::user() const { return call_ ? call_->identity_.user() : UserId(); }

std::optional<state::Author> Pending::author() const {
  return call_->identity_.author(call_->context_.node.machine(), call_->options_);
}

Result<void> Pending::authorize() {
  if (!call_) return {};
  return call_->identity_.authorize(call_->context_.gate, call_->options_, call_->request_);
}

}  // namespace holdfast::rpc
