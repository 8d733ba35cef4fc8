#pragma once

#include <cstdint>
#include <string>
#include <string_view>

/// Why a call failed. Included by holdfast/result.h.
namespace holdfast::client {

/// What came of a call that did not succeed. Three kinds, and the difference is the contract:
/// refused (nothing changed), unavailable (it certainly had no effect; asking again is safe), and unknown.
enum class Errc {
  kInvalidArgument,
  kLimitExceeded,
  kKeyNotFound,
  kRevisionMismatch,
  kLeaseNotFound,
  kServiceNotFound,
  kInstanceNotFound,
  kLockHeld,
  kLockNotFound,
  kNotHolder,
  kWaitTimedOut,
  kCancelled,
  kCompacted,
  kMemberNotFound,
  kMemberExists,
  kNotCaughtUp,       ///< a learner's log is too far behind for it to become a voter
  kChangeInProgress,  ///< another membership change is open, or leadership is being handed over
  kWouldLoseQuorum,
  kNotEnabled,    ///< a member's version or the cluster's feature level is too old for the request
  kSessionEnded,  ///< the client's session lease ended: what depended on it is gone
  kUnavailable,   ///< no member could be reached, or no leader, in time; the call had no effect
  kOverloaded,
  kDiskFull,  ///< the members have too little disk space or memory for this call; it had no effect
  kUnknown,   ///< the call may have taken effect, now or later
  kInternal,
  kHistoryChanged,  ///< a watch cannot go on: the cluster's data was put back or wiped, or it is another
                    ///< cluster
  kLeaseExists,     ///< the number that a lease was to have is taken
  kFutureRevision,  ///< there is no such revision yet
  kNotLoggedIn,
  kInvalidToken,   ///< it has ended, or never was
  kWrongPassword,  ///< or there is no such user
  kPermissionDenied,
  kAuthOff,  ///< nobody logs in before authentication is enabled
  kUserNotFound,
  kUserExists,
  kRoleNotFound,
  kRoleExists,
  kNotGranted,    ///< the role or right that was to be revoked
  kWouldLockOut,  ///< nobody could administer the cluster
};

std::string_view name_of(Errc code);

struct Error {
  Errc code = Errc::kInternal;
  std::string message;  ///< names the thing, the limit and the way out
  std::uint64_t revision =
      0;  ///< kRevisionMismatch: the key's; kCompacted: the lowest that can be watched from
};

}  // namespace holdfast::client
