#pragma once

#include <kj/async.h>

#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "client/held/lease_state.h"
#include "client/link/engine.h"
#include "holdfast/registration.h"

namespace holdfast::sdk {

struct Registered {
  std::uint64_t number = 0;  ///< of the keeper's task
  std::string service;
  std::shared_ptr<LeaseState> lease;  // owners: the keeper and the guard that the user holds
};

/// Keeps one instance registered: under a lease of its own, and under another one whenever that was lost.
///
///     kBeginning --> kRegistered --lease lost, instance missing, warmed up--> kRenewing
///     kBeginning --no member serves--> kRenewing --> kRegistered
///     kRenewing --deregistered by others, or refused--> kStopped
///
/// When stopped it still keeps the lease alive, if there is one: its owner may have more attached to it.
/// Thread: the I/O thread.
class RegistrationKeeper final : public Task {
 public:
  RegistrationKeeper(Engine& engine, std::uint64_t number, std::string service, client::Instance instance,
                     client::RegisterOptions options);

  /// After an error the keeper discards itself.
  kj::Promise<Result<Registered>> begin();
  /// Deregisters, ends the lease, and discards the keeper. Waits for at most `limit`, or a call's timeout.
  kj::Promise<Result<void>> end(std::optional<milliseconds> limit = std::nullopt);

  void close() override;

 private:
  using Event = client::RegistrationEvent::Type;

  /// With a new lease.
  kj::Promise<Result<void>> register_once();
  kj::Promise<Result<void>> register_under_lease(Instant deadline);
  kj::Promise<void> look_for_predecessor(Instant deadline);
  void listed();
  /// Until the instance's address accepts a connection, or `end`.
  kj::Promise<void> warm_up(Instant end);
  /// For ever: reports when keepalives have failed for a whole TTL, and when they succeed again.
  kj::Promise<void> report_outages();
  /// False for what no waiting mends.
  bool may_pass(const Error& error) const;
  void begin_again();
  kj::Promise<void> register_again();
  void lease_lost(Error why);
  void instance_missing();
  void tell(const Error& why);
  void report(Event type, const std::string& message);
  std::string named(const std::string& message) const;
  /// Tells the owner, and does not register again.
  void stop(Error why);
  void revoke_later();

  Engine& engine_;
  const std::uint64_t number_;
  const std::string service_;
  const client::Instance instance_;
  const client::RegisterOptions options_;

  enum class State { kBeginning, kRegistered, kRenewing, kStopped, kOver };
  State state_ = State::kBeginning;
  LeaseId lease_;
  Revision registered_at_;                   ///< the last time that it succeeded
  bool is_replaced_ = false;                 ///< another process has its id
  std::shared_ptr<LeaseState> lease_state_;  // owners: see Registered
  bool was_taken_ = false;                   ///< it has succeeded once
  bool is_listed_ = false;                   ///< as the owner was told last
  bool is_warming_up_;
  std::string predecessor_;  ///< the address of the instance that had its id; empty: none
  kj::Promise<void> renewing_ = nullptr;
  kj::Promise<void> observing_ = nullptr;  ///< warm_up() and report_outages()
};

}  // namespace holdfast::sdk
