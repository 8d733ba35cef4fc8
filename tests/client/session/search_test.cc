#include "client/cpp/session/search.h"

#include "tests/catch.h"

namespace holdfast::session {
namespace {

using namespace std::chrono_literals;

constexpr Instant kSearchStart{1h};

TEST_CASE("only an error that all members may share keeps the connection") {
  for (Errc code :
       {Errc::kUnavailable, Errc::kNotLeader, Errc::kUnknown, Errc::kNotCommitted, Errc::kOverloaded}) {
    CHECK(action_after(code) == MemberAction::kSuspect);
    CHECK_FALSE(proves_member(code));
  }
  CHECK(action_after(Errc::kStopping) == MemberAction::kLeave);
  CHECK_FALSE(proves_member(Errc::kStopping));
  CHECK(proves_member(Errc::kNotLoggedIn));
}

TEST_CASE("a search starts two rounds quickly, and then doubles its pause from 2 s to 8 s") {
  Search search(Random(static_cast<std::uint64_t>(GENERATE(1, 2, 3))));
  CHECK(search.due() == kNever);
  search.failed();
  REQUIRE(search.due() <= kSearchStart);
  search.start_round(kSearchStart, {});
  REQUIRE(search.due() == kSearchStart + 250ms);
  for (const Duration pause : {2s, 4s, 8s, 8s}) {
    const Instant start = search.due();
    search.start_round(start, {});
    CHECK(search.due() == kNever);
    search.failed();
    CHECK(search.due() >= start + pause / 2);
    CHECK(search.due() <= start + pause);
  }
  search.reset();
  CHECK(search.due() == kNever);
  search.failed();
  search.start_round(kSearchStart + 1h, {});
  CHECK(search.due() == kSearchStart + 1h + 250ms);
}

TEST_CASE("a request waits for a round for 300 ms and three round trips") {
  Search search(Random(1));
  search.failed();
  search.start_round(kSearchStart, 100ms);
  CHECK(search.probing_until() == kSearchStart + 600ms);
}

TEST_CASE("the two newest rounds repeat their probes while requests fail") {
  Search search(Random(1));
  search.failed();
  const Search::Round first = search.start_round(kSearchStart, {});
  const Search::Round second = search.start_round(kSearchStart + 250ms, {});
  CHECK(search.repeats_probe(first, kSearchStart + 1s));
  CHECK_FALSE(search.repeats_probe(second, kSearchStart + 3s));
  search.failed();
  search.start_round(kSearchStart + 3s, {});
  CHECK_FALSE(search.repeats_probe(first, kSearchStart + 3s));
  CHECK(search.repeats_probe(second, kSearchStart + 3s));
}

}  // namespace
}  // namespace holdfast::session
