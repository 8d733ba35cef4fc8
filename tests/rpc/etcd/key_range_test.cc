#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/limits.h"
#include "tests/rpc/etcd/keys.h"

/// KV.Range.
namespace holdfast::test {

namespace {

const std::string kToTheEnd("\0", 1);
constexpr const char* kCompacted = "11 etcdserver: mvcc: required revision has been compacted";

/// So many keys, each with a value of that size, all of one revision.
pb::TxnRequest fill(int keys, std::size_t value_bytes, char letter) {
  pb::TxnRequest request;
  for (int i = 0; i < keys; ++i) {
    *request.add_success()->mutable_request_put() =
        put_request("k/" + std::to_string(100'000 + i), std::string(value_bytes, letter));
  }
  return request;
}

/// Runs it within the loop, so many turns from here on.
void after_turns(KeyStore& store, unsigned turns, std::function<void()> then) {
  if (turns == 0) return then();
  store.cluster.loop.post(
      [&store, turns, then = std::move(then)]() mutable { after_turns(store, turns - 1, std::move(then)); });
}

/// More than a page of GetRange has, by their size.
constexpr int kLargeKeys = 14;
constexpr std::size_t kLargeBytes = 100 * limits::kKiB;
static_assert(kLargeKeys * kLargeBytes > limits::kMaxReadPageBytes);

}  // namespace

TEST_CASE("a range has the keys from its first one up to its end") {
  KeyStore store;
  for (const char* key : {"a", "b", "c"}) store.put(key, key);
  CHECK(text_of(store.get(range_request("b"))) == "b=b");
  CHECK(text_of(store.get(range_request("a", "c"))) == "a=a b=b");
  CHECK(text_of(store.get(range_request("b", kToTheEnd))) == "b=b c=c");
  CHECK(text_of(store.get(range_request(kToTheEnd, kToTheEnd))) == "a=a b=b c=c");
  for (const char* end : {"a", "b"}) {
    const auto none = store.get(range_request("b", end));
    CHECK(none.count() == 0);
    CHECK(text_of(none).empty());
  }
  CHECK(store.refusal(range_request("", kToTheEnd)) == "3 etcdserver: key is not provided");
}

TEST_CASE("a key comes with its numbers, and a header with who answers") {
  KeyStore store(3);
  store.follows = GENERATE(false, true);
  const std::int64_t created = store.put("a", "1");
  const std::int64_t changed = store.put("a", "2");
  CHECK(changed == created + 1);
  const auto asked = store.member().id;  // the leader can change during the call
  const auto answer = store.get(range_request("a"));
  REQUIRE(answer.kvs_size() == 1);
  const auto& key = answer.kvs(0);
  CHECK(key.create_revision() == created);
  CHECK(key.mod_revision() == changed);
  CHECK(key.version() == 2);
  CHECK(key.lease() == 0);
  CHECK(answer.count() == 1);
  CHECK_FALSE(answer.more());
  CHECK(answer.header().revision() == changed);
  CHECK(answer.header().cluster_id() == 7);
  CHECK(answer.header().member_id() == asked.value());
  CHECK(answer.header().raft_term() > 0);
}

TEST_CASE("the count of a range has nothing to do with limits and filters") {
  KeyStore store;
  std::int64_t third = 0;
  for (int i = 0; i < 5; ++i) {
    const std::int64_t revision = store.put("k" + std::to_string(i), "");
    if (i == 2) third = revision;
  }
  const auto asked = [&](const auto& change) {
    auto request = prefix_request("k");
    change(request);
    const auto answer = store.get(request);
    CHECK(answer.count() == 5);
    return std::to_string(answer.kvs_size()) + (answer.more() ? " and more" : "");
  };
  CHECK(asked([](auto& get) { get.set_limit(2); }) == "2 and more");
  CHECK(asked([](auto& get) { get.set_limit(5); }) == "5");
  CHECK(asked([](auto& get) { get.set_limit(-1); }) == "5");
  CHECK(asked([](auto& get) { get.set_count_only(true), get.set_limit(1); }) == "0");
  CHECK(asked([&](auto& get) { get.set_min_mod_revision(third); }) == "3");
  CHECK(asked([&](auto& get) { get.set_max_create_revision(third), get.set_limit(1); }) == "1 and more");
  CHECK(asked([&](auto& get) { get.set_max_mod_revision(third), get.set_limit(3); }) == "3");
  CHECK(asked([](auto& get) { get.set_max_mod_revision(-1); }) == "0");
  CHECK(asked([](auto& get) { get.set_min_create_revision(-1); }) == "5");
}

TEST_CASE("keys come without their values to a caller that wants only keys") {
  KeyStore store;
  store.put("a", "1");
  auto request = GENERATE(range_request("a"), range_request("a", "b"));
  request.set_keys_only(true);
  const auto answer = store.get(request);
  CHECK(text_of(answer) == "a=");
  CHECK(answer.kvs(0).version() == 1);
}

TEST_CASE("keys are sorted before they are limited, unless only a target was named") {
  KeyStore store;
  store.put("a", "3");
  store.put("b", "1");
  store.put("c", "2");
  store.put("d", "0");
  using Range = pb::RangeRequest;
  const auto sorted = [&](int order, int target, std::int64_t limit = 0, std::int64_t least = 0) {
    auto request = range_request("a", kToTheEnd);
    request.set_sort_order(static_cast<Range::SortOrder>(order));
    request.set_sort_target(static_cast<Range::SortTarget>(target));
    request.set_limit(limit);
    request.set_min_mod_revision(least);
    std::string keys;
    const auto answer = store.get(request);
    for (const auto& key : answer.kvs()) keys += key.key();
    return keys;
  };
  CHECK(sorted(Range::DESCEND, Range::KEY) == "dcba");
  CHECK(sorted(Range::ASCEND, Range::VALUE) == "dbca");
  CHECK(sorted(Range::DESCEND, Range::VALUE) == "acbd");
  CHECK(sorted(Range::DESCEND, Range::MOD, 1) == "d");
  CHECK(sorted(Range::DESCEND, Range::CREATE, 2) == "dc");
  CHECK(sorted(Range::ASCEND, Range::VERSION) == "abcd");
  CHECK(sorted(Range::NONE, Range::VALUE) == "dbca");
  CHECK(sorted(Range::NONE, Range::VALUE, 2) == "bc");
  CHECK(sorted(Range::NONE, Range::VALUE, 2, 1) == "db");
  // What etcd's API does not have is ignored.
  CHECK(sorted(7, Range::VALUE) == "abcd");
  CHECK(sorted(Range::DESCEND, 7) == "abcd");
}

TEST_CASE("long values are sorted by all their bytes") {
  KeyStore store;
  store.put("a", "the same beginning, 2");
  store.put("b", "the same beginning, 1");
  store.put("c", "the same");
  auto request = range_request("a", "z");
  request.set_sort_order(pb::RangeRequest::ASCEND);
  request.set_sort_target(pb::RangeRequest::VALUE);
  const auto answer = store.get(request);
  REQUIRE(answer.kvs_size() == 3);
  CHECK(answer.kvs(0).key() + answer.kvs(1).key() + answer.kvs(2).key() == "cba");
}

TEST_CASE("an old revision is read, and the header tells the newest") {
  KeyStore store(3);
  store.follows = GENERATE(false, true);
  const std::int64_t first = store.put("a", "1");
  const std::int64_t second = store.put("a", "2");
  auto request = range_request("a");
  const auto at = [&](std::int64_t revision) {
    request.set_revision(revision);
    return store.get(request);
  };
  CHECK(text_of(at(first)) == "a=1");
  CHECK(at(first).header().revision() == second);
  CHECK(at(first - 1).count() == 0);
  CHECK(text_of(at(-5)) == "a=2");
  request.set_revision(second + 1000);
  request.set_serializable(GENERATE(false, true));
  CHECK(store.refusal(request) == "11 etcdserver: mvcc: required revision is a future revision");
}

TEST_CASE("a member without a leader answers serializable reads") {
  KeyStore store(3);
  store.put("a", "1");
  Member& follower = store.cluster.follower();
  REQUIRE(store.cluster.run_until([&] { return follower.node->machine().config().find("a"); }));
  for (auto& member : store.cluster.members) {
    if (member.get() != &follower) member->kill();
  }
  auto request = GENERATE(range_request("a"), range_request("a", "b"));
  request.set_serializable(true);
  CHECK(text_of(ask<pb::RangeResponse>(follower, "/etcdserverpb.KV/Range", request)) == "a=1");
}

TEST_CASE("a range comes whole, whatever its size") {
  KeyStore store(3);
  store.follows = GENERATE(false, true);
  const std::int64_t then = store.transact(fill(kLargeKeys, kLargeBytes, 'a')).header().revision();
  store.transact(fill(kLargeKeys, kLargeBytes, 'b'));
  auto request = prefix_request("k/");
  const auto newest = store.get(request);
  CHECK(newest.kvs_size() == kLargeKeys);
  CHECK(newest.count() == kLargeKeys);
  CHECK_FALSE(newest.more());
  for (const auto& key : newest.kvs()) CHECK(key.value() == std::string(kLargeBytes, 'b'));

  request.set_revision(then);
  request.set_limit(kLargeKeys - 1);
  const auto old = store.get(request);
  CHECK(old.kvs_size() == kLargeKeys - 1);
  CHECK(old.more());
  for (const auto& key : old.kvs()) CHECK(key.value() == std::string(kLargeBytes, 'a'));

  request.set_sort_order(pb::RangeRequest::DESCEND);
  const auto sorted = store.get(request);
  REQUIRE(sorted.kvs_size() == kLargeKeys - 1);
  CHECK(sorted.more());
  CHECK(sorted.kvs(0).key() == "k/100013");
  CHECK(sorted.kvs(kLargeKeys - 2).key() == "k/100001");
}

TEST_CASE("more keys than a page has are all told, each once") {
  KeyStore store;
  constexpr int kEach = limits::kMaxEtcdTransactionOperations;
  constexpr int kKeys = (limits::kMaxReadPageEntries / kEach + 2) * kEach;
  for (int i = 0; i < kKeys; i += kEach) {
    pb::TxnRequest request;
    for (int j = i; j < i + kEach; ++j) {
      *request.add_success()->mutable_request_put() = put_request("k" + std::to_string(100'000 + j), "");
    }
    store.transact(request);
  }
  auto request = prefix_request("k");
  const auto all = store.get(request);
  CHECK(all.count() == kKeys);
  std::set<std::string> keys;
  for (const auto& key : all.kvs()) keys.insert(key.key());
  CHECK(keys.size() == kKeys);
  request.set_limit(kKeys - 1);
  CHECK(store.get(request).kvs_size() == kKeys - 1);
  CHECK(store.get(request).more());
}

TEST_CASE("a range that a compaction overtakes is of one revision all the same") {
  KeyStore store;
  rpc::ProtocolContext& context = store.member().server->protocols();
  store.transact(fill(kLargeKeys, kLargeBytes, 'a'));
  for (unsigned turns = 0; turns < 24; ++turns) {
    // Others read as much: some turns of the loop come between two pages.
    for (int i = 0; i < 1000; ++i) {
      const auto other = context.admit({})->connection;
      for (int page = 0; page < 4; ++page) context.answers.add(other, 64, [] {});
    }
    Asked<pb::RangeResponse> reading(store.member(), "/etcdserverpb.KV/Range", prefix_request("k/"));
    std::optional<Asked<pb::TxnResponse>> writing;
    after_turns(store, 4 * turns, [&] {
      writing.emplace(store.member(), "/etcdserverpb.KV/Txn",
                      fill(kLargeKeys, kLargeBytes, static_cast<char>('b' + turns)));
      // Everything up to there: applied in the same turn, or the next.
      store.member().node->propose(state::CompactHistory{Revision(1'000'000)}, {}, milliseconds(5000),
                                   [](const state::Reply&) {});
    });
    REQUIRE(store.cluster.run_until([&] { return writing.has_value(); }));
    const std::int64_t later = writing->answer().header().revision();
    const auto& answer = reading.answer();
    REQUIRE(answer.kvs_size() == kLargeKeys);
    for (const auto& key : answer.kvs()) {
      CHECK(key.mod_revision() == answer.kvs(0).mod_revision());
      CHECK(key.value() == answer.kvs(0).value());
    }
    // A watch from the revision after the header's misses nothing.
    const bool is_old = answer.kvs(0).mod_revision() < later;
    CHECK((answer.header().revision() < later) == is_old);
  }
}

TEST_CASE("a range at a revision is read to its end or refused, whatever is compacted meanwhile") {
  KeyStore store(3);
  store.follows = GENERATE(false, true);
  for (unsigned turns = 0; turns < 12; ++turns) {
    auto request = prefix_request("k/");
    const std::int64_t old = store.transact(fill(kLargeKeys, kLargeBytes, 'a')).header().revision();
    const std::int64_t later = store.transact(fill(kLargeKeys, kLargeBytes, 'b')).header().revision();
    request.set_revision(old);
    Asked<pb::RangeResponse> reading(store.member(), "/etcdserverpb.KV/Range", request);
    std::optional<Asked<pb::CompactionResponse>> compacting;
    after_turns(store, turns, [&] {
      pb::CompactionRequest compaction;
      compaction.set_revision(later);
      compacting.emplace(store.member(), "/etcdserverpb.KV/Compact", compaction);
    });
    REQUIRE(store.cluster.run_until([&] { return compacting.has_value(); }));
    compacting->answer();
    if (!reading.ended().is_ok()) {
      CHECK(reading.answers.empty());
      CHECK("11 " + reading.status->message == kCompacted);
      continue;
    }
    REQUIRE(reading.answer().kvs_size() == kLargeKeys);
    for (const auto& key : reading.answer().kvs()) CHECK(key.mod_revision() == old);
  }
}

}  // namespace holdfast::test
