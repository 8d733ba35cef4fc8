#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/claim_verdict.h"
#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

template <>
struct Write<state::GrantLease>
    : DeclareWrite<"grant_lease", state::GrantLease, state::LeaseGranted, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.resource(request.id); }
};

template <>
struct Write<state::RevokeLease>
    : DeclareWrite<"revoke_lease", state::RevokeLease, state::Done, Limits::kOperation> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered | Route::kRelease); }
};

template <>
struct Write<state::RevokeLeases>
    : DeclareWrite<"revoke_leases", state::RevokeLeases, state::Deleted, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const;
};

struct KeptAlive {
  std::vector<milliseconds> ttls;  ///< of each lease asked for, in that order; zero: it was not extended
  std::vector<LeaseId> ended;      ///< the leases that have ended or never existed
  std::vector<std::uint32_t> instances;       ///< registered under each
  std::uint16_t feature_level = 0;            ///< of the cluster
  std::vector<std::uint64_t> sequences = {};  ///< of each lease
  std::vector<ClaimVerdict> claims = {};      ///< for KeepAlive::claims
  Revision revision = {};                     ///< at which the leases were renewed
};
KeptAlive kept_alive_of(const std::vector<node::KeptAlive>& kept, const state::Machine& machine,
                        bool has_claims);

struct KeepAlive {
  std::vector<LeaseId> leases;
  /// Empty, or one for each lease.
  std::vector<ClaimBelief> claims = {};

  using Declaration = Declare<"keep_alive", KeptAlive, Limits::kValidated, Filter::kNone, Has::kCredentials,
                              Has::kAuditCategory>;
  Route route() const { return Route::to(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const;
  Credentials credentials() const { return Credentials::kExpiredToken; }
  AuditCategory audit_category() const { return AuditCategory::kRenewal; }
  Result<void> validate() const;
  void start(node::Node& node, Duration within, Pending pending) const;
};

struct LeaseDetails {
  LeaseId lease;
  milliseconds ttl{0};
  milliseconds remaining{0};
  std::vector<std::string> attached;  ///< the first of them, as many as an answer takes
  bool more = false;                  ///< there are further ones
  PageEnd page = {};
  std::string owner = {};
  bool is_empty = false;
  bool is_unlocked = false;
  bool is_spare = false;
};
struct ShowLease {
  LeaseId lease;
  std::optional<Page> page = {};
  bool serializable = false;

  using Declaration = Declare<"show_lease", LeaseDetails, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kLeader, serializable); }
  void add_uses(Uses& uses) const { uses.lease(How::kRead, lease); }
  Result<LeaseDetails> read(const node::Node& node) const;
};

struct LeaseList {
  std::vector<LeaseDetails> leases;  ///< without what is attached
  Revision revision;
  PageEnd page = {};
};
struct ListLeases {
  std::optional<Page> page = {};
  bool serializable = false;

  using Declaration = Declare<"list_leases", LeaseList, Limits::kMessageSize, Filter::kAfterRead, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kLeader, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
  std::size_t cost() const { return kCostOfPage; }
  Result<LeaseList> read(const node::Node& node) const;
  static void filter(const node::Node& node, const Gate& gate, UserId user, LeaseList& list);
};

/// The keys that are attached to a lease, however many, as the member that is asked has them.
struct AttachedKeys {
  std::vector<std::string> keys;
};
struct ListAttachedKeys {
  LeaseId lease;

  using Declaration = Declare<"list_attached_keys", AttachedKeys, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.lease(How::kRead, lease); }
  Result<AttachedKeys> read(const node::Node& node) const;
};

struct LeaseIds {
  std::vector<LeaseId> leases;
};
/// All leases, however many, from the member that received the call. Only the leader tracks the remaining
/// times, so the order on a follower is approximate.
struct ListLocalLeaseIds {
  using Declaration = Declare<"list_local_lease_ids", LeaseIds, Limits::kMessageSize, Filter::kAfterRead>;
  Route route() const { return Route::read(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.login(); }
  Result<LeaseIds> read(const node::Node& node) const;
  static void filter(const node::Node& node, const Gate& gate, UserId user, LeaseIds& ids);
};
/// All leases from the leader, in the order in which they expire. An internal method.
/// Errors: kLimitExceeded, if the list might not fit in a message.
struct ListLeaseIds {
  using Declaration = Declare<"list_lease_ids", LeaseIds, Limits::kMessageSize, Filter::kAfterRead>;
  Route route() const { return Route::read(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const { uses.login(); }
  Result<LeaseIds> read(const node::Node& node) const;
  static constexpr auto filter = ListLocalLeaseIds::filter;
};

}  // namespace holdfast::rpc
