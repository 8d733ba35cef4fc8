#include "rpc/accounts/busy_prefixes.h"

#include <cstdint>
#include <string>

#include "tests/catch.h"

namespace holdfast::rpc {
namespace {

struct SampledPrefixes {
  static BusyPrefixes::Key key(const std::string& name, std::uint64_t user) {
    return {UserId(user), "", Right::Kind::kKeys, name};
  }
  void request(const std::string& name, std::uint64_t user = 1) {
    if (prefixes.is_sampled()) prefixes.add(key(name, user));
  }
  std::uint64_t recent(const std::string& prefix, std::uint64_t user = 1) const {
    const auto found = prefixes.counts().find(key(prefix, user));
    return found == prefixes.counts().end() ? 0 : found->second.recent();
  }

  BusyPrefixes prefixes;
};

}  // namespace

TEST_CASE("the prefix of a name has at most two levels and 128 bytes") {
  CHECK(prefix_of_name("").empty());
  CHECK(prefix_of_name("web") == "web");
  CHECK(prefix_of_name("shop/color") == "shop/");
  CHECK(prefix_of_name("shop/carts/7/items") == "shop/carts/");
  CHECK(prefix_of_name("/registry/pods/default") == "/registry/pods/");
  CHECK(prefix_of_name("/web") == "/web");
  CHECK(prefix_of_name(std::string(200, 'a') + "/b") == std::string(128, 'a'));
}

TEST_CASE_METHOD(SampledPrefixes, "a few requests are counted exactly, by user and for two windows") {
  for (int i = 0; i < 100; ++i) request("shop/carts/" + std::to_string(i));
  for (int i = 0; i < 28; ++i) request("shop/carts/1", 2);
  CHECK(recent("shop/carts/") == 100);
  CHECK(recent("shop/carts/", 2) == 28);
  prefixes.start_window();
  request("shop/carts/1");
  CHECK(recent("shop/carts/") == 101);
  prefixes.start_window();
  CHECK(recent("shop/carts/") == 1);
  CHECK(prefixes.counts().size() == 1);
}

TEST_CASE_METHOD(SampledPrefixes, "the samples of a periodic pattern estimate each prefix within 10%") {
  for (int i = 0; i < 400'000; ++i) request(i % 4 == 0 ? "rare/k" : "busy/k");
  CHECK(recent("rare/") == Approx(100'000).epsilon(0.1));
  CHECK(recent("busy/") == Approx(300'000).epsilon(0.1));
}

TEST_CASE_METHOD(SampledPrefixes, "unique names neither fill the memory nor evict a busy prefix") {
  for (int i = 0; i < 400'000; ++i) request(i % 4 == 0 ? "busy/k" : std::to_string(i));
  CHECK(prefixes.counts().size() <= 1024);
  CHECK(recent("busy/") == Approx(100'000).epsilon(0.1));
}

}  // namespace holdfast::rpc
