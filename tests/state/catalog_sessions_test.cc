#include <string>
#include <vector>

#include "base/limits.h"
#include "tests/catch.h"
#include "tests/state/catalog_cluster.h"

namespace holdfast::state {
namespace {

using registry::Health;
using std::chrono::seconds;
using Cause = KeysEdited::Cause;
using Failures = std::vector<KeysEdited::Failure>;

struct HeldKeys : CatalogCluster {
  Failures try_lock(const std::string& key, LeaseId session, const Blob& value = Blob("v")) {
    return edit_keys({{KeyEdit::Verb::kLock, key, value, 7, {}, session}}).failures;
  }
  void hold(const std::string& key, LeaseId session, const Blob& value = Blob("v")) {
    REQUIRE(try_lock(key, session, value).empty());
  }
};

}  // namespace

TEST_CASE_METHOD(HeldKeys, "a session is a lease with a record, and takes a revision") {
  const Revision before = machine.revision();
  const LeaseId session = open_session({.name = "leader", .ttl = "10s", .node_checks = {"serfHealth"}});
  CHECK(machine.leases().find(session)->ttl == seconds(20));
  CHECK(table().session(session)->created == before.next());
  CHECK(table().index(catalog::Topic::kSessions) == before.next());
  CHECK(table().node("n1")->address == "10.0.0.1");
  check_checkpoint();
  apply(EndLeases{{session}});
  CHECK_FALSE(table().session(session));
  CHECK(machine.leases().all().empty());
  CHECK(table().index(catalog::Topic::kSessions) == before.next().next());
}

TEST_CASE_METHOD(HeldKeys, "a session needs its node, and checks that exist and are not critical") {
  commit(web("a", {check_for("a")}));
  commit(catalog::ReportTtl{{"n1", "service:a"}, Health::kCritical});
  commit(catalog::Register{{.name = "direct", .address = "10.7.7.7", .is_permanent = true}});
  const std::vector<CreateSession> invalid = {
      {{.node = "n2"}, seconds(20)},
      {{.node = "n2", .node_checks = {"missing"}}, seconds(20), "10.0.0.2"},
      {{.node = "n1", .service_checks = {"service:a"}}, seconds(20)},
      {{.node = "direct", .node_checks = {"serfHealth"}}, seconds(20)}};
  for (const CreateSession& create : invalid) CHECK(code_of(apply(create)) == Errc::kInstanceNotFound);
  CHECK(machine.leases().all().empty());
  CHECK_FALSE(table().node("n2"));
  CHECK(apply(CreateSession{{.node = "direct"}, seconds(20)}).reply);
}

TEST_CASE_METHOD(HeldKeys, "a session ends in the revision in which its check fails or is removed") {
  commit(web("a", {check_for("a")}));
  const LeaseId session = open_session({.service_checks = {"service:a"}});
  const LeaseId other = open_session({.node = "n2"});
  hold("k", session);
  commit(catalog::ReportTtl{{"n1", "service:a"}, Health::kWarning});
  commit(catalog::Maintain{agent(), "a", true});
  REQUIRE(machine.leases().is_live(session));

  const Revision before = machine.revision();
  SECTION("a report") { commit(catalog::ReportTtl{{"n1", "service:a"}, Health::kCritical}); }
  SECTION("the TTL expires") { pass(seconds(10)); }
  SECTION("the check is removed") { commit(catalog::Deregister{"n1", "", "service:a"}); }
  SECTION("the service is removed") { commit(catalog::Deregister{"n1", "a"}); }
  SECTION("the node is removed") { commit(catalog::Deregister{"n1"}); }
  CHECK(machine.revision() == before.next());
  CHECK(machine.leases().find(session) == nullptr);
  CHECK_FALSE(table().session(session));
  CHECK(machine.config().find("k")->mod_revision() == before.next());
  CHECK_FALSE(machine.config().find("k")->extras().holder);
  CHECK(machine.leases().is_live(other));
  check_checkpoint();
}

TEST_CASE_METHOD(HeldKeys, "removing a node ends its sessions, also those without checks") {
  const LeaseId session = open_session();
  commit(catalog::Deregister{"n1"});
  CHECK(machine.leases().find(session) == nullptr);
  CHECK(table().memory_bytes() == 0);
}

TEST_CASE_METHOD(HeldKeys, "the end of a session releases or deletes all of its keys at one revision") {
  const bool deletes_keys = GENERATE(false, true);
  const LeaseId session = open_session({.deletes_keys = deletes_keys});
  for (const char* key : {"a", "b", "leased"}) hold(key, session);
  put("leased", "v", session);
  const Applied applied = apply(RevokeLease{session});
  std::size_t changed_keys = 0;
  for (const config::Change& change : applied.events.keys) {
    ++changed_keys;
    CHECK(change.revision() == machine.revision());
    CHECK(change.is_put() == (!deletes_keys && change.key() != "leased"));
    if (!change.is_put()) continue;
    CHECK(change.value() == "v");
    CHECK(change.extras() == config::KeyValue::Extras{7, 1, {}});
  }
  CHECK(changed_keys == 3);
  CHECK(try_lock("a", open_session()).empty());
}

TEST_CASE_METHOD(HeldKeys, "a lock delay of at most a minute follows the end of a session") {
  const seconds delay = GENERATE(seconds(15), seconds(3600));
  const LeaseId session = open_session({.deletes_keys = GENERATE(false, true), .lock_delay = delay});
  const LeaseId next = open_session();
  hold("k", session);
  now += seconds(5);
  apply(EndLeases{{session}});
  check_checkpoint();
  CHECK(disk.rows_of("lock_delays") == 1);

  now += std::min(delay, seconds(60)) - milliseconds(1);
  CHECK(edit_keys({{KeyEdit::Verb::kSet, "k"}, {KeyEdit::Verb::kDelete, "k"}}).failures.empty());
  CHECK(try_lock("k", next) == Failures{{0, Cause::kLockDelay}});
  CHECK(try_lock("other", next).empty());
  now += milliseconds(1);
  CHECK(try_lock("k", next).empty());
  check_checkpoint();
  CHECK(disk.rows_of("lock_delays") == 0);
}

TEST_CASE_METHOD(HeldKeys, "a session with more data than one command may release ends in several commands") {
  const LeaseId session = open_session();
  const LeaseId next = open_session({.node = "n2"});
  const Blob value(std::string(limits::kMiB, 'v'));
  for (int i = 10; i < 76; ++i) hold("k" + std::to_string(i), session, value);
  SECTION("it is revoked") { apply(RevokeLease{session}); }
  SECTION("its node is removed") { commit(catalog::Deregister{"n1"}); }
  REQUIRE(machine.config().held_by(session) != nullptr);
  CHECK(machine.config().held_by(session)->size() == 2);
  CHECK(machine.leases().ending() == std::vector{session});
  CHECK(try_lock("k10", next).empty());
  CHECK(try_lock("k75", next) == Failures{{0, Cause::kHeld}});
  CHECK(try_lock("k75", session) == Failures{{0, Cause::kInvalidSession}});
  CHECK(edit_keys({{KeyEdit::Verb::kCheckSession, "k75", {}, 0, {}, session}}).failures ==
        Failures{{0, Cause::kNotHolder}});

  apply(EndLeases{{session}});
  CHECK(machine.leases().find(session) == nullptr);
  CHECK_FALSE(table().session(session));
  CHECK_FALSE(table().node("n1"));
  CHECK(try_lock("k75", next).empty());
}

}  // namespace holdfast::state
