#include "net/input_deadline.h"

#include <algorithm>

#include "net/kj_time.h"

namespace holdfast::net {
namespace {

// A TLS handshake and the first message take about ten handlers, each of which starts the next.
constexpr int kInputExtensions = 16;
constexpr Duration kMaxInputExtension = milliseconds(60);

}  // namespace

InputDeadline::InputDeadline(const kj::Timer& timer, kj::Duration timeout)
    : due_(to_instant(timer.now() + timeout)) {}

bool InputDeadline::extend(Instant now) {
  if (extensions_ == kInputExtensions) return false;
  ++extensions_;
  extension_ = std::clamp((now - due_) / kInputExtensions, extension_, kMaxInputExtension);
  due_ = now + extension_;
  return true;
}

kj::Promise<void> InputDeadline::when_expired(kj::Timer& timer) {
  const kj::TimePoint due = kj::origin<kj::TimePoint>() + to_kj(due_.time_since_epoch());
  return timer.atTime(due).then([this, &timer]() -> kj::Promise<void> {
    if (extend(to_instant(timer.now()))) return when_expired(timer);
    return kj::READY_NOW;
  });
}

kj::Promise<void> after_input_timeout(kj::Timer& timer, kj::Duration timeout) {
  auto deadline = kj::heap<InputDeadline>(timer, timeout);
  auto expired = deadline->when_expired(timer);
  return expired.attach(kj::mv(deadline));
}

}  // namespace holdfast::net
