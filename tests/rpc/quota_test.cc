#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

/// The methods for quotas and runs, on simulated time.
namespace holdfast::rpc {

TEST_CASE_METHOD(Gates, "a user who may not read the cluster sees only the quotas on their own names") {
  const std::string root = log_in("root");
  for (const auto& [name, scope] : {std::pair("other", "keys:b/"),
                                    {"part", "keys:a/x/"},
                                    {"services", "services:a/"},
                                    {"whole", "locks:"}}) {
    REQUIRE(ask(follower(), root, state::SetQuota{name, {{*parse_right("write", scope)}, 4096}}) == "ok");
  }
  const auto listed = [this](const std::string& token) {
    std::string names;
    Page page{"", 1};
    do {
      const auto list = answer_to<QuotaList>(follower(), token, ListQuotas{page});
      for (const ListedQuota& quota : list.quotas) names += quota.name + " ";
      page.cursor = list.page.value();
    } while (!page.cursor.empty());
    return names;
  };
  CHECK(listed(root) == "other part services whole ");
  CHECK(listed(log_in()) == "part whole ");
}

TEST_CASE_METHOD(Gates, "a write over a quota fails with a reason, and counts as rejected for its client") {
  const state::SetQuota quota{"team", {{*parse_right("write", "keys:a/")}, 4096}};
  REQUIRE(ask(leader(), log_in("root"), quota) == "ok");
  const auto connection = connect(follower(), "h1:1", log_in());
  REQUIRE(begin(follower(), connection, kGet)->verdict() == "ok");
  const auto put = begin(follower(), connection, config::Put{"a/k", Blob(std::string(8192, 'v')), {}, {}});
  REQUIRE(put->verdict() == "disk_full");
  CHECK(put->answer.error().reason == Reason::kQuotaExceeded);
  CHECK_THAT(put->answer.error().message, Catch::Contains("\"team\""));
  CHECK(connection->link->client()->total.rejected == 1);
}

TEST_CASE_METHOD(Gates, "runs are listed page by page, without other prefixes and expired runs") {
  const std::string root = log_in("root");
  const auto run = [&](const char* lock, const char* once, milliseconds keep) {
    AcquireLock request = claim(lock, lease_of(root));
    request.acquire.terms.once = once;
    request.acquire.terms.keep = keep;
    const Token token = answer_to<node::Grant>(leader(), root, request).token;
    REQUIRE(ask(leader(), root, state::ReleaseLock{lock, token}) == "ok");
  };
  // The lock and the name of the first two runs have the same concatenation.
  run("a/l", "xy", {});
  run("a/lx", "y", {});
  run("a/l", "brief", seconds(1));
  run("a/l", "z", {});
  run("b/l", "z", {});
  pass(seconds(2));
  std::vector<std::string> listed;
  Page page{"", 1};
  do {
    const auto list = answer_to<RunList>(follower(), root, ListRuns{"a/", page});
    for (const ListedRun& one : list.runs) listed.push_back(one.lock + " " + one.once);
    page.cursor = list.page.value();
  } while (!page.cursor.empty());
  CHECK(listed == std::vector<std::string>{"a/l xy", "a/l z", "a/lx y"});
}

}  // namespace holdfast::rpc
