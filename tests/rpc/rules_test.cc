#include <memory>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// The rules of keys in the call layer, on simulated time.
namespace holdfast::rpc {
namespace {

using config::KeyRange;

const config::Rule kIntRule{config::Rule::Type::kInt};
const config::Rule kNoDeleteRule{.no_delete = true};

config::Put put_under(LeaseId lease, const std::string& value = "1") {
  return {"a/k", Blob(value), lease, {}};
}

}  // namespace

TEST_CASE_METHOD(Gates, "whoever administers a scope sets its rules, and its readers and writers see them") {
  const std::string root = log_in("root");
  const std::string ana = log_in();
  CHECK(ask(follower(), ana, state::SetRule{KeyRange::prefix("a/"), kIntRule}) == "permission_denied");
  change({{kAddRole, "owner"},
          {kGrantRights, "owner", {}, {*parse_right("administer", "keys:c/")}},
          {kGrantRoles, "ana", {"owner"}}});
  CHECK(ask(follower(), ana, state::SetRule{KeyRange::one("c/k"), kIntRule}) == "ok");
  for (const std::string prefix : {"", "a/", "b/"})
    REQUIRE(ask(follower(), root, state::SetRule{KeyRange::prefix(prefix), kIntRule}) == "ok");
  CHECK(ask(follower(), ana, state::RemoveRule{KeyRange::prefix("")}) == "permission_denied");

  const auto listed = [&](const std::string& token, const std::string& prefix) {
    std::string scopes;
    Page page{"", 1};
    do {
      const auto list = answer_to<RuleList>(follower(), token, ListRules{prefix, page});
      for (const state::SetRule& one : list.rules) scopes += config::text_of_keys(one.scope) + " ";
      page.cursor = list.page.value();
    } while (!page.cursor.empty());
    return scopes;
  };
  CHECK(listed(root, "") == "keys: keys:a/ keys:b/ key:c/k ");
  CHECK(listed(root, "b/x") == "keys: keys:b/ ");
  CHECK(listed(ana, "") == "keys: keys:a/ key:c/k ");
}

TEST_CASE_METHOD(Gates, "a write that arrives while its rule is being set waits for the rule") {
  const auto root = showing(leader(), log_in("root"));
  const auto ana = showing(leader(), log_in());
  const std::string value = GENERATE("1", "one");
  const auto set = start(leader(), root, state::SetRule{KeyRange::prefix("a/"), kIntRule});
  const auto put = begin(leader(), ana, put_under({}, value));
  pass(seconds(1));
  CHECK(set->verdict() == "ok");
  CHECK(put->verdict() == (value == "1" ? "ok" : "invalid_argument"));
}

TEST_CASE_METHOD(Gates, "a leased key under no-delete can go, unless an earlier write detaches its lease") {
  const std::string root = log_in("root");
  const LeaseId lease = lease_of(root);
  const DeleteRange remove{{KeyRange::one("a/k"), {}}};
  REQUIRE(ask(leader(), root, put_under(lease)) == "ok");
  REQUIRE(ask(leader(), root, state::SetRule{KeyRange::prefix("a/"), kNoDeleteRule}) == "ok");
  CHECK(ask(leader(), root, put_under(lease_of(root))) == "invalid_argument");
  CHECK(ask(leader(), root, put_under(lease)) == "ok");
  CHECK(ask(leader(), root, DeleteRange{{KeyRange::prefix("a"), {}}}) == "invalid_argument");
  SECTION("by a delete, which can be repeated") {
    CHECK(ask(leader(), root, remove) == "ok");
    CHECK(ask(leader(), root, remove) == "ok");
  }
  SECTION("with its lease") { CHECK(ask(leader(), root, state::RevokeLease{lease}) == "ok"); }
  SECTION("after a pending put") {
    const auto put = start(leader(), showing(leader(), root), put_under({}));
    const auto removal = begin(leader(), showing(leader(), root), remove);
    pass(seconds(1));
    CHECK(put->verdict() == "ok");
    CHECK(removal->verdict() == "invalid_argument");
    return;
  }
  CHECK(leader().node.machine().config().find("a/k") == nullptr);
}

}  // namespace holdfast::rpc
