#pragma once

#include <kj/async.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/result.h"
#include "client/cpp/calls/caller.h"
#include "client/cpp/calls/stamps.h"
#include "client/cpp/held/held_locks.h"
#include "client/cpp/held/idle_leases.h"
#include "client/cpp/held/lease_keeper.h"
#include "client/cpp/link/channel.h"
#include "client/cpp/link/leader_finder.h"
#include "client/cpp/link/member_search.h"
#include "client/cpp/owner_process.h"
#include "client/cpp/wait_rows.h"
#include "holdfast/client.h"
#include "net/encryption.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

/// What lives on the I/O thread for a guard that a user holds, or for a call that waits for long. Owned by
/// the engine, named by a number.
class Task {
 public:
  virtual ~Task() noexcept(false) = default;  // KJ's types may throw there
  /// The client is closed: gives up what is held or waited for; what is still to be told to the service is
  /// added by remote_release().
  virtual void close() = 0;
  /// Gives up waiting in a queue; nothing for others.
  virtual void cancel_wait() {}
};

/// Everything of a client that lives on its I/O thread.
class Engine final : private kj::TaskSet::ErrorHandler {
 public:
  Engine(net::EventLoop& loop, const client::Options& options, net::Encryption encryption,
         std::uint64_t seed);
  ~Engine();

  net::EventLoop& loop() { return loop_; }
  Channel& calls() { return calls_; }
  Login& login() { return login_; }
  LeaseKeeper& keeper() { return keeper_; }
  IdleLeases& idle_leases() { return idle_leases_; }
  HeldLocks& held_locks() { return held_locks_; }
  /// Every call of a user goes through here.
  Caller& caller() {
    if (options_.discover_members) leader_finder_.called();
    return caller_;
  }
  const client::Options& options() const { return options_; }
  /// Of every connection to a member.
  const net::Encryption& encryption() const { return encryption_; }
  /// The owner of locks whose options name none.
  const std::string& default_owner() const { return default_owner_; }
  std::string client_name() const;
  Instant call_deadline() const;
  /// A number for the next task; also the number of a wish to have a lock, so no earlier run of the program
  /// may have used it.
  std::uint64_t next_number() { return ++last_number_; }

  /// A start has fallen back to its cache file, or a registration to the background.
  void start_fell_back();
  /// Errors: kUnavailable from start_fell_back() until the outage ends. A start that can fall back then does
  /// so immediately, so that a program waits for an outage only once.
  Result<void> check_known_outage() const;

  /// Runs until it is done or the engine ends.
  void spawn(kj::Promise<void> task);
  /// As spawn(), and close() waits for it.
  void remote_release(kj::Promise<void> task);
  /// As remote_release(), for a lease that holds nothing: close() waits for it only briefly.
  void release_unused(kj::Promise<void> task);
  /// Wakes a thread that waits, together with others whose answers came in this turn of the loop.
  void wake(std::shared_ptr<const Waiter> waiter);
  /// Runs a callback of the user's where he wants it.
  /// If the callback has a `name` and is slow, a warning names it as soon as it returns.
  void notify(std::function<void()> callback, std::string name = {});
  /// Passes a message to Options::on_warning, or writes it to standard error.
  void warn(std::string message);

  template <typename T, typename... Args>
  T& make(std::uint64_t number, Args&&... args) {
    auto task = std::make_unique<T>(*this, number, std::forward<Args>(args)...);
    auto& made = *task;
    tasks_by_number_.emplace(number, std::move(task));
    return made;
  }
  /// Returns: null if there is none.
  template <typename T>
  T* find(std::uint64_t number) {
    auto found = tasks_by_number_.find(number);
    return found == tasks_by_number_.end() ? nullptr : static_cast<T*>(found->second.get());
  }
  /// Destroys a task in a later event, so that it may ask for that itself.
  void discard(std::uint64_t number);
  void cancel_waits();

  /// Ends what the client holds, and tells the service, for at most `limit`.
  kj::Promise<void> close(Duration limit);

 private:
  void taskFailed(kj::Exception&&) override {}
  void availability_changed(std::string message);

  net::EventLoop& loop_;
  const client::Options& options_;
  const net::Encryption encryption_;
  const std::string default_owner_ = client::default_owner();
  Wakeups wakeups_;
  OutageLog outage_{[this](std::string message) { availability_changed(std::move(message)); }};
  const std::function<void()> report_availability_;  ///< empty without a listener
  Channel calls_;
  Channel keepalives_;
  Caller caller_;
  Login login_;
  MemberSearch search_;
  LeaseKeeper keeper_;
  IdleLeases idle_leases_;
  Stamps stamps_;
  LeaderFinder leader_finder_;
  HeldLocks held_locks_;
  std::uint64_t last_number_;
  std::map<std::uint64_t, std::unique_ptr<Task>> tasks_by_number_;
  // Last: what runs in them leans on all of the above.
  kj::TaskSet tasks_;
  kj::TaskSet remote_releases_;
};

}  // namespace holdfast::sdk
