#pragma once

#include <atomic>
#include <mutex>
#include <thread>
#include <vector>

#include "base/callback.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

/// The client's one thread, and the loop it runs. Everything that talks to the service lives there.
class IoThread {
 public:
  IoThread() = default;
  /// Stops it.
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  /// Starts the thread: it runs `begin`, then its loop until stop(), then `end`. Returns when tasks can be
  /// posted. Errors: throws what `begin` did, or why there is no thread; then it may be called again.
  void start(Callback<void(net::EventLoop&)> begin, Callback<void()> end);
  /// Runs `task` on the thread; drops it if the thread has not started or is at its end. Thread: any.
  void post(Callback<void()> task);
  /// Ends the loop's run() and waits for the thread. On the thread itself, which ends by itself then, it
  /// returns at once: `begin` has to keep this object until it is destroyed.
  void stop();
  /// True on this thread itself, where waiting for it would never end.
  bool is_current() const;

 private:
  void run_posted();

  std::mutex mutex_;
  // Guarded by mutex_.
  net::EventLoop* loop_ = nullptr;        ///< null before it runs and when it is at its end
  std::vector<Callback<void()>> posted_;  ///< run together: the loop is woken for the first

  std::atomic<std::thread::id> id_;        ///< none before it runs and when it is at its end
  std::vector<Callback<void()>> running_;  ///< touched on the thread only

  std::thread thread_;  ///< touched by start() and stop() only, never by two threads at once
};

}  // namespace holdfast::sdk
