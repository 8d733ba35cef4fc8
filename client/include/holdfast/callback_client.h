#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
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

  /// This object and its copies may outlive `client`. Their operations then fail.
  explicit CallbackClient(Client& client);

  Cancel put(std::string key, std::string value, PutOptions options, Done<std::uint64_t> done) const;
  Cancel get(std::string key, GetOptions options, Done<GetResult> done) const;
  Cancel remove(std::string key, DeleteOptions options, Done<DeleteResult> done) const;
  Cancel transact(Transaction transaction, Done<TransactionResult> done) const;
  Cancel resolve(std::string service, ResolveOptions options, Done<std::vector<Instance>> done) const;

  /// The lock belongs to no thread, so `reentrant` and `keep_waiting` are rejected. The destructor of the
  /// resulting Lock does not block: it releases the lock in the background.
  Cancel lock(std::string name, LockOptions options, Done<Lock> done) const;
  Cancel campaign(std::string name, std::string value, LockOptions options,
                  std::function<void()> on_asked_to_resign, Done<Leadership> done) const;
  /// As Lock::transact().
  static Cancel transact(const Lock& lock, const Transaction& transaction, Done<TransactionResult> done);
  /// As Lock::release(). A release cannot be cancelled.
  static void release(Lock lock, Done<void> done);

  Cancel watch(std::string key, WatchOptions options, Done<Watch> done) const;
  Cancel watch_service(std::string service, ResolveOptions options, Done<ServiceWatch> done) const;
  /// As Watch::next_revision() and ServiceWatch::next(). A cancelled read loses no change. Destroying the
  /// watch cancels the read. Requires: no other read of the watch is pending.
  static Cancel next_revision(Watch& watch, Done<WatchedRevision> done);
  static Cancel next(ServiceWatch& watch, Done<std::vector<Instance>> done);

  /// The destructor of the resulting Registration deregisters in the background. These three operations
  /// cannot be cancelled.
  void register_instance(std::string service, Instance instance, RegisterOptions options,
                         Done<Registration> done) const;
  /// As Registration::mark().
  static void mark(Registration& registration, Health health, std::string note, Done<void> done);
  /// As Registration::deregister(), but does not wait for a running `check_function`.
  static void deregister(Registration registration, Done<void> done);

 private:
  template <typename Guard, typename Request>
  Cancel acquire(Request request, Done<Guard> done) const;

  std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client, its guards and the copies of this
};

}  // namespace holdfast::client
