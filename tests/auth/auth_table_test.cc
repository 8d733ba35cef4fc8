#include "auth/auth_table.h"

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "tests/catch.h"

namespace holdfast::auth {
namespace {

using enum Change::Action;
using Kind = Right::Kind;

Right right(std::string_view access, std::string_view scope) { return parse_right(access, scope).value(); }

struct Table : AuthTable {
  /// Returns: "done", or the name of the error.
  std::string change(const Change& wanted, const std::string& by = "") {
    const std::string before = text();
    const Result<void> done = apply(wanted, id_of(by));
    if (done) return "done";
    CHECK(text() == before);
    return std::string(name_of(done.error().code));
  }
  void must(const std::vector<Change>& changes) {
    for (const Change& one : changes) REQUIRE(change(one) == "done");
  }
  void enable() { must({{kAddUser, "root", {}, {}, "hash"}, {kGrantRoles, "root", {"root"}}, {kEnable}}); }
  bool may(const std::string& user, const Right& wanted) const {
    return allows(find(id_of(user))->roles, wanted.kind, wanted.access, wanted.begin, wanted.end);
  }

  std::string text() const {
    std::string all = std::to_string(revision()) + " " + std::to_string(static_cast<int>(mode()));
    for (const auto& [id, user] : users()) {
      all += "\n" + std::to_string(id_of(user.name).value()) + user.name + " " + user.password_hash;
      for (const std::string& role : user.roles) all += " " + role;
      for (const std::string& name : user.names)
        all += " " + name + std::to_string(holder_of({}, {name}).value());
    }
    for (const auto& [name, rights] : roles()) {
      all += "\n" + name;
      for (const Right& one : rights) all += " " + right_text(one);
    }
    for (const auto& [hash, token] : tokens()) all += "\n" + hash;
    return all;
  }
};

/// Ranges begin and end at the letters a to h, or are open: a few names stand for all.
class RightsModel {
 public:
  static Right any_right(Random& random) {
    const auto letter = [](std::uint64_t number) { return std::string(1, static_cast<char>('a' + number)); };
    const std::uint64_t begin = random.below(7);
    return {static_cast<Kind>(random.below(2)), static_cast<unsigned>(random.between(1, Right::kAll)),
            random.chance(10) ? "" : letter(begin),
            random.chance(10) ? "" : letter(random.between(begin + 1, 7))};
  }

  /// Returns: whether it is taken.
  bool change(Change::Action action, const std::string& role, const Right& one) {
    unsigned& access = granted_[{role, one.kind, one.begin, one.end}];
    if (action == kRevokeRights && (access & one.access) == 0) return false;
    access = action == kGrantRights ? access | one.access
             : action == kSetRights ? one.access
                                    : access & ~one.access;
    return true;
  }
  void clear(const std::string& role) {
    std::erase_if(granted_, [&](const auto& one) { return std::get<0>(one.first) == role; });
  }
  bool allows(const std::vector<std::string>& roles, const Right& wanted) const {
    for (const std::string name : {"0", "a", "b", "c", "d", "e", "f", "g", "h"}) {
      if (has(wanted.begin, wanted.end, name) && (wanted.access & ~access_to(roles, wanted.kind, name)) != 0)
        return false;
    }
    return true;
  }

 private:
  static bool has(const std::string& begin, const std::string& end, const std::string& name) {
    return begin <= name && (end.empty() || name < end);
  }
  unsigned access_to(const std::vector<std::string>& roles, Kind wanted, const std::string& name) const {
    unsigned all = 0;
    for (const auto& [key, access] : granted_) {
      const auto& [role, kind, begin, end] = key;
      if (kind == wanted && has(begin, end, name) && std::count(roles.begin(), roles.end(), role) != 0)
        all |= access;
    }
    return all;
  }

  std::map<std::tuple<std::string, Kind, std::string, std::string>, unsigned> granted_;
};

}  // namespace

TEST_CASE("roles allow what a model of single names allows, whatever was granted and revoked") {
  std::map<bool, int> verdicts;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    INFO("seed " << seed);
    Random random(seed);
    Table table;
    RightsModel model;
    table.must({{kAddRole, "0"}, {kAddRole, "1"}, {kAddRole, "2"}});
    const auto any_role = [&] { return std::to_string(random.below(3)); };
    for (int step = 0; step < 100; ++step) {
      const std::string role = any_role();
      const auto action = random.chance(40) ? kRevokeRights : random.chance(50) ? kSetRights : kGrantRights;
      const Rights& has = table.roles().at(role);
      Right one = RightsModel::any_right(random);
      if (!has.empty() && random.chance(50)) {
        const unsigned access = one.access;
        one = has[random.below(has.size())];
        one.access = access;
      }
      REQUIRE(table.change({action, role, {}, {one}}) ==
              (model.change(action, role, one) ? "done" : "not_granted"));
      if (random.chance(3)) {
        table.must({{kRemoveRole, role}, {kAddRole, role}});
        model.clear(role);
      }
      for (int question = 0; question < 5; ++question) {
        const std::vector<std::string> roles = {any_role(), any_role()};
        const Right wanted = RightsModel::any_right(random);
        const bool allowed = table.allows(roles, wanted.kind, wanted.access, wanted.begin, wanted.end);
        INFO(right_text(wanted) << " by " << roles[0] << " and " << roles[1] << " in " << table.text());
        REQUIRE(allowed == model.allows(roles, wanted));
        ++verdicts[allowed];
      }
    }
  }
  CHECK(verdicts[true] > 1000);
  CHECK(verdicts[false] > 1000);
}

TEST_CASE_METHOD(Table, "a right on one key covers no longer one, and one from the zero byte on covers all") {
  const Right from_zero{Kind::kKeys, Right::kWrite, std::string(1, '\0'), ""};
  must({{kAddUser, "ana"},
        {kAddRole, "r"},
        {kGrantRoles, "ana", {"r"}},
        {kGrantRights, "r", {}, {right("read", "key:a"), from_zero}}});
  CHECK(may("ana", right("read", "key:a")));
  CHECK_FALSE(may("ana", right("read", "key:ab")));
  CHECK_FALSE(may("ana", right("read", "keys:a")));
  CHECK(may("ana", right("write", "keys:")));
  CHECK_FALSE(may("ana", right("write", "cluster")));
}

TEST_CASE_METHOD(Table, "the role root may do everything, and the user root only what its roles may") {
  must({{kAddUser, "root"}, {kAddUser, "ana"}, {kGrantRoles, "ana", {"root"}}});
  for (const char* scope : {"keys:", "services:", "locks:", "cluster"}) {
    CHECK(may("ana", right("read,write,administer", scope)));
    CHECK_FALSE(may("root", right("read", scope)));
  }
}

TEST_CASE_METHOD(Table, "a change that names what is missing, or adds what is there, is refused as a whole") {
  must({{kAddUser, "ana"}, {kAddRole, "r"}, {kGrantRights, "r", {}, {right("read", "keys:a")}}});
  CHECK(change({kAddUser, "ana"}) == "user_exists");
  CHECK(change({kAddRole, "r"}) == "role_exists");
  CHECK(change({kSetPassword, "bob"}) == "user_not_found");
  CHECK(change({kRemoveRole, "s"}) == "role_not_found");
  CHECK(change({kGrantRoles, "ana", {"r", "s"}}) == "role_not_found");
  CHECK(change({kRevokeRoles, "ana", {"r"}}) == "not_granted");
  CHECK(change({kRevokeRights, "r", {}, {right("read", "keys:a"), right("read", "keys:b")}}) ==
        "not_granted");
}

TEST_CASE_METHOD(Table, "a new user or role of an old name inherits nothing") {
  must({{kAddUser, "ana"}, {kAddRole, "r"}, {kGrantRoles, "ana", {"r"}}, {kAddNames, "ana", {"dns:a"}}});
  const UserId first = id_of("ana");
  add_token("token", {first});
  must({{kRemoveRole, "r"}, {kAddRole, "r"}});
  CHECK(find(first)->roles.empty());
  must({{kRemoveUser, "ana"}, {kAddUser, "ana"}});
  CHECK(id_of("ana") != first);
  CHECK(find(first) == nullptr);
  CHECK(tokens().empty());
  CHECK_FALSE(holder_of({}, {"dns:a"}));
}

TEST_CASE_METHOD(Table,
                 "a certificate stands for the user of its common name, else for one who lists a name") {
  must({{kAddUser, "ana"}, {kAddUser, "bob"}, {kAddNames, "bob", {"dns:b", "uri:spiffe://b"}}});
  CHECK(holder_of("ana", {"dns:b"}) == id_of("ana"));
  CHECK(holder_of("eve", {"dns:e", "uri:spiffe://b"}) == id_of("bob"));
  CHECK_FALSE(holder_of("dns:b", {"ana"}));
  CHECK(change({kAddNames, "ana", {"dns:b"}}) == "user_exists");
  must({{kRemoveNames, "bob", {"dns:b"}}, {kAddNames, "ana", {"dns:b"}}});
  CHECK(holder_of({}, {"dns:b"}) == id_of("ana"));
}

TEST_CASE_METHOD(Table, "authentication is enabled only if an administrator has a way in") {
  const auto action = GENERATE(kEnable, kWarn);
  CHECK(change({action}) == "would_lock_out");
  must({{kAddUser, "bob", {}, {}, "hash"}, {kAddUser, "ana"}, {kGrantRoles, "ana", {"root"}}});
  CHECK(change({action}, "bob") == "would_lock_out");
  CHECK(change({action, "root"}) == "user_not_found");
  CHECK(change({action, "bob"}) == "not_granted");
  CHECK(change({action}, "ana") == "done");  // who has come by a certificate
  CHECK(mode() == (action == kEnable ? Mode::kOn : Mode::kWarn));
}

TEST_CASE_METHOD(Table, "the last administrator keeps a way in while authentication is enabled") {
  const Right administer = right("administer", "cluster");
  must({{kAddUser, "ana", {}, {}, "hash"},
        {kAddRole, "ops"},
        {kGrantRights, "ops", {}, {administer}},
        {kGrantRoles, "ana", {"ops"}},
        {kEnable}});
  add_token("token", {id_of("ana")});
  const Change last = GENERATE_COPY(Change{kRemoveUser, "ana"}, Change{kSetPassword, "ana"},
                                    Change{kRevokeRoles, "ana", {"ops"}}, Change{kRemoveRole, "ops"},
                                    Change{kRevokeRights, "ops", {}, {administer}},
                                    Change{kSetRights, "ops", {}, {right("read", "cluster")}});
  CHECK(change(last, "ana") == "would_lock_out");
  must({{kAddUser, "bob", {}, {}, "hash"}, {kGrantRoles, "bob", {"root"}}});
  CHECK(change(last, "ana") == "done");
}

TEST_CASE_METHOD(Table, "an administrator who has only a JWT cannot remove the last password") {
  enable();
  REQUIRE(set_issuer("prod", {}, WallTime(0), WallTime(0)));
  must(
      {{kAddUser, "ana"}, {kGrantRoles, "ana", {"root"}}, {kAddNames, "ana", {subject_name("prod", "ana")}}});
  CHECK(change({kSetPassword, "root"}, "ana") == "would_lock_out");
  must({{kAddNames, "ana", {"cn:ana"}}});
  CHECK(change({kSetPassword, "root"}, "ana") == "done");
  CHECK(change({kRemoveNames, "ana", {"cn:ana"}}, "ana") == "would_lock_out");
}

TEST_CASE_METHOD(Table, "the user root keeps its role until authentication is disabled") {
  enable();
  must({{kAddUser, "ana", {}, {}, "hash"}, {kGrantRoles, "ana", {"root"}}, {kAddRole, "root"}});
  const Change loss = GENERATE(Change{kRemoveUser, "root"}, Change{kRevokeRoles, "root", {"root"}},
                               Change{kRemoveRole, "root"});
  CHECK(change(loss) == "would_lock_out");
  must({{kDisable}, loss});
}

TEST_CASE_METHOD(Table, "a token ends with its user's password, its lease or its time, and no other does") {
  enable();
  must({{kAddUser, "ana"}});
  add_token("login", {id_of("ana"), LeaseId(5)});
  add_token("issued", {id_of("ana"), {}, WallTime(100)});
  add_token("other", {id_of("root"), {}, WallTime(200)});
  std::set<std::string> expected = {"other"};
  SECTION("a new password") { must({{kSetPassword, "ana", {}, {}, "new"}}); }
  SECTION("all are ended") { must({{kEndTokens, "ana"}}); }
  SECTION("the lease ends") {
    end_lease(LeaseId(5));
    expected.insert("issued");
  }
  SECTION("authentication is disabled") {
    must({{kDisable}});
    expected.insert("issued");
  }
  SECTION("time passes") {
    forget_ended_tokens(WallTime(100));
    expected.insert("login");
  }
  SECTION("roles and names change") {
    must({{kGrantRoles, "ana", {"root"}}, {kRevokeRoles, "ana", {"root"}}, {kAddNames, "ana", {"dns:a"}}});
    expected.insert({"login", "issued"});
  }
  std::set<std::string> left;
  for (const auto& [hash, token] : tokens()) left.insert(hash);
  CHECK(left == expected);
}

TEST_CASE_METHOD(Table, "users, roles and grants have limits") {
  const auto taken = [this](const auto& change_of) {
    for (std::size_t count = 0; count <= limits::kMaxUsers; ++count) {
      if (const Result<void> done = apply(change_of(std::to_string(count)), {}); !done) {
        CHECK(done.error().code == Errc::kLimitExceeded);
        return count;
      }
    }
    return SIZE_MAX;
  };
  using Name = const std::string&;
  CHECK(taken([](Name name) { return Change{kAddUser, name}; }) == limits::kMaxUsers);
  CHECK(taken([](Name name) { return Change{kAddRole, name}; }) == limits::kMaxRoles);
  CHECK(taken([](Name name) { return Change{kGrantRoles, "0", {name}}; }) == limits::kMaxGrants);
  CHECK(taken([](Name name) { return Change{kAddNames, "1", {"dns:" + name}}; }) == limits::kMaxGrants);
  CHECK(taken([](Name name) {
          return Change{kGrantRights, "0", {}, {right("read", "key:" + name)}};
        }) == limits::kMaxGrants);
}

}  // namespace holdfast::auth
