// Which requests the library sends to a member or a cluster that is too old.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/served_level.h"
#include "holdfast/resolver.h"
#include "tests/catch.h"
#include "tests/client/manual_time.h"

namespace holdfast::fake {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t kUnservedLevel = kOldestServedLevel - 1;

/// Returns: the message of a kNotEnabled error, or an empty string for any other result.
template <typename T>
std::string not_enabled_message(const client::Result<T>& result) {
  return !result && result.error().code == client::Errc::kNotEnabled ? result.error().message : "";
}

/// The oldest releases do not report a level.
struct OldMember : ManualTime {
  OldMember() {
    const std::uint16_t level = GENERATE(std::uint16_t{0}, std::uint16_t{kUnservedLevel});
    service.world([level](World& world) { world.feature_level = world.max_feature_level = level; });
  }
};

TEST_CASE_METHOD(OldMember, "a request to a member before 0.8.0 fails immediately, and is not sent") {
  const milliseconds session_ttl = GENERATE(milliseconds(0), milliseconds(30s));
  client::Client& sdk = connect(options_for(service, session_ttl));
  const auto names_member =
      Catch::Contains("the member at " + service.endpoints().front() + " runs a version before 0.8.0");
  CHECK_THAT(not_enabled_message(sdk.get("a")), names_member);
  CHECK_THAT(not_enabled_message(sdk.put("a", "1")), names_member);
  CHECK_THAT(not_enabled_message(sdk.watch("a")), names_member);
  CHECK_THAT(not_enabled_message(sdk.follow("a/")), names_member);
  CHECK_THAT(not_enabled_message(sdk.lock("a")), names_member);
  CHECK_THAT(not_enabled_message(sdk.register_instance("web", {.id = "1"})), names_member);
  CHECK_THAT(not_enabled_message(client::Resolver::open(sdk, "web")), names_member);
  for (const char* method : {"config.get", "config.put", "config.watch", "leases.grant", "registry.watch"})
    CHECK(service.calls(method) == 0);
}

TEST_CASE_METHOD(OldMember, "the calls that operators need before an upgrade work with every release") {
  client::Options options = options_for(service, 30s);
  options.credentials.user = "root";
  options.credentials.password = "sesame";
  client::Client& sdk = connect(options);
  CHECK(sdk.status());
  CHECK(service.calls("auth.logIn") == 1);
  CHECK(sdk.health().value().at(0).healthy);
  CHECK(sdk.backup([](std::string_view, const client::BackupInfo&) { return client::Result<void>(); }));
  CHECK(sdk.members());
  CHECK(sdk.remove_member("n2"));
  CHECK(sdk.resize(1));
  CHECK(sdk.log_out());
}

TEST_CASE_METHOD(ManualTime, "a claim and its renewals are not sent to a member that has become too old") {
  client::Client& sdk = connect();
  const client::Lock held = sdk.lock("a", {.ttl = 3s}).value();
  REQUIRE(sdk.lock("b").value().release());  // leaves a spare lease, so the next request needs no grant
  service.world([](World& world) { world.max_feature_level = kUnservedLevel; });
  service.break_connections();
  clock.advance(3s);
  CHECK_FALSE(held.is_safe());
  CHECK_THAT(not_enabled_message(sdk.lock("b")), Catch::Contains("before 0.8.0"));
  CHECK(service.calls("leases.keepAlive") == 0);
  CHECK(service.calls("locks.acquire") == 2);
}

TEST_CASE_METHOD(ManualTime, "a cluster's low feature level fails a lease grant, but not the connection") {
  service.world([](World& world) { world.feature_level = kUnservedLevel; });
  client::Client& sdk = connect();
  CHECK(sdk.feature_level().value() == kUnservedLevel);
  const auto names_option = Catch::Contains("without --hold-feature-level");
  CHECK_THAT(not_enabled_message(sdk.grant_lease(1h)), names_option);
  CHECK_THAT(not_enabled_message(sdk.lock("a")), names_option);
  CHECK(service.calls("locks.acquire") == 0);
  CHECK(service.world([](World& world) { return world.leases.empty(); }));

  service.world([](World& world) { world.feature_level = kOldestServedLevel; });
  CHECK(sdk.lock("a"));
}

}  // namespace
}  // namespace holdfast::fake
