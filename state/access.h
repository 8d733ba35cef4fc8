#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "state/command.h"
#include "state/tables.h"

/// Who may do what. It is asked before a call is carried out, and again by every member when its command is
/// applied.
namespace holdfast::state {

/// Something that a request reads, changes or administers. Who may ask is decided by all of these.
struct Use {
  enum class How : std::uint8_t {
    kRead = Right::kRead,
    kWrite = Right::kWrite,
    kAdminister = Right::kAdminister
  };
  enum class What : std::uint8_t {
    kKeys,  ///< these four as Right::Kind
    kServices,
    kLocks,
    kCluster,
    kLeases,   ///< its owner's, and theirs who may do so to all that is attached
    kRenewal,  ///< of a lease: the same, and everybody's if it has no owner
    kSession,  ///< to write under it: its owner's alone, if it has one
    kUser,     ///< the record that `range` names: that user's, and the administrators'
    kRole,     ///< the same, for those who have it
    kLogin,    ///< any user's
  };

  How how;
  What what;
  config::KeyRange range = {};  ///< of names
  LeaseId lease = {};
  bool is_partial = false;  ///< the permission for any one name in the range is enough
  friend bool operator==(const Use&, const Use&) = default;
};

/// Collects what operations touch. The call layer adds the requests that are none (rpc/methods/uses.cc).
class Uses {
 public:
  using How = Use::How;
  using What = Use::What;

  std::vector<Use> found;

  void add(const config::Put& put);
  void add(const config::Delete& remove) { keys(How::kWrite, remove.range); }
  /// Both branches: which one runs is known only when it runs. Not what its answer shows.
  void add(const Transaction& transaction);
  void add(const GrantLease&) { login(); }
  void add(const RevokeLease& revoke) { lease(How::kWrite, revoke.lease); }
  void add(const lock::Acquire& acquire);
  void add(const CancelAcquire& cancel) { add_ordered(cancel, What::kLocks, cancel.lock); }
  void add(const ReleaseLock& release) { names(How::kWrite, What::kLocks, release.lock); }
  void add(const lock::Downgrade& downgrade) { names(How::kWrite, What::kLocks, downgrade.lock); }
  void add(const Proclaim& proclaim) { names(How::kWrite, What::kLocks, proclaim.lock); }
  void add(const AskToResign& ask) { names(How::kWrite, What::kLocks, ask.lock); }
  void add(const lock::Unlock& unlock) { names(How::kAdminister, What::kLocks, unlock.lock); }
  void add(const RegisterInstance& wish);
  void add(const DeregisterInstance& wish) { add_ordered(wish, What::kServices, wish.service); }
  void add(const SetMaintenance& wish) { names(How::kWrite, What::kServices, wish.service); }
  void add(const MarkInstance& mark) { add_ordered(mark, What::kServices, mark.service); }
  /// Only the service that a registration names. The operation checks the others when it is applied.
  void add(const ChangeCatalog& change);
  void add(const CreateSession&) { login(); }
  void add(const EditKeys& edit);
  void add(const auth::Change& change);
  void add(const AddToken& token);
  void add(const EndToken&) { login(); }
  void add(const RevokeToken& revoke) { names(How::kWrite, What::kUser, revoke.user); }
  void add(const ReplacePassword&) {}

  void keys(How how, config::KeyRange range) { found.push_back({how, What::kKeys, std::move(range)}); }
  /// `name`: empty: all.
  void names(How how, What what, const std::string& name);
  void any_of(How how, What what, config::KeyRange range = config::KeyRange::prefix("")) {
    found.push_back({how, what, std::move(range), {}, true});
  }
  void lease(How how, LeaseId id) { found.push_back({how, What::kLeases, {}, id}); }
  void cluster(How how) { found.push_back({how, What::kCluster}); }
  void login() { found.push_back({How::kRead, What::kLogin}); }

 private:
  /// What is attached to a lease ends with it.
  void attach(LeaseId id);
  /// A sequence number changes the lease, and can make the later requests of its owner fail.
  void add_ordered(const auto& request, What what, const std::string& name) {
    names(How::kWrite, what, name);
    if (request.sequence != 0) attach(request.lease);
  }
};

/// The one decision, whatever the mode. `user`: zero, or removed: nobody.
/// Errors: kNotLoggedIn; kPermissionDenied, naming the right that is missing and who can grant it.
Result<void> check_access(const Tables& tables, UserId user, std::span<const Use> uses);
/// The same without the reason.
bool has_access(const Tables& tables, UserId user, const Use& use);
/// Of a command that is to be applied: it passes unless a client asks and the mode is kOn.
Result<void> check_access(const Tables& tables, const Command& command);

}  // namespace holdfast::state
