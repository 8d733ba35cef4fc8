#pragma once

#include <asio/io_context.hpp>
#include <memory>

#include "base/callback.h"
#include "base/time.h"

namespace holdfast::sdk {

/// Calls back at times of now(). One that comes while the machine sleeps is due as soon as it wakes; the
/// loop's timers would first wait for what was left. Thread: the I/O thread.
class BootAlarm {
 public:
  /// Errors: std::system_error if no descriptor is free.
  BootAlarm(asio::io_context& io, Callback<void()> due);
  ~BootAlarm();
  BootAlarm(const BootAlarm&) = delete;
  BootAlarm& operator=(const BootAlarm&) = delete;

  /// Replaces what was set before. A time far away may be due early.
  void set(Instant when);

 private:
  class State;
  std::shared_ptr<State> state_;  // owners: this, and asio until its handler has run
};

}  // namespace holdfast::sdk
