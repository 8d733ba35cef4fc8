#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "node/grants.h"
#include "rpc/auth/requests.h"
#include "rpc/cluster.h"
#include "rpc/keys.h"
#include "rpc/leases.h"
#include "rpc/locks.h"
#include "rpc/maintenance.h"
#include "rpc/services.h"
#include "rpc/transactions.h"
#include "rpc/usage.h"
#include "rpc/watch.h"
#include "state/access.h"
#include "state/command.h"
#include "state/reply.h"

/// What can be asked, whatever the protocol: one row a method.
namespace holdfast::rpc {

enum class AnsweredBy {
  kLeader,
  kAnyMember,   ///< the one that was called, once it is known to be up to date; if it cannot soon, the leader
  kThisMember,  ///< always the one that was called
};

/// What a call means that was passed on to a leader which is gone before it answered.
enum class IfLost {
  kUnknown,   ///< a write: it may have taken effect
  kRepeat,    ///< a write that does no more when it is made twice: it is made again, as long as there is time
  kAskAgain,  ///< a read
};

/// What metrics and the log call a method. DO NOT CHANGE: dashboards ask for them.
template <std::size_t kSize>
struct Name {
  consteval Name(const char (&text)[kSize]) {  // NOLINT(google-explicit-constructor): rows have the text
    std::copy_n(text, kSize, letters.data());
  }
  constexpr std::string_view view() const { return {letters.data(), kSize - 1}; }

  std::array<char, kSize> letters = {};
};

/// `Asked`: an operation of the log, or a struct with operation(), which makes one; with look(), which reads;
/// or with start(), which does what it must. `Answered`: what it is answered with.
template <Name kText, typename Asked, typename Answered, AnsweredBy kBy, IfLost kLost = IfLost::kAskAgain>
struct Row {
  using Request = Asked;
  using Answer = Answered;
  static constexpr std::string_view kName = kText.view();
  static constexpr AnsweredBy kAnsweredBy = kBy;
  static constexpr IfLost kIfLost = kLost;
};

template <typename Asked, typename... Rows>
struct FindRow;
template <typename Asked, typename First, typename... Rest>
struct FindRow<Asked, First, Rest...>
    : std::conditional_t<std::is_same_v<Asked, typename First::Request>, std::type_identity<First>,
                         FindRow<Asked, Rest...>> {};

template <typename... Rows>
struct Table {
  using Request = std::variant<typename Rows::Request...>;
  template <typename Asked>
  using RowOf = typename FindRow<Asked, Rows...>::type;
  /// By the index of the alternative in Request.
  static constexpr std::array<std::string_view, sizeof...(Rows)> kNames = {Rows::kName...};
};

using Methods = Table<
    // Keys
    Row<"put", config::Put, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"delete_range", DeleteRange, state::Deleted, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"get_range", GetRange, RangePage, AnsweredBy::kAnyMember>,
    Row<"compact", Compact, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"transact", Transact, TransactionAnswer, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"list_changes", ListChanges, node::ChangesPage, AnsweredBy::kAnyMember>,
    Row<"find_revision", FindRevision, state::Done, AnsweredBy::kAnyMember>,
    Row<"watch_keys", WatchKeys, OpenedWatch, AnsweredBy::kThisMember>,
    Row<"hash_keys", HashKeys, KeysHash, AnsweredBy::kThisMember>,
    // Leases
    Row<"grant_lease", state::GrantLease, state::LeaseGranted, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"revoke_lease", state::RevokeLease, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"keep_alive", KeepAlive, KeptAlive, AnsweredBy::kLeader>,
    Row<"show_lease", ShowLease, LeaseDetails, AnsweredBy::kLeader>,
    Row<"list_leases", ListLeases, LeaseList, AnsweredBy::kLeader>,
    Row<"list_lease_ids", ListLeaseIds, LeaseIds, AnsweredBy::kThisMember>,
    Row<"list_attached_keys", ListAttachedKeys, AttachedKeys, AnsweredBy::kThisMember>,
    // Locks
    Row<"acquire_lock", AcquireLock, node::Grant, AnsweredBy::kLeader, IfLost::kRepeat>,
    Row<"cancel_acquire", state::CancelAcquire, state::Done, AnsweredBy::kLeader, IfLost::kRepeat>,
    Row<"release_lock", state::ReleaseLock, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"show_locks", ShowLocks, LockList, AnsweredBy::kLeader>,
    Row<"check_lock", CheckLock, LockChecked, AnsweredBy::kAnyMember>,
    Row<"inspect_locks", InspectLocks, LockReport, AnsweredBy::kAnyMember>,
    Row<"proclaim", state::Proclaim, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"ask_to_resign", state::AskToResign, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"unlock", lock::Unlock, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"downgrade_lock", DowngradeLock, node::Grant, AnsweredBy::kLeader, IfLost::kRepeat>,
    // Services
    Row<"register_instance", state::RegisterInstance, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"deregister_instance", state::DeregisterInstance, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"set_maintenance", state::SetMaintenance, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"mark_instance", state::MarkInstance, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"list_instances", ListInstances, ListedInstances, AnsweredBy::kThisMember>,
    Row<"list_services", ListServices, ServiceList, AnsweredBy::kAnyMember>,
    Row<"resolve_service", ResolveService, InstanceList, AnsweredBy::kAnyMember>,
    Row<"watch_service", WatchService, OpenedWatch, AnsweredBy::kThisMember>,
    // The cluster
    Row<"newest_revision", NewestRevision, Position, AnsweredBy::kAnyMember>,
    Row<"list_members", ListMembers, MemberList, AnsweredBy::kLeader>,
    Row<"add_member", AddMember, MemberChanged, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"promote_member", PromoteMember, MemberChanged, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"remove_member", RemoveMember, MemberChanged, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"replace_member", ReplaceMember, MemberChanged, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"transfer_leadership", TransferLeadership, LeadershipTransferred, AnsweredBy::kLeader>,
    Row<"await_endpoints", AwaitEndpoints, Endpoints, AnsweredBy::kThisMember>,
    Row<"show_status", ShowStatus, ClusterStatus, AnsweredBy::kThisMember>,
    // Users and roles
    Row<"log_in", LogIn, IssuedToken, AnsweredBy::kLeader>,
    Row<"log_out", LogOut, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"issue_token", IssueToken, IssuedToken, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"change_auth", ChangeAuth, state::Done, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"show_auth", ShowAuth, AuthView, AnsweredBy::kLeader>,
    Row<"check_right", CheckRight, RightVerdict, AnsweredBy::kAnyMember>,
    // A member
    Row<"own_status", OwnStatus, MemberStatus, AnsweredBy::kThisMember>,
    Row<"check_health", CheckHealth, Health, AnsweredBy::kThisMember>,
    Row<"read_metrics", ReadMetrics, Admitted, AnsweredBy::kThisMember>,
    Row<"digest_state", DigestState, StateDigest, AnsweredBy::kThisMember>,
    Row<"write_checkpoint", WriteCheckpoint, state::Done, AnsweredBy::kThisMember>,
    Row<"make_backup", MakeBackup, std::shared_ptr<const Backup>, AnsweredBy::kThisMember>,
    Row<"show_caller", ShowCaller, Caller, AnsweredBy::kThisMember>,
    Row<"show_usage", ShowUsage, Usage, AnsweredBy::kThisMember>>;

using Request = Methods::Request;
template <typename Asked>
using RowOf = Methods::RowOf<Asked>;

/// One alternative for each kind of answer in the table.
using Answer =
    std::variant<state::Done, state::Deleted, RangePage, TransactionAnswer, node::ChangesPage,
                 state::LeaseGranted, KeptAlive, LeaseDetails, LeaseList, node::Grant, LockList, ServiceList,
                 InstanceList, Position, MemberList, MemberChanged, LeadershipTransferred, MemberStatus,
                 ClusterStatus, OpenedWatch, KeysHash, LeaseIds, AttachedKeys, Endpoints, Health, Admitted,
                 StateDigest, std::shared_ptr<const Backup>, Caller, IssuedToken, AuthView, RightVerdict,
                 LockChecked, LockReport, ListedInstances, Usage>;

/// Errors: of the request itself. Nothing was tried.
Result<void> validate(const Request& request);

using state::Use;
/// Each row has a function for this in uses.cc. None: everybody may ask.
std::vector<Use> uses_of(const Request& request);
/// The keys that the answer to a transaction may show.
std::vector<Right> reads_of(const Transact& request);

}  // namespace holdfast::rpc
