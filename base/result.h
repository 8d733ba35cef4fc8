#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.h"

namespace holdfast {

/// Why a call did not do what it was asked. The numbers go over the wire (schema/api.capnp, ErrorCode) and
/// into stored outcomes: DO NOT CHANGE OR REUSE THEM.
enum class Errc : std::uint16_t {
  // The request itself is at fault; nothing changed.
  kInvalidArgument = 1,
  kLimitExceeded = 2,
  // Refused by the state it met; nothing changed.
  kKeyNotFound = 10,
  kRevisionMismatch = 11,
  kLeaseNotFound = 12,
  kServiceNotFound = 13,
  kInstanceNotFound = 14,
  kLockHeld = 15,
  kNotHolder = 16,
  kWaitTimedOut = 17,
  kCancelled = 18,
  kCompacted = 19,
  kLockNotFound = 20,
  kMemberNotFound = 21,
  kMemberExists = 22,
  kNotCaughtUp = 23,       ///< a learner's log is too far behind for it to become a voter
  kChangeInProgress = 24,  ///< another membership change is open, or leadership is being handed over
  kWouldLoseQuorum = 25,
  kNotEnabled = 26,      ///< the cluster's feature level does not allow it yet: some member is too old
  kHistoryChanged = 27,  ///< what the caller has seen is not in this cluster's history
  kLeaseExists = 28,     ///< the number that a lease was to have is taken
  kFutureRevision = 29,  ///< there is no such revision yet
  // Sessions: see docs/start/concepts.md.
  kSessionWindowFull = 30,
  // The cluster did not take the request; it certainly had no effect.
  kNotLeader = 40,
  kUnavailable = 41,
  kOverloaded = 42,
  kNotCommitted = 43,
  kStopping = 44,
  kDiskFull = 45,  ///< the member is short of disk space or memory; reads go on
  // It may have taken effect, now or later.
  kUnknown = 50,
  // A peer or a file is not what it should be.
  kWrongCluster = 60,
  kCorrupt = 61,
  kStorage = 62,
  kStateDiffers = 63,  ///< a member's state is not what the others have
  // Users and their rights; nothing changed.
  kNotLoggedIn = 70,
  kInvalidToken = 71,   ///< it has ended, or never was
  kWrongPassword = 72,  ///< or there is no such user
  kPermissionDenied = 73,
  kAuthOff = 74,  ///< nobody logs in before authentication is enabled
  kUserNotFound = 75,
  kUserExists = 76,
  kRoleNotFound = 77,
  kRoleExists = 78,
  kNotGranted = 79,    ///< the role or right that was to be revoked
  kWouldLockOut = 80,  ///< nobody could administer the cluster
};

/// The name a user reads: "lease_not_found".
std::string_view name_of(Errc code);

/// Distinguishes causes that share a code.
enum class Reason : std::uint8_t {
  kNone,
  kSessionExpired,   ///< with kLeaseNotFound: the missing lease is the call's session
  kAlreadyReleased,  ///< with kNotHolder: a release has ended the hold of this token
  kQuotaExceeded,    ///< with kDiskFull: a named quota rejected the write
  kRuleViolated,     ///< with kInvalidArgument: a rule of the keys rejected the write
  kLocksPaused,      ///< with kUnavailable or kWaitTimedOut: a restored cluster grants no locks yet
  // The others stay within the process.
  kDataUnusable,         ///< this member's data must be replaced; the server adds the advice for its mode
  kConnectionRefused,    ///< no process listens at the address
  kNoHost,               ///< the name has no address, or there is no route
  kNoResponse,           ///< the attempt to connect timed out
  kCredentialsRejected,  ///< one side rejected the other's certificate or secret
};

struct Error {
  Errc code = Errc::kInvalidArgument;
  /// One sentence that names the thing, the limit and the way out.
  std::string message;
  /// kCompacted: the lowest revision that can still be watched from. kRevisionMismatch: the key's revision.
  Revision revision = {};
  Reason reason = Reason::kNone;

  friend bool operator==(const Error&, const Error&) = default;
};

template <typename T>
using Result = std::expected<T, Error>;

/// Makes the failure that any Result accepts: `return fail(Errc::kNotHolder, "...")`.
inline std::unexpected<Error> fail(Errc code, std::string message, Revision revision = {}) {
  return std::unexpected<Error>(Error{code, std::move(message), revision});
}
inline std::unexpected<Error> fail(Error error) { return std::unexpected<Error>(std::move(error)); }

/// True when the request may have taken effect although it was not acknowledged.
constexpr bool is_unknown(Errc code) { return code == Errc::kUnknown; }
/// True when the same request may be sent again without any risk: it certainly had no effect.
constexpr bool is_safe_to_retry(Errc code) {
  return code == Errc::kNotLeader || code == Errc::kUnavailable || code == Errc::kOverloaded ||
         code == Errc::kNotCommitted || code == Errc::kStopping || code == Errc::kDiskFull;
}

/// True when the caller was not let in. That says nothing of earlier attempts of the same request.
constexpr bool is_access_refusal(Errc code) {
  return code >= Errc::kNotLoggedIn && code <= Errc::kPermissionDenied;
}

}  // namespace holdfast
