#pragma once

#include <utility>

#include "base/callback.h"
#include "rpc/call_options.h"
#include "rpc/methods.h"
#include "rpc/write_order.h"

namespace holdfast::rpc {

/// A call's place in the WriteOrder of its connection. A call that is not an ordered write never waits.
class OrderingStage {
 public:
  OrderingStage(WriteOrder* order, const CallOptions& options, const Route& route)
      : order_(order != nullptr && options.reach == Reach::kCluster && route.has(Route::kOrdered) ? order
                                                                                                  : nullptr) {
  }

  bool is_ordered() const { return order_ != nullptr; }

  void start() {
    if (is_ordered()) place_ = order_->enter();
  }
  WriteOrder::Turn begin_attempt(WriteOrder::Destination destination) {
    if (!is_ordered()) return WriteOrder::Turn::kNow;
    const WriteOrder::Turn turn = order_->begin(place_, destination);
    is_in_flight_ = turn == WriteOrder::Turn::kNow;
    return turn;
  }
  /// Requires: begin_attempt() returned kLater.
  void wait(Callback<void()> resume) { order_->wait(place_, std::move(resume)); }
  /// The attempt had no effect and will be retried.
  void requeue() {
    if (std::exchange(is_in_flight_, false)) order_->again(place_);
  }
  void finish(const Result<Answer>& answer) { leave(answer || is_unknown(answer.error().code)); }
  /// Does nothing after finish().
  void cancel() { leave(is_in_flight_); }

  static Error timed_out() {
    return {Errc::kUnavailable,
            "timed out waiting for earlier writes on the same connection; nothing was changed"};
  }
  static Error overtaken() {
    return {Errc::kUnavailable,
            "this write had to be retried, and a later write on the same connection took effect first; "
            "nothing was changed"};
  }

 private:
  void leave(bool may_take_effect) {
    if (place_ != 0) order_->end(std::exchange(place_, 0), may_take_effect);
  }

  WriteOrder* const order_;
  WriteOrder::Number place_ = 0;  // zero before start() and after leave()
  bool is_in_flight_ = false;
};

}  // namespace holdfast::rpc
