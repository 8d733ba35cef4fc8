#include <memory>
#include <utility>

#include "rpc/etcd/api/auth.pb.h"
#include "rpc/etcd/header.h"
#include "rpc/etcd/method.h"

/// Holdfast has no users: authentication is off, there is nobody to list, and nobody can be added. Clients
/// that come with a password are told that it is off, and go on without.
namespace holdfast::rpc::etcd {

namespace {

template <auto kAnswer>
struct ImmediateCall;

/// A method that a member answers by itself, with what it knows already:
///
///     Outcome<pb::HashResponse> hash(const pb::HashRequest& asked, const ServiceContext& context);
///     const Method kMethods[] = {immediate<hash>(kService, "Hash")};
template <typename Asked, typename Answered,
          Outcome<Answered> (*kAnswer)(const Asked&, const ServiceContext&)>
struct ImmediateCall<kAnswer> {
  using Request = Asked;

  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    const Outcome<Answered> answer = kAnswer(static_cast<const Asked&>(*message), invocation.context);
    if (answer) responder.send(*answer);
    responder.end(answer ? Status() : answer.error());
    return nullptr;
  }
};

template <auto kAnswer>
Method immediate(std::string_view service, std::string_view name) {
  using Call = ImmediateCall<kAnswer>;
  return {service, name, Call::Request::default_instance(), false, false, &Call::begin};
}

constexpr std::string_view kAuthService = "etcdserverpb.Auth";

constexpr Refusal kNoRootUser{Code::kFailedPrecondition, "etcdserver: root user does not exist"};
constexpr Refusal kUserNotFound{Code::kFailedPrecondition, "etcdserver: user name not found"};
constexpr Refusal kRoleNotFound{Code::kFailedPrecondition, "etcdserver: role name not found"};
constexpr Refusal kNoUsers{Code::kUnimplemented,
                           "etcdserver: there are no users and roles here; let only holders of a "
                           "certificate in, with TLS"};

/// What is so without any user.
template <typename Asked, typename Answered>
Outcome<Answered> agree(const Asked&, const ServiceContext& context) {
  Answered answer;
  write_header(context, *answer.mutable_header());
  return answer;
}

template <typename Asked, const Refusal& kWhy>
Outcome<Asked> refuse_all(const Asked&, const ServiceContext&) {
  return refuse(kWhy);
}
template <typename Asked, const Refusal& kWhy>
Method refused(std::string_view name) {
  return immediate<refuse_all<Asked, kWhy>>(kAuthService, name);
}

const Method kAuthMethods[] = {
    immediate<agree<pb::AuthStatusRequest, pb::AuthStatusResponse>>(kAuthService, "AuthStatus"),
    immediate<agree<pb::AuthDisableRequest, pb::AuthDisableResponse>>(kAuthService, "AuthDisable"),
    refused<pb::AuthEnableRequest, kNoRootUser>("AuthEnable"),
    refused<pb::AuthenticateRequest, refusals::kAuthNotEnabled>("Authenticate"),

    immediate<agree<pb::AuthUserListRequest, pb::AuthUserListResponse>>(kAuthService, "UserList"),
    refused<pb::AuthUserAddRequest, kNoUsers>("UserAdd"),
    refused<pb::AuthUserGetRequest, kUserNotFound>("UserGet"),
    refused<pb::AuthUserDeleteRequest, kUserNotFound>("UserDelete"),
    refused<pb::AuthUserChangePasswordRequest, kUserNotFound>("UserChangePassword"),
    refused<pb::AuthUserGrantRoleRequest, kUserNotFound>("UserGrantRole"),
    refused<pb::AuthUserRevokeRoleRequest, kUserNotFound>("UserRevokeRole"),

    immediate<agree<pb::AuthRoleListRequest, pb::AuthRoleListResponse>>(kAuthService, "RoleList"),
    refused<pb::AuthRoleAddRequest, kNoUsers>("RoleAdd"),
    refused<pb::AuthRoleGetRequest, kRoleNotFound>("RoleGet"),
    refused<pb::AuthRoleDeleteRequest, kRoleNotFound>("RoleDelete"),
    refused<pb::AuthRoleGrantPermissionRequest, kRoleNotFound>("RoleGrantPermission"),
    refused<pb::AuthRoleRevokePermissionRequest, kRoleNotFound>("RoleRevokePermission"),
};

}  // namespace

Methods auth_methods() { return kAuthMethods; }

}  // namespace holdfast::rpc::etcd
