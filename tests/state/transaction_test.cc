#include "state/operations/transaction.h"

#include "base/limits.h"
#include "state/command.h"
#include "tests/catch.h"
#include "tests/state/cluster_of_one.h"

namespace holdfast::state {
namespace {

using config::KeyRange;
using Relation = Compare::Relation;
using Target = Compare::Target;

PutStep put(const std::string& key, const std::string& value = "v", LeaseId lease = {}) {
  return {key, Blob(value), lease, false, false};
}
DeleteStep remove(const std::string& key) { return {KeyRange::one(key)}; }
Compare compare(const KeyRange& range, Target target, Relation relation, std::uint64_t number) {
  return {range, target, relation, number, {}};
}
Compare compare(const std::string& key, Relation relation, const std::string& value) {
  return {KeyRange::one(key), Target::kValue, relation, 0, Blob(value)};
}
/// Holds if the key does not exist, or if it does.
Compare is_missing(const std::string& key) {
  return compare(KeyRange::one(key), Target::kVersion, Relation::kEqual, 0);
}
Compare exists(const std::string& key) {
  return compare(KeyRange::one(key), Target::kVersion, Relation::kGreater, 0);
}

struct Store : ClusterOfOne {
  Store() { apply(RaiseFeatureLevel{kSupportedLevel}); }

  Transacted transact(const Transaction& transaction) {
    const Applied applied = apply(transaction);
    INFO((applied.reply ? "" : applied.reply.error().message));
    REQUIRE(applied.reply);
    return std::get<Transacted>(*applied.reply);
  }
  bool holds(const Compare& compare) { return transact({{compare}, {}, {}}).succeeded; }
  std::string value(const std::string& key) const {
    const config::KeyValue* const found = machine.config().find(key);
    return found ? std::string(found->value()) : "(none)";
  }
  /// Checks that it is refused, and that nothing has changed.
  Errc refusal(const Transaction& transaction) {
    const Revision before = machine.revision();
    const std::size_t keys = machine.config().all().size();
    const Applied applied = apply(transaction);
    CHECK(machine.revision() == before);
    CHECK(machine.config().all().size() == keys);
    CHECK(applied.events.empty());
    return code_of(applied);
  }
};

}  // namespace

TEST_CASE("the first steps run if all comparisons hold, else the second") {
  Store store;
  const Transaction create{{is_missing("a"), is_missing("b")}, {put("a", "1")}, {put("c", "1")}};
  CHECK(store.transact(create).succeeded);
  CHECK(store.value("a") == "1");
  CHECK(store.value("c") == "(none)");
  CHECK_FALSE(store.transact(create).succeeded);
  CHECK(store.value("c") == "1");
  CHECK(store.transact({{}, {put("b")}, {}}).succeeded);
}

TEST_CASE("all changes of a transaction have one revision, which is also its answer's") {
  Store store;
  for (const char* key : {"old/1", "old/2"}) store.put(key, "v");
  const Revision before = store.machine.revision();
  const Applied applied =
      store.apply(Transaction{{}, {put("b"), DeleteStep{KeyRange::prefix("old/")}, put("a")}, {}});
  const auto done = std::get<Transacted>(applied.reply.value());
  CHECK(done.revision == before.next());
  CHECK(done.changed);
  CHECK(store.machine.revision() == before.next());
  REQUIRE(done.steps.size() == 3);
  CHECK(done.steps[1].deleted == 2);
  // In the order of the steps.
  std::vector<std::string> keys;
  for (const config::Change& change : applied.events.keys) {
    CHECK(change.revision() == before.next());
    keys.emplace_back(change.key());
  }
  CHECK(keys == std::vector<std::string>{"b", "old/1", "old/2", "a"});
}

TEST_CASE("a transaction that changes nothing makes no revision, and is answered with the newest") {
  Store store;
  const Revision newest = revision_of(store.put("a", "1"));
  const Transacted done = store.transact({{exists("a")}, {remove("b"), ReadStep{}}, {put("a")}});
  CHECK(done.revision == newest);
  CHECK_FALSE(done.changed);
  CHECK(store.machine.revision() == newest);
}

TEST_CASE("numbers of a key are compared by every relation") {
  Store store;
  const LeaseId lease = store.grant();
  const Revision created = revision_of(store.put("a", "1"));
  const Revision changed = revision_of(store.put("a", "2", lease));
  const std::pair<Target, std::uint64_t> numbers[] = {{Target::kVersion, 2},
                                                      {Target::kCreateRevision, created.value()},
                                                      {Target::kModRevision, changed.value()},
                                                      {Target::kLease, lease.value()}};
  for (const auto& [target, number] : numbers) {
    INFO("target " << static_cast<int>(target));
    const auto holds = [&, target = target](Relation relation, std::uint64_t with) {
      return store.holds(compare(KeyRange::one("a"), target, relation, with));
    };
    CHECK((holds(Relation::kEqual, number) && !holds(Relation::kEqual, number + 1)));
    CHECK((!holds(Relation::kNotEqual, number) && holds(Relation::kNotEqual, number + 1)));
    CHECK((holds(Relation::kLess, number + 1) && !holds(Relation::kLess, number)));
    CHECK((holds(Relation::kGreater, number - 1) && !holds(Relation::kGreater, number)));
  }
}

TEST_CASE("values are compared as bytes") {
  Store store;
  store.put("a", "b\xff");
  CHECK(store.holds(compare("a", Relation::kEqual, "b\xff")));
  CHECK(store.holds(compare("a", Relation::kGreater, "b")));
  CHECK(store.holds(compare("a", Relation::kGreater, "bz")));
  CHECK(store.holds(compare("a", Relation::kLess, "c")));
  CHECK_FALSE(store.holds(compare("a", Relation::kNotEqual, "b\xff")));
}

TEST_CASE("the numbers of a missing key are zero, and no comparison of its value holds") {
  Store store;
  for (const Target target :
       {Target::kVersion, Target::kCreateRevision, Target::kModRevision, Target::kLease}) {
    CHECK(store.holds(compare(KeyRange::one("a"), target, Relation::kEqual, 0)));
    CHECK(store.holds(compare(KeyRange::one("a"), target, Relation::kLess, 1)));
    CHECK_FALSE(store.holds(compare(KeyRange::one("a"), target, Relation::kGreater, 0)));
  }
  for (const Relation relation :
       {Relation::kEqual, Relation::kNotEqual, Relation::kLess, Relation::kGreater}) {
    CHECK_FALSE(store.holds(compare("a", relation, "")));
    CHECK_FALSE(store.holds(compare("a", relation, "x")));
  }
}

TEST_CASE("every key of a compared range must fit, and an empty range is as one missing key") {
  Store store;
  for (const char* key : {"k/1", "k/2"}) store.put(key, "v");
  const auto versions = [&](std::uint64_t number) {
    return store.holds(compare(KeyRange::prefix("k/"), Target::kVersion, Relation::kEqual, number));
  };
  CHECK(versions(1));
  store.put("k/2", "v");
  CHECK_FALSE(versions(1));
  CHECK_FALSE(versions(2));
  store.apply(config::Delete{KeyRange::prefix("k/"), {}});
  CHECK(versions(0));
  CHECK_FALSE(store.holds({KeyRange::prefix("k/"), Target::kValue, Relation::kNotEqual, 0, Blob("v")}));
}

TEST_CASE("a lock is compared by the token with which it is held") {
  Store store;
  const auto held_with = [&](std::uint64_t token) {
    return store.holds(compare({"deploy", ""}, Target::kLockToken, Relation::kEqual, token));
  };
  CHECK(held_with(0));
  const Token token = acquired_of(store.acquire("deploy", store.grant())).token;
  CHECK(held_with(token.value()));
  CHECK_FALSE(held_with(0));
  store.apply(ReleaseLock{"deploy", token});
  CHECK_FALSE(held_with(token.value()));
}

TEST_CASE("comparisons of nested transactions are decided before any step runs") {
  Store store;
  const Transaction nested{{is_missing("a")}, {put("b", "missing")}, {put("b", "there")}};
  const Transacted done = store.transact({{}, {put("a"), nested}, {}});
  CHECK(store.value("b") == "missing");
  REQUIRE(done.steps.at(1).transaction.size() == 1);
  CHECK(done.steps[1].transaction[0].succeeded);
  CHECK(done.steps[1].transaction[0].revision == done.revision);

  // One in the branch that does not run decides nothing for those that follow.
  const Transaction inner{{exists("a")}, {put("c", "then")}, {put("c", "otherwise")}};
  const Transaction skipped{{is_missing("a")}, {}, {}};
  store.transact({{is_missing("a")}, {skipped, skipped}, {inner, remove("a")}});
  CHECK(store.value("c") == "then");
}

TEST_CASE("a put keeps the key's value or lease if it is asked to, and else takes it off its lease") {
  Store store;
  const LeaseId lease = store.grant();
  const auto lease_of = [&](const char* key) { return store.machine.config().find(key)->lease(); };
  store.put("a", "1", lease);
  store.transact({{}, {PutStep{"a", Blob("2"), {}, false, true}}, {}});
  CHECK((store.value("a") == "2" && lease_of("a") == lease));
  store.transact({{}, {PutStep{"a", {}, {}, true, false}}, {}});
  CHECK((store.value("a") == "2" && !lease_of("a")));
  store.transact({{}, {PutStep{"a", {}, lease, true, false}}, {}});
  CHECK((store.value("a") == "2" && lease_of("a") == lease));
  store.transact({{}, {put("a", "3")}, {}});
  CHECK_FALSE(lease_of("a"));
}

TEST_CASE("what the state does not allow refuses the whole transaction, and nothing has changed") {
  Store store;
  store.put("a", "1");
  const Revision compacted = store.machine.revision();
  store.put("a", "2");
  store.apply(CompactHistory{store.machine.revision()});
  const Revision newest = store.machine.revision();

  const auto refusal = [&](const Step& last) {
    return store.refusal({{}, {put("b"), remove("a"), last}, {}});
  };
  CHECK(refusal(put("c", "v", LeaseId(1234))) == Errc::kLeaseNotFound);
  CHECK(refusal(PutStep{"c", {}, {}, true, false}) == Errc::kKeyNotFound);
  CHECK(refusal(PutStep{"c", {}, {}, false, true}) == Errc::kKeyNotFound);
  CHECK(refusal(ReadStep{compacted}) == Errc::kCompacted);
  CHECK(refusal(ReadStep{newest.next()}) == Errc::kFutureRevision);
  CHECK(refusal(Transaction{{}, {ReadStep{newest.next()}}, {}}) == Errc::kFutureRevision);

  // Only the branch that runs is asked, and the newest revision can be read.
  const std::vector<Step> refused = {put("c", "v", LeaseId(1234)), ReadStep{newest.next()}};
  CHECK(store.transact({{exists("a")}, {put("b"), ReadStep{newest}}, refused}).changed);
  CHECK_FALSE(store.transact({{is_missing("a")}, refused, {put("b")}}).succeeded);
}

TEST_CASE("comparisons and deletions of more keys than one command may look at are refused") {
  Store store;
  for (int i = 0; i <= 1000; ++i) store.put("k/" + std::to_string(i), "v");
  const Compare all = compare(KeyRange::prefix("k/"), Target::kVersion, Relation::kEqual, 1);
  const std::vector<Compare> compares(limits::kMostComparedKeys / 1000, all);
  CHECK(store.refusal({compares, {put("a")}, {put("b")}}) == Errc::kLimitExceeded);
  const std::vector<Step> deletes(limits::kRemovedAtOnce / 1000, DeleteStep{KeyRange::prefix("k/")});
  CHECK(store.refusal({{}, deletes, {}}) == Errc::kLimitExceeded);
  CHECK(store.transact({{all, all}, {deletes[0], deletes[1]}, {}}).steps[0].deleted == 1001);
}

TEST_CASE("a key that a transaction would change twice refuses it when it is applied, too") {
  Store store;
  CHECK(store.refusal({{}, {put("a"), put("a")}, {}}) == Errc::kInvalidArgument);
  CHECK(store.refusal({{}, {}, {put("a"), remove("a")}}) == Errc::kInvalidArgument);
}

TEST_CASE("a transaction that is asked for again under its session is answered with what it did") {
  Store store;
  const Stamp stamp{store.grant(), 1, 0};
  store.put("old", "v");
  const Transaction nested{{exists("old")}, {DeleteStep{KeyRange::prefix("old")}}, {}};
  const Transaction transaction{{is_missing("a")}, {put("a"), nested}, {}};
  const Applied first = store.apply(transaction, stamp);
  store.put("later", "v");
  const Applied again = store.apply(transaction, stamp);
  CHECK_FALSE(again.fresh);
  REQUIRE(first.reply);
  CHECK(*first.reply == *again.reply);
  // As a checkpoint keeps it.
  CHECK(*decode_reply(encode(first.reply)).value() == *first.reply);
}

}  // namespace holdfast::state
