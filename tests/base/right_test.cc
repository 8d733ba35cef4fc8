#include "base/right.h"

#include <string>

#include "tests/catch.h"

namespace holdfast {

using Kind = Right::Kind;

TEST_CASE("a right is read from two words, and written as the same") {
  const auto check = [](const std::string& access, const std::string& scope, const Right& expected) {
    INFO(access << " " << scope);
    CHECK(parse_right(access, scope).value() == expected);
    CHECK(right_text(expected) == access + " " + scope);
  };
  check("read", "keys:shop/", {Kind::kKeys, Right::kRead, "shop/", "shop0"});
  check("read,write", "keys:", {Kind::kKeys, Right::kRead | Right::kWrite, "", ""});
  check("write", "key:a:b", {Kind::kKeys, Right::kWrite, "a:b", std::string("a:b\0", 4)});
  check("administer", "services:web-", {Kind::kServices, Right::kAdminister, "web-", "web."});
  check("read", "lock-range:a..c", {Kind::kLocks, Right::kRead, "a", "c"});
  check("read", "key-range:m..", {Kind::kKeys, Right::kRead, "m", ""});
  check("read,write,administer", "cluster", {Kind::kCluster, Right::kAll});
  CHECK(parse_right("readwrite", "cluster")->access == (Right::kRead | Right::kWrite));
}

TEST_CASE("words that are no right are refused") {
  for (const char* scope : {"", "keys", "shop/", "key:", "key-range:a", "cluster:a", "leases:a", ":"}) {
    INFO(scope);
    CHECK_FALSE(parse_right("read", scope));
  }
  for (const char* access : {"", ",", "admin", "read,all", "READ"}) {
    INFO(access);
    CHECK_FALSE(parse_right(access, "keys:a"));
  }
}

TEST_CASE("a prefix ends where its last byte that can be raised is raised") {
  CHECK(end_of_prefix("a\x7f") == "a\x80");
  CHECK(end_of_prefix("a\xff\xff") == "b");
  CHECK(end_of_prefix("\xff").empty());
}

}  // namespace holdfast
