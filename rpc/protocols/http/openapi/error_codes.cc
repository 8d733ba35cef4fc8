#include "rpc/protocols/http/openapi/error_codes.h"

#include <string>
#include <utility>

#include "base/result.h"
#include "rpc/protocols/http/errors.h"

namespace holdfast::rpc::http {

namespace {

// tests/openapi checks that every code is listed.
constexpr std::pair<Errc, const char*> kErrorMeanings[] = {
    {Errc::kInvalidArgument, "The request is malformed."},
    {Errc::kLimitExceeded, "The request or its response exceeds a limit."},
    {Errc::kKeyNotFound, "A put asked to keep the value or lease of a key that does not exist."},
    {Errc::kRevisionMismatch, "The key has changed. `revision` is its current revision."},
    {Errc::kLeaseNotFound, "The lease or session has expired, was revoked or never existed."},
    {Errc::kServiceNotFound, "The service does not exist."},
    {Errc::kInstanceNotFound, "The instance does not exist, or was deregistered."},
    {Errc::kLockHeld, "The lock is busy, or the run named by `once` has already been granted."},
    {Errc::kNotHolder, "The caller does not hold the lock or the registration."},
    {Errc::kWaitTimedOut, "The lock did not become free within `waitMs`."},
    {Errc::kCancelled, "The lock request was cancelled."},
    {Errc::kCompacted, "The revision has been compacted. `revision` is the oldest available one."},
    {Errc::kLockNotFound, "Reserved. No method returns this code."},
    {Errc::kMemberNotFound, "The member does not exist."},
    {Errc::kMemberExists, "The member already exists."},
    {Errc::kNotCaughtUp, "The learner is too far behind to become a voter."},
    {Errc::kChangeInProgress, "A membership change or a leadership transfer is in progress."},
    {Errc::kWouldLoseQuorum, "The cluster would have no quorum after this change."},
    {Errc::kNotEnabled, "The request needs a higher feature level than the cluster has."},
    {Errc::kHistoryChanged, "The cluster was restored or wiped, or is a different cluster."},
    {Errc::kLeaseExists, "The requested lease ID is in use."},
    {Errc::kFutureRevision, "The revision does not exist yet."},
    {Errc::kSessionWindowFull, "The session has too many unacknowledged writes."},
    {Errc::kNotLeader, "The request did not reach the leader."},
    {Errc::kUnavailable, "No leader or no quorum was available before the timeout."},
    {Errc::kOverloaded, "Too many requests are in progress."},
    {Errc::kNotCommitted, "The write was discarded in a change of leader."},
    {Errc::kStopping, "The member is shutting down."},
    {Errc::kDiskFull, "Members are low on disk space or memory."},
    {Errc::kUnknown, "The request may have taken effect, or may still take effect."},
    {Errc::kWrongCluster, "A member belongs to a different cluster."},
    {Errc::kCorrupt, "A member has detected corrupt data."},
    {Errc::kStorage, "A member's storage has failed."},
    {Errc::kStateDiffers, "A member's state differs from that of the other members."},
    {Errc::kNotLoggedIn, "Authentication is enabled, and the request has no credentials."},
    {Errc::kInvalidToken, "The token has expired, was revoked or never existed."},
    {Errc::kWrongPassword, "The password is wrong, or the user does not exist."},
    {Errc::kPermissionDenied, "The request is not allowed for this user, origin or host name."},
    {Errc::kAuthOff, "The client tried to log in while authentication is disabled."},
    {Errc::kUserNotFound, "The user does not exist."},
    {Errc::kUserExists, "The user already exists."},
    {Errc::kRoleNotFound, "The role does not exist."},
    {Errc::kRoleExists, "The role already exists."},
    {Errc::kNotGranted,
     "The role or permission to revoke was not granted, or the issuer or its key does not exist."},
    {Errc::kWouldLockOut, "No user would be able to administer the cluster."},
};

}  // namespace

nlohmann::ordered_json error_code_schema() {
  nlohmann::ordered_json result = {{"description", ""}, {"type", "string"}};
  std::string text =
      "The error codes with their usual HTTP statuses. Later versions may add codes.\n\n"
      "| Code | Status | Meaning |\n|---|---|---|";
  for (const auto& [code, meaning] : kErrorMeanings) {
    const std::string name(name_of(code));
    result["enum"].push_back(name);
    result["x-enum-descriptions"].push_back(meaning);
    result["x-http-statuses"][name] = status_of(code);
    text += "\n| `" + name + "` | " + std::to_string(status_of(code)) + " | " + meaning + " |";
  }
  result["description"] = text;
  return result;
}

}  // namespace holdfast::rpc::http
