#include <algorithm>
#include <sstream>

#include "rpc/protocols/etcd/api/maintenance.pb.h"
#include "tests/rpc/etcd/asked.h"
#include "tls/sha256.h"

/// How members are, and what their operators do.
namespace holdfast::test {
namespace {

constexpr const char* kAlarm = "/etcdserverpb.Maintenance/Alarm";
constexpr const char* kHashKv = "/etcdserverpb.Maintenance/HashKV";
constexpr const char* kMoveLeader = "/etcdserverpb.Maintenance/MoveLeader";
constexpr const char* kSnapshot = "/etcdserverpb.Maintenance/Snapshot";
constexpr const char* kStatus = "/etcdserverpb.Maintenance/Status";

/// Returns: its revision.
std::int64_t put(Cluster& cluster, const std::string& key, const std::string& value) {
  std::optional<state::Reply> reply;
  config::Put put{key, Blob(value), {}, {}};
  cluster.leader().node->propose(std::move(put), {}, milliseconds(5000),
                                 [&](state::Reply said) { reply = std::move(said); });
  REQUIRE(cluster.run_until([&] { return reply.has_value(); }));
  if (!*reply) FAIL(reply->error().message);
  const std::uint64_t revision = std::get<state::Done>(**reply).revision.value();
  REQUIRE(cluster.run_until([&] {
    return std::all_of(cluster.members.begin(), cluster.members.end(), [&](const auto& member) {
      return member->node->machine().revision() >= Revision(revision);
    });
  }));
  return static_cast<std::int64_t>(revision);
}

pb::HashKVResponse hash_kv(Member& member, std::int64_t revision) {
  pb::HashKVRequest request;
  request.set_revision(revision);
  return ask<pb::HashKVResponse>(member, kHashKv, request);
}

pb::AlarmResponse alarms(Member& member, pb::AlarmType type = pb::NONE) {
  pb::AlarmRequest request;
  request.set_alarm(type);
  return ask<pb::AlarmResponse>(member, kAlarm, request);
}

TEST_CASE("a member says how it is, with a version of three plain numbers") {
  Cluster cluster(3);
  Member& member = cluster.follower();
  const auto status = ask<pb::StatusResponse>(member, kStatus, pb::StatusRequest());
  std::istringstream version(status.version());
  int major = 0, minor = 0, patch = 0;
  char dot = 0;
  version >> major >> dot >> minor >> dot >> patch;
  CHECK(version.eof());
  CHECK(major == 3);
  CHECK(minor == 6);
  CHECK(patch >= 13);  // from here on clients trust its progress notifications
  CHECK(status.dbsize() == 10);
  CHECK(status.dbsizeinuse() == 6);
  CHECK(status.leader() == cluster.leader().id.value());
  CHECK(status.raftterm() > 0);
  CHECK(status.raftindex() >= status.raftappliedindex());
  CHECK_FALSE(status.islearner());
  CHECK(status.errors().empty());
}

TEST_CASE("a member that knows no leader says so") {
  Cluster cluster(3);
  Member& left = cluster.follower();
  for (const auto& member : cluster.members) {
    if (member.get() != &left) member->kill();
  }
  REQUIRE(cluster.run_until([&] { return !left.node->leader(); }));
  const auto status = ask<pb::StatusResponse>(left, kStatus, pb::StatusRequest());
  CHECK(status.leader() == 0);
  REQUIRE(status.errors_size() > 0);
  CHECK(status.errors(0) == "etcdserver: no leader");
}

TEST_CASE("members have the same hash of the same revision, and another one of another") {
  Cluster cluster(3);
  const std::int64_t first = put(cluster, "a", "1");
  const std::int64_t second = put(cluster, "a", "2");
  const auto then = hash_kv(*cluster.members[0], first);
  const auto later = hash_kv(*cluster.members[0], 0);
  CHECK(then.hash_revision() == first);
  CHECK(then.compact_revision() == -1);
  CHECK(later.hash_revision() == second);
  CHECK(then.hash() != later.hash());
  for (const auto& member : cluster.members) {
    CHECK(hash_kv(*member, first).hash() == then.hash());
    CHECK(hash_kv(*member, second).hash() == later.hash());
    CHECK(ask<pb::HashResponse>(*member, "/etcdserverpb.Maintenance/Hash", pb::HashRequest()).hash() != 0);
  }
  pb::HashKVRequest future;
  future.set_revision(second + 1);
  CHECK(Asked<pb::HashKVResponse>(*cluster.members[0], kHashKv, future).ended() ==
        etcd::refusals::kFutureRevision.status());
}

TEST_CASE("alarms are what members say of themselves") {
  Cluster cluster(3);
  CHECK(alarms(cluster.leader()).alarms().empty());
  Member& full = cluster.follower();
  full.node->space_changed({raft::DiskSpace::kLow, 1 << 20, 64 << 20});
  const auto raised = alarms(cluster.leader());
  REQUIRE(raised.alarms_size() == 1);
  CHECK(raised.alarms(0).memberid() == full.id.value());
  CHECK(raised.alarms(0).alarm() == pb::NOSPACE);
  CHECK(alarms(cluster.leader(), pb::CORRUPT).alarms().empty());
  CHECK(ask<pb::StatusResponse>(full, kStatus, pb::StatusRequest()).errors_size() == 1);

  pb::AlarmRequest request;
  request.set_action(pb::AlarmRequest::DEACTIVATE);
  CHECK(ask<pb::AlarmResponse>(cluster.leader(), kAlarm, request).alarms().empty());
  CHECK(alarms(cluster.leader()).alarms_size() == 1);
  request.set_action(pb::AlarmRequest::ACTIVATE);
  CHECK(Asked<pb::AlarmResponse>(cluster.leader(), kAlarm, request).ended().code ==
        etcd::Code::kUnimplemented);
}

TEST_CASE("a snapshot is a backup that ends with the SHA-256 of all before") {
  Cluster cluster;
  Member& member = cluster.leader();
  member.backups.content = std::string(100'000, 'x');
  Asked<pb::SnapshotResponse> call(member, kSnapshot, pb::SnapshotRequest());
  CHECK(call.ended().is_ok());
  REQUIRE(call.answers.size() == 5);
  std::string content;
  for (const pb::SnapshotResponse& piece : call.answers) {
    CHECK(piece.blob().size() <= 32 << 10);
    content += piece.blob();
    const std::size_t left = content.size() < 100'000 ? 100'000 - content.size() : 0;
    CHECK(piece.remaining_bytes() == left);
  }
  tls::Sha256 digest;
  digest.add(member.backups.content);
  CHECK(content == member.backups.content + digest.finish());
  call.drop();
  CHECK(member.backups.files.empty());
}

TEST_CASE("a snapshot goes no faster than its caller, and its file goes when the caller does") {
  Cluster cluster;
  Member& member = cluster.leader();
  member.backups.content = std::string(100'000, 'x');
  Asked<pb::SnapshotResponse> slow(member, kSnapshot, pb::SnapshotRequest());
  slow.room = false;
  REQUIRE(cluster.run_until([&] { return !member.backups.files.empty(); }));
  cluster.run_for(milliseconds(20));
  CHECK(slow.answers.empty());
  slow.make_room();
  CHECK(slow.ended().is_ok());
  slow.drop();
  CHECK(member.backups.files.empty());

  member.backups.hold = true;
  Asked<pb::SnapshotResponse> gone(member, kSnapshot, pb::SnapshotRequest());
  REQUIRE(cluster.run_until([&] { return !member.backups.waiting.empty(); }));
  gone.drop();
  member.backups.finish(std::move(member.backups.waiting.front()));
  CHECK(member.backups.files.empty());
}

TEST_CASE("leadership is moved by the leader, to a voter, by its id") {
  Cluster cluster(3);
  Member& next = cluster.follower();
  pb::MoveLeaderRequest request;
  request.set_targetid(next.id.value());
  CHECK(Asked<pb::MoveLeaderResponse>(next, kMoveLeader, request).ended() ==
        etcd::refusals::kNotLeader.status());
  request.set_targetid(99);
  CHECK(Asked<pb::MoveLeaderResponse>(cluster.leader(), kMoveLeader, request).ended() ==
        etcd::refusals::kBadTransferee.status());
  request.set_targetid(next.id.value());
  ask<pb::MoveLeaderResponse>(cluster.leader(), kMoveLeader, request);
  CHECK(cluster.run_until([&] { return next.node->is_leader(); }));
}

TEST_CASE("a member is defragmented by a checkpoint, and none is downgraded") {
  Cluster cluster;
  put(cluster, "a", "1");
  ask<pb::DefragmentResponse>(cluster.leader(), "/etcdserverpb.Maintenance/Defragment",
                              pb::DefragmentRequest());
  CHECK(etcd::find_method("/etcdserverpb.Maintenance/Downgrade") == nullptr);
  CHECK(etcd::unknown_method("/etcdserverpb.Maintenance/Downgrade").code == etcd::Code::kUnimplemented);
}

}  // namespace
}  // namespace holdfast::test
