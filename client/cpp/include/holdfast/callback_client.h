#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/client.h"

namespace holdfast::sdk {
class Runtime;
}

namespace holdfast::client {

/// The non-blocking calls of a Client, for any event loop. With asio, use holdfast/async.h instead.
///
/// Each function starts the Client function of the same name and returns immediately. `done` runs exactly
/// once, also if the Client is destroyed first. It runs on the client's I/O thread, which it must not block,
/// or inside the call if the operation cannot start. Thread: any, including the client's callbacks.
class CallbackClient {
 public:
  template <typename T>
  using Done = std::function<void(Result<T>)>;
  /// Cancels an operation, unless it has finished. A read or a lock request then fails with kCancelled, and a
  /// lock request leaves nothing behind. A write fails with kUnknown. Thread: any.
  using Cancel = std::function<void()>;
  /// Reports the end of the work, exactly once. An exception from Result::value() counts as its error, and
  /// any other exception as kInternal. Thread: any.
  using WorkDone = std::function<void(std::exception_ptr, Result<void>)>;
  /// Starts the work of with_lock(), lead() or run_once(), which should end soon after `stop` is requested.
  /// The guard exists until the work calls `done`. Runs on the client's I/O thread, which it must not block.
  template <typename Guard>
  using Work = std::function<void(Guard& guard, std::stop_token stop, WorkDone done)>;

  /// This object and its copies may outlive `client`. Their operations then fail.
  explicit CallbackClient(Client& client);

  Cancel put(std::string key, std::string value, PutOptions options, Done<std::uint64_t> done) const;
  Cancel get(std::string key, GetOptions options, Done<GetResult> done) const;
  Cancel remove(std::string key, DeleteOptions options, Done<DeleteResult> done) const;
  Cancel transact(Transaction transaction, Done<TransactionResult> done) const;
  Cancel resolve(std::string service, ResolveOptions options, Done<std::vector<Instance>> done) const;

  /// The lock belongs to no thread, so `keep_waiting` is rejected, and `reentrant` requires `inside`. The
  /// destructor of the resulting Lock does not block: it releases the lock in the background.
  Cancel lock(std::string name, LockOptions options, Done<Lock> done) const;
  Cancel campaign(std::string name, std::string value, LockOptions options,
                  std::function<void()> on_asked_to_resign, Done<Leadership> done) const;
  /// As Lock::transact().
  static Cancel transact(const Lock& lock, const Transaction& transaction, Done<TransactionResult> done);
  /// As Lock::release(). A release cannot be cancelled.
  static void release(Lock lock, Done<void> done);
  /// Succeeds when the lock is lost. Releasing or destroying the guard cancels the wait.
  static Cancel wait_lost(const Lock& lock, Done<void> done);
  /// As Leadership::proclaim().
  static Cancel proclaim(const Leadership& leadership, std::string value, Done<void> done);

  /// These three operations end only after their work, also if they are cancelled or the Client is destroyed.
  /// `done` can therefore run inside WorkDone.
  Cancel with_lock(std::string name, Work<Lock> work, LockOptions options, Done<void> done) const;
  Cancel lead(std::string name, std::string value, Work<Leadership> work, LeadOptions options,
              Done<void> done) const;
  /// A loss of the lock stops the job. If the job then ends with kCancelled, the result is kNotHolder.
  Cancel run_once(std::string name, std::string run, Work<Lock> job, LockOptions options,
                  Done<RunOutcome> done) const;

  /// The first validation and `done` run on Options::executor. The cache file is read there and in this call.
  Cancel follow(FollowedKeys keys, FollowOptions options, Done<Settings> done) const {
    return open_settings(std::move(keys), nullptr, std::move(options), std::move(done));
  }
  template <typename Validate>
  Cancel follow(FollowedKeys keys, Validate validate, FollowOptions options,
                Done<ValidatedSettings<detail::ValidatedType<Validate>>> done) const {
    using Validated = ValidatedSettings<detail::ValidatedType<Validate>>;
    return open_settings(
        std::move(keys), Validated::untyped(std::move(validate)), std::move(options),
        [done = std::move(done)](Result<Settings> opened) { done(Validated::typed(std::move(opened))); });
  }
  /// As Settings::wait_for_change(). Fails when the updates stop permanently or `settings` is destroyed.
  static Cancel wait_for_change(const Settings& settings, SettingsSnapshot seen, Done<SettingsSnapshot> done);

  Cancel watch(std::string key, WatchOptions options, Done<Watch> done) const;
  Cancel watch_service(std::string service, ResolveOptions options, Done<ServiceWatch> done) const;
  Cancel observe(std::string name, Done<LeaderWatch> done) const;
  /// As the blocking reads of these watches. A cancelled read loses no change. Destroying the watch cancels
  /// the read. Requires: no other read of the watch is pending.
  static Cancel next_revision(Watch& watch, Done<WatchedRevision> done);
  static Cancel next(ServiceWatch& watch, Done<std::vector<Instance>> done);
  static Cancel next_leader(LeaderWatch& watch, Done<Leader> done);

  /// The destructor of the resulting Registration deregisters in the background. These three operations
  /// cannot be cancelled.
  void register_instance(std::string service, Instance instance, RegisterOptions options,
                         Done<Registration> done) const;
  /// As Registration::mark().
  static void mark(Registration& registration, Health health, std::string note, Done<void> done);
  /// As Registration::deregister(), but does not wait for a running `check_function`.
  static void deregister(Registration registration, Done<void> done);
  /// As Registration::update(). A cancellation ends only the wait for the result.
  static Cancel update(Registration& registration, Instance instance, Done<void> done);

 private:
  Cancel open_settings(FollowedKeys keys, detail::UntypedValidator validate, FollowOptions options,
                       Done<Settings> done) const;

  std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client, its guards and the copies of this
};

}  // namespace holdfast::client
