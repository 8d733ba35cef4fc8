#include "bench/workers.h"

#include <kj/time.h>

#include "net/kj_time.h"

namespace holdfast::bench {

Workers::Workers(net::EventLoop& loop, const Load& load, Operation operation)
    : loop_(loop), count_(load.in_flight), pace_(load, loop.now()), operation_(kj::mv(operation)) {}

kj::Promise<void> Workers::run() {
  return for_each_worker(count_, [this](std::size_t worker) { return next(worker); });
}

kj::Promise<void> Workers::next(std::size_t worker) {
  const Instant now = loop_.now();
  const std::optional<Instant> due = pace_.next(now);
  if (!due) return kj::READY_NOW;
  auto operation = *due <= now
                       ? operation_(worker, *due)
                       : loop_.timer().afterDelay(net::to_kj(*due - now)).then([this, worker, due = *due] {
                           return operation_(worker, due);
                         });
  return operation.then([this, worker] { return next(worker); });
}

}  // namespace holdfast::bench
