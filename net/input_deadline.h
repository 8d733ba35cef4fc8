#pragma once

#include <kj/async.h>
#include <kj/timer.h>

#include "base/time.h"

namespace holdfast::net {

/// A time limit for input from the other side of a connection.
///
/// If this process was paused or starved, input that arrived in time may still be in the socket, and reading
/// it takes several turns of the loop. The limit is therefore followed by a fixed number of short extensions,
/// of which a pause can use up only one. Together they last as long as the loop was late, between 32 ms and
/// about a second, so that a handshake can finish too. The other side cannot cause further extensions.
class InputDeadline {
 public:
  explicit InputDeadline(Instant limit) : due_(limit) {}
  InputDeadline(const kj::Timer& timer, kj::Duration timeout);

  Instant due() const { return due_; }
  /// Postpones due(), which must have passed. Returns: false if the deadline has expired.
  bool extend(Instant now);
  /// Waits for due() and all extensions. Requires: this object outlives the promise.
  kj::Promise<void> when_expired(kj::Timer& timer);

 private:
  Instant due_;
  Duration extension_ = milliseconds(2);
  int extensions_ = 0;
};

/// Resolves when an InputDeadline of `timeout` from now has expired.
kj::Promise<void> after_input_timeout(kj::Timer& timer, kj::Duration timeout);

}  // namespace holdfast::net
