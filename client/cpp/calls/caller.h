#pragma once

#include <kj/async.h>
#include <kj/list.h>

#include <utility>

#include "base/random.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/calls/call.h"
#include "client/cpp/calls/login.h"
#include "client/cpp/calls/stamps.h"
#include "client/cpp/link/channel.h"
#include "net/alarm.h"
#include "net/capnp/compatibility.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

/// Makes calls: finds a member, stamps what writes, repeats what may be repeated, and says honestly what came
/// of it. Thread: the I/O thread.
class Caller final : private kj::TaskSet::ErrorHandler {
 public:
  Caller(net::EventLoop& loop, Channel& channel, Login& login, Random random);
  ~Caller() noexcept(false);
  /// `stamps`: null if the client has no sessions.
  void use_stamps(Stamps* stamps) { stamps_ = stamps; }

  /// `ask(attempt)` makes the Exchange<T> of each attempt.
  /// Errors: what the service answered; kUnavailable, kUnknown.
  template <typename T, typename Ask>
  kj::Promise<Result<T>> call(Request request, Ask ask) {
    return net::new_adapted_promise<Result<T>, PromisedCall<T, Ask>>(*this, std::move(request),
                                                                     std::move(ask));
  }

 private:
  friend class Call;

  /// Has check_silence() called for it until it is answered, first at `next`.
  void watch(Call& call, Instant next);
  void check_silence();
  void taskFailed(kj::Exception&&) override {}

  net::EventLoop& loop_;
  Channel& channel_;
  Login& login_;
  Random random_;
  Stamps* stamps_ = nullptr;
  kj::List<Call, &Call::link> sent_;
  net::Alarm alarm_;  ///< one for all that were sent: most are answered long before
  Instant alarm_at_ = kNever;
  kj::TaskSet tasks_;
};

}  // namespace holdfast::sdk
