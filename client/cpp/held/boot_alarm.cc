#include "client/cpp/held/boot_alarm.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <asio/error.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

int open_timer() {
  const int descriptor = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
  if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "timerfd_create");
  return descriptor;
}

}  // namespace

class BootAlarm::State : public std::enable_shared_from_this<State> {
 public:
  State(asio::io_context& io, Callback<void()> due) : timer_(io, open_timer()), due_(std::move(due)) {}

  void set(Instant when) {
    constexpr std::int64_t kSecond = 1'000'000'000;
    const std::int64_t left = std::max<std::int64_t>(delay(now(), when) / kj::NANOSECONDS, 1);  // 0 stops it
    const itimerspec time{{}, {left / kSecond, left % kSecond}};
    ::timerfd_settime(timer_.native_handle(), 0, &time, nullptr);
    if (!std::exchange(waits_, true)) wait();
  }

  void cancel() {
    due_ = {};
    asio::error_code ignored;
    timer_.close(ignored);
  }

 private:
  void wait() {
    timer_.async_wait(asio::posix::stream_descriptor::wait_read,
                      [self = shared_from_this()](asio::error_code error) {
                        if (!error && self->due_) self->on_ready();
                      });
  }

  void on_ready() {
    std::uint64_t times = 0;
    // Nothing to read: it was set again after it had rung.
    if (::read(timer_.native_handle(), &times, sizeof(times)) < 0) return wait();
    waits_ = false;
    due_();
  }

  asio::posix::stream_descriptor timer_;
  Callback<void()> due_;
  bool waits_ = false;
};

BootAlarm::BootAlarm(asio::io_context& io, Callback<void()> due)
    : state_(std::make_shared<State>(io, std::move(due))) {}
BootAlarm::~BootAlarm() { state_->cancel(); }

void BootAlarm::set(Instant when) { state_->set(when); }

}  // namespace holdfast::sdk
