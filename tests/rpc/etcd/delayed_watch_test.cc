#include <chrono>
#include <cstdint>
#include <string>

#include "tests/rpc/etcd/watches.h"

namespace holdfast::test {
namespace {

/// Opens watches with the IDs from 1, and returns the ID of the first watch that is delayed.
std::int64_t watch_until_delayed(Member& member, Watches& watches) {
  rpc::WatchBudget& budget = member.server->protocols().watch_budget;
  budget.set_limit(64 * limits::kKiB);
  pb::WatchCreateRequest request = watch_request("key");
  while (true) {
    request.set_watch_id(request.watch_id() + 1);
    watches.create(request);
    REQUIRE(
        member.cluster.run_until([&] { return watches.unseen() > 0 || budget.rejections().value() > 0; }));
    if (watches.unseen() == 0) return request.watch_id();
    REQUIRE_FALSE(watches.next().canceled());
  }
}

}  // namespace

TEST_CASE("only the cancellation of an established watch overtakes a delayed etcd watch") {
  Cluster cluster;
  Watches watches(cluster.leader());
  const std::int64_t delayed = watch_until_delayed(cluster.leader(), watches);
  watches.cancel(delayed);
  watches.create(watch_request("b", "a"));
  watches.ask_progress();
  const auto next = [&] {
    const pb::WatchResponse response = watches.next();
    return std::to_string(response.watch_id()) + (response.created() ? " created" : "") +
           (response.canceled() ? " canceled" : "");
  };
  const Counter& rejections = cluster.leader().server->protocols().watch_budget.rejections();
  // Three requests and the first retry have tried to open the watch.
  REQUIRE(cluster.run_until([&] { return rejections.value() >= 4; }));
  CHECK(watches.unseen() == 0);
  watches.cancel(1);
  CHECK(next() == "1 canceled");
  CHECK(next() == std::to_string(delayed) + " created");
  CHECK(next() == std::to_string(delayed) + " canceled");
  CHECK(next() == "-1 created canceled");
}

TEST_CASE("an etcd stream with too many delayed watches ends as unavailable") {
  Cluster cluster;
  Watches watches(cluster.leader());
  watch_until_delayed(cluster.leader(), watches);
  for (int i = 0; i < 1024; ++i) watches.create(watch_request(std::string(limits::kKiB, 'k')));
  CHECK(watches.stream.ended().code == etcd::Code::kUnavailable);
  CHECK(watches.unseen() == 0);
}

TEST_CASE("an etcd stream is redirected only if it fits elsewhere, and less often each time it returns") {
  Cluster cluster(2);
  cluster.follower().server->protocols().watch_budget.set_limit(64 * limits::kKiB);
  Watches watches(cluster.leader());
  const auto capacity = static_cast<std::size_t>(watch_until_delayed(cluster.leader(), watches) - 1);
  rpc::ProtocolContext& context = cluster.leader().server->protocols();
  rpc::WatchRedirects& redirects = context.watch_redirects;
  const auto caller = context.admit({});
  REQUIRE(cluster.run_until([&] { return redirects.count_targets(*caller, 1) == 1; }));
  CHECK_FALSE(redirects.try_redirect(*caller, {}, capacity, std::chrono::hours(1)));
  for (const int pause : {1, 2, 4, 8}) {
    const rpc::WatchRedirects::History history = redirects.history_of(*caller);
    CHECK_FALSE(redirects.try_redirect(*caller, history, 1, std::chrono::seconds(pause - 1)));
    CHECK(redirects.try_redirect(*caller, history, 1, std::chrono::seconds(pause)));
  }
  CHECK(redirects.history_of(*caller).is_returning);
  for (int i = 0; i < 8; ++i) CHECK(redirects.take_owed_watch(*caller));
  CHECK_FALSE(redirects.take_owed_watch(*caller));
}

}  // namespace holdfast::test
