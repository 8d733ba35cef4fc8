#include "bench/library.h"

#include <holdfast/client.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "bench/keys.h"
#include "bench/pace.h"

namespace holdfast::bench {
namespace {

using Clock = std::chrono::steady_clock;

Instant now() { return Instant(std::chrono::duration_cast<Duration>(Clock::now().time_since_epoch())); }

client::Options options_of(const Load& load) {
  client::Options options;
  options.endpoints.clear();
  for (const Endpoint& endpoint : load.endpoints) options.endpoints.push_back(endpoint.to_string());
  options.call_timeout = load.call_timeout;
  options.tls = load.tls;
  options.credentials = load.credentials;
  return options;
}

using Outcome = client::Result<void>;

template <typename T>
Outcome outcome_of(const client::Result<T>& result) {
  if (!result) return tl::unexpected(result.error());
  return {};
}

class LibraryRun {
 public:
  LibraryRun(const Load& load, Recorder& recorder)
      : load_(load), client_(options_of(load)), value_(load.value_bytes, 'v'), recorder_(recorder) {}

  Result<void> run() {
    // The client connects with its first call, which is not measured.
    const Outcome connected = access_key({{}, KeyOp::kGet, Keys(load_).next()});
    if (!connected) return fail(Errc::kUnavailable, connected.error().message);
    std::unique_lock lock(mutex_);
    pace_.emplace(load_, now());
    recorder_.start(now());
    std::vector<std::thread> threads;
    running_ = load_.in_flight;
    for (std::size_t number = 0; number < load_.in_flight; ++number)
      threads.emplace_back([this, number] { work(number); });
    while (running_ > 0) {
      ended_.wait_for(lock, milliseconds(100));
      recorder_.tick(now());
    }
    recorder_.stop(now());
    lock.unlock();
    for (std::thread& thread : threads) thread.join();
    return {};
  }

 private:
  struct Task {
    Instant due;
    KeyOp op;
    Keys::Name key;
  };

  void work(std::size_t number) {
    std::unique_lock lock(mutex_);
    while (const std::optional<Task> task = next_task()) {
      while (now() < task->due) due_.wait_for(lock, task->due - now());
      lock.unlock();
      const Outcome outcome = is_lock_load() ? lock_and_release(number) : access_key(*task);
      const Instant answered = now();
      lock.lock();
      outcome ? recorder_.success(task->due, answered) : recorder_.failure(outcome.error().message);
    }
    if (--running_ == 0) ended_.notify_one();
  }

  std::optional<Task> next_task() {
    const std::optional<Instant> due = pace_->next(now());
    if (!due) return std::nullopt;
    return Task{*due, ops_.next(), keys_.next()};
  }

  bool is_lock_load() const { return load_.op == Op::kLock || load_.op == Op::kContended; }

  Outcome access_key(const Task& task) {
    const std::string_view key = task.key.view();
    if (task.op == KeyOp::kPut) return outcome_of(client_.put(key, value_));
    if (task.op == KeyOp::kDelete) return outcome_of(client_.remove(key));
    return outcome_of(client_.get(key, {.serializable = load_.serializable}));
  }

  Outcome lock_and_release(std::size_t number) {
    const bool contended = load_.op == Op::kContended;
    client::LockOptions options;
    options.queue = contended;
    options.permits = load_.permits;
    options.wait = load_.call_timeout;
    auto held = client_.lock(contended ? "bench" : "bench-" + std::to_string(number), options);
    return held ? held->release() : outcome_of(held);
  }

  const Load& load_;
  client::Client client_;  // Thread: any
  const std::string value_;

  std::mutex mutex_;  // guards what follows
  Recorder& recorder_;
  Keys keys_{load_};
  KeyOps ops_{load_};
  std::optional<Pace> pace_;
  std::size_t running_ = 0;        // threads
  std::condition_variable ended_;  // the last thread
  std::condition_variable due_;    // never notified: for waiting until an operation is due
};

}  // namespace

bool is_library_op(Op op) {
  return op == Op::kPut || op == Op::kGet || op == Op::kMixed || op == Op::kLock || op == Op::kContended;
}

Result<Load> with_token(Load load) {
  client::Credentials& who = load.credentials;
  if (who.user.empty() || !who.token.empty()) return load;
  const auto token = client::Client(options_of(load)).log_in(who.user, who.password);
  if (!token && token.error().code != client::Errc::kAuthOff)
    return fail(Errc::kUnavailable, token.error().message);
  who.token = token.value_or("");
  return load;
}

Result<void> run_library(const Load& load, Recorder& recorder) { return LibraryRun(load, recorder).run(); }

}  // namespace holdfast::bench
