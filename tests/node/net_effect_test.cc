#include "tests/node/limited_leader.h"

namespace holdfast::node::memory_test {
namespace {

using state::Transaction;

state::Step put_step(const std::string& key, std::size_t bytes = 1000) {
  return state::PutStep{key, Blob(std::string(bytes, 'v')), {}};
}
state::Step delete_step(const std::string& prefix) {
  return state::DeleteStep{config::KeyRange::prefix(prefix)};
}
Transaction doing(std::vector<state::Step> steps) { return {{}, std::move(steps), {}}; }
Transaction renaming(const std::string& from, const std::string& to) {
  return doing({put_step(to), delete_step(from)});
}

/// Has the keys fill/a and fill/b, and uses far more than its quota.
struct AboveQuota : LeaderWithQuota {
  AboveQuota() {
    set_quota(true);
    for (const char* key : {"fill/a", "fill/b", "other"}) REQUIRE(propose(put_of(key)));
    REQUIRE(propose(put_of("fill/large", 3 * kTeamBytes)));
    set_quota(false);
  }
};

TEST_CASE_METHOD(AboveQuota, "a transaction passes above a quota if its worse branch does not grow the use") {
  const state::Step remove = delete_step("fill/a");
  const state::Step put = put_step("fill/x");
  CHECK(is_rejected(doing({remove, put_step("fill/x", 2000)})));
  CHECK(is_rejected(renaming("other", "fill/x")));
  CHECK(is_rejected(Transaction{{}, {remove, put}, {put}}));
  CHECK(is_rejected(doing({doing({remove}), put})));
  CHECK(propose(Transaction{{}, {remove, put}, {remove, put_step("fill/y")}}));
  CHECK(propose(doing({put_step("fill/b", 0), put_step("fill/z", 0)})));
}

TEST_CASE_METHOD(AboveQuota, "a key is credited once within a command") {
  const state::Step remove = delete_step("fill/a");
  CHECK(is_rejected(doing({remove, remove, put_step("fill/x"), put_step("fill/y")})));
  CHECK(is_rejected(
      doing({Transaction{{}, {remove}, {remove}}, remove, put_step("fill/x"), put_step("fill/y")})));

  using Verb = state::KeyEdit::Verb;
  const Blob value(std::string(1000, 'v'));
  const state::EditKeys rename{{{Verb::kDelete, "fill/a"}, {Verb::kSet, "fill/x", value}}};
  state::EditKeys copy = rename;
  copy.edits.push_back({Verb::kSet, "fill/a", value});
  CHECK(is_rejected(copy));
  CHECK(propose(rename));
}

TEST_CASE_METHOD(AboveQuota, "a key is credited once among pending commands") {
  const std::uint64_t before = used();
  std::optional<state::Reply> first;
  begin(renaming("fill/a", "fill/x"), first, {lease, 1, 1});
  SECTION("another rename") { CHECK(is_rejected(renaming("fill/a", "fill/y"))); }
  SECTION("an overwrite") { CHECK(is_rejected(put_of("fill/a"))); }
  SECTION("another key") { CHECK(propose(renaming("fill/b", "fill/y"))); }
  SECTION("a retry") { CHECK(propose(renaming("fill/a", "fill/x"), {lease, 1, 1})); }
  CHECK(first.value());
  CHECK(propose(renaming("fill/x", "fill/a")));
  CHECK(propose(renaming("fill/a", "fill/x")));
  CHECK(used() == before);
}

TEST_CASE_METHOD(Leader, "acquiring a Consul key that a pending rename deletes counts as a new key") {
  REQUIRE(propose(put_of("a")));
  fill_with_keys();
  std::optional<state::Reply> renamed;
  begin(renaming("a", "b"), renamed);
  CHECK(is_rejected(state::EditKeys{{{state::KeyEdit::Verb::kLock, "a", Blob("v"), 0, {}, lease}}}));
}

TEST_CASE_METHOD(Leader, "at full memory, renames pass until the rows of deleted keys need compaction") {
  REQUIRE(propose(put_of("n/1000")));
  fill_with_keys();
  int next = 1000;
  while (next < 3000 && propose(renaming("n/" + std::to_string(next), "n/" + std::to_string(next + 1))))
    ++next;
  CHECK(percent_used() == 120);
  CHECK(propose(doing({delete_step("fill/1"), put_step("restored")})));
}

TEST_CASE_METHOD(LeaderWithQuota,
                 "dry runs predict the growth of consecutive transactions, and write nothing") {
  for (const char* key : {"fill/a", "fill/deleted"}) REQUIRE(propose(put_of(key)));
  REQUIRE(propose(delete_prefix("fill/deleted")));
  const std::uint64_t team_bytes = used();
  const std::uint64_t state_bytes = node.memory().use.total();
  const Transaction first = doing({delete_step("fill/a"), put_step("fill/deleted", kTeamBytes)});
  const Transaction second = doing({put_step("fill/b", kTeamBytes)});
  const Growth growth = node.dry_run(first, {}, {}).value().growth;
  CHECK(node.dry_run(second, {}, {}));
  CHECK_FALSE(node.dry_run(second, {}, growth));
  CHECK_FALSE(node.dry_run(second, {}, {{kWholeState, kQuota}}));
  settle();
  CHECK(used() == team_bytes);

  REQUIRE(propose(first));
  CHECK(used() == grown_by(team_bytes, growth.at("team")));
  CHECK(node.memory().use.total() == grown_by(state_bytes, growth.at(kWholeState)));
}

TEST_CASE_METHOD(Leader, "with little disk space, a transaction passes only if it mostly deletes") {
  for (const char* key : {"a1", "a2"}) REQUIRE(propose(put_of(key)));
  node.space_changed({raft::DiskSpace::kReserve, 1 << 20, 64 << 20});
  CHECK_FALSE(node.dry_run(renaming("a1", "b1"), {}, {}));
  CHECK(is_rejected(renaming("a1", "b1")));
  CHECK(node.dry_run(renaming("a", "b1"), {}, {}));
  CHECK(propose(renaming("a", "b1")));
}

TEST_CASE_METHOD(LeaderWithQuota, "a delete ahead of a pending rename frees no memory for new keys") {
  REQUIRE(propose(put_of("fill/a", kTeamBytes)));
  std::optional<state::Reply> renamed;
  std::optional<state::Reply> added;
  std::optional<state::Reply> locked;
  node.propose(delete_prefix("fill/a"), {}, seconds(10), [&](const state::Reply&) {
    CHECK(used() == 0);
    begin(put_of("fill/c", kTeamBytes), added);
    begin(acquire("fill/lock"), locked);
  });
  begin(doing({delete_step("fill/a"), put_step("fill/b", kTeamBytes)}), renamed);
  settle();
  CHECK((renamed.value() && locked.value()));
  CHECK_FALSE(added.value());
  REQUIRE(propose(delete_prefix("fill/b")));
  CHECK(propose(put_of("fill/c", kTeamBytes)));
}

TEST_CASE_METHOD(LeaderWithQuota, "a pending rename only delays a write that fits before and after it") {
  REQUIRE(propose(put_of("fill/a", kTeamBytes)));
  std::optional<state::Reply> renamed;
  std::optional<state::Reply> added;
  begin(doing({delete_step("fill/a"), put_step("fill/b", kTeamBytes)}), renamed);
  begin(put_of("fill/c", 1), added);
  settle();
  CHECK(renamed.value());
  REQUIRE_FALSE(added.value());
  CHECK(added->error().code == Errc::kOverloaded);
  CHECK(propose(put_of("fill/c", 1)));
}

TEST_CASE_METHOD(Leader, "the history of a large delete rejects neither its rollback nor a lock") {
  std::vector<Transaction> parts;
  while (percent_used() < 95) {
    parts.push_back(doing({put_step(std::to_string(++names), 0)}));
    REQUIRE(propose(parts.back()));
  }
  wait(seconds(1));
  CHECK(node.dry_run(doing({delete_step("")}), {}, {}).value().warnings.empty());
  REQUIRE(propose(delete_prefix("")));
  wait(seconds(1));
  DryRun verdict;
  for (const Transaction& part : parts) verdict = node.dry_run(part, {}, verdict.growth).value();
  CHECK_THAT(verdict.warnings.at(0), Catch::Contains("compact the history"));
  for (const Transaction& part : parts) REQUIRE(propose(part));
  CHECK(percent_used() > 110);
  CHECK(propose(acquire("deploy")));
  fill_with_keys(0);
  CHECK(percent_used() == 115);
}

// A rollback near the quota stopped at its last keys, because the leader had compacted in the meantime.
TEST_CASE_METHOD(Leader, "history that is too small to be compacted rejects no write") {
  fill_with_keys();
  wait(seconds(10));
  REQUIRE(propose(delete_prefix("fill/10")));
  fill_with_keys();
  const state::MemoryUse use = node.memory().use;
  REQUIRE(use.history > 0);
  CHECK(use.total() - use.history >= kQuota);
}

TEST_CASE_METHOD(Leader, "dry runs warn of a tight disk, and reject puts after the disk would be low") {
  checkpoints.room = 100'000;
  const Transaction part = doing({put_step("key", 30'000)});
  const DryRun first = node.dry_run(part, {}, {}).value();
  CHECK(first.warnings.empty());
  const DryRun second = node.dry_run(part, {}, first.growth).value();
  CHECK_THAT(second.warnings.at(0), Catch::Contains("may run low"));
  CHECK_THAT(node.dry_run(part, {}, second.growth).error().message, Catch::Contains("would be low"));
  CHECK(node.dry_run(doing({delete_step("other")}), {}, second.growth));
}

}  // namespace
}  // namespace holdfast::node::memory_test
