#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "auth/auth_table.h"
#include "base/random.h"
#include "tests/catch.h"
#include "tests/growth.h"

namespace holdfast::auth {
namespace {

using Action = Change::Action;
constexpr Right::Kind kKeys = Right::Kind::kKeys;

std::string numbered(std::size_t number) { return std::to_string(1'000'000 + number); }

/// One user with `roles` roles of `permissions` ranges each. Consecutive ranges belong to different roles.
std::shared_ptr<AuthTable> interleaved(std::size_t roles, std::size_t permissions) {
  auto table = std::make_shared<AuthTable>();
  User user{"ana"};
  for (std::size_t role = 0; role < roles; ++role) {
    Rights rights;
    for (std::size_t range = role; range < roles * permissions; range += roles)
      rights.push_back({kKeys, Right::kRead, numbered(range), numbered(range + 1)});
    table->load(numbered(role), std::move(rights));
    user.roles.push_back(numbered(role));
  }
  table->load(UserId(1), std::move(user));
  return table;
}

TEST_CASE("checking a name hardly depends on the number of permissions") {
  const auto check = [](std::size_t permissions) {
    return [table = interleaved(25, permissions)] {
      int allowed = 0;
      for (int i = 0; i < 1000; ++i)
        allowed += table->allows(table->find(UserId(1))->roles, kKeys, Right::kRead, "z");
      REQUIRE(allowed == 0);
    };
  };
  CHECK(test::growth(check, 25) < test::kConstantGrowth);
}

TEST_CASE("a range that spans the permissions of many roles is checked in linear time") {
  const auto check = [](std::size_t roles) {
    return [table = interleaved(roles, 256), end = roles * 256] {
      const auto& names = table->find(UserId(1))->roles;
      REQUIRE(table->allows(names, kKeys, Right::kRead, numbered(0), numbered(end)));
      REQUIRE_FALSE(table->allows(names, kKeys, Right::kRead, numbered(0), numbered(end + 1)));
    };
  };
  CHECK(test::growth(check, 25) < test::kLinearGrowth);
}

TEST_CASE("finding who can grant a permission does not depend on the number of users") {
  const auto find = [](std::size_t users) {
    auto table = std::make_shared<AuthTable>();
    table->load("staff", {{kKeys, Right::kRead, "a", "b"}});
    table->load("owner", {{kKeys, Right::kAdminister, "a", "c"}});
    for (std::size_t id = 1; id <= users; ++id) table->load(UserId(id), User{numbered(id), "", {"staff"}});
    table->load(UserId(users + 1), User{"owner", "", {"owner"}});
    table->load(UserId(users + 2), User{"root", "", {"root"}});
    CHECK(table->permissions().administrators(kKeys, "x", "y", 3) == std::vector{UserId(users + 2)});
    return [table] {
      std::size_t found = 0;
      for (int i = 0; i < 1000; ++i) found += table->permissions().administrators(kKeys, "b", "c", 3).size();
      REQUIRE(found == 2000);
    };
  };
  CHECK(test::growth(find, 900) < test::kConstantGrowth);
}

TEST_CASE("issuing a token does not depend on the number of tokens") {
  const auto issue = [](std::size_t tokens) {
    auto table = std::make_shared<AuthTable>();
    for (std::size_t i = 0; i < tokens; ++i)
      table->load(numbered(i), AccessToken{UserId(1), {}, WallTime(9000)});
    return [table, tokens] {
      for (int i = 0; i < 200; ++i) {
        table->add_token("short", {UserId(1), {}, WallTime(1000)});
        table->forget_ended_tokens(WallTime(1000));
      }
      REQUIRE(table->tokens().size() == tokens);
    };
  };
  CHECK(test::growth(issue, 5000) < test::kConstantGrowth);
}

TEST_CASE("merged ranges contain exactly the names of their parts, and seeking skips the others") {
  Random random(1);
  const std::vector<std::string> names = {"", "a", "ab", "b", "c", "ca", "d", "e"};
  for (int round = 0; round < 2000; ++round) {
    std::vector<NameRanges::Range> parts(random.below(5));
    for (auto& part : parts) part = {names[random.below(names.size())], names[random.below(names.size())]};
    const NameRanges merged(parts);
    std::map<std::string, bool, std::less<>> expected;
    for (const std::string& name : names) {
      expected[name] = std::any_of(parts.begin(), parts.end(), [&name](const auto& part) {
        return part.begin <= name && (part.end.empty() || name < part.end);
      });
      REQUIRE(merged.contains(name) == expected[name]);
    }
    for (auto from = expected.cbegin(); from != expected.cend(); ++from) {
      const auto first = std::find_if(from, expected.cend(), [](const auto& entry) { return entry.second; });
      REQUIRE(merged.seek(expected, from) == first);
    }
  }
}

TEST_CASE("removing a role or a user updates who can grant permissions") {
  AuthTable table;
  const auto must = [&table](const Change& change) { REQUIRE(table.apply(change, {})); };
  const auto granters = [&table] { return table.permissions().administrators(kKeys, "a", "b", 3).size(); };
  must({Action::kAddRole, "owner"});
  must({Action::kGrantRights, "owner", {}, {{kKeys, Right::kAdminister, "a", "b"}}});
  for (const char* const user : {"ana", "bo"}) {
    must({Action::kAddUser, user});
    must({Action::kGrantRoles, user, {"owner"}});
  }
  CHECK(granters() == 2);
  must({Action::kRemoveUser, "ana"});
  CHECK(granters() == 1);
  must({Action::kRemoveRole, "owner"});
  CHECK(granters() == 0);
  CHECK(table.find(table.id_of("bo"))->roles.empty());
}

}  // namespace
}  // namespace holdfast::auth
