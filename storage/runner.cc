#include "storage/runner.h"

#include <system_error>
#include <utility>

#include "base/check.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {

ThreadRunner::~ThreadRunner() { stop(); }

void ThreadRunner::start(Turn turn) {
  INVARIANT(!thread_.joinable(), "a thread is started once");
  turn_ = std::move(turn);
  try {
    thread_ = std::thread([this] { run(); });
  } catch (const std::system_error&) {
    report_out_of_memory();  // the thread's stack could not be allocated
    throw;
  }
}

void ThreadRunner::wake() {
  {
    const std::lock_guard hold(mutex_);
    woken_ = true;
  }
  wake_.notify_one();
}

void ThreadRunner::stop() {
  if (thread_.joinable()) thread_.join();
}

void ThreadRunner::run() {
  while (const std::optional<Maintenance> maintenance = turn_()) wait(*maintenance);
}

void ThreadRunner::wait(Maintenance maintenance) {
  std::unique_lock hold(mutex_);
  const auto called = [this] { return woken_; };
  if (maintenance == Maintenance::kAll) wake_.wait(hold, called);
  if (maintenance == Maintenance::kPollLater) wake_.wait_for(hold, kAskAgain, called);
  woken_ = false;
}

}  // namespace holdfast::storage
