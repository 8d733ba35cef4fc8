#include "rpc/protocols/etcd/status.h"

namespace holdfast::rpc::etcd {
namespace {

const Refusal* auth_refusal_of(Errc code) {
  using namespace refusals;
  switch (code) {
    case Errc::kNotLoggedIn:
      return &kUserEmpty;
    case Errc::kInvalidToken:
      return &kInvalidToken;
    case Errc::kWrongPassword:
      return &kAuthFailed;
    case Errc::kPermissionDenied:
      return &kPermissionDenied;
    case Errc::kUserNotFound:
      return &kUserNotFound;
    case Errc::kUserExists:
      return &kUserExists;
    case Errc::kRoleNotFound:
      return &kRoleNotFound;
    case Errc::kRoleExists:
      return &kRoleExists;
    case Errc::kNotGranted:
      return &kRoleNotGranted;
    case Errc::kWouldLockOut:
      return &kInvalidAuthManagement;
    case Errc::kAuthOff:
      return &kAuthNotEnabled;
    default:
      return nullptr;
  }
}

const Refusal* refusal_of(Errc code) {
  using namespace refusals;
  switch (code) {
    case Errc::kKeyNotFound:
      return &kKeyNotFound;
    case Errc::kLeaseNotFound:
      return &kLeaseNotFound;
    case Errc::kLeaseExists:
      return &kLeaseExists;
    case Errc::kCompacted:
      return &kCompacted;
    case Errc::kFutureRevision:
      return &kFutureRevision;
    case Errc::kMemberNotFound:
      return &kMemberNotFound;
    case Errc::kMemberExists:
      return &kPeerUrlExists;
    case Errc::kNotCaughtUp:
      return &kLearnerNotReady;
    case Errc::kWouldLoseQuorum:
      return &kNotEnoughMembers;
    case Errc::kChangeInProgress:
      return &kUnhealthy;
    case Errc::kNotEnabled:
      return &kNotCapable;
    case Errc::kLimitExceeded:
      return &kRequestTooLarge;
    case Errc::kDiskFull:
      return &kNoSpace;
    case Errc::kOverloaded:
      return &kTooManyRequests;
    case Errc::kNotLeader:
    case Errc::kNotCommitted:
      return &kLeaderChanged;
    case Errc::kUnavailable:
    case Errc::kUnknown:
      return &kTimedOut;
    case Errc::kStopping:
      return &kStopped;
    case Errc::kCorrupt:
    case Errc::kStorage:
    case Errc::kStateDiffers:
      return &kCorrupt;
    default:
      return auth_refusal_of(code);
  }
}

}  // namespace

Status status_of(const Error& error) {
  if (error.reason == Reason::kQuotaExceeded)
    return {Code::kResourceExhausted, refusals::kNoSpace.status().message + ": " + error.message};
  if (const Refusal* const known = refusal_of(error.code)) return known->status();
  return {Code::kInvalidArgument, "etcdserver: " + error.message};
}

}  // namespace holdfast::rpc::etcd
