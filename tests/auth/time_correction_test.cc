#include "auth/auth_table.h"
#include "tests/catch.h"

namespace holdfast::auth {
namespace {

using std::chrono::days;
using std::chrono::hours;

TEST_CASE("a correction of the wall time shortens the affected tokens and revives none") {
  const bool has_deadlines = GENERATE(true, false);  // tokens from below feature level 11 have none
  const WallTime right = days(20'000);
  const WallTime wrong = right + days(365);
  const ClusterTime now = days(3);
  AuthTable table;
  const auto add = [&](const std::string& hash, WallTime clock, milliseconds left) {
    table.add_token(hash, {UserId(1), {}, clock + left, has_deadlines ? now + left : ClusterTime(0)});
  };
  add("earlier", right, days(30));
  add("for years", right, days(1000));
  add("affected", wrong, hours(1));
  add("expired", wrong, -hours(1));
  table.add_token("login", {UserId(1), LeaseId(7)});

  table.correct_time(wrong, right, now);
  CHECK(table.tokens().at("earlier").ends == right + days(30));
  CHECK(table.tokens().at("for years").ends == right + days(has_deadlines ? 1000 : 635));
  CHECK(table.tokens().at("affected").ends == right + hours(1));
  CHECK_FALSE(table.tokens().contains("expired"));
  CHECK(table.tokens().contains("login"));
}

}  // namespace
}  // namespace holdfast::auth
