#include "node/freshness.h"

#include "tests/catch.h"

namespace holdfast::node {
namespace {

struct CurrentFollower {
  CurrentFollower() {
    contact.start(now);
    contact.leader_changed(MemberId(2), now);
    CHECK_FALSE(contact.freshness(now).has_caught_up);
    contact.caught_up(now);
  }
  /// Returns whether the member is behind afterwards.
  bool heartbeats(int count, milliseconds interval = milliseconds(100)) {
    for (; count > 0; --count) contact.heard(now += interval);
    return contact.freshness(now).is_behind;
  }

  Instant now;
  LeaderContact contact{MemberId(1), milliseconds(800)};
};

TEST_CASE_METHOD(CurrentFollower, "heartbeats and a new leader do not make a member current") {
  CHECK_FALSE(heartbeats(20));
  CHECK(heartbeats(1));
  contact.leader_changed(MemberId(3), now);
  CHECK(heartbeats(1));
  contact.caught_up(now);
  CHECK_FALSE(heartbeats(1));
  CHECK(contact.freshness(now).age == milliseconds(100));
}

TEST_CASE_METHOD(CurrentFollower, "a silent leader does not make a member behind") {
  now += std::chrono::seconds(10);
  CHECK_FALSE(heartbeats(0));
  CHECK(contact.freshness(now).leaderless == std::chrono::seconds(10));
  CHECK_FALSE(heartbeats(10));
  CHECK(heartbeats(2));
}

TEST_CASE_METHOD(CurrentFollower, "a link that keeps stalling does not hide that a member is behind") {
  CHECK(heartbeats(2, milliseconds(1500)));
}

}  // namespace
}  // namespace holdfast::node
