#pragma once

#include <kj/async.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "client/cpp/calls/errors.h"
#include "client/cpp/link/engine.h"
#include "client/cpp/link/io_thread.h"
#include "client/cpp/owner_process.h"
#include "client/cpp/wait_rows.h"
#include "holdfast/client.h"

namespace holdfast::sdk {

/// What a thread waits for, and the I/O thread finds out.
template <typename T>
struct Awaited : Waiter {
  using Waiter::Waiter;
  std::optional<Result<T>> result;  ///< the I/O thread's until it has woken the waiter
};

/// The I/O thread's end of it. A thread whose reply is dropped is woken without a result.
template <typename T>
class Reply {
 public:
  explicit Reply(std::shared_ptr<Awaited<T>> awaited) : awaited_(std::move(awaited)) {}
  ~Reply() {
    if (awaited_) awaited_->wake();
  }
  Reply(const Reply&) = delete;
  Reply& operator=(const Reply&) = delete;

  /// Once. Returns: whom to wake.
  std::shared_ptr<const Waiter> set(Result<T> result) {
    awaited_->result.emplace(std::move(result));
    return std::move(awaited_);
  }

 private:
  std::shared_ptr<Awaited<T>> awaited_;  // owners: this, then the wakeups, and the thread that waits
};

/// The bridge between the user's threads and the I/O thread. Owned by the client and by every guard that came
/// from it, so that a guard which outlives its client gets an error instead of undefined behaviour; and by
/// its thread, from the first call until close(). Thread: any.
class Runtime : public std::enable_shared_from_this<Runtime> {
 public:
  explicit Runtime(client::Options options);

  /// This process was forked after the first call, and must leave the client alone.
  bool is_forked() const { return owner_.is_forked(); }

  /// Runs `start(engine)` on the I/O thread and waits for the Result<T> that it promises. `if_cut_short` is
  /// what the caller is told if the client is closed meanwhile: kUnknown for what writes.
  template <typename T, typename Start>
  client::Result<T> run(Start start, Errc if_cut_short = Errc::kCancelled) {
    if (auto refused = begin()) {
      return tl::unexpected(std::move(*refused));
    }
    return finish(*launch<T>(std::move(start)), if_cut_short);
  }
  /// Waits for what launch() began.
  template <typename T>
  client::Result<T> finish(Awaited<T>& awaited, Errc if_cut_short) {
    awaited.wait();
    if (!awaited.result) {
      return tl::unexpected(cut_short(if_cut_short));  // the task was dropped with the thread
    }
    return to_public(std::move(*awaited.result));
  }
  /// As run(), without waiting for it. Requires: begin() was called.
  template <typename T, typename Start>
  std::shared_ptr<Awaited<T>> launch(Start start) {
    auto awaited = std::make_shared<Awaited<T>>(rows_);
    auto reply = std::make_shared<Reply<T>>(awaited);  // owners: whichever branch of the task runs
    thread_.post([this, start = std::move(start), reply = std::move(reply)]() mutable {
      Engine& engine = *engine_;
      auto task = kj::evalNow([&]() -> kj::Promise<Result<T>> { return start(engine); });
      auto failed = [reply, &engine](kj::Exception&& exception) {
        engine.wake(reply->set(fail(Errc::kCorrupt, exception.getDescription().cStr())));
      };
      auto done = [reply = std::move(reply), &engine](Result<T> result) {
        engine.wake(reply->set(std::move(result)));
      };
      engine.spawn(task.then(std::move(done), std::move(failed)));
    });
    return awaited;
  }
  /// Runs `task` on the I/O thread; drops it if the client is closed.
  void post(Callback<void(Engine&)> task);
  /// Returns: Engine::warn() for any thread. The function may outlive this object.
  std::function<void(std::string)> logger();

  /// Makes sure that the I/O thread runs. Returns: why nothing can be asked now.
  std::optional<client::Error> begin();
  static client::Error cut_short(Errc code);
  template <typename T>
  static client::Result<T> to_public(Result<T> result) {
    if (!result) {
      return tl::unexpected(sdk::to_public(std::move(result.error())));
    }
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }

  const client::Options& options() const { return options_; }
  bool on_io_thread() const { return thread_.is_current(); }
  /// Gives up all that waits, ends the leases, and stops the thread. On the I/O thread it returns before that
  /// is done.
  void close();

 private:
  std::optional<client::Error> start();

  client::Options options_;  ///< constant, except that start() loads the secret files
  const std::shared_ptr<WaitRows> rows_ = std::make_shared<WaitRows>();  // owners: see Waiter
  OwnerProcess owner_;
  std::mutex starting_;  ///< held while the thread is started
  std::atomic<bool> runs_{false};
  std::atomic<bool> closed_{false};
  std::unique_ptr<Engine> engine_;  ///< touched on the I/O thread only
  IoThread thread_;
};

}  // namespace holdfast::sdk
