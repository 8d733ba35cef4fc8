#include "state/quotas.h"

#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

struct Quotas : ClusterOfOne {
  Quotas() { apply(RaiseFeatureLevel{level::kQuotas}); }

  Applied set(const std::string& name, const std::vector<std::string>& scopes) {
    SetQuota request{name, {{}, 1000}};
    for (const std::string& scope : scopes)
      request.quota.scopes.push_back(parse_right("write", scope).value());
    return apply(request);
  }
  std::string quota_of(const std::string& name, Right::Kind kind = Right::Kind::kKeys) const {
    const std::string* const quota = find_quota(machine.tables(), kind, name);
    return quota != nullptr ? *quota : "";
  }
  std::uint64_t used(const std::string& name) const {
    return used_bytes(machine.tables(), *machine.tables().quotas.find(name));
  }
};

}  // namespace

TEST_CASE_METHOD(Quotas, "the scopes of quotas must not overlap") {
  REQUIRE(set("shop", {"keys:shop/"}).reply);
  for (const char* scope : {"keys:shop/", "keys:shop/a", "keys:s", "keys:", "key:shop/",
                            "key-range:a..shop/a", "key-range:shop/z.."}) {
    INFO(scope);
    const Applied rejected = set("other", {"locks:other/", scope});
    REQUIRE(code_of(rejected) == Errc::kInvalidArgument);
    CHECK_THAT(rejected.reply.error().message, Catch::Contains("quota \"shop\""));
    CHECK(quota_of("other/job", Right::Kind::kLocks).empty());
  }
  CHECK(code_of(set("other", {"keys:a", "keys:ab"})) == Errc::kInvalidArgument);
  REQUIRE(set("other", {"key-range:..shop/", "key-range:shop0..", "locks:shop/"}).reply);
  CHECK(quota_of("shop") == "other");
  CHECK(quota_of("shop/") == "shop");
  CHECK(quota_of("shop0") == "other");
  CHECK(quota_of("shop/job", Right::Kind::kLocks) == "other");
  CHECK(quota_of("shop/web", Right::Kind::kServices).empty());
}

TEST_CASE_METHOD(Quotas, "a quota counts the data that exists when its scopes are set") {
  for (const char* key : {"a/1", "a/2", "b/1"}) put(key, "v");
  REQUIRE(set("team", {"keys:a/1"}).reply);
  const std::uint64_t one_key = used("team");
  CHECK(one_key > 0);
  REQUIRE(set("team", {"keys:a/"}).reply);
  CHECK(used("team") == 2 * one_key);

  REQUIRE(set("other", {"keys:b/"}).reply);
  CHECK(code_of(set("team", {"keys:"})) == Errc::kInvalidArgument);
  CHECK(used("team") == 2 * one_key);
  REQUIRE(apply(RemoveQuota{"other"}).reply);
  CHECK(quota_of("b/1").empty());
  CHECK(code_of(apply(RemoveQuota{"other"})) == Errc::kKeyNotFound);
  REQUIRE(set("team", {"keys:"}).reply);
  CHECK(used("team") == 3 * one_key);
}

TEST_CASE_METHOD(Quotas, "the number of quotas is limited, but an existing quota can always be changed") {
  for (std::size_t i = 0; i < kMaxQuotas; ++i)
    REQUIRE(set(std::to_string(i), {"key:" + std::to_string(i)}).reply);
  CHECK(code_of(set("new", {"key:new"})) == Errc::kLimitExceeded);
  CHECK(set("0", {"key:new"}).reply);
}

}  // namespace holdfast::state
