#include "tests/catch.h"
#include "tests/raft/bench.h"

/// The only voter of a cluster, whose data may be a copy from before others joined.
using namespace holdfast;
using namespace holdfast::raft;
using namespace holdfast::raft::bench;

namespace {

constexpr milliseconds kListens{2000};

/// Member 1, whose data remembers starts 10 and 11 and has three entries, the last of term 3.
struct LoneVoter : Single {
  explicit LoneVoter(std::uint64_t applied = 0, Options options = options_of())
      : Single(restored(applied), options) {}
  explicit LoneVoter(const Restored& restored) : Single(restored, options_of()) {}

  static Options options_of() {
    Options options = options_for(1);
    options.info.runs = {RunId(10), RunId(11)};
    options.listen_first = kListens;
    return options;
  }
  static Restored restored(std::uint64_t applied) {
    Restored restored = restored_with(1, {1, 2, 3});
    restored.applied = Index(applied);
    return restored;
  }
  /// Member 2 says what it has on record. Returns: must the process end?
  bool hears(std::uint64_t recorded_run, std::uint64_t settled) {
    PeerInfo info{data_id_of(2), Founding::kFounded, {RunId(20)}};
    info.recorded_run = RunId(recorded_run);
    info.membership_index = info.settled_membership = Index(settled);
    return step(PeerGreeted{info}).diverged;
  }
  bool leads_alone() {
    tick();
    persist();
    return core.status().role == Role::kLeader;
  }
};

Entry entry_of(std::uint64_t term, std::uint64_t index) {
  return {Term(term), Index(index), EntryKind::kNoop, Blob()};
}

}  // namespace

TEST_CASE("a lone voter listens before it stands, also when somebody connects") {
  LoneVoter single;
  CHECK(single.core.deadline() == at(kListens.count()));
  PeerInfo learner{data_id_of(2), Founding::kFounded, {RunId(20)}};
  single.step(PeerConnected{id(2), learner});
  CHECK(single.core.deadline() == at(kListens.count()));
  CHECK(single.leads_alone());
}

TEST_CASE("a lone voter that nobody else can reach leads at once, in the next term") {
  Options options = LoneVoter::options_of();
  options.listen_first = Duration(0);
  LoneVoter single(0, options);
  CHECK(single.core.deadline() == at(0));
  CHECK(single.leads_alone());
  CHECK(single.core.status().term == Term(4));
}

TEST_CASE("a lone voter that is told of a start which it forgot, or of a later membership, does not stand") {
  LoneVoter single;
  SECTION("a start that it forgot, by a member that lags behind what it has written since") {
    CHECK_FALSE(single.hears(12, 2));
  }
  SECTION("a later membership, though it was not started again before the cluster grew") {
    CHECK_FALSE(single.hears(11, 4));
  }
  CHECK(single.core.status().rolled_back);
  CHECK_FALSE(single.leads_alone());
  single.pass(kListens);
  CHECK_FALSE(single.leads_alone());

  // A leader brings it up to date, and counts on it again; then it is a voter like others.
  Entry grown = entry_of(5, 4);
  Membership membership = voters(3);
  membership.voters[0].run = RunId(11);
  grown.kind = EntryKind::kMembership;
  grown.membership = std::make_shared<const Membership>(membership);
  single.receive(2, 5, AppendEntries{Index(3), Term(3), Index(4), 0, Index(), {grown}});
  single.persist();
  CHECK(single.core.status().commit == Index(4));
  CHECK_FALSE(single.core.status().rolled_back);
  single.tick();
  CHECK(single.core.status().role == Role::kPreCandidate);
}

TEST_CASE("a copy from before a lone founder had begun founds nothing beside its cluster") {
  Restored restored = restored_with(1, {});
  restored.membership.voters[0].data_id.clear();
  Single single(restored, LoneVoter::options_of());
  REQUIRE(single.core.status().unwritten);
  PeerInfo info{data_id_of(2), Founding::kFounded, {RunId(20)}};
  info.recorded_run = RunId(12);
  single.step(PeerGreeted{info});
  single.tick();
  CHECK(single.core.status().role == Role::kFollower);
}

TEST_CASE("a lone voter is not misled by members that were removed") {
  LoneVoter single;
  CHECK_FALSE(single.hears(10, 2));
  CHECK_FALSE(single.hears(11, 3));
  CHECK_FALSE(single.hears(0, 9));  // it has nothing on record of this data
  CHECK_FALSE(single.core.status().rolled_back);
  CHECK(single.leads_alone());
}

TEST_CASE("a lone voter that was brought up to date is not misled by a member that has missed it") {
  Restored restored = LoneVoter::restored(3);
  const auto record = [&](std::size_t place, Membership membership, std::uint64_t run) {
    membership.voters[0].run = RunId(run);
    restored.entries[place].kind = EntryKind::kMembership;
    restored.entries[place].membership = std::make_shared<const Membership>(std::move(membership));
  };
  record(1, voters(3), 12);  // a start that was forgotten when the data was put back
  record(2, voters(1), 11);
  LoneVoter single(restored);
  SECTION("it knows of that start") {
    CHECK_FALSE(single.hears(12, 2));
    CHECK_FALSE(single.core.status().rolled_back);
    CHECK(single.leads_alone());
  }
  SECTION("unless the entry with that run has been compacted") {
    single.step(Compact{Index(3)});
    CHECK_FALSE(single.hears(12, 2));
    CHECK(single.core.status().rolled_back);
  }
  SECTION("but one that knows of another start is heeded") {
    CHECK_FALSE(single.hears(13, 2));
    CHECK(single.core.status().rolled_back);
    CHECK_FALSE(single.leads_alone());
  }
}

TEST_CASE("a lone voter that has led, and is told that others are there, ends at once") {
  LoneVoter single;
  REQUIRE(single.leads_alone());
  CHECK_FALSE(single.hears(11, 3));
  CHECK(single.hears(12, 3));
}

TEST_CASE("a lone voter that accepts its older copy does not lead beside others either") {
  Options options = LoneVoter::options_of();
  options.info.accepts_older_copy = true;
  LoneVoter single(0, options);
  CHECK_FALSE(single.hears(12, 9));
  CHECK_FALSE(single.leads_alone());
}

TEST_CASE("the term in which a lone voter leads is its own") {
  std::set<Term> terms;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Options options = LoneVoter::options_of();
    options.seed = seed;
    LoneVoter single(0, options);
    REQUIRE(single.leads_alone());
    terms.insert(single.core.status().term);
  }
  CHECK(terms.size() == 20);
  CHECK(*terms.begin() > Term(1000));
}

TEST_CASE("what a copy has written alone gives way to the cluster's log, unless it was applied") {
  const std::uint64_t applied = GENERATE(1, 2);
  LoneVoter single(applied);
  REQUIRE_FALSE(single.hears(12, 9));
  // The cluster has another entry at index 2.
  const Output output = single.receive(
      2, 7, AppendEntries{Index(1), Term(1), Index(4), 0, Index(), {entry_of(7, 2), entry_of(7, 3)}});
  CHECK(output.diverged == (applied == 2));
  if (applied == 2) return;
  single.persist();
  CHECK(single.core.status().last == Index(3));
  CHECK(single.core.status().commit == Index(3));
  CHECK(single.stored.back().term == Term(7));
}

TEST_CASE("a copy that has compacted what it wrote alone acknowledges nothing there") {
  Restored restored = restored_with(1, {});
  restored.base_index = restored.applied = Index(50);
  restored.base_term = restored.hard_state.term = Term(3);
  Single single(restored, LoneVoter::options_of());
  const bool told = GENERATE(false, true);
  PeerInfo info{data_id_of(2), Founding::kFounded, {RunId(20)}};
  info.recorded_run = RunId(12);
  if (told) single.step(PeerGreeted{info});
  const Output append =
      single.receive(2, 7, AppendEntries{Index(20), Term(6), Index(20), 0, Index(), {entry_of(7, 21)}});
  CHECK(append.diverged == told);
  for (const auto& [to, reply] : of_kind<AppendReply>(single.sent)) CHECK_FALSE(reply.accepted);
  const Snapshot snapshot{Index(40), Term(6), voters(3)};
  const Output piece = single.receive(2, 7, InstallSnapshot{snapshot, "digest", 1, 0, Blob("x")});
  CHECK(piece.diverged == told);
  CHECK(piece.snapshot_chunks.empty());
  single.persist();
  for (const auto& [to, reply] : of_kind<AppendReply>(single.sent)) CHECK_FALSE(reply.accepted);
}
