#include "base/limits.h"
#include "net/capnp/compatibility.h"
#include "schema/method.h"
#include "tests/catch.h"
#include "tests/rpc/calls.h"

namespace holdfast::test {

namespace {

auto backup_request(schema::Holdfast::Client holdfast, bool serializable) {
  auto request = holdfast.clusterRequest().send().getCluster().backupRequest();
  request.setSerializable(serializable);
  return request;
}

auto read_request(schema::Cluster::File::Client file, std::uint64_t offset, std::uint32_t size) {
  auto request = file.readRequest();
  request.setOffset(offset);
  request.setSize(size);
  return request;
}

}  // namespace

TEST_CASE("a backup is read in pieces, and its file is removed when the client drops it") {
  Cluster cluster(3);
  Member& member = cluster.follower();
  {
    auto results = cluster.call(backup_request(cluster.connect(member), false));
    REQUIRE(error_of(results));
    auto made = results.getOutcome().getOk();
    const std::string whole = member.backups.files.at(member.backups.last);
    CHECK(made.getSize() == whole.size());
    CHECK(made.getRevision() == 7);
    CHECK(made.getMade() == 1'700'000'000);
    std::string read;
    for (std::uint64_t offset = 0; offset < made.getSize(); offset += 10) {
      read += string_of(cluster.call(read_request(made.getFile(), offset, 10)).getBytes());
    }
    CHECK(read == whole);
    CHECK(whole.ends_with(string_of(made.getDigest()) + "\n"));
  }
  CHECK(cluster.run_until([&] { return member.backups.files.empty(); }));
}

TEST_CASE("the file of a backup is removed when the client disconnects") {
  Cluster cluster;
  Member& member = cluster.leader();
  auto holdfast = cluster.connect(member);
  SECTION("while it is read") {
    auto results = cluster.call(backup_request(holdfast, false));
    REQUIRE(member.backups.files.size() == 1);
    cluster.close_connection(0);
    CHECK(cluster.run_until([&] { return member.backups.files.empty(); }));
  }
  SECTION("before it is made") {
    member.backups.hold = true;
    auto asked =
        backup_request(holdfast, false).send().ignoreResult().eagerlyEvaluate([](kj::Exception&&) {});
    REQUIRE(cluster.run_until([&] { return !member.backups.waiting.empty(); }));
    cluster.close_connection(0);
    cluster.run_for(milliseconds(20));
    member.backups.finish(std::move(member.backups.waiting.front()));
    CHECK(member.backups.last == 1);
    CHECK(cluster.run_until([&] { return member.backups.files.empty(); }));
  }
}

TEST_CASE("a pending read of a backup is cancelled when the client drops it or disconnects") {
  Cluster cluster;
  Member& member = cluster.leader();
  auto holdfast = cluster.connect(member);
  const bool uses_rpc_system = GENERATE(false, true);
  if (uses_rpc_system) holdfast = holdfast.hereRequest().send().getHoldfast();
  auto file = cluster.call(backup_request(holdfast, true)).getOutcome().getOk().getFile();
  member.backups.hold = true;
  auto read = read_request(kj::mv(file), 0, 10).send().ignoreResult();
  REQUIRE(cluster.run_until([&] { return !member.backups.waiting_reads.empty(); }));
  REQUIRE(member.backups.files.size() == 1);
  SECTION("the client drops the read") { read = nullptr; }
  SECTION("the client disconnects") { cluster.close_connection(0); }
  CHECK(cluster.run_until([&] { return member.backups.files.empty(); }));
}

TEST_CASE("a pending API call is cancelled when the client drops it") {
  /// The member holds this capability for as long as it holds the call's parameters.
  class Marker final : public schema::Handle::Server {};
  bool is_released = false;
  Cluster cluster;
  Member& member = cluster.leader();
  auto holdfast = cluster.connect(member);
  const bool uses_rpc_system = GENERATE(false, true);
  if (uses_rpc_system) holdfast = holdfast.hereRequest().send().getHoldfast();
  member.backups.hold = true;
  auto request =
      net::new_request(holdfast.clusterRequest().send().getCluster(), capnp::typeId<schema::Cluster>(),
                       schema::method_number<schema::Cluster>("backup"), nullptr);
  // The marker is in a field that the method does not have, and that the member therefore ignores.
  auto params = request.initAsAnyStruct(8, 8);
  params.as<schema::Cluster::BackupParams>().initCall().setTimeoutMs(60'000);
  params.getPointerSection()[7].setAs<schema::Handle>(
      kj::heap<Marker>().attach(kj::defer([&] { is_released = true; })));
  auto pending = request.send().ignoreResult();
  REQUIRE(cluster.run_until([&] { return !member.backups.waiting.empty(); }));
  cluster.run_for(milliseconds(20));
  REQUIRE_FALSE(is_released);
  pending = nullptr;
  CHECK(cluster.run_until([&] { return is_released; }));
}

TEST_CASE("without a quorum only a serializable backup is made") {
  Cluster cluster(3);
  Member& left = cluster.follower();
  auto holdfast = cluster.connect(left);
  for (auto& member : cluster.members) {
    if (member.get() != &left) member->kill();
  }
  auto request = backup_request(holdfast, false);
  request.initCall().setTimeoutMs(300);
  const auto refused = error_of(cluster.call(request));
  REQUIRE_FALSE(refused);
  CHECK(is_safe_to_retry(refused.error().code));
  CHECK(left.backups.last == 0);
  CHECK(error_of(cluster.call(backup_request(holdfast, true))));
}

TEST_CASE("a read of a backup is bounded in size") {
  Cluster cluster;
  auto results = cluster.call(backup_request(cluster.connect(cluster.leader()), false));
  auto file = results.getOutcome().getOk().getFile();
  const auto most = static_cast<std::uint32_t>(limits::kMaxReadPageBytes);
  CHECK(cluster.call(read_request(file, 0, most)).getBytes().size() > 0);
  CHECK_THROWS_AS(cluster.call(read_request(file, 0, most + 1)), kj::Exception);
}

}  // namespace holdfast::test
