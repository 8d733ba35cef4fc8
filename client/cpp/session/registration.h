#pragma once

#include <cstdint>
#include <memory>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/session/lease.h"

namespace holdfast::session {

/// Decides which request keeps a service instance registered with its current health. The caller sends one
/// request at a time, each with the health of that moment.
///
///     kLeasing --> kRegistering --> kRegistered <--> kReplaced
///        ^              ^               |
///        |              +--is missing---+          any state --> kStopped
///        +--the lease is lost, in any state
///
/// Ref: docs/internals/client-protocol.md, "Registering an instance"
class Registration {
 public:
  enum class State {
    kLeasing,  ///< Grant a lease, and call use().
    kRegistering,
    kRegistered,
    kReplaced,  ///< Another process has the ID. Each renewal makes another registration due.
    kStopped,   ///< The instance must not be registered again.
  };
  /// A registration includes the health, so it comes last.
  enum class Write { kNone, kHealth, kRegistration };

  struct Request {
    Write write;
    LeaseId lease;
    std::uint64_t sequence;
    Revision registered_at;
    Write was_due;  ///< is due again if the request fails
  };

  /// Without `registers_again`, whatever ends the registration is final.
  explicit Registration(bool registers_again) : registers_again_(registers_again) {}

  State state() const { return state_; }
  /// Null in kLeasing. A stopped registration keeps its lease, to which the owner may have attached keys.
  const std::shared_ptr<Lease>& lease() const { return lease_; }
  LeaseId lease_id() const { return lease_ ? lease_->id() : LeaseId(); }
  bool has_registered() const { return bool(registered_at_); }
  /// The request that the cluster lacks, and that is not on its way.
  Write due() const;
  /// Whether no request has carried the current health yet.
  bool lacks_health() const { return due_ != Write::kNone; }

  void use(std::shared_ptr<Lease> lease);
  /// Makes a request due, for example after a change of health.
  void require(Write write);
  /// Numbers a request. Pass kNone for the deregistration. Requires: there is a lease.
  Request begin(Write write);
  /// `revision` is that of the response.
  void succeeded(const Request& request, Revision revision);
  void failed(const Request& request, Errc error);
  void renewed(const Renewed& renewed);
  /// The lease is over, or the caller gives it up.
  void lease_lost();
  void stop() { state_ = State::kStopped; }

 private:
  void lose(State next);

  const bool registers_again_;
  State state_ = State::kLeasing;
  Write due_ = Write::kRegistration;
  std::shared_ptr<Lease> lease_;  // owners: this registration, and the code that renews the lease
  Revision registered_at_;        ///< of the last registration that succeeded
};

}  // namespace holdfast::session
