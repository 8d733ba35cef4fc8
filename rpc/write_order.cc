#include "rpc/write_order.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace holdfast::rpc {

WriteOrder::Number WriteOrder::enter() {
  if (std::exchange(is_last_unlisted_, true))
    waiting_.emplace_hint(waiting_.end(), last_, Callback<void()>());
  return ++last_;
}

WriteOrder::Turn WriteOrder::begin(Number write, Destination to) {
  if (write < newest_effect_) return Turn::kOvertaken;
  const bool fits = under_way_ == 0 || (destination_ == to && write > newest_under_way_);
  const bool is_first = waiting_.empty() || write <= waiting_.begin()->first;
  if (!is_first || !fits) return Turn::kLater;
  const bool was_waiting = remove_waiting(write);
  INVARIANT(was_waiting, "a write is sent once at a time");
  ++under_way_;
  destination_ = to;
  newest_under_way_ = write;
  wake();
  return Turn::kNow;
}

void WriteOrder::wait(Number write, Callback<void()> resume) {
  const bool was_waiting = remove_waiting(write);
  INVARIANT(was_waiting, "a write that was sent cannot wait for its turn");
  waiting_.emplace(write, std::move(resume));
}

void WriteOrder::again(Number write) {
  INVARIANT(under_way_ > 0, "only what was sent can be refused");
  --under_way_;
  waiting_.emplace(write, Callback<void()>());
  wake();
}

void WriteOrder::end(Number write, bool took_effect) {
  if (!remove_waiting(write)) {
    --under_way_;
    if (took_effect) newest_effect_ = std::max(newest_effect_, write);
  }
  wake();
}

bool WriteOrder::remove_waiting(Number write) {
  return (write == last_ && std::exchange(is_last_unlisted_, false)) || waiting_.erase(write) != 0;
}

void WriteOrder::wake() {
  if (waiting_.empty() || !waiting_.begin()->second || std::exchange(posted_, true)) return;
  executor_.post(lifetime_.guard([this] { run_first(); }));
}

void WriteOrder::run_first() {
  posted_ = false;
  for (int i = 0; i < kMaxWokenPerTurn && !waiting_.empty() && waiting_.begin()->second; ++i) {
    const Number first = waiting_.begin()->first;
    std::exchange(waiting_.begin()->second, {})();
    // It waits again, or looks for a leader: the others wait with it.
    if (!waiting_.empty() && waiting_.begin()->first == first) return;
  }
  wake();
}

}  // namespace holdfast::rpc
