#include "server/log_queue.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <string>
#include <utility>

#include "server/write_lines.h"

namespace holdfast::server {
namespace {

// Callers wait briefly for an idle writer, so that a crash does not lose the last lines. This limits the sum
// of those waits in each second.
constexpr milliseconds kLogWaitPerSecond{20};

}  // namespace

struct LogQueue::Shared {
  using Clock = std::chrono::steady_clock;

  bool is_drained() const { return queued.empty() && !is_writing; }

  /// Allocates nothing, so that the allocator reserves no address space for this thread.
  void write_to(int file) {
    std::string batch;
    std::unique_lock lock(mutex);
    for (;;) {
      changed.wait(lock, [this] { return must_stop || !queued.empty(); });
      if (must_stop) return;
      batch.clear();
      batch.swap(queued);
      is_writing = true;
      lock.unlock();
      std::string_view unwritten = batch;
      const int error = write_lines(file, /*is_regular=*/false, unwritten);
      lock.lock();
      dropped.add(static_cast<std::uint64_t>(std::count(unwritten.begin(), unwritten.end(), '\n')));
      has_failed = error != 0;
      is_writing = false;
      changed.notify_all();
    }
  }

  void wait_briefly(std::unique_lock<std::mutex>& lock) {
    const Clock::time_point begun = Clock::now();
    if (begun - second_begun >= std::chrono::seconds(1)) {
      second_begun = begun;
      waited = {};
    }
    if (waited >= kLogWaitPerSecond) return;
    changed.wait_for(lock, kLogWaitPerSecond - waited, [this] { return is_drained(); });
    waited += Clock::now() - begun;
  }

  // The mutex guards all other fields.
  std::mutex mutex;
  std::condition_variable changed;
  std::string queued;
  bool is_writing = false;
  bool has_failed = false;  // the last write has
  bool must_stop = false;
  Counter dropped;
  std::uint64_t reported = 0;  // of the dropped lines
  Clock::time_point second_begun;
  Clock::duration waited{0};
};

LogQueue::LogQueue(int file)
    : shared_(std::make_shared<Shared>()), writer_([shared = shared_, file] { shared->write_to(file); }) {}

LogQueue::~LogQueue() {
  const bool is_flushed = flush();
  {
    const std::lock_guard lock(shared_->mutex);
    shared_->must_stop = true;
  }
  shared_->changed.notify_all();
  is_flushed ? writer_.join() : writer_.detach();
}

void LogQueue::add(std::string_view line, bool is_error) {
  std::unique_lock lock(shared_->mutex);
  if (shared_->queued.size() + line.size() > kCapacityBytes + (is_error ? kReserveBytes : 0))
    return shared_->dropped.add();
  const bool was_drained = shared_->is_drained();
  shared_->queued += line;
  if (!was_drained) return;
  shared_->changed.notify_all();
  shared_->wait_briefly(lock);
}

bool LogQueue::flush() {
  std::unique_lock lock(shared_->mutex);
  return shared_->changed.wait_for(lock, kFlushTimeout, [this] { return shared_->is_drained(); });
}

const Counter& LogQueue::dropped() const { return shared_->dropped; }

std::uint64_t LogQueue::take_gap() {
  const std::lock_guard lock(shared_->mutex);
  if (!shared_->queued.empty() || shared_->has_failed) return 0;
  const std::uint64_t dropped = shared_->dropped.value();
  return dropped - std::exchange(shared_->reported, dropped);
}

}  // namespace holdfast::server
