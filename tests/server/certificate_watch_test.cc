#include "server/certificate_watch.h"

#include "tests/catch.h"

namespace holdfast::server {

namespace {

constexpr std::int64_t kNow = 1'800'000'000;
constexpr std::int64_t kDay = 86'400;

tls::Facts certificate(const std::string& name, std::int64_t left, bool is_authority = false) {
  tls::Facts facts;
  facts.name = name;
  facts.validity = {0, kNow + left};
  facts.is_authority = is_authority;
  return facts;
}

/// The days that are left; nothing if nobody needs to know.
std::optional<std::int64_t> days_of(std::int64_t left) {
  const auto ending = ending_certificates({certificate("n1", left)}, kNow);
  if (ending.empty()) return std::nullopt;
  return ending.at("n1").days;
}

}  // namespace

TEST_CASE("a certificate is worth a warning in its last 30 days and when it has ended") {
  CHECK(days_of(365 * kDay) == std::nullopt);
  CHECK(days_of(30 * kDay) == std::nullopt);
  CHECK(days_of(30 * kDay - 1) == 29);
  CHECK(days_of(kDay) == 1);
  CHECK(days_of(kDay - 1) == 0);
  CHECK(days_of(0) == 0);
  CHECK(days_of(-1) == -1);
  CHECK(days_of(-kDay) == -1);
  CHECK(days_of(-kDay - 1) == -2);
}

TEST_CASE("two certificates of one name are one warning, for the one that ends first") {
  const auto ending = ending_certificates({certificate("n1", 9 * kDay), certificate("n1", 4 * kDay)}, kNow);
  REQUIRE(ending.size() == 1);
  CHECK(ending.at("n1").days == 4);
}

TEST_CASE("an authority that ends is worth a warning too, also beside a newer one of its name") {
  const auto ending =
      ending_certificates({certificate("n1", 365 * kDay), certificate("clients", 3650 * kDay, true),
                           certificate("clients", 2 * kDay, true)},
                          kNow);
  REQUIRE(ending.size() == 1);
  CHECK(ending.at("clients").days == 2);
  CHECK(ending.at("clients").is_authority);
}

}  // namespace holdfast::server
