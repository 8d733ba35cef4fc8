#pragma once

#include <kj/async.h>

#include <cstddef>
#include <list>

namespace holdfast::rpc {

/// Admits work to KJ's event queue in small batches, in order of arrival. The next batch is scheduled when
/// the promises of the previous batch have been consumed or dropped. Thread: the loop's.
class PacingQueue {
 public:
  enum class Release {
    kEveryPass,  ///< after the events that are already in KJ's queue
    kWhenIdle,   ///< when KJ has no other events
  };

  PacingQueue(std::size_t batch_size, Release release) : batch_size_(batch_size), release_(release) {}
  ~PacingQueue() noexcept {}  // an empty queue holds no promise whose destructor could throw
  KJ_DISALLOW_COPY(PacingQueue);

  /// Resolves in the caller's turn. Dropping the promise leaves the queue, which must outlive the promise.
  kj::Promise<void> wait();

 private:
  class Waiter;

  void schedule_batch();
  void release_batch();

  const std::size_t batch_size_;
  const Release release_;
  std::list<kj::PromiseFulfiller<void>*> waiters_;
  kj::Promise<void> next_batch_ = nullptr;
};

/// The pacing of one member's responses.
struct ResponsePacing {
  /// One write can complete thousands of long polls. If all their responses were in the event queue together,
  /// each step of any other request would wait for all of them.
  PacingQueue polls{16, PacingQueue::Release::kEveryPass};
  /// The fair queue can produce large results faster than KJ's events encode and send them, and the results
  /// between the two are charged to no budget.
  PacingQueue large_results{1, PacingQueue::Release::kWhenIdle};
};

}  // namespace holdfast::rpc
