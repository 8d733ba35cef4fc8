#include "auth/revocations.h"

#include <string>

#include "tests/catch.h"

namespace holdfast::auth {

TEST_CASE("the revocation of one token covers no other token") {
  Revocations revocations;
  revocations.add({"revoked", 5});
  CHECK(revocations.covers("revoked", 4));
  CHECK_FALSE(revocations.covers("other", 4));
}

TEST_CASE("a full list of revocations keeps its size, and still covers every revoked token") {
  constexpr std::uint64_t kDropped = 10;
  constexpr std::uint64_t kLast = Revocations::kMaxTokens + kDropped;
  Revocations revocations;
  for (std::uint64_t revision = 1; revision <= kLast; ++revision)
    revocations.add({std::to_string(revision), revision});
  CHECK(revocations.tokens.size() == Revocations::kMaxTokens);
  for (std::uint64_t revision = 1; revision <= kLast; ++revision)
    CHECK(revocations.covers(std::to_string(revision), revision - 1));
  CHECK_FALSE(revocations.covers("other", kDropped));
}

}  // namespace holdfast::auth
