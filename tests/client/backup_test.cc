#include <string>

#include "tests/catch.h"
#include "tests/client/manual_time.h"

using namespace holdfast::client;
using holdfast::fake::eventually;
using holdfast::fake::Fault;
using holdfast::fake::ManualTime;
using holdfast::fake::options_for;
using holdfast::fake::Service;
using holdfast::fake::World;
using Kind = holdfast::fake::Fault::Kind;
using namespace std::chrono_literals;

namespace {

/// A service with a backup of several pieces, the last of them no whole one.
struct Backups : ManualTime {
  Backups() : ManualTime(2) {
    for (int i = 0; i < 200'000; ++i) content += std::to_string(i);
    service.world([&](World& world) { world.backup = content; });
  }
  Client::TakeBackup append() {
    return [this](std::string_view bytes, const BackupInfo&) -> Result<void> {
      taken += bytes;
      return {};
    };
  }
  bool is_released() {
    return eventually([&] { return service.world([](World& world) { return world.backups; }) == 0; });
  }

  std::string content;
  std::string taken;
};

}  // namespace

TEST_CASE_METHOD(Backups, "a backup arrives whole and in order, and is then released") {
  Client& client = connect();
  const auto saved = client.backup(append());
  REQUIRE(saved);
  CHECK(saved->bytes == taken.size());
  CHECK(saved->made == 1'700'000'000);
  CHECK(taken.substr(0, content.size()) == content);
  CHECK(taken.substr(content.size()) == "digest " + saved->digest + "\n");
  CHECK(service.calls("file.read") > 4);
  CHECK(is_released());
}

TEST_CASE_METHOD(Backups, "a backup that does not match its digest is an error") {
  Client& client = connect();
  service.on_call("file.read", 2, [](World& world) { world.backup[300'000] ^= 1; });
  const auto saved = client.backup(append());
  REQUIRE_FALSE(saved);
  CHECK(saved.error().code == Errc::kInternal);
  CHECK(saved.error().message.find("digest") != std::string::npos);
  CHECK(is_released());
}

TEST_CASE_METHOD(Backups, "a backup whose connection breaks is unavailable, and is not started again") {
  Client& client = connect();
  service.fault("file.read", {Kind::kLoseCall});
  const auto saved = client.backup(append());
  REQUIRE_FALSE(saved);
  CHECK(saved.error().code == Errc::kUnavailable);
  CHECK(saved.error().message.find("was interrupted") != std::string::npos);
  CHECK(service.calls("cluster.backup") == 1);
  CHECK(is_released());
}

TEST_CASE_METHOD(Backups,
                 "a member that stops answering during a backup is given up after the call timeout") {
  auto options = options_for(service);
  options.call_timeout = 300ms;
  Client& client = connect(options);
  const auto saved = client.backup([&](std::string_view, const BackupInfo&) -> Result<void> {
    service.freeze_member(0);
    service.freeze_member(1);
    return {};
  });
  REQUIRE_FALSE(saved);
  CHECK(saved.error().code == Errc::kUnavailable);
}

TEST_CASE_METHOD(Backups, "the caller can end a backup with an error of its own") {
  Client& client = connect();
  const auto saved = client.backup([](std::string_view, const BackupInfo&) -> Result<void> {
    return tl::unexpected(Error{Errc::kLimitExceeded, "the disk is full"});
  });
  REQUIRE_FALSE(saved);
  CHECK(saved.error().code == Errc::kLimitExceeded);
  CHECK(is_released());
}

TEST_CASE_METHOD(Backups, "a backup that could not be started is retried") {
  Client& client = connect();
  service.fault("cluster.backup", {Kind::kRefuse, holdfast::Errc::kNotLeader});
  service.fault("cluster.backup", {Kind::kLoseCall});
  CHECK(client.backup(append()));
  CHECK(service.calls("cluster.backup") == 3);
}

TEST_CASE("compacting returns the first revision, also when its answer was lost") {
  Service service;
  Client client(options_for(service, 30s));
  for (int i = 0; i < 5; ++i) REQUIRE(client.put("/a", std::to_string(i)));
  CHECK(client.compact(3) == 3);
  CHECK(client.compact(2) == 3);
  const auto newest = service.world([](World& world) { return world.revision; });
  service.fault("config.compact", {Kind::kLoseAnswer});
  CHECK(client.compact() == newest + 1);
  CHECK(service.calls("config.compact") == 4);
  const auto watch = client.watch("/a", {.from_revision = 1});
  REQUIRE_FALSE(watch);
  CHECK(watch.error().code == Errc::kCompacted);
  CHECK(watch.error().revision == newest + 1);
}
