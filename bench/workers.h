#pragma once

#include <kj/async.h>
#include <kj/function.h>

#include <cstddef>

#include "bench/load.h"
#include "bench/pace.h"
#include "net/event_loop.h"

namespace holdfast::bench {

/// Runs `load.in_flight` workers, each of which does one operation after the other at the load's pace.
class Workers {
 public:
  /// One operation; its latency counts from `due`. It must not fail: errors are recorded.
  using Operation = kj::Function<kj::Promise<void>(std::size_t worker, Instant due)>;

  /// The pace begins now.
  Workers(net::EventLoop& loop, const Load& load, Operation operation);

  /// Done after the last operation. Dropping it cancels them.
  kj::Promise<void> run();

 private:
  kj::Promise<void> next(std::size_t worker);

  net::EventLoop& loop_;
  const std::size_t count_;
  Pace pace_;
  Operation operation_;
};

/// Starts something for each of `count` workers at once. Returns: done when all are.
template <typename Start>
kj::Promise<void> for_each_worker(std::size_t count, Start&& start) {
  auto all = kj::heapArrayBuilder<kj::Promise<void>>(count);
  for (std::size_t worker = 0; worker < count; ++worker) all.add(start(worker));
  return kj::joinPromises(all.finish());
}

}  // namespace holdfast::bench
