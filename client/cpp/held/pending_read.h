#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "client/cpp/held/operation.h"

namespace holdfast::sdk {

/// An asynchronous read from a watch. It takes an item and completes in one step, so that a cancellation
/// cannot lose the item. Thread: the I/O thread, except for start().
template <typename T, typename Reader>
class PendingRead final : public Task {
 public:
  using Next = client::Result<std::optional<T>> (Reader::*)(std::optional<milliseconds> limit);

  static CancelOperation start(const std::shared_ptr<Reader>& reader, Next next,
                               client::CallbackClient::Done<T> done) {
    const auto runtime = reader->runtime();  // a copy, because `done` may destroy the reader
    auto completion = std::make_unique<Completion<T>>(std::move(done), Errc::kCancelled);
    if (runtime->is_forked()) {
      completion->complete(tl::unexpected(made_before_fork()));
      return [] {};
    }
    const auto number = std::make_shared<std::uint64_t>(0);  // owners: the functions that look up the read
    runtime->post([number, weak = std::weak_ptr(reader), next,
                   wake = posting(runtime, number, &PendingRead::poll),
                   completion = std::move(completion)](Engine& engine) mutable {
      *number = engine.next_number();
      engine.make<PendingRead>(*number, weak, next, std::move(wake), std::move(completion)).poll();
    });
    return posting(runtime, number, &PendingRead::cancel);
  }

  PendingRead(Engine& engine, std::uint64_t number, std::weak_ptr<Reader> reader, Next next,
              std::function<void()> wake, std::unique_ptr<Completion<T>> completion)
      : engine_(engine),
        number_(number),
        reader_(std::move(reader)),
        next_(next),
        wake_(std::move(wake)),
        completion_(std::move(completion)) {}

  void close() override {}  // closing the watch wakes the read

 private:
  /// Returns: a function for any thread, which schedules `step` unless the read has completed.
  static std::function<void()> posting(std::weak_ptr<Runtime> runtime,
                                       std::shared_ptr<const std::uint64_t> number,
                                       void (PendingRead::*step)()) {
    return [runtime = std::move(runtime), number = std::move(number), step] {
      const auto alive = runtime.lock();
      if (!alive) return;
      alive->post([number, step](Engine& engine) {
        if (auto* read = engine.find<PendingRead>(*number); read && read->completion_) (read->*step)();
      });
    };
  }

  void poll() {
    const auto reader = reader_.lock();
    if (!reader) return cancel();
    reader->notify_once(wake_);
    auto item = (*reader.*next_)(milliseconds(0));
    if (!item) return complete(tl::unexpected(std::move(item.error())));
    if (auto& ready = *item) complete(*std::move(ready));
  }

  void cancel() {
    complete(tl::unexpected(client::Error{client::Errc::kCancelled, "the call was cancelled"}));
  }

  void complete(client::Result<T> result) {
    engine_.discard(number_);
    std::exchange(completion_, nullptr)->complete(std::move(result));
  }

  Engine& engine_;
  const std::uint64_t number_;
  const std::weak_ptr<Reader> reader_;
  const Next next_;
  const std::function<void()> wake_;
  std::unique_ptr<Completion<T>> completion_;  ///< null after the read has completed
};

}  // namespace holdfast::sdk
