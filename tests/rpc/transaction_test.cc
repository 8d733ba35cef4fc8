#include "base/limits.h"
#include "tests/catch.h"
#include "tests/rpc/transactions.h"

namespace holdfast::test {

namespace {

using config::KeyRange;
using state::Compare;
using state::Step;

Compare is_missing(const std::string& key) {
  return {KeyRange::one(key), Compare::Target::kVersion, Compare::Relation::kEqual, 0, {}};
}

struct Store {
  Store() { enable_transactions(cluster); }

  rpc::TransactionAnswer transact(TransactionWriter writer, state::Transaction transaction) {
    return test::transact(cluster, config, std::move(writer).done(std::move(transaction)));
  }
  Errc refusal(TransactionWriter writer, state::Transaction transaction) {
    const auto asked = std::move(writer).done(std::move(transaction));
    const auto answer = try_transact(cluster, transact_request(config, asked));
    REQUIRE_FALSE(answer);
    return answer.error().code;
  }
  std::uint64_t put(const std::string& key, const std::string& value) {
    return test::put(cluster, config, key, value);
  }
  const state::Machine& machine() { return cluster.leader().node->machine(); }

  Cluster cluster;
  schema::Holdfast::Client holdfast = cluster.connect(cluster.leader());
  schema::Config::Client config = holdfast.configRequest().send().getConfig();
};

}  // namespace

TEST_CASE("a put that comes too late is answered with what is there") {
  Store store;
  const auto create = [&](const std::string& value) {
    TransactionWriter writer;
    state::Transaction transaction{{is_missing("a")}, {writer.put("a", value)}, {writer.get("a")}};
    return store.transact(std::move(writer), std::move(transaction));
  };
  const auto first = create("1");
  CHECK(first.succeeded);
  CHECK(first.revision == store.machine().revision());
  const auto second = create("2");
  CHECK_FALSE(second.succeeded);
  CHECK(second.revision == first.revision);
  REQUIRE(second.steps.size() == 1);
  const rpc::RangePage& found = second.steps[0].found;
  CHECK(text_of(found) == "a=1");
  CHECK(found.revision == first.revision);
  CHECK(found.count == 1);
  CHECK(found.entries[0].mod_revision() == first.revision);
}

TEST_CASE("a step reads what the steps before it left, and nothing of those after it") {
  Store store;
  for (const char* key : {"k/a", "k/b", "k/d"}) store.put(key, "old");
  const KeyRange all = KeyRange::prefix("k/");
  rpc::GetRange newest_first;
  newest_first.range = all;
  newest_first.descending = true;
  newest_first.limit = 2;
  rpc::GetRange counted;
  counted.range = all;
  counted.count_only = true;

  TransactionWriter writer;
  state::Transaction transaction{
      {},
      {writer.get(all), writer.put("k/c", "new"), writer.get("k/c"), writer.get(all),
       writer.get(newest_first), writer.get(counted), writer.remove(KeyRange::one("k/a")), writer.get(all),
       writer.get("k/d"), writer.put("k/d", "new"), writer.get(all)},
      {}};
  const auto answer = store.transact(std::move(writer), std::move(transaction));
  REQUIRE(answer.steps.size() == 11);
  const auto found = [&](std::size_t step) { return text_of(answer.steps[step].found); };
  CHECK(found(0) == "k/a=old k/b=old k/d=old");
  CHECK(found(2) == "k/c=new");
  CHECK(found(3) == "k/a=old k/b=old k/c=new k/d=old");
  CHECK(found(4) == "k/d=old k/c=new ...");
  CHECK(answer.steps[4].found.count == 4);
  CHECK(answer.steps[5].found.count == 4);
  CHECK(found(7) == "k/b=old k/c=new k/d=old");
  CHECK(found(8) == "k/d=old");
  CHECK(found(10) == "k/b=old k/c=new k/d=new");
}

TEST_CASE("a range that steps before and after change is found whole, however many keys it has") {
  Store store;
  constexpr std::size_t kKeys = limits::kMaxReadPageEntries + 2000;  // more than are read together
  const auto key = [](std::size_t number) { return "k/" + std::to_string(100'000 + number); };
  std::vector<kj::Promise<void>> sent;
  for (std::size_t i = 0; i < kKeys; ++i) {
    sent.push_back(put_request(store.config, key(i), "old").send().ignoreResult());
  }
  for (auto& promise : sent) store.cluster.wait(kj::mv(promise));

  const KeyRange all = KeyRange::prefix("k/");
  rpc::GetRange last;
  last.range = all;
  last.descending = true;
  last.limit = 3;
  TransactionWriter writer;
  state::Transaction transaction{
      {},
      {writer.put(key(kKeys), "new"), writer.remove({key(5), key(10)}), writer.get(last), writer.get(all),
       writer.remove(KeyRange::one(key(kKeys - 1)))},
      {}};
  const auto answer = store.transact(std::move(writer), std::move(transaction));
  const rpc::RangePage& sorted = answer.steps.at(2).found;
  CHECK(text_of(sorted) == key(kKeys) + "=new " + key(kKeys - 1) + "=old " + key(kKeys - 2) + "=old ...");
  CHECK(sorted.count == kKeys - 4);
  const rpc::RangePage& page = answer.steps.at(3).found;
  CHECK(page.count == kKeys - 4);
  CHECK(page.more);
  REQUIRE(page.entries.size() > 10);
  CHECK(page.entries[4].key() == key(4));
  CHECK(page.entries[5].key() == key(10));
}

TEST_CASE("a put or a deletion is answered with what it replaced, if that is asked for") {
  Store store;
  for (const char* key : {"k/a", "k/b", "k/c"}) store.put(key, "old");
  TransactionWriter writer;
  state::Transaction transaction{
      {},
      {writer.put("k/a", "new", true), writer.put("new", "new", true),
       writer.remove(KeyRange::one("k/b"), true), writer.remove({"k/b", "k/d"}, true),
       writer.remove(KeyRange::one("k/c"), true)},
      {}};
  const auto answer = store.transact(std::move(writer), std::move(transaction));
  REQUIRE(answer.steps.size() == 5);
  CHECK(text_of(answer.steps[0].found) == "k/a=old");
  CHECK(text_of(answer.steps[1].found).empty());
  CHECK(text_of(answer.steps[2].found) == "k/b=old");
  CHECK(text_of(answer.steps[3].found) == "k/c=old");
  CHECK(answer.steps[3].deleted == 1);
  CHECK(text_of(answer.steps[4].found).empty());
}

TEST_CASE("a transaction that only reads is no entry of the log") {
  Store store;
  const std::uint64_t old = store.put("a", "1");
  store.put("a", "2");
  const Index applied = store.machine().applied();
  rpc::GetRange past;
  past.range = KeyRange::one("a");
  past.revision = Revision(old);
  TransactionWriter writer;
  state::Transaction nested{{is_missing("a")}, {}, {writer.get("a")}};
  state::Transaction transaction{{}, {std::move(nested), writer.get(past)}, {}};
  const auto answer = store.transact(std::move(writer), std::move(transaction));
  CHECK(store.machine().applied() == applied);
  REQUIRE(answer.steps.size() == 2);
  REQUIRE(answer.steps[0].transaction.size() == 1);
  CHECK_FALSE(answer.steps[0].transaction[0].succeeded);
  CHECK(text_of(answer.steps[0].transaction[0].steps.at(0).found) == "a=2");
  CHECK(text_of(answer.steps[1].found) == "a=1");
  CHECK(answer.revision == store.machine().revision());
}

TEST_CASE("a transaction that is refused has changed nothing") {
  Store store;
  const Revision before = store.machine().revision();
  rpc::GetRange future;
  future.range = KeyRange::one("a");
  future.revision = before + 100;
  const auto refusal = [&](const auto& last) {
    TransactionWriter writer;
    std::vector<Step> steps = {writer.put("a", "1")};
    steps.push_back(last(writer));
    return store.refusal(std::move(writer), {{}, std::move(steps), {}});
  };
  using Writer = TransactionWriter;
  CHECK(refusal([&](Writer& writer) { return writer.get(future); }) == Errc::kFutureRevision);
  CHECK(refusal([](Writer& writer) { return writer.put("a", "2"); }) == Errc::kInvalidArgument);
  CHECK(refusal([](Writer& writer) { return writer.get(""); }) == Errc::kInvalidArgument);
  CHECK(store.machine().revision() == before);

  TransactionWriter writer;
  std::vector<Step> steps;
  for (std::size_t i = 0; i <= limits::kMostTransactionOperations; ++i) steps.push_back(writer.get("a"));
  const Errc code = store.refusal(std::move(writer), {{}, std::move(steps), {}});
  CHECK(code == Errc::kLimitExceeded);
}

TEST_CASE("a transaction that is repeated under its stamp is answered as the first time") {
  Store store;
  const LeaseId session =
      grant(store.cluster, store.holdfast.leasesRequest().send().getLeases(), milliseconds(60'000));
  store.put("b", "1");
  TransactionWriter writer;
  state::Transaction transaction{
      {is_missing("a")}, {writer.put("a", "1"), writer.get("b")}, {writer.get("b")}};
  const rpc::Transact asked = std::move(writer).done(std::move(transaction));
  const auto ask = [&] {
    auto request = transact_request(store.config, asked);
    request.initCall().setSession(session.value());
    request.getCall().setSequence(1);
    return try_transact(store.cluster, std::move(request)).value();
  };
  const auto first = ask();
  store.put("b", "2");
  store.put("a", "2");
  const auto again = ask();
  CHECK(again.succeeded);
  CHECK(again.revision == first.revision);
  CHECK(text_of(again.steps.at(1).found) == "b=1");

  // It took effect, so it is no error that what it read is gone.
  auto compact = store.config.compactRequest();
  compact.setFirstRevision(store.machine().revision().value());
  REQUIRE(error_of(store.cluster.call(compact)));
  const auto later = ask();
  CHECK(later.revision == first.revision);
  CHECK(text_of(later.steps.at(1).found) == " ...");

  // The number is of this transaction only.
  TransactionWriter other;
  state::Transaction shorter{{}, {other.put("c", "1")}, {}};
  auto request = transact_request(store.config, std::move(other).done(std::move(shorter)));
  request.initCall().setSession(session.value());
  request.getCall().setSequence(1);
  const auto reused = try_transact(store.cluster, std::move(request));
  REQUIRE_FALSE(reused);
  CHECK(reused.error().code == Errc::kInvalidArgument);
}

TEST_CASE("what all steps find has the room of one page") {
  Store store;
  const std::string value(limits::kMaxReadPageBytes * 2 / 3, 'v');
  for (const char* key : {"a", "b", "c"}) store.put(key, value);
  TransactionWriter writer;
  state::Transaction transaction{
      {}, {writer.get("a"), writer.put("d", "1"), writer.get("b"), writer.get("c")}, {}};
  const auto answer = store.transact(std::move(writer), std::move(transaction));
  CHECK(answer.steps.at(0).found.entries.size() == 1);
  CHECK(answer.steps.at(2).found.entries.size() == 1);
  CHECK(answer.steps.at(3).found.entries.empty());
  CHECK(answer.steps.at(3).found.more);
  CHECK(answer.steps.at(3).found.count == 1);
}

TEST_CASE("a follower passes transactions on, and answers those that only read") {
  Cluster cluster(3);
  enable_transactions(cluster);
  auto config = cluster.connect(cluster.follower()).configRequest().send().getConfig();
  TransactionWriter writer;
  state::Transaction transaction{{is_missing("a")}, {writer.put("a", "1"), writer.get("a")}, {}};
  const auto written = transact(cluster, config, std::move(writer).done(std::move(transaction)));
  CHECK(text_of(written.steps.at(1).found) == "a=1");

  TransactionWriter reader;
  state::Transaction read{{is_missing("a")}, {}, {reader.get("a")}};
  const auto found = transact(cluster, config, std::move(reader).done(std::move(read)));
  CHECK(text_of(found.steps.at(0).found) == "a=1");
  CHECK(found.revision == written.revision);
}

}  // namespace holdfast::test
