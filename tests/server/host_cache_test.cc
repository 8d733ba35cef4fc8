#include "server/host_cache.h"

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"

namespace holdfast::server {
namespace {

using HostAddresses = std::vector<rpc::dns::Address>;

/// The address that the fake resolver returns from its `number`th lookup.
HostAddresses result_of_lookup(int number) {
  return {rpc::dns::parse_address("10.0.0." + std::to_string(number)).value_or("")};
}

/// Replaces the system resolver, so that no query leaves the process. Lookups after the first
/// `fast_lookups` block until the fixture is destroyed.
struct FakeHostResolver {
  FakeHostResolver() {
    asio::use_service<InstanceResolver>(loop.io()).set_lookup(
        [shared = counts,
         released = release.get_future().share()](const std::string& host) -> Result<net::Addresses> {
          const int number = ++shared->lookups;
          if (number > shared->fast_lookups) released.wait();
          if (host == "unknown") return fail(Errc::kUnavailable, "no such host");
          return net::Addresses(2, asio::ip::make_address("10.0.0." + std::to_string(number)));
        });
  }

  HostAddresses look_up(HostCache& cache, const std::string& host) {
    HostAddresses result;
    cache.look_up(host, [&](HostAddresses addresses) {
      result = std::move(addresses);
      loop.stop();
    });
    loop.run();
    return result;
  }

  struct Counts {
    std::atomic<int> lookups = 0;
    std::atomic<int> fast_lookups = 100;
  };
  std::shared_ptr<Counts> counts = std::make_shared<Counts>();  // owners: this and the resolver's threads
  std::promise<void> release;
  net::EventLoop loop;
};

constexpr milliseconds kLongerThanTest{60'000};

TEST_CASE_METHOD(FakeHostResolver, "host lookups are shared and cached, and so are their failures") {
  HostCache cache(loop, {.ttl = kLongerThanTest, .wait = kLongerThanTest});
  HostAddresses first;
  cache.look_up("db", [&first](HostAddresses addresses) { first = std::move(addresses); });
  for (int round = 0; round < 2; ++round) {
    CHECK(look_up(cache, "db") == result_of_lookup(1));
    CHECK(look_up(cache, "unknown").empty());
  }
  CHECK(first == result_of_lookup(1));
  CHECK(counts->lookups == 2);
}

TEST_CASE_METHOD(FakeHostResolver, "an expired host is looked up again, and makes room for another") {
  HostCache cache(loop, {.ttl = milliseconds(0), .wait = kLongerThanTest, .hosts = 1});
  CHECK(look_up(cache, "db") == result_of_lookup(1));
  CHECK(look_up(cache, "db") == result_of_lookup(2));
  CHECK(look_up(cache, "web") == result_of_lookup(3));
}

TEST_CASE_METHOD(FakeHostResolver, "a slow host lookup yields the previous result") {
  HostCache cache(loop, {.ttl = milliseconds(0), .wait = milliseconds(3000)});
  counts->fast_lookups = 1;
  REQUIRE(look_up(cache, "db") == result_of_lookup(1));
  CHECK(look_up(cache, "db") == result_of_lookup(1));
  CHECK(look_up(cache, "web").empty());
}

TEST_CASE_METHOD(FakeHostResolver, "beyond the limits of the host cache, a query does not wait") {
  counts->fast_lookups = 0;
  for (HostCache::Limits limits : {HostCache::Limits{.hosts = 1}, HostCache::Limits{.waiters = 1}}) {
    HostCache cache(loop, limits);
    int finished = 0;
    cache.look_up("db", [&finished](const HostAddresses&) { ++finished; });
    CHECK(finished == 0);
    cache.look_up("web", [&finished](const HostAddresses&) { ++finished; });
    CHECK(finished == 1);
  }
}

TEST_CASE_METHOD(FakeHostResolver, "the hosts of instances do not share a resolver with the members") {
  const net::Resolver& of_instances = asio::use_service<InstanceResolver>(loop.io());
  CHECK(&of_instances != &asio::use_service<net::Resolver>(loop.io()));
}

}  // namespace
}  // namespace holdfast::server
