#include "rpc/protocols/etcd/api/auth.pb.h"
#include "rpc/protocols/etcd/api/health.pb.h"
#include "tests/rpc/etcd/asked.h"

/// Without users there is nothing to log in to.
namespace holdfast::test {

using etcd::Code;
using etcd::Status;

TEST_CASE("authentication is off, and clients with a password are told so") {
  Cluster cluster;
  Member& member = cluster.leader();
  const auto status =
      ask<pb::AuthStatusResponse>(member, "/etcdserverpb.Auth/AuthStatus", pb::AuthStatusRequest());
  CHECK_FALSE(status.enabled());
  CHECK(status.header().member_id() == member.id.value());
  pb::AuthenticateRequest login;
  login.set_name("root");
  CHECK(Asked<pb::AuthenticateResponse>(member, "/etcdserverpb.Auth/Authenticate", login).ended() ==
        Status{Code::kFailedPrecondition, "etcdserver: authentication is not enabled"});
}

TEST_CASE("a new cluster has no users and roles, and cannot enable authentication") {
  Cluster cluster;
  Member& member = cluster.leader();
  CHECK(ask<pb::AuthUserListResponse>(member, "/etcdserverpb.Auth/UserList", pb::AuthUserListRequest())
            .users()
            .empty());
  CHECK(Asked<pb::AuthUserGetResponse>(member, "/etcdserverpb.Auth/UserGet", pb::AuthUserGetRequest())
            .ended() == Status{Code::kFailedPrecondition, "etcdserver: user name not found"});
  CHECK(Asked<pb::AuthRoleGetResponse>(member, "/etcdserverpb.Auth/RoleGet", pb::AuthRoleGetRequest())
            .ended() == Status{Code::kFailedPrecondition, "etcdserver: role name not found"});
  CHECK(Asked<pb::AuthUserAddResponse>(member, "/etcdserverpb.Auth/UserAdd", pb::AuthUserAddRequest())
            .ended() == Status{Code::kInvalidArgument, "etcdserver: user name is empty"});
  CHECK(Asked<pb::AuthEnableResponse>(member, "/etcdserverpb.Auth/AuthEnable", pb::AuthEnableRequest())
            .ended() == Status{Code::kFailedPrecondition, "etcdserver: root user does not exist"});
}

TEST_CASE("the health check speaks for the whole server") {
  namespace health = ::grpc::health::v1;
  Cluster cluster;
  health::HealthCheckRequest request;
  const char* const path = "/grpc.health.v1.Health/Check";
  CHECK(ask<health::HealthCheckResponse>(cluster.leader(), path, request).status() ==
        health::HealthCheckResponse::SERVING);
  request.set_service("another");
  CHECK(Asked<health::HealthCheckResponse>(cluster.leader(), path, request).ended().code == Code::kNotFound);
}

}  // namespace holdfast::test
