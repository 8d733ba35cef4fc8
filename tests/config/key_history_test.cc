#include "config/key_history.h"

#include "tests/catch.h"

using namespace holdfast;
using namespace holdfast::config;

namespace {

using Step = KeyHistory::Step;

}  // namespace

TEST_CASE("a revision leads to the first change after it") {
  KeyHistory history;
  CHECK(history.empty());
  CHECK_FALSE(history.first_after(Revision(1)));
  history.add({Revision(5), false}, Revision(1));
  history.add({Revision(9), true}, Revision(1));
  CHECK(history.first_after(Revision(0)) == Step{Revision(5), false});
  CHECK(history.first_after(Revision(4)) == Step{Revision(5), false});
  CHECK(history.first_after(Revision(5)) == Step{Revision(9), true});
  CHECK_FALSE(history.first_after(Revision(9)));
}

TEST_CASE("older changes take their place, once") {
  KeyHistory history;
  history.add({Revision(9), true}, Revision(1));
  history.insert({Revision(5), false});
  history.insert({Revision(7), true});
  history.insert({Revision(7), true});
  REQUIRE(history.size() == 3);
  CHECK(history[0] == Step{Revision(5), false});
  CHECK(history[1] == Step{Revision(7), true});
  CHECK(history[2] == Step{Revision(9), true});
}

TEST_CASE("a key that is changed all the time keeps no more than is asked for, by and by") {
  KeyHistory history;
  for (std::uint64_t revision = 1; revision <= 10'000; ++revision) {
    history.add({Revision(revision), revision > 1}, Revision(revision > 100 ? revision - 100 : 1));
  }
  CHECK(history.size() < 1000);
  CHECK(history.first_after(Revision(9'950)) == Step{Revision(9'951), true});
  history.forget_below(Revision(10'001));
  CHECK(history.empty());
}

// A member crashed on this change if the key's list was exactly full and not yet trimmed.
TEST_CASE("a key can change after a compaction of all its changes") {
  for (std::uint64_t changes = 1; changes <= 70; ++changes) {
    KeyHistory history;
    for (std::uint64_t revision = 1; revision <= changes; ++revision)
      history.add({Revision(revision), revision > 1}, Revision(1));
    history.add({Revision(200), true}, Revision(100));
    CHECK(history.first_after(Revision(100)) == Step{Revision(200), true});
  }
}
