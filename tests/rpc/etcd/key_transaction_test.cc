#include "base/limits.h"
#include "tests/rpc/etcd/keys.h"

/// KV.Txn.
namespace holdfast::test {

namespace {

using pb::Compare;

constexpr const char* kDuplicate = "3 etcdserver: duplicate key given in txn request";
constexpr const char* kTooMany = "3 etcdserver: too many operations in txn request";

Compare compare(const std::string& key, Compare::CompareTarget target, Compare::CompareResult result,
                std::int64_t number = 0) {
  Compare compare;
  compare.set_key(key);
  compare.set_target(target);
  compare.set_result(result);
  if (target == Compare::VERSION) compare.set_version(number);
  if (target == Compare::CREATE) compare.set_create_revision(number);
  if (target == Compare::MOD) compare.set_mod_revision(number);
  if (target == Compare::LEASE) compare.set_lease(number);
  return compare;
}
Compare compare_value(const std::string& key, Compare::CompareResult result, const std::string& value) {
  Compare compare;
  compare.set_key(key);
  compare.set_target(Compare::VALUE);
  compare.set_result(result);
  compare.set_value(value);
  return compare;
}

pb::TxnRequest only_if(Compare condition, pb::TxnRequest request) {
  *request.add_compare() = std::move(condition);
  return request;
}

}  // namespace

TEST_CASE("each operation sees what those before it did, and all changes have one revision") {
  KeyStore store(3);
  store.follows = GENERATE(false, true);
  const std::int64_t base = store.put("k/a", "0");
  const auto answer =
      store.transact(txn_request(range_request("k/a"), put_request("k/a", "1"), range_request("k/a"),
                                 put_request("k/b", "1"), delete_request("k/c"), prefix_request("k/")));
  CHECK(answer.succeeded());
  CHECK(answer.header().revision() == base + 1);
  CHECK(answer.header().cluster_id() == 7);
  REQUIRE(answer.responses_size() == 6);
  CHECK(text_of(answer.responses(0).response_range()) == "k/a=0");
  CHECK(text_of(answer.responses(2).response_range()) == "k/a=1");
  CHECK(answer.responses(4).response_delete_range().deleted() == 0);
  CHECK(text_of(answer.responses(5).response_range()) == "k/a=1 k/b=1");
  CHECK(answer.responses(5).response_range().count() == 2);
  for (const auto& key : answer.responses(5).response_range().kvs()) CHECK(key.mod_revision() == base + 1);

  // Headers within have a revision, and nothing else.
  CHECK(answer.responses(0).response_range().header().revision() == base);
  CHECK(answer.responses(1).response_put().header().revision() == base + 1);
  CHECK(answer.responses(2).response_range().header().revision() == base + 1);
  CHECK(answer.responses(1).response_put().header().cluster_id() == 0);
}

TEST_CASE("a transaction that changes nothing takes no revision") {
  KeyStore store;
  const std::int64_t base = store.put("a", "0");
  CHECK(store.transact({}).header().revision() == base);
  CHECK(store.transact(txn_request(range_request("a"))).header().revision() == base);
  const auto failed = store.transact(
      only_if(compare("a", Compare::VERSION, Compare::EQUAL, 99), txn_request(put_request("a", "1"))));
  CHECK_FALSE(failed.succeeded());
  CHECK(failed.responses_size() == 0);
  CHECK(failed.header().revision() == base);
}

TEST_CASE("a put that comes too late gets what is there") {
  KeyStore store;
  const std::int64_t created = store.put("a", "first");
  auto request =
      only_if(compare("a", Compare::MOD, Compare::EQUAL, 0), txn_request(put_request("a", "second")));
  *request.add_failure() = step(range_request("a"));
  const auto answer = store.transact(request);
  CHECK_FALSE(answer.succeeded());
  REQUIRE(answer.responses_size() == 1);
  CHECK(text_of(answer.responses(0).response_range()) == "a=first");
  CHECK(answer.responses(0).response_range().kvs(0).mod_revision() == created);
}

TEST_CASE("comparisons decide as etcd's do") {
  KeyStore store;
  store.put("k/a", "5");
  const std::int64_t newest = store.put("k/b", "7");
  const auto holds = [&](Compare condition, const std::string& end = {}) {
    condition.set_range_end(end);
    return store.transact(only_if(std::move(condition), {})).succeeded();
  };
  CHECK(holds(compare_value("k/a", Compare::EQUAL, "5")));
  CHECK(holds(compare_value("k/a", Compare::GREATER, "44")));
  CHECK(holds(compare("k/b", Compare::MOD, Compare::LESS, newest + 1)));
  CHECK_FALSE(holds(compare("k/b", Compare::CREATE, Compare::NOT_EQUAL, newest)));
  // Every key of a range.
  CHECK(holds(compare_value("k/", Compare::GREATER, "4"), "k0"));
  CHECK_FALSE(holds(compare_value("k/", Compare::GREATER, "5"), "k0"));
  // What is not there has numbers, all 0, and no value.
  for (const auto target : {Compare::VERSION, Compare::CREATE, Compare::MOD, Compare::LEASE}) {
    CHECK(holds(compare("none", target, Compare::EQUAL)));
  }
  CHECK(holds(compare("k/x", Compare::CREATE, Compare::EQUAL), "k/z"));
  CHECK_FALSE(holds(compare_value("none", Compare::EQUAL, "")));
  CHECK_FALSE(holds(compare_value("none", Compare::NOT_EQUAL, "x")));
  // No number is negative.
  CHECK(holds(compare("k/a", Compare::VERSION, Compare::GREATER, -1)));
  CHECK(holds(compare("k/a", Compare::VERSION, Compare::NOT_EQUAL, -1)));
  CHECK_FALSE(holds(compare("k/a", Compare::VERSION, Compare::LESS, -1)));
  CHECK_FALSE(holds(compare("none", Compare::VERSION, Compare::EQUAL, -1)));
}

TEST_CASE("a key is changed once in a transaction, whatever branches it takes") {
  KeyStore store;
  const auto put = [](const std::string& key) { return put_request(key, ""); };
  for (const auto& request :
       {txn_request(put("a"), put("a")), txn_request(delete_request("a"), put("a")),
        txn_request(put("ab"), delete_request("a", "b")), txn_request(put("a"), txn_request(put("a"))),
        txn_request(txn_request(put("a")), txn_request(put("a")))}) {
    CHECK(store.refusal(request) == kDuplicate);
    pb::TxnRequest would_not_run;
    *would_not_run.mutable_failure() = request.success();
    CHECK(store.refusal(would_not_run) == kDuplicate);
  }
  store.transact(txn_request(delete_request("a"), delete_request("a", "b")));
  store.transact(txn_request(put("a"), range_request("a")));
  auto either = txn_request(put("a"));
  *either.mutable_failure() = either.success();
  CHECK(store.transact(txn_request(either)).responses(0).response_txn().succeeded());
}

TEST_CASE("a transaction that is refused has changed nothing") {
  KeyStore store;
  const std::int64_t base = store.put("a", "0");
  auto without_lease = put_request("b", "");
  without_lease.set_lease(4711);
  auto of_the_future = range_request("a");
  of_the_future.set_revision(base + 5);
  auto without_key = put_request("b", "");
  without_key.set_ignore_lease(true);
  const auto with = [](const auto& last) { return txn_request(put_request("a", "1"), last); };
  CHECK(store.refusal(with(without_lease)) == "5 etcdserver: requested lease not found");
  CHECK(store.refusal(with(of_the_future)) == "11 etcdserver: mvcc: required revision is a future revision");
  CHECK(store.refusal(with(without_key)) == "3 etcdserver: key not found");
  CHECK(store.refusal(with(put_request("", ""))) == "3 etcdserver: key is not provided");
  CHECK(store.refusal(with(range_request(""))) == "3 etcdserver: key is not provided");
  pb::TxnRequest without_operation;
  without_operation.add_success();
  CHECK(store.refusal(without_operation) == "3 etcdserver: key not found");
  CHECK(store.refusal(only_if(Compare(), {})) == "3 etcdserver: key is not provided");
  CHECK(text_of(store.get(range_request("a", "c"))) == "a=0");
  CHECK(store.newest() == base);
}

TEST_CASE("a transaction has so many operations, with those nested in it") {
  KeyStore store;
  const auto gets = [](std::size_t count) {
    pb::TxnRequest request;
    for (std::size_t i = 0; i < count; ++i) *request.add_success() = step(range_request("a"));
    return request;
  };
  constexpr std::size_t kMost = limits::kMaxEtcdTransactionOperations;
  CHECK(store.transact(gets(kMost)).responses_size() == kMost);
  CHECK(store.refusal(gets(kMost + 1)) == kTooMany);
  store.transact(txn_request(gets(kMost - 1)));
  CHECK(store.refusal(txn_request(gets(kMost))) == kTooMany);
  // That is found before anything that is wrong with an operation.
  auto request = gets(kMost + 1);
  request.mutable_success(0)->mutable_request_range()->clear_key();
  CHECK(store.refusal(request) == kTooMany);
}

TEST_CASE("nested transactions are decided before anything is changed") {
  KeyStore store;
  const std::int64_t base = store.put("a", "1");
  auto nested = only_if(compare_value("a", Compare::EQUAL, "2"), txn_request(put_request("yes", "")));
  *nested.add_failure() = step(put_request("no", ""));
  *nested.add_failure() = step(range_request("a"));
  const auto answer = store.transact(txn_request(put_request("a", "2"), nested, range_request("a", "z")));
  const auto& inner = answer.responses(1).response_txn();
  CHECK_FALSE(inner.succeeded());
  CHECK(inner.responses(0).response_put().header().revision() == base + 1);
  CHECK(text_of(inner.responses(1).response_range()) == "a=2");
  CHECK(text_of(answer.responses(2).response_range()) == "a=2 no=");
}

TEST_CASE("gets in a transaction sort, limit and filter as those outside it") {
  KeyStore store;
  store.put("k/a", "2");
  store.put("k/b", "1");
  const std::int64_t last = store.put("k/c", "0");
  auto newest = prefix_request("k/");
  newest.set_sort_order(pb::RangeRequest::DESCEND);
  newest.set_sort_target(pb::RangeRequest::CREATE);
  newest.set_limit(1);
  auto first_two = prefix_request("k/");
  first_two.set_sort_target(pb::RangeRequest::VALUE);
  first_two.set_limit(1);
  auto older = prefix_request("k/");
  older.set_max_mod_revision(last - 1);
  older.set_keys_only(true);
  // In the branch that runs, after one that does not.
  auto request =
      only_if(compare("none", Compare::VERSION, Compare::GREATER), txn_request(range_request("x")));
  for (const auto& get : {newest, first_two, older}) *request.add_failure() = step(get);
  const bool has_change = GENERATE(false, true);
  if (has_change) *request.add_failure() = step(put_request("other", ""));
  const auto answer = store.transact(request);
  CHECK(text_of(answer.responses(0).response_range()) == "k/c=0 ...");
  CHECK(answer.responses(0).response_range().count() == 3);
  CHECK(text_of(answer.responses(1).response_range()) == "k/b=1 ...");
  CHECK(text_of(answer.responses(2).response_range()) == "k/a= k/b=");
}

TEST_CASE("what a transaction reads comes whole, as each operation found it") {
  KeyStore store(3);
  store.follows = GENERATE(false, true);
  constexpr int kKeys = 12;
  const auto value = [](char letter) { return std::string(200 * limits::kKiB, letter); };
  const auto key = [](int number) { return "k/" + std::to_string(100 + number); };
  for (int i = 0; i < kKeys; ++i) store.put(key(i), value('a'));
  auto replacing = put_request(key(3), value('b'));
  replacing.set_prev_kv(true);
  auto last = prefix_request("k/");
  last.set_sort_order(pb::RangeRequest::DESCEND);
  last.set_limit(kKeys - 1);
  auto removing = delete_request(key(5), key(7));
  removing.set_prev_kv(true);
  const auto answer = store.transact(txn_request(prefix_request("k/"), replacing, prefix_request("k/"), last,
                                                 removing, prefix_request("k/")));
  /// One letter for each key.
  const auto letters = [&](const auto& keys) {
    std::string text;
    for (const auto& each : keys) {
      CHECK(each.value() == value(each.value().front()));
      text += each.value().front();
    }
    return text;
  };
  CHECK(letters(answer.responses(0).response_range().kvs()) == "aaaaaaaaaaaa");
  CHECK(letters(std::vector{answer.responses(1).response_put().prev_kv()}) == "a");
  CHECK(letters(answer.responses(2).response_range().kvs()) == "aaabaaaaaaaa");
  CHECK(letters(answer.responses(3).response_range().kvs()) == "aaaaaaaabaa");
  CHECK(answer.responses(3).response_range().more());
  CHECK(letters(answer.responses(4).response_delete_range().prev_kvs()) == "aa");
  CHECK(letters(answer.responses(5).response_range().kvs()) == "aaabaaaaaa");
  for (const int number : {0, 2, 5}) {
    CHECK_FALSE(answer.responses(number).response_range().more());
    CHECK(answer.responses(number).response_range().count() == (number == 5 ? kKeys - 2 : kKeys));
  }
}

TEST_CASE("a transaction sorts by values that the answer leaves out, on a follower too") {
  KeyStore store(3);
  store.put("a", "1");
  store.put("b", "2");
  pb::RangeRequest request = range_request("a", "c");
  request.set_sort_target(pb::RangeRequest::VALUE);
  request.set_sort_order(pb::RangeRequest::DESCEND);
  request.set_keys_only(true);
  for (const bool follows : {false, true}) {
    store.follows = follows;
    const pb::TxnResponse answer = store.transact(txn_request(put_request("x", ""), request));
    CHECK(text_of(answer.responses(1).response_range()) == "b= a=");
  }
}

}  // namespace holdfast::test
