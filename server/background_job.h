#pragma once

#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "net/event_loop.h"
#include "node/lifetime.h"

namespace holdfast::server {

/// Runs one computation at a time, each on a thread that ends with it. Thread: the loop's.
class BackgroundJob {
 public:
  explicit BackgroundJob(net::EventLoop& loop) : loop_(loop) {}

  /// `done` runs later on the loop, with the result of `work`, or with `no_thread` if no thread can start.
  template <typename T, typename Work>
  void run(Work work, std::unexpected<Error> no_thread, Callback<void(Result<T>)> done) {
    // The callback stays on the loop. The thread only writes the outcome.
    auto outcome = std::make_unique<Result<T>>(std::move(no_thread));
    Result<T>& written = *outcome;
    finish_ = [outcome = std::move(outcome), done = std::move(done)]() mutable { done(std::move(*outcome)); };
    auto notify = lifetime_.guard([this] { std::exchange(finish_, {})(); });
    try {
      thread_ = std::jthread([this, &written, work = std::move(work), notify]() mutable {
        written = work();
        loop_.post(notify);
      });
    } catch (const std::system_error&) {
      loop_.post(notify);
    }
  }

 private:
  net::EventLoop& loop_;
  Callback<void()> finish_;
  node::Lifetime lifetime_;
  std::jthread thread_;
};

}  // namespace holdfast::server
