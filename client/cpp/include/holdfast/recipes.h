#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <stop_token>
#include <string>

#include "holdfast/election.h"
#include "holdfast/lock.h"
#include "holdfast/result.h"

/// The types of Client::with_lock(), Client::lead() and Client::run_once(). Included by holdfast/client.h.
namespace holdfast::client {

/// Runs on the thread that called with_lock(), and should return soon after `stop` is requested. That happens
/// when the lock is lost or the client is destroyed. A std::stop_callback on `stop` must not block.
using LockWork = std::function<Result<void>(Lock& lock, std::stop_token stop)>;

/// Runs on the thread that called lead(), and should return soon after `stop` is requested. That happens when
/// the leadership is lost, the leader is asked to resign, or lead() is cancelled. A std::stop_callback on
/// `stop` can run on the client's I/O thread, and must not block.
///
/// lead() campaigns again after a loss or a resignation, and after the errors kUnavailable, kOverloaded and
/// kUnknown. Any other result or exception ends lead(). An exception from Result::value() counts as its
/// error.
using LeaderWork = std::function<Result<void>(Leadership& leadership, std::stop_token stop)>;

struct LeadOptions {
  // As in LockOptions.
  milliseconds ttl = std::chrono::seconds(10);
  std::string owner = {};
  milliseconds lock_delay{0};
  /// Cancels lead(), which waits for the work, resigns, and fails with kCancelled.
  std::stop_token stop = {};
  /// As `stop`, for a signal handler, in which request_stop() is not safe. The flag is read every 100 ms.
  const std::atomic<bool>* stop_flag = nullptr;
};

/// Runs on the thread that called run_once(). The run stays claimed even if the job fails or throws.
using OnceJob = std::function<Result<void>(Lock& lock)>;

enum class RunOutcome {
  kRan,
  kClaimedElsewhere,
  kUnknown,  ///< The job did not run here, but this call may have used up the run.
};

/// Waits until a stop is requested, for at most `limit`. Returns: whether a stop is requested.
bool wait_for_stop(const std::stop_token& stop, milliseconds limit);

}  // namespace holdfast::client
