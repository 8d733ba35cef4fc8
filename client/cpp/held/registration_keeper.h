#pragma once

#include <kj/async.h>
#include <kj/function.h>

#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/held/lease_state.h"
#include "client/cpp/link/engine.h"
#include "client/cpp/session/registration.h"
#include "holdfast/health_check.h"
#include "holdfast/registration.h"

namespace holdfast::sdk {

struct Registered {
  std::uint64_t number = 0;  ///< of the keeper's task
  std::string service;
  std::shared_ptr<LeaseState> lease;              // owners: the keeper and the guard that the user holds
  std::shared_ptr<client::Checker> checker = {};  // the same owners; null: it runs no check
};

/// Keeps one instance registered. session::Registration makes the decisions. This class sends the requests
/// one at a time, runs the check, and notifies the owner. Thread: the I/O thread.
class RegistrationKeeper final : public Task {
 public:
  RegistrationKeeper(Engine& engine, std::uint64_t number, std::string service, client::Instance instance,
                     client::RegisterOptions options);
  ~RegistrationKeeper() override;

  /// After an error the keeper discards itself.
  kj::Promise<Result<Registered>> begin();
  /// Deregisters, ends the lease, and discards the keeper. Waits for at most `limit`, or a call's timeout.
  kj::Promise<Result<void>> end(std::optional<milliseconds> limit = std::nullopt);
  /// The result is that of the first try; it is sent again until it is delivered.
  kj::Promise<Result<void>> mark(client::CheckResult result);
  kj::Promise<Result<void>> update(client::Instance instance);
  void set_end_reason(client::EndReason reason) { end_reason_ = std::move(reason); }

  void close() override;

 private:
  using Event = client::RegistrationEvent::Type;
  using State = session::Registration::State;
  using Write = session::Registration::Write;
  using Send = kj::Function<kj::Promise<Result<Revision>>(const session::Registration::Request&)>;

  /// With a new lease.
  kj::Promise<Result<void>> register_once();
  kj::Promise<Result<void>> register_under_lease(Instant deadline);
  /// Runs `write` after those that were asked for before.
  kj::Promise<Result<void>> in_turn(kj::Function<kj::Promise<Result<void>>()> write);
  // The functions from send_in_order() to send_health() require their turn.
  /// Numbers the request, sends it, and acts on its result. Requires: a lease.
  kj::Promise<Result<void>> send_in_order(Write write, Send send);
  kj::Promise<Result<void>> send_registration(client::Instance instance, Instant deadline);
  /// Registers instance_, and rolls back a deferred update if the cluster rejects it.
  kj::Promise<Result<void>> send_own_instance(Instant deadline);
  kj::Promise<Result<void>> send_update(client::Instance instance, Instant deadline);
  kj::Promise<Result<void>> send_health(Instant deadline);
  /// Keeps the new properties unless the cluster has rejected them. Returns: the result for the owner.
  Result<void> finish_update(const client::Instance& instance, Result<void> sent);
  client::CheckResult present_health() const;
  client::Instance with_present_health(client::Instance instance) const;
  Result<void> prepare_check();
  Result<void> start_check();
  void check_changed();
  /// Ends the check and all that is under way.
  void halt();
  kj::Promise<void> look_for_predecessor(Instant deadline);
  void listed();
  /// Until the instance's address accepts a connection, or `end`.
  kj::Promise<void> warm_up(Instant end);
  /// For ever: reports when keepalives have failed for a whole TTL, and when they succeed again.
  kj::Promise<void> report_outages();
  /// False for what no waiting mends.
  bool may_pass(const Error& error) const;
  /// Sends in the background whatever is due, until nothing is.
  void catch_up();
  kj::Promise<void> send_due();
  kj::Promise<void> register_again();
  void lease_lost(Error why);
  /// Notifies the owner of a change of state, and sends what is due now.
  void follow(State before, Error why);
  void tell(const Error& why);
  void report(Event type, const std::string& message);
  std::string named(const std::string& message) const;
  /// Tells the owner, and does not register again.
  void stop(Error why);
  /// Requires: a lease.
  kj::Promise<Result<void>> send_deregistration(Instant deadline);
  void revoke_later();
  LeaseId lease() const { return registration_.lease_id(); }

  Engine& engine_;
  const std::uint64_t number_;
  const std::string service_;
  const client::RegisterOptions options_;
  client::Instance instance_;                 ///< with the health that it began with
  std::shared_ptr<client::Checker> checker_;  // owners: see Registered
  /// The properties before an update that an outage has deferred.
  std::optional<client::Instance> before_update_;
  client::EndReason end_reason_;

  session::Registration registration_;
  std::shared_ptr<LeaseState> lease_state_;  // owners: see Registered
  bool is_over_ = false;                     ///< the owner has deregistered, or the client is closed
  bool is_listed_ = false;                   ///< as the owner was told last
  bool is_loss_logged_ = false;              ///< since the instance was last listed
  bool is_rejection_logged_ = false;
  bool is_warming_up_;
  std::string predecessor_;                    ///< the address of the instance that had its id; empty: none
  std::optional<client::CheckResult> marked_;  ///< last, by its check or its owner
  Instant marked_at_;
  bool is_catching_up_ = true;  ///< also during begin()
  kj::Promise<void> writes_ = kj::READY_NOW;
  kj::Promise<void> catching_up_ = nullptr;
  kj::Promise<void> observing_ = nullptr;  ///< warm_up() and report_outages()
};

}  // namespace holdfast::sdk
