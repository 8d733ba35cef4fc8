#include "base/result.h"

#include <algorithm>
#include <iterator>

namespace holdfast {

namespace {

struct Name {
  Errc code;
  std::string_view name;
};

constexpr Name kNames[] = {
    {Errc::kInvalidArgument, "invalid_argument"},
    {Errc::kLimitExceeded, "limit_exceeded"},
    {Errc::kKeyNotFound, "key_not_found"},
    {Errc::kRevisionMismatch, "revision_mismatch"},
    {Errc::kLeaseNotFound, "lease_not_found"},
    {Errc::kServiceNotFound, "service_not_found"},
    {Errc::kInstanceNotFound, "instance_not_found"},
    {Errc::kLockHeld, "lock_held"},
    {Errc::kNotHolder, "not_holder"},
    {Errc::kWaitTimedOut, "wait_timed_out"},
    {Errc::kCancelled, "cancelled"},
    {Errc::kCompacted, "compacted"},
    {Errc::kLockNotFound, "lock_not_found"},
    {Errc::kMemberNotFound, "member_not_found"},
    {Errc::kMemberExists, "member_exists"},
    {Errc::kNotCaughtUp, "not_caught_up"},
    {Errc::kChangeInProgress, "change_in_progress"},
    {Errc::kWouldLoseQuorum, "would_lose_quorum"},
    {Errc::kNotEnabled, "not_enabled"},
    {Errc::kHistoryChanged, "history_changed"},
    {Errc::kLeaseExists, "lease_exists"},
    {Errc::kFutureRevision, "future_revision"},
    {Errc::kSessionWindowFull, "session_window_full"},
    {Errc::kNotLeader, "not_leader"},
    {Errc::kUnavailable, "unavailable"},
    {Errc::kOverloaded, "overloaded"},
    {Errc::kNotCommitted, "not_committed"},
    {Errc::kStopping, "stopping"},
    {Errc::kDiskFull, "disk_full"},
    {Errc::kUnknown, "unknown"},
    {Errc::kWrongCluster, "wrong_cluster"},
    {Errc::kCorrupt, "corrupt"},
    {Errc::kStateDiffers, "state_differs"},
    {Errc::kStorage, "storage"},
    {Errc::kNotLoggedIn, "not_logged_in"},
    {Errc::kInvalidToken, "invalid_token"},
    {Errc::kWrongPassword, "wrong_password"},
    {Errc::kPermissionDenied, "permission_denied"},
    {Errc::kAuthOff, "auth_off"},
    {Errc::kUserNotFound, "user_not_found"},
    {Errc::kUserExists, "user_exists"},
    {Errc::kRoleNotFound, "role_not_found"},
    {Errc::kRoleExists, "role_exists"},
    {Errc::kNotGranted, "not_granted"},
    {Errc::kWouldLockOut, "would_lock_out"},
};

}  // namespace

std::string_view name_of(Errc code) {
  const Name* const found = std::find_if(std::begin(kNames), std::end(kNames),
                                         [code](const Name& name) { return name.code == code; });
  return found == std::end(kNames) ? "unrecognised" : found->name;
}

}  // namespace holdfast
