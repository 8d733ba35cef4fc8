#include "node/node.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node {
namespace {

using raft::DiskSpace;

/// A cluster of one that leads, with a lease.
struct Fixture : OneNode {
  Fixture() {
    node.start();
    OneNode::pass(node, std::chrono::seconds(4));
    REQUIRE(node.is_leader());
    lease = grant(std::chrono::minutes(10));
  }

  void space(DiskSpace left) { node.space_changed({left, 1 << 20, 64 << 20}); }
  state::Reply propose(state::Operation operation, state::Stamp stamp = {}) {
    std::optional<state::Reply> reply;
    node.propose(std::move(operation), stamp, std::chrono::seconds(2),
                 [&reply](state::Reply answer) { reply = std::move(answer); });
    settle();
    REQUIRE(reply);
    return *std::move(reply);
  }
  LeaseId grant(milliseconds ttl) {
    return std::get<state::LeaseGranted>(*propose(state::GrantLease{ttl})).lease;
  }
  state::Operation acquire(const std::string& name, LeaseId by) const {
    lock::Acquire wish;
    wish.lock = name;
    wish.lease = by;
    wish.queue = true;
    return wish;
  }
  state::Operation registration(const std::string& id) const {
    registry::Instance instance;
    instance.id = id;
    instance.address = "10.0.0.1";
    instance.port = 80;
    instance.lease = lease;
    return state::RegisterInstance{"web", std::move(instance)};
  }
  bool is_refused(const state::Operation& operation) {
    const state::Reply reply = propose(operation);
    return !reply && reply.error().code == Errc::kDiskFull;
  }

  Node node{options(), ports(), alone(), std::make_unique<state::Machine>()};
  LeaseId lease;
};

state::Operation put() { return config::Put{"/a", Blob("v"), {}, {}}; }
state::Operation remove() { return config::Delete{config::KeyRange::one("/a"), {}}; }

TEST_CASE_METHOD(Fixture, "low on space a leader refuses what would stay, and takes what ends by itself") {
  REQUIRE(propose(put()));
  REQUIRE(propose(registration("web-1")));
  space(DiskSpace::kLow);
  CHECK(is_refused(put()));
  CHECK(is_refused(registration("web-2")));
  CHECK(propose(registration("web-1")));  // in the place of the one that is there
  CHECK(propose(acquire("deploy", grant(milliseconds(5000)))));
  CHECK(propose(remove()));
  bool read = false;
  node.linearizable_read(std::chrono::seconds(1), [&](Result<void> ready) { read = ready.has_value(); });
  settle();
  CHECK(read);
  space(DiskSpace::kEnough);
  CHECK(propose(put()));
}

TEST_CASE_METHOD(Fixture, "with only the reserve left a leader takes what frees something") {
  REQUIRE(propose(put()));
  REQUIRE(propose(acquire("mine", lease)));
  space(DiskSpace::kReserve);
  CHECK(is_refused(put()));
  CHECK(is_refused(registration("web-1")));
  CHECK(is_refused(acquire("deploy", lease)));
  CHECK(propose(acquire("mine", lease)));  // a client that asks again for what it has
  CHECK(propose(remove()));
  CHECK(propose(state::RevokeLease{grant(milliseconds(5000))}));  // as a client's session begins and ends
}

TEST_CASE_METHOD(Fixture, "with only the reserve left a dead holder's lock passes on") {
  const LeaseId holder = grant(milliseconds(500));
  REQUIRE(propose(acquire("deploy", holder)));
  REQUIRE(propose(acquire("deploy", lease)));
  space(DiskSpace::kReserve);
  OneNode::pass(node, milliseconds(600));
  CHECK_FALSE(node.machine().leases().is_live(holder));
  const lock::Lock* lock = node.machine().locks().find("deploy");
  REQUIRE(lock);
  REQUIRE(lock->holders.size() == 1);
  CHECK(lock->holders.begin()->second.lease == lease);
}

TEST_CASE_METHOD(Fixture,
                 "with only the reserve left marks are taken, and an unmarked instance is critical") {
  auto wish = std::get<state::RegisterInstance>(registration("web-1"));
  wish.instance.check = {.kind = registry::Check::Kind::kTtl, .interval = milliseconds(500)};
  REQUIRE(propose(wish));
  const auto health = [this] { return node.machine().registry().find("web", "web-1")->health; };
  space(DiskSpace::kReserve);
  OneNode::pass(node, milliseconds(400));
  CHECK(propose(state::MarkInstance{"web", "web-1"}));
  OneNode::pass(node, milliseconds(490));
  CHECK(health() == registry::Health::kPassing);
  OneNode::pass(node, milliseconds(20));
  CHECK(health() == registry::Health::kCritical);
}

TEST_CASE_METHOD(Fixture, "without any space nothing is written, and what is due is made up for later") {
  const LeaseId short_one = grant(milliseconds(500));
  space(DiskSpace::kNone);
  CHECK(is_refused(put()));
  CHECK(is_refused(remove()));
  const std::size_t written = log.written.size();
  OneNode::pass(node, milliseconds(600));
  CHECK(log.written.size() == written);
  space(DiskSpace::kReserve);
  settle();
  CHECK_FALSE(node.machine().leases().is_live(short_one));
}

TEST_CASE_METHOD(Fixture, "a put whose outcome is known is answered with it, not refused") {
  const state::Stamp stamp{lease, 1, 1};
  const state::Reply first = propose(put(), stamp);
  REQUIRE(first);
  space(DiskSpace::kLow);
  CHECK(std::get<state::Done>(*propose(put(), stamp)).revision == std::get<state::Done>(*first).revision);
  CHECK(propose(put(), {lease, 2, 1}).error().code == Errc::kDiskFull);
}

TEST_CASE_METHOD(Fixture, "a refusal names the members whose disks are meant") {
  space(DiskSpace::kLow);
  CHECK_THAT(
      propose(put()).error().message,
      Catch::Contains("disk space is low on n1; new data is rejected until you free some space there"));
  space(DiskSpace::kNone);
  CHECK_THAT(propose(put()).error().message,
             Catch::Contains("the disk is full on n1; writes fail until you free some space there"));
}

}  // namespace
}  // namespace holdfast::node
