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
#include "rpc/auth/tokens.h"
#include "rpc/catalog/probe_request.h"
#include "rpc/catalog/query.h"
#include "rpc/method_row.h"
#include "rpc/methods/browse.h"
#include "rpc/methods/cluster.h"
#include "rpc/methods/events.h"
#include "rpc/methods/keys.h"
#include "rpc/methods/leases.h"
#include "rpc/methods/locks.h"
#include "rpc/methods/maintenance.h"
#include "rpc/methods/services.h"
#include "rpc/methods/transactions.h"
#include "rpc/methods/usage.h"
#include "rpc/methods/watch.h"
#include "state/access.h"
#include "state/command.h"
#include "state/reply.h"

/// The method table, which all protocols share.
namespace holdfast::rpc {

using Methods = Table<
    // Keys
    Row<"put", config::Put, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"delete_range", DeleteRange, state::Deleted, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"get_range", GetRange, RangePage, Filter::kNone, AnsweredBy::kAnyMember>,
    Row<"compact", Compact, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"transact", Transact, TransactionAnswer, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"list_changes", ListChanges, node::ChangesPage, Filter::kNone, AnsweredBy::kAnyMember>,
    Row<"find_revision", FindRevision, state::Done, Filter::kNone, AnsweredBy::kAnyMember>,
    Row<"browse_keys", BrowseKeys, KeyListing, Filter::kInRead, AnsweredBy::kAnyMember>,
    Row<"search_keys", SearchKeys, KeyListing, Filter::kInRead, AnsweredBy::kAnyMember>,
    Row<"watch_keys", WatchKeys, OpenedWatch, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"hash_keys", HashKeys, KeysHash, Filter::kNone, AnsweredBy::kThisMember>,
    // Leases
    Row<"grant_lease", state::GrantLease, state::LeaseGranted, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"revoke_lease", state::RevokeLease, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"keep_alive", KeepAlive, KeptAlive, Filter::kNone, AnsweredBy::kLeader>,
    Row<"show_lease", ShowLease, LeaseDetails, Filter::kNone, AnsweredBy::kLeader>,
    Row<"list_leases", ListLeases, LeaseList, Filter::kAfterRead, AnsweredBy::kLeader>,
    Row<"list_lease_ids", ListLeaseIds, LeaseIds, Filter::kAfterRead, AnsweredBy::kLeader>,
    Row<"list_local_lease_ids", ListLocalLeaseIds, LeaseIds, Filter::kAfterRead, AnsweredBy::kThisMember>,
    Row<"list_attached_keys", ListAttachedKeys, AttachedKeys, Filter::kNone, AnsweredBy::kThisMember>,
    // Locks
    Row<"acquire_lock", AcquireLock, node::Grant, Filter::kNone, AnsweredBy::kLeader, IfLost::kRepeat>,
    Row<"cancel_acquire", state::CancelAcquire, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kRepeat>,
    Row<"release_lock", state::ReleaseLock, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"show_locks", ShowLocks, LockList, Filter::kInRead, AnsweredBy::kLeader>,
    Row<"check_lock", CheckLock, LockChecked, Filter::kNone, AnsweredBy::kAnyMember>,
    Row<"inspect_locks", InspectLocks, LockReport, Filter::kInRead, AnsweredBy::kAnyMember>,
    Row<"proclaim", state::Proclaim, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"ask_to_resign", state::AskToResign, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"unlock", lock::Unlock, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"downgrade_lock", DowngradeLock, node::Grant, Filter::kNone, AnsweredBy::kLeader, IfLost::kRepeat>,
    Row<"watch_claims", WatchClaims, OpenedWatch, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"list_held_keys", ListHeldKeys, HeldKeyList, Filter::kInRead, AnsweredBy::kAnyMember>,
    // Services
    Row<"register_instance", state::RegisterInstance, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"deregister_instance", state::DeregisterInstance, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"set_maintenance", state::SetMaintenance, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"mark_instance", state::MarkInstance, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"list_instances", ListInstances, ListedInstances, Filter::kAfterRead, AnsweredBy::kThisMember>,
    Row<"list_services", ListServices, ServiceList, Filter::kInRead, AnsweredBy::kAnyMember>,
    Row<"resolve_service", ResolveService, InstanceList, Filter::kNone, AnsweredBy::kAnyMember>,
    Row<"watch_service", WatchService, OpenedWatch, Filter::kNone, AnsweredBy::kThisMember>,
    // Consul's API
    Row<"change_catalog", state::ChangeCatalog, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"create_session", state::CreateSession, state::LeaseGranted, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"edit_keys", state::EditKeys, state::KeysEdited, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"query_catalog", QueryCatalog, CatalogAnswer, Filter::kInRead, AnsweredBy::kThisMember>,
    Row<"run_probe", RunProbe, ProbeOutcome, Filter::kNone, AnsweredBy::kThisMember>,
    // The timeline
    Row<"list_events", ListEvents, EventList, Filter::kInRead, AnsweredBy::kAnyMember>,
    Row<"list_losses", ListLosses, LossList, Filter::kInRead, AnsweredBy::kAnyMember>,
    // The cluster
    Row<"newest_revision", NewestRevision, Position, Filter::kNone, AnsweredBy::kAnyMember>,
    Row<"list_members", ListMembers, MemberList, Filter::kNone, AnsweredBy::kLeader>,
    Row<"add_member", AddMember, MemberChanged, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"promote_member", PromoteMember, MemberChanged, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"remove_member", RemoveMember, MemberChanged, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"replace_member", ReplaceMember, MemberChanged, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"resize_cluster", ResizeCluster, MemberChanged, Filter::kNone, AnsweredBy::kLeader, IfLost::kRepeat>,
    Row<"transfer_leadership", TransferLeadership, LeadershipTransferred, Filter::kNone, AnsweredBy::kLeader>,
    Row<"await_endpoints", AwaitEndpoints, Endpoints, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"show_status", ShowStatus, ClusterStatus, Filter::kNone, AnsweredBy::kThisMember>,
    // Users and roles
    Row<"log_in", LogIn, IssuedToken, Filter::kNone, AnsweredBy::kLeader>,
    Row<"log_out", LogOut, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"issue_token", IssueToken, IssuedToken, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"change_auth", ChangeAuth, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"show_auth", ShowAuth, AuthView, Filter::kNone, AnsweredBy::kLeader>,
    Row<"list_tokens", ListTokens, TokenList, Filter::kNone, AnsweredBy::kLeader>,
    Row<"revoke_token", state::RevokeToken, state::Done, Filter::kNone, AnsweredBy::kLeader,
        IfLost::kUnknown>,
    Row<"change_password", ChangePassword, state::Done, Filter::kNone, AnsweredBy::kLeader, IfLost::kUnknown>,
    Row<"check_right", CheckRight, RightVerdict, Filter::kNone, AnsweredBy::kAnyMember>,
    // A member
    Row<"own_status", OwnStatus, MemberStatus, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"check_health", CheckHealth, Health, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"read_metrics", ReadMetrics, Admitted, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"digest_state", DigestState, StateDigest, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"write_checkpoint", WriteCheckpoint, state::Done, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"make_backup", MakeBackup, std::shared_ptr<const Backup>, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"show_caller", ShowCaller, Caller, Filter::kNone, AnsweredBy::kThisMember>,
    Row<"show_usage", ShowUsage, Usage, Filter::kNone, AnsweredBy::kThisMember>>;

using Request = Methods::Request;
template <typename Method>
using RowOf = Methods::RowOf<Method>;

/// One alternative for each kind of answer in the table.
using Answer =
    std::variant<state::Done, state::Deleted, RangePage, TransactionAnswer, node::ChangesPage,
                 state::LeaseGranted, KeptAlive, LeaseDetails, LeaseList, node::Grant, LockList, ServiceList,
                 InstanceList, Position, MemberList, MemberChanged, LeadershipTransferred, MemberStatus,
                 ClusterStatus, OpenedWatch, KeysHash, LeaseIds, AttachedKeys, Endpoints, Health, Admitted,
                 StateDigest, std::shared_ptr<const Backup>, Caller, IssuedToken, AuthView, RightVerdict,
                 LockChecked, LockReport, ListedInstances, Usage, TokenList, KeyListing, state::KeysEdited,
                 CatalogAnswer, ProbeOutcome, HeldKeyList, EventList, LossList>;

using state::Use;
/// Errors: of the request itself. Nothing was tried.
Result<void> validate(const Request& request);
/// Each row has a function for this in methods/uses.cc. An empty result means that no permission is needed.
std::vector<Use> uses_of(const Request& request);
/// The keys that the answer to a transaction may show.
std::vector<Right> reads_of(const Transact& request);

}  // namespace holdfast::rpc
