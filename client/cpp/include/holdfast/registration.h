#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "holdfast/end_reason.h"
#include "holdfast/result.h"
#include "holdfast/types.h"

namespace holdfast::client {

/// What one run of a check found.
struct CheckResult {
  Health health = Health::kPassing;
  std::string note = {};  ///< its first line goes to the registry
};

/// What happens to a registration, besides its loss.
struct RegistrationEvent {
  enum class Type {
    kListed,           ///< for the first time, or again
    kReplacedAnother,  ///< another process had its id
    kOutage,           ///< no member serves, or none takes this client: it may not be listed
    kNotAccepting,     ///< RegisterOptions::warm_up is over, and its address accepts no connection
    kHealthChanged,    ///< by its check
  };
  Type type = Type::kListed;
  std::string message;  ///< for people
  LeaseId lease;        ///< the present one, if there is one
};

struct RegisterOptions {
  milliseconds ttl = std::chrono::seconds(10);
  /// Runs on the client's executor when the instance is not listed any more, though nobody here asked for
  /// that. kInstanceNotFound: somebody deregistered it, and it is not registered again. kNotHolder: another
  /// process registered its id; it is registered again once that one has gone. Else its lease was lost, and
  /// it is registered again under another one.
  /// kPermissionDenied, as it registers again, is final. A rejected secret that has a file is retried.
  std::function<void(const Error&)> on_lost = {};
  bool re_register = true;  ///< off: whatever ends the registration is final
  /// If no member serves within the call timeout, register_instance() succeeds all the same, without a lease,
  /// and the instance is listed once one does. What no waiting mends, such as a refused certificate, is an
  /// error; if it shows only later, on_lost gets kInvalidArgument, which is final.
  bool outlast_outages = false;
  /// The instance is listed as critical until its address accepts a TCP connection, for at most this long.
  milliseconds warm_up{0};
  /// Runs on the client's executor. With it, registering costs one more call, which reads the service.
  std::function<void(const RegistrationEvent&)> on_event = {};
  /// What a HealthCheck::Kind::kExec runs: one of the two. The command is for /bin/sh; its exit status 0 is
  /// passing, 1 a warning, any other a failure. The function runs on a thread of its own.
  std::string check_command = {};
  std::function<CheckResult()> check_function = {};
  /// Shares the instance with other workers that register the same ID, address and port with this option. The
  /// instance stays listed until its last worker leaves.
  bool shared = false;
};

/// An instance that is registered as long as this object lives, unless somebody else deregisters it.
/// Heartbeats, and registers again after a lost lease.
class [[nodiscard]] Registration {
 public:
  Registration(Registration&&) noexcept;
  Registration& operator=(Registration&&) noexcept;
  ~Registration();

  const std::string& service() const;
  LeaseId lease() const;  ///< the present one
  /// As Lock::safe_for(), for the present lease.
  milliseconds safe_for() const;
  /// Waits until the registration has ended for good, or for at most `limit`: somebody else deregistered it
  /// or, with re_register off, it was lost. Returns: true if it has.
  bool wait_lost(milliseconds limit) const;
  /// Reports its health, for HealthCheck::Kind::kTtl or without a check. It also counts when the instance is
  /// registered again. Thread: any.
  Result<void> mark(Health health, std::string note = {});
  /// Registers it with other details: weight, maintenance, tags, version. Its id, check and health stay.
  /// Errors: kUnknown during an outage. The update is then sent when the cluster is available again.
  Result<void> update(Instance instance);
  /// Sets the reason for the deregistration, and sends nothing. A guard of the blocking API that an exception
  /// destroys reports a failure without this call.
  void set_end_reason(EndReason reason);
  void mark_failed(std::string text) { set_end_reason({EndReason::Kind::kFailed, std::move(text)}); }
  /// Deregisters and ends the lease.
  Result<void> deregister();
  /// As that, but waits for at most `limit`, if the client's call timeout is longer.
  Result<void> deregister(milliseconds limit);
  /// Deregisters, and then waits for `wait` so that callers notice while the program still serves them. A
  /// failed deregistration is reported after the wait. Errors: as deregister(); kCancelled if `stop` ends the
  /// wait.
  Result<void> drain(milliseconds wait, const std::stop_token& stop = {});

 private:
  friend class CallbackClient;
  friend class Client;
  class Impl;
  explicit Registration(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::client
