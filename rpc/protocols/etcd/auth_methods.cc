#include <algorithm>
#include <string>
#include <utility>

#include "rpc/protocols/etcd/api/auth.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/translated_call.h"

/// etcd's Auth service: a view of the same users and roles.
namespace holdfast::rpc::etcd {

namespace {

using Action = auth::Change::Action;
using Subject = ShowAuth::Subject;
using ::authpb::Permission;

constexpr Refusal kNoRootUser{Code::kFailedPrecondition, "etcdserver: root user does not exist"};
/// On this text etcdctl grants the role, and asks again.
constexpr Refusal kNoRootRole{Code::kFailedPrecondition, "etcdserver: root user does not have root role"};
constexpr Refusal kRoleEmpty{Code::kInvalidArgument, "etcdserver: role name is empty"};
constexpr Refusal kPermissionNotGiven{Code::kInvalidArgument, "etcdserver: permission not given"};
constexpr Refusal kPermissionNotGranted{Code::kFailedPrecondition,
                                        "etcdserver: permission is not granted to the role"};
constexpr Refusal kHashedPassword{Code::kInvalidArgument,
                                  "etcdserver: hashes of bcrypt are not taken here; send the password"};

Right right_on(const std::string& key, const std::string& range_end, unsigned access) {
  const config::KeyRange range = range_of(key, range_end);
  const bool is_all = range.begin == std::string(1, '\0') && range.end.empty();
  return {Right::Kind::kKeys, access, is_all ? "" : range.begin, range.end};
}

/// Whether no key can be in it.
bool is_void(const Right& right) {
  return !right.end.empty() && right.end <= std::max(right.begin, std::string(1, '\0'));
}

/// An empty name is no wrong argument to etcd: nobody has it.
Outcome<Request> change_of(auth::Change change, std::string password = {}) {
  if (change.name.empty())
    return refuse(change.is_of_user() ? refusals::kUserNotFound : refusals::kRoleNotFound);
  return ChangeAuth{std::move(change), std::move(password)};
}

Outcome<Request> with_password(Action action, const auto& in) {
  if (in.password().empty() && !in.hashedpassword().empty()) return refuse(kHashedPassword);
  return change_of({action, in.name()}, in.password());
}

Request auth_request(const pb::AuthStatusRequest&) { return ShowAuth{}; }
Request auth_request(const pb::AuthEnableRequest&) {
  return ChangeAuth{{Action::kEnable, std::string(auth::kRoot)}};
}
Request auth_request(const pb::AuthDisableRequest&) { return ChangeAuth{{Action::kDisable}}; }
Request auth_request(const pb::AuthenticateRequest& in) { return LogIn{in.name(), in.password()}; }

Request auth_request(const pb::AuthUserListRequest&) { return ShowAuth{Subject::kUsers}; }
Request auth_request(const pb::AuthUserGetRequest& in) { return ShowAuth{Subject::kUser, in.name()}; }
Outcome<Request> auth_request(pb::AuthUserAddRequest in) {
  if (in.name().empty()) return refuse(refusals::kUserEmpty);
  if (in.options().no_password()) in.clear_password();
  return with_password(Action::kAddUser, in);
}
Outcome<Request> auth_request(const pb::AuthUserChangePasswordRequest& in) {
  return with_password(Action::kSetPassword, in);
}
Outcome<Request> auth_request(const pb::AuthUserDeleteRequest& in) {
  return change_of({Action::kRemoveUser, in.name()});
}
Outcome<Request> auth_request(const pb::AuthUserGrantRoleRequest& in) {
  if (in.role().empty()) return refuse(refusals::kRoleNotFound);
  return change_of({Action::kGrantRoles, in.user(), {in.role()}});
}
Outcome<Request> auth_request(const pb::AuthUserRevokeRoleRequest& in) {
  if (in.role().empty()) return refuse(refusals::kRoleNotGranted);
  return change_of({Action::kRevokeRoles, in.name(), {in.role()}});
}

Request auth_request(const pb::AuthRoleListRequest&) { return ShowAuth{Subject::kRoles}; }
Request auth_request(const pb::AuthRoleGetRequest& in) { return ShowAuth{Subject::kRole, in.role()}; }
Outcome<Request> auth_request(const pb::AuthRoleAddRequest& in) {
  if (in.name().empty()) return refuse(kRoleEmpty);
  return ChangeAuth{{Action::kAddRole, in.name()}};
}
Outcome<Request> auth_request(const pb::AuthRoleDeleteRequest& in) {
  return change_of({Action::kRemoveRole, in.role()});
}
Outcome<Request> auth_request(const pb::AuthRoleGrantPermissionRequest& in) {
  const Permission& wanted = in.perm();
  if (!in.has_perm() || !Permission::Type_IsValid(wanted.permtype())) return refuse(kPermissionNotGiven);
  const unsigned access = (wanted.permtype() == Permission::WRITE ? 0 : Right::kRead) |
                          (wanted.permtype() == Permission::READ ? 0 : Right::kWrite);
  const Right right = right_on(wanted.key(), wanted.range_end(), access);
  if (is_void(right)) return refuse(refusals::kInvalidAuthManagement);
  return change_of({Action::kSetRights, in.name(), {}, {right}});
}
Outcome<Request> auth_request(const pb::AuthRoleRevokePermissionRequest& in) {
  const Right right = right_on(in.key(), in.range_end(), Right::kAll);
  if (is_void(right)) return refuse(kPermissionNotGranted);
  return change_of({Action::kRevokeRights, in.role(), {}, {right}});
}

void write_auth(const Answer&, google::protobuf::Message&) {}
void write_auth(const Answer& answer, pb::AuthenticateResponse& out) {
  out.set_token(std::get<IssuedToken>(answer).text);
}
void write_auth(const Answer& answer, pb::AuthStatusResponse& out) {
  out.set_enabled(std::get<AuthView>(answer).mode != auth::Mode::kOff);
  out.set_authrevision(std::get<AuthView>(answer).revision);
}
void write_auth(const Answer& answer, pb::AuthUserListResponse& out) {
  for (const AuthView::User& user : std::get<AuthView>(answer).users) out.add_users(user.name);
}
void write_auth(const Answer& answer, pb::AuthUserGetResponse& out) {
  for (const AuthView::Role& role : std::get<AuthView>(answer).roles) out.add_roles(role.name);
}
void write_auth(const Answer& answer, pb::AuthRoleListResponse& out) {
  for (const AuthView::Role& role : std::get<AuthView>(answer).roles) out.add_roles(role.name);
}
/// Of a role's rights etcd knows those to read and write keys.
void write_auth(const Answer& answer, pb::AuthRoleGetResponse& out) {
  const std::string zero(1, '\0');
  for (const AuthView::Role& role : std::get<AuthView>(answer).roles) {
    for (const Right& right : role.rights) {
      const unsigned access = right.access & (Right::kRead | Right::kWrite);
      if (right.kind != Right::Kind::kKeys || access == 0) continue;
      Permission& one = *out.add_perm();
      one.set_permtype(access == Right::kRead    ? Permission::READ
                       : access == Right::kWrite ? Permission::WRITE
                                                 : Permission::READWRITE);
      one.set_key(right.begin.empty() && right.end.empty() && role.name != auth::kRoot ? zero : right.begin);
      if (right.end != right.begin + zero) one.set_range_end(right.end.empty() ? zero : right.end);
    }
  }
}

template <typename In, typename Out>
struct AuthTranslation {
  using EtcdRequest = In;
  using Answered = Out;

  static Outcome<Request> read(const In& in) { return auth_request(in); }
  static void write(const Answer& answer, const ProtocolContext& context, Out& out) {
    write_header(context, *out.mutable_header());
    write_auth(answer, out);
  }
  static Status refusal(const Error& error) {
    constexpr bool kEnables = std::is_same_v<In, pb::AuthEnableRequest>;
    if (kEnables && error.code == Errc::kUserNotFound) return kNoRootUser.status();
    if (kEnables && error.code == Errc::kNotGranted) return kNoRootRole.status();
    if (std::is_same_v<In, pb::AuthRoleRevokePermissionRequest> && error.code == Errc::kNotGranted)
      return kPermissionNotGranted.status();
    return status_of(error);
  }
};

template <typename In, typename Out>
Method auth_method(std::string_view name) {
  return translated<AuthTranslation<In, Out>>("etcdserverpb.Auth", name);
}

const Method kAuthMethods[] = {
    auth_method<pb::AuthStatusRequest, pb::AuthStatusResponse>("AuthStatus"),
    auth_method<pb::AuthEnableRequest, pb::AuthEnableResponse>("AuthEnable"),
    auth_method<pb::AuthDisableRequest, pb::AuthDisableResponse>("AuthDisable"),
    auth_method<pb::AuthenticateRequest, pb::AuthenticateResponse>("Authenticate"),
    auth_method<pb::AuthUserListRequest, pb::AuthUserListResponse>("UserList"),
    auth_method<pb::AuthUserAddRequest, pb::AuthUserAddResponse>("UserAdd"),
    auth_method<pb::AuthUserGetRequest, pb::AuthUserGetResponse>("UserGet"),
    auth_method<pb::AuthUserDeleteRequest, pb::AuthUserDeleteResponse>("UserDelete"),
    auth_method<pb::AuthUserChangePasswordRequest, pb::AuthUserChangePasswordResponse>("UserChangePassword"),
    auth_method<pb::AuthUserGrantRoleRequest, pb::AuthUserGrantRoleResponse>("UserGrantRole"),
    auth_method<pb::AuthUserRevokeRoleRequest, pb::AuthUserRevokeRoleResponse>("UserRevokeRole"),
    auth_method<pb::AuthRoleListRequest, pb::AuthRoleListResponse>("RoleList"),
    auth_method<pb::AuthRoleAddRequest, pb::AuthRoleAddResponse>("RoleAdd"),
    auth_method<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>("RoleGet"),
    auth_method<pb::AuthRoleDeleteRequest, pb::AuthRoleDeleteResponse>("RoleDelete"),
    auth_method<pb::AuthRoleGrantPermissionRequest, pb::AuthRoleGrantPermissionResponse>(
        "RoleGrantPermission"),
    auth_method<pb::AuthRoleRevokePermissionRequest, pb::AuthRoleRevokePermissionResponse>(
        "RoleRevokePermission"),
};

}  // namespace

Methods auth_methods() { return kAuthMethods; }

}  // namespace holdfast::rpc::etcd
