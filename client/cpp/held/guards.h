#pragma once

#include <atomic>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/cpp/held/config_watch.h"
#include "client/cpp/held/lock_claim.h"
#include "client/cpp/held/registration_keeper.h"
#include "client/cpp/runtime.h"
#include "holdfast/callback_client.h"
#include "holdfast/lock.h"
#include "holdfast/registration.h"
#include "holdfast/watch.h"

/// What the guards that users hold are made of.
namespace holdfast::client {

enum class OnDestruction { kWaitForRelease, kReleaseInBackground };

/// Tracks whether a guard must report an exception that destroys it.
class UnreportedException {
 public:
  /// A coroutine is cancelled with an exception too, so only the guards of the blocking API report one.
  explicit UnreportedException(OnDestruction on_destruction)
      : is_blocking_(on_destruction == OnDestruction::kWaitForRelease) {}

  void reason_given() { has_reason_ = true; }
  bool has_reason() const { return has_reason_; }
  bool is_unwinding() const { return is_blocking_ && !has_reason_ && std::uncaught_exceptions() > before_; }

 private:
  const bool is_blocking_;
  const int before_ = std::uncaught_exceptions();
  std::atomic<bool> has_reason_ = false;
};

class Lock::Impl {
 public:
  /// Starts an operation on the I/O thread.
  template <typename T>
  using Start = std::function<kj::Promise<holdfast::Result<T>>(sdk::Engine&)>;

  /// Validates the options, resolves `inside`, and adds the leases of enclosing `holdfast lock` commands.
  static Result<sdk::LockWish> prepare(const sdk::Runtime& runtime, sdk::LockWish wish);
  /// Blocks as the wish says.
  static Result<Lock> acquire(std::shared_ptr<sdk::Runtime> runtime, sdk::LockWish wish);
  /// Thread: the I/O thread.
  static kj::Promise<holdfast::Result<sdk::HeldLock>> begin_claim(sdk::Engine& engine, std::uint64_t number,
                                                                  sdk::LockWish wish);

  Impl(std::shared_ptr<sdk::Runtime> runtime, sdk::HeldLock held,
       OnDestruction on_destruction = OnDestruction::kWaitForRelease);
  /// Releases. Waits for that only while the lock is still safe.
  ~Impl();
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const sdk::HeldLock& held() const { return held_; }
  /// Other guards of a reentrant lock may keep its lease after this one's release.
  Duration safe_for() const { return released_ ? Duration(0) : held_.lease->safe_for(); }
  bool is_released() const { return released_; }
  LeaseId expose_lease();
  void set_end_reason(EndReason reason);
  bool has_end_reason() const { return exception_.has_reason(); }
  Result<void> release(sdk::ReleaseOptions options = {});
  Start<void> prepare_proclaim(std::string value) const;
  /// The guard counts as released from this call on, so the result must be started. Errors: kNotHolder.
  Result<Start<void>> prepare_release(sdk::ReleaseOptions options);
  /// Errors: kNotHolder.
  Result<Start<TransactionResult>> prepare_transact(const Transaction& transaction) const;
  const std::shared_ptr<sdk::Runtime>& runtime() const { return runtime_; }

 private:
  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  const sdk::HeldLock held_;
  const OnDestruction on_destruction_;
  UnreportedException exception_{on_destruction_};
  std::atomic<bool> released_ = false;
  std::atomic<bool> is_lease_exposed_ = false;  // before the release
};

/// What the recipes and the asynchronous calls need beyond a lock's public functions.
struct detail::LockAccess {
  /// Starts a request whose guard releases in the background. `Guard` is Lock or Leadership.
  template <typename Guard>
  static CallbackClient::Cancel acquire(const std::shared_ptr<sdk::Runtime>& runtime, sdk::LockWish request,
                                        CallbackClient::Done<Guard> done);
  /// Blocks like Client::lock().
  static Result<Lock> acquire_blocking(std::shared_ptr<sdk::Runtime> runtime, sdk::LockWish request) {
    return Lock::Impl::acquire(std::move(runtime), std::move(request));
  }
  /// Whether the work has released its guard or moved it elsewhere.
  static bool is_given_up(const Lock& lock) { return !lock.impl_ || lock.impl_->is_released(); }
};

class Registration::Impl {
 public:
  Impl(std::shared_ptr<sdk::Runtime> runtime, sdk::Registered registered, OnDestruction on_destruction);
  ~Impl();
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  const std::shared_ptr<sdk::Runtime>& runtime() const { return runtime_; }
  const sdk::Registered& registered() const { return registered_; }
  void set_end_reason(EndReason reason);
  Result<void> deregister(std::optional<milliseconds> limit = std::nullopt);
  /// The caller must then end the keeper. Errors: kInstanceNotFound, from the second call on.
  Result<void> prepare_deregister();

 private:
  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  const sdk::Registered registered_;
  const OnDestruction on_destruction_;
  UnreportedException exception_{on_destruction_};
  bool over_ = false;  ///< touched by the guard's owner only
};

/// How long a call may wait that takes several things off a queue.
class WaitLimit {
 public:
  explicit WaitLimit(std::optional<milliseconds> limit);
  /// None: as long as it takes.
  std::optional<Duration> left() const;

 private:
  const std::optional<Instant> deadline_;
};

class Watch::Impl {
 public:
  explicit Impl(std::shared_ptr<sdk::Runtime> runtime) : runtime_(std::move(runtime)) {}
  ~Impl();
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  /// Requires: this object outlives the promise. Thread: the I/O thread.
  kj::Promise<holdfast::Result<void>> begin(sdk::Engine& engine, const std::string& key,
                                            WatchOptions options);
  Result<std::optional<WatchEvent>> next(std::optional<milliseconds> limit);
  Result<std::optional<WatchedRevision>> next_revision(std::optional<milliseconds> limit);
  void notify_once(std::function<void()> wake) { queue_->notify_once(std::move(wake)); }
  void cancel() { queue_->cancel(); }
  std::uint64_t start() const { return start_; }
  const std::shared_ptr<sdk::Runtime>& runtime() const { return runtime_; }

 private:
  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client and its guards
  std::deque<WatchEvent> begun_;  ///< of a revision whose other events next_revision() still waits for
  // Constant after begin().
  std::uint64_t number_ = 0;
  std::shared_ptr<sdk::WatchQueue> queue_;  // owners: this guard and its task on the I/O thread
  std::uint64_t start_ = 0;
};

}  // namespace holdfast::client
