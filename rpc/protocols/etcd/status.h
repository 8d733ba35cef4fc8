#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "base/result.h"

/// What etcd's clients are told when a call fails. They go by the exact text, so each stands here once.
namespace holdfast::rpc::etcd {

/// gRPC's numbers.
enum class Code : int {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

struct Status {
  Code code = Code::kOk;
  std::string message = {};

  bool is_ok() const { return code == Code::kOk; }
  friend bool operator==(const Status&, const Status&) = default;
};

template <typename T>
using Outcome = std::expected<T, Status>;

/// A refusal that etcd has a text for: `return refuse(refusals::kKeyNotProvided);`
struct Refusal {
  Code code;
  std::string_view text;

  Status status() const { return {code, std::string(text)}; }
};
inline std::unexpected<Status> refuse(const Refusal& refusal) { return std::unexpected(refusal.status()); }
inline std::unexpected<Status> refuse(Status status) { return std::unexpected(std::move(status)); }

namespace refusals {

constexpr Refusal kKeyNotProvided{Code::kInvalidArgument, "etcdserver: key is not provided"};
constexpr Refusal kKeyNotFound{Code::kInvalidArgument, "etcdserver: key not found"};
constexpr Refusal kValueProvided{Code::kInvalidArgument, "etcdserver: value is provided"};
constexpr Refusal kLeaseProvided{Code::kInvalidArgument, "etcdserver: lease is provided"};
constexpr Refusal kTooManyOperations{Code::kInvalidArgument,
                                     "etcdserver: too many operations in txn request"};
constexpr Refusal kDuplicateKey{Code::kInvalidArgument, "etcdserver: duplicate key given in txn request"};
constexpr Refusal kInvalidSortOption{Code::kInvalidArgument, "etcdserver: invalid sort option"};
constexpr Refusal kRequestTooLarge{Code::kInvalidArgument, "etcdserver: request is too large"};
constexpr Refusal kBadMemberUrls{Code::kInvalidArgument, "etcdserver: given member URLs are invalid"};
constexpr Refusal kLeaseNotFound{Code::kNotFound, "etcdserver: requested lease not found"};
constexpr Refusal kMemberNotFound{Code::kNotFound, "etcdserver: member not found"};
constexpr Refusal kNoSpace{Code::kResourceExhausted, "etcdserver: mvcc: database space exceeded"};
constexpr Refusal kTooManyRequests{Code::kResourceExhausted, "etcdserver: too many requests"};
constexpr Refusal kLeaseExists{Code::kFailedPrecondition, "etcdserver: lease already exists"};
constexpr Refusal kMemberExists{Code::kFailedPrecondition, "etcdserver: member ID already exist"};
constexpr Refusal kPeerUrlExists{Code::kFailedPrecondition, "etcdserver: Peer URLs already exists"};
constexpr Refusal kNotEnoughMembers{Code::kFailedPrecondition,
                                    "etcdserver: re-configuration failed due to not enough started members"};
constexpr Refusal kNotLearner{Code::kFailedPrecondition, "etcdserver: can only promote a learner member"};
constexpr Refusal kLearnerNotReady{
    Code::kFailedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader"};
constexpr Refusal kNotLeader{Code::kFailedPrecondition, "etcdserver: not leader"};
constexpr Refusal kBadTransferee{Code::kFailedPrecondition, "etcdserver: bad leader transferee"};
constexpr Refusal kNotCapable{Code::kFailedPrecondition, "etcdserver: not capable"};
constexpr Refusal kAuthNotEnabled{Code::kFailedPrecondition, "etcdserver: authentication is not enabled"};
constexpr Refusal kCompacted{Code::kOutOfRange, "etcdserver: mvcc: required revision has been compacted"};
constexpr Refusal kFutureRevision{Code::kOutOfRange,
                                  "etcdserver: mvcc: required revision is a future revision"};
constexpr Refusal kTtlTooLarge{Code::kOutOfRange, "etcdserver: too large lease TTL"};
constexpr Refusal kNoLeader{Code::kUnavailable, "etcdserver: no leader"};
constexpr Refusal kLeaderChanged{Code::kUnavailable, "etcdserver: leader changed"};
constexpr Refusal kTimedOut{Code::kUnavailable, "etcdserver: request timed out"};
constexpr Refusal kStopped{Code::kUnavailable, "etcdserver: server stopped"};
constexpr Refusal kUnhealthy{Code::kUnavailable, "etcdserver: unhealthy cluster"};
constexpr Refusal kCorrupt{Code::kDataLoss, "etcdserver: corrupt cluster"};
constexpr Refusal kUserEmpty{Code::kInvalidArgument, "etcdserver: user name is empty"};
constexpr Refusal kInvalidToken{Code::kUnauthenticated, "etcdserver: invalid auth token"};
constexpr Refusal kAuthFailed{Code::kInvalidArgument,
                              "etcdserver: authentication failed, invalid user ID or password"};
constexpr Refusal kPermissionDenied{Code::kPermissionDenied, "etcdserver: permission denied"};
constexpr Refusal kUserNotFound{Code::kFailedPrecondition, "etcdserver: user name not found"};
constexpr Refusal kUserExists{Code::kFailedPrecondition, "etcdserver: user name already exists"};
constexpr Refusal kRoleNotFound{Code::kFailedPrecondition, "etcdserver: role name not found"};
constexpr Refusal kRoleExists{Code::kFailedPrecondition, "etcdserver: role name already exists"};
constexpr Refusal kRoleNotGranted{Code::kFailedPrecondition, "etcdserver: role is not granted to the user"};
constexpr Refusal kInvalidAuthManagement{Code::kInvalidArgument, "etcdserver: invalid auth management"};

}  // namespace refusals

/// What an error of the call layer is in etcd's words.
Status status_of(const Error& error);

}  // namespace holdfast::rpc::etcd
