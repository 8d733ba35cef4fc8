#include "rpc/accounts/watch_budget.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/catch.h"
#include "tests/rpc/gates.h"

namespace holdfast::rpc {
namespace {

/// The leader's budget has room for 1,000 watches without names.
struct BudgetedGates : Gates {
  using enum WatchBudget::Priority;
  static constexpr std::size_t kMaxAttempts = 2000;

  BudgetedGates() { budget.set_limit(std::size_t{1000} * 1536); }

  /// Returns: the number of watches that the address opens before the first rejection.
  std::size_t fill(const std::string& host, WatchBudget::Priority priority = kNormal,
                   Protocol protocol = Protocol::kCapnp, std::size_t name_bytes = 0) {
    CallOptions options;
    options.caller = connect(leader(), host + ":1");
    options.protocol = protocol;
    for (std::size_t count = 0; count < kMaxAttempts; ++count) {
      auto charge = budget.reserve(options, name_bytes, priority);
      if (!charge) return count;
      charges.push_back(*std::move(charge));
    }
    return kMaxAttempts;
  }

  WatchBudget& budget = leader().context.watch_budget;
  std::vector<std::shared_ptr<void>> charges;
};

}  // namespace

TEST_CASE_METHOD(BudgetedGates,
                 "one account stops at 80% of the watch budget, or at 90% with a high priority") {
  CHECK(fill("h1") == 800);
  CHECK(fill("h1") == 0);
  CHECK(fill("h1", kHigh) == 100);
  CHECK(budget.rejections().value() == 3);
  charges.clear();
  CHECK(budget.used_bytes() == 0);
  CHECK(fill("h1") == 800);
}

TEST_CASE_METHOD(BudgetedGates, "a newcomer can open watches however many accounts have filled the budget") {
  CHECK(fill("h1") == 800);
  CHECK(fill("h2") == 160);
  CHECK(fill("h3") == 32);
  CHECK(fill("h4") == 21);
  REQUIRE(budget.used_bytes() > budget.limit_bytes());
  CHECK(fill("h5") == 21);
  CHECK(fill("h6", kNormal, Protocol::kHttp, 128) == 8);
}

TEST_CASE_METHOD(BudgetedGates, "long names count toward the watch budget") {
  CHECK(fill("h1", kNormal, Protocol::kCapnp, 384) == 400);
}

TEST_CASE_METHOD(BudgetedGates, "a watch budget of zero sets no limit") {
  budget.set_limit(0);
  CHECK(fill("h1") == kMaxAttempts);
}

TEST_CASE_METHOD(BudgetedGates,
                 "a user at the watch budget can still watch claims, and other users can watch keys") {
  budget.set_limit(std::size_t{50} * 1600);
  const std::string ana = log_in();
  const WatchKeys watch{{kGet.range, {}}};
  std::vector<std::unique_ptr<Asking>> open;
  do {
    REQUIRE(open.size() < 50);
    open.push_back(begin(leader(), connect(leader(), "h" + std::to_string(open.size()) + ":1", ana), watch));
  } while (open.back()->verdict() == "ok");
  CHECK(open.back()->verdict() == "overloaded");
  CHECK(ask(leader(), ana, WatchClaims{1}) == "ok");
  CHECK(ask(leader(), log_in("root"), watch) == "ok");
  open.erase(open.begin());
  CHECK(ask(leader(), ana, watch) == "ok");
}

}  // namespace holdfast::rpc
