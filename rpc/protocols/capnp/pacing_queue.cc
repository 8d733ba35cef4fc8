#include "rpc/protocols/capnp/pacing_queue.h"

namespace holdfast::rpc {

/// A promise adapter that holds a place in the queue.
class PacingQueue::Waiter {
 public:
  Waiter(kj::PromiseFulfiller<void>& fulfiller, PacingQueue& queue)
      : queue_(queue), place_(queue.waiters_.insert(queue.waiters_.end(), &fulfiller)) {
    if (is_first()) queue_.schedule_batch();
  }
  ~Waiter() noexcept(false) {
    const bool was_first = is_first();
    queue_.waiters_.erase(place_);
    if (was_first) queue_.schedule_batch();
  }
  KJ_DISALLOW_COPY(Waiter);

 private:
  bool is_first() const { return place_ == queue_.waiters_.begin(); }

  PacingQueue& queue_;
  const std::list<kj::PromiseFulfiller<void>*>::iterator place_;
};

kj::Promise<void> PacingQueue::wait() { return kj::newAdaptedPromise<void, Waiter>(*this); }

void PacingQueue::schedule_batch() {
  next_batch_ = nullptr;
  if (waiters_.empty() || !waiters_.front()->isWaiting()) return;
  auto release = [this] { release_batch(); };
  auto released =
      release_ == Release::kWhenIdle ? kj::evalLast(kj::mv(release)) : kj::evalLater(kj::mv(release));
  next_batch_ = released.eagerlyEvaluate(nullptr);
}

void PacingQueue::release_batch() {
  auto next = waiters_.begin();
  for (std::size_t i = 0; i < batch_size_ && next != waiters_.end(); ++i) (*next++)->fulfill();
}

}  // namespace holdfast::rpc
