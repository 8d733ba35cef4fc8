#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/cpp/runtime.h"
#include "holdfast/callback_client.h"

/// Runs the operations of a CallbackClient on the I/O thread.
namespace holdfast::sdk {

using CancelOperation = client::CallbackClient::Cancel;
/// Cancels the operation while it is running, and is empty otherwise. Thread: the I/O thread.
using CancelHook = std::function<void()>;

/// Runs a callback exactly once, also if the I/O thread ends before the operation does.
template <typename T>
class Completion {
 public:
  Completion(client::CallbackClient::Done<T> done, Errc if_cut_short)
      : done_(std::move(done)), if_cut_short_(if_cut_short) {}
  ~Completion() {
    if (done_) complete(tl::unexpected(Runtime::cut_short(if_cut_short_)));
  }
  Completion(const Completion&) = delete;
  Completion& operator=(const Completion&) = delete;

  void complete(client::Result<T> result) noexcept {
    try {
      std::exchange(done_, nullptr)(std::move(result));
    } catch (...) {
      // As with every callback of the client, an exception aborts only the callback.
    }
  }

 private:
  client::CallbackClient::Done<T> done_;
  const Errc if_cut_short_;
};

/// As Runtime::begin(), but the I/O thread may start an asynchronous operation too.
inline std::optional<client::Error> begin_async(Runtime& runtime) {
  return runtime.on_io_thread() && !runtime.is_forked() ? std::nullopt : runtime.begin();
}

/// Runs `start(engine, cancel_hook)` on the I/O thread, and passes the result that it promises to `done`.
/// `runtime` is a copy, because `done` may destroy the guard that it came from before this function returns.
template <typename T, typename Start>
CancelOperation start_operation(std::shared_ptr<Runtime> runtime, Start start, Errc if_cut_short,
                                client::CallbackClient::Done<T> done) {
  auto completion =
      std::make_shared<Completion<T>>(std::move(done), if_cut_short);  // owners: the task's branches
  if (auto refused = begin_async(*runtime)) {
    completion->complete(tl::unexpected(*std::move(refused)));
    return [] {};
  }
  auto hook = std::make_shared<CancelHook>();  // owners: the task, and the function that cancels it
  runtime->post([start = std::move(start), completion = std::move(completion), hook](Engine& engine) mutable {
    auto task = kj::evalNow([&]() -> kj::Promise<Result<T>> { return start(engine, *hook); });
    engine.spawn(task.catch_([](kj::Exception&& exception) -> Result<T> {
                       return fail(Errc::kCorrupt, exception.getDescription().cStr());
                     })
                     .attach(kj::defer([hook] { *hook = nullptr; }))
                     .then([completion](Result<T> result) {
                       completion->complete(Runtime::to_public(std::move(result)));
                     }));
  });
  return [weak = std::weak_ptr(runtime), hook] {
    if (const auto alive = weak.lock()) {
      alive->post([hook](Engine&) {
        if (*hook) (*hook)();
      });
    }
  };
}

/// An operation that is cancelled by dropping its promise. `if_cancelled` is kUnknown for a write.
template <typename T>
CancelOperation start_call(const std::shared_ptr<Runtime>& runtime,
                           Callback<kj::Promise<Result<T>>(Engine&)> call, Errc if_cancelled,
                           client::CallbackClient::Done<T> done) {
  auto start = [call = std::move(call), if_cancelled](Engine& engine, CancelHook& hook) mutable {
    auto called = call(engine);
    auto cancelled = kj::newPromiseAndFulfiller<Result<T>>();
    hook = [&fulfiller = *cancelled.fulfiller, if_cancelled] {
      fulfiller.fulfill(fail(if_cancelled, if_cancelled == Errc::kUnknown
                                               ? "the call was cancelled, but it may have taken effect"
                                               : "the call was cancelled"));
    };
    return called.exclusiveJoin(kj::mv(cancelled.promise)).attach(kj::mv(cancelled.fulfiller));
  };
  return start_operation<T>(runtime, std::move(start), if_cancelled, std::move(done));
}

/// One step of a longer operation: runs `start(done)`, and cancels that step when `stop` is requested.
template <typename T, typename Start>
void start_step(const std::stop_token& stop, const Start& start, client::CallbackClient::Done<T> done) {
  // Owners: this call and the step, which may end on another thread before start() returns.
  const auto on_stop = std::make_shared<std::optional<std::stop_callback<CancelOperation>>>();
  on_stop->emplace(
      stop, start([on_stop, done = std::move(done)](client::Result<T> result) { done(std::move(result)); }));
}

}  // namespace holdfast::sdk
