#include "base/limits.h"
#include "tests/rpc/etcd/watches.h"

/// etcd's Watch, rule by rule.
namespace holdfast::test {
namespace {

/// Every key that begins with `text`.
pb::WatchCreateRequest watch_prefix(const std::string& text) {
  return watch_request(text, config::KeyRange::prefix(text).end);
}
pb::WatchCreateRequest watch_from(pb::WatchCreateRequest request, std::int64_t revision) {
  request.set_start_revision(revision);
  return request;
}

void compact(KeyStore& store, std::int64_t revision) {
  pb::CompactionRequest compaction;
  compaction.set_revision(revision);
  ask<pb::CompactionResponse>(store.member(), "/etcdserverpb.KV/Compact", compaction);
}

void check_refused(const pb::WatchResponse& refused, const std::string& reason) {
  CHECK(refused.created());
  CHECK(refused.canceled());
  CHECK(refused.watch_id() == -1);
  CHECK(refused.cancel_reason() == reason);
}

/// A watch that is told of this key sees every message before it.
void check_nothing_told(KeyStore& store, Watches& watches) {
  const std::int64_t revision = store.put("the end", "");
  REQUIRE(store.cluster.run_until([&] {
    if (watches.unseen() > 0) return true;
    watches.ask_progress();
    return false;
  }));
  const pb::WatchResponse told = watches.next();
  INFO(text_of(told));
  CHECK(told.watch_id() == -1);
  CHECK(told.header().revision() == revision);
}

}  // namespace

TEST_CASE("a watch is created before it is told anything, and the past comes in a message of its own") {
  KeyStore store;
  const std::int64_t revision = store.put("a", "1");
  Watches watches(store.member());
  const pb::WatchResponse created = watches.created(watch_from(watch_request("a"), revision));
  CHECK(created.created());
  CHECK_FALSE(created.canceled());
  CHECK(created.watch_id() == 0);
  CHECK(created.events_size() == 0);
  CHECK(created.header().revision() == revision);
  CHECK(created.header().member_id() == store.member().id.value());
  const pb::WatchResponse told = watches.next();
  CHECK_FALSE(told.created());
  CHECK(told.watch_id() == 0);
  CHECK(text_of(told) == "put a=1");
}

TEST_CASE("watches are numbered from 0, past the numbers that the client has chosen") {
  KeyStore store;
  Watches watches(store.member());
  const auto numbered = [](std::int64_t id) {
    pb::WatchCreateRequest request = watch_request("a");
    request.set_watch_id(id);
    return request;
  };
  CHECK(watches.created(watch_request("a")).watch_id() == 0);
  CHECK(watches.created(numbered(1)).watch_id() == 1);
  CHECK(watches.created(watch_request("a")).watch_id() == 2);
  check_refused(watches.created(numbered(1)), "mvcc: duplicate watch ID provided on the WatchStream");
  CHECK(watches.created(watch_request("a")).watch_id() == 3);
}

TEST_CASE("a watch of no key at all is refused, and the stream goes on") {
  KeyStore store;
  Watches watches(store.member());
  check_refused(watches.created(watch_request("b", "a")), "mvcc: watcher range is empty");
  check_refused(watches.created(watch_request("b", "b")), "mvcc: watcher range is empty");
  CHECK(watches.created(watch_request("b")).watch_id() == 0);
}

TEST_CASE("a watch from the empty key on sees every key") {
  KeyStore store;
  Watches watches(store.member());
  watches.created(watch_request("", std::string(1, '\0')));
  store.put("a", "1");
  CHECK(text_of(watches.next()) == "put a=1");
}

TEST_CASE("a watch from a past revision sees each change from there on once, in order") {
  KeyStore store;
  std::int64_t second = 0;
  for (int i = 0; i < 5; ++i) {
    const std::int64_t revision = store.put("a", std::to_string(i));
    if (i == 1) second = revision;
  }
  Watches watches(store.member());
  watches.created(watch_from(watch_request("a"), second));
  std::string seen;
  while (seen.size() < 4) {
    const auto answer = watches.next();
    for (const auto& event : answer.events()) seen += event.kv().value();
  }
  store.put("a", "5");
  CHECK(seen + watches.next().events(0).kv().value() == "12345");
}

TEST_CASE("a watch from a future revision is told nothing before it, and holds back progress until then") {
  KeyStore store;
  const std::int64_t revision = store.put("a", "0");
  Watches watches(store.member());
  watches.created(watch_from(watch_request("a"), revision + 3));
  watches.ask_progress();
  for (const char* value : {"1", "2", "3"}) store.put("a", value);
  const pb::WatchResponse told = watches.next();
  CHECK(text_of(told) == "put a=3");
  CHECK(told.header().revision() == revision + 3);
  check_nothing_told(store, watches);
}

TEST_CASE("what was compacted is told as a revision, without a reason, after the watch was created") {
  KeyStore store;
  const std::int64_t first = store.put("a", "1");
  store.put("a", "2");
  const std::int64_t last = store.put("a", "3");
  compact(store, last);
  Watches watches(store.member());
  const std::int64_t start = GENERATE(true, false) ? first : -5;
  const pb::WatchResponse created = watches.created(watch_from(watch_request("a"), start));
  CHECK(created.created());
  CHECK_FALSE(created.canceled());
  const pb::WatchResponse canceled = watches.next();
  CHECK(canceled.canceled());
  CHECK_FALSE(canceled.created());
  CHECK(canceled.watch_id() == created.watch_id());
  CHECK(canceled.compact_revision() == last);
  CHECK(canceled.cancel_reason().empty());
  CHECK(canceled.header().revision() == 0);
  // Its client cancels it all the same, and can watch from the compacted revision itself.
  watches.cancel(created.watch_id());
  CHECK(watches.created(watch_from(watch_request("a"), last)).created());
  CHECK(text_of(watches.next()) == "put a=3");
}

TEST_CASE(
    "a watch of a key that was not changed goes on from a compacted revision, and is told of changes only") {
  KeyStore store;
  const std::int64_t first = store.put("a", "1");
  compact(store, store.put("b", "1"));
  Watches watches(store.member());
  CHECK(watches.created(watch_from(watch_request("a"), first + 1)).created());
  check_nothing_told(store, watches);
  store.put("a", "2");
  CHECK(text_of(watches.next()) == "put a=2");
}

TEST_CASE("the changes of a transaction come in one message, in the order of its operations") {
  KeyStore store;
  store.put("k/gone", "1");
  Watches watches(store.member());
  watches.created(watch_prefix("k/"));
  const std::int64_t revision =
      store.transact(txn_request(put_request("k/z", "1"), put_request("k/a", "2"), delete_request("k/gone")))
          .header()
          .revision();
  const pb::WatchResponse told = watches.next();
  CHECK(text_of(told) == "put k/z=1, put k/a=2, delete k/gone");
  CHECK(told.header().revision() == revision);
  CHECK(told.events(0).kv().create_revision() == revision);
  CHECK(told.events(0).kv().version() == 1);
  const mvccpb::KeyValue& deleted = told.events(2).kv();
  CHECK(deleted.mod_revision() == revision);
  CHECK(deleted.create_revision() == 0);
  CHECK(deleted.version() == 0);
}

TEST_CASE("changes come with what they replaced if that is wanted, past ones too") {
  KeyStore store;
  pb::WatchCreateRequest wanted = watch_request("a");
  wanted.set_prev_kv(true);
  Watches present(store.member());
  present.created(wanted);
  const std::int64_t start = store.put("a", "1");
  store.put("a", "2");
  store.remove(delete_request("a"));
  Watches past(store.member());
  past.created(watch_from(wanted, start));
  for (Watches* const watches : {&present, &past}) {
    std::string seen;
    while (seen.find("delete") == std::string::npos) seen += text_of(watches->next()) + ", ";
    CHECK(seen == "put a=1, put a=2 (1), delete a (2), ");
  }
}

TEST_CASE("a filter leaves out puts or deletions, and messages that have nothing else") {
  KeyStore store;
  Watches watches(store.member());
  pb::WatchCreateRequest wanted = watch_request("a");
  const bool puts = GENERATE(true, false);
  wanted.add_filters(puts ? pb::WatchCreateRequest::NODELETE : pb::WatchCreateRequest::NOPUT);
  watches.created(wanted);
  store.put("a", "1");
  store.remove(delete_request("a"));
  CHECK(text_of(watches.next()) == (puts ? "put a=1" : "delete a"));
  check_nothing_told(store, watches);
}

TEST_CASE("a large revision is cut only for who asked for that") {
  KeyStore store;
  Watches watches(store.member());
  pb::WatchCreateRequest wanted = watch_prefix("k/");
  wanted.set_prev_kv(true);
  wanted.set_fragment(GENERATE(true, false));
  const std::string value(1'200'000, 'x');
  for (const char* key : {"k/1", "k/2", "k/3"}) store.put(key, value);
  watches.created(wanted);
  store.remove(delete_request("k/", "k0"));
  if (!wanted.fragment()) {
    CHECK(watches.next().events_size() == 3);
    return;
  }
  for (const bool more : {true, true, false}) {
    const pb::WatchResponse told = watches.next();
    CHECK(told.events_size() == 1);
    CHECK(told.fragment() == more);
    CHECK(told.ByteSizeLong() < 2 * limits::kMiB);
  }
}

TEST_CASE("progress is told for the whole stream, after everything up to it") {
  KeyStore store;
  Watches watches(store.member());
  watches.created(watch_request("a"));
  watches.created(watch_request("b"));
  store.put("a", "1");
  const std::int64_t revision = store.put("b", "2");
  watches.ask_progress();
  std::string seen;
  pb::WatchResponse told = watches.next();
  for (; told.events_size() > 0; told = watches.next()) seen += text_of(told) + ";";
  CHECK(seen == "put a=1;put b=2;");
  CHECK(told.watch_id() == -1);
  CHECK_FALSE(told.created());
  CHECK_FALSE(told.canceled());
  CHECK(told.header().revision() == revision);
}

TEST_CASE("a client that takes nothing is told nothing more, then all that it missed") {
  KeyStore store;
  Watches watches(store.member());
  watches.created(watch_request("a"));
  watches.stream.room = false;
  store.put("a", "1");
  watches.ask_progress();
  watches.create(watch_request("b"));
  store.put("a", "2");
  store.cluster.run_for(milliseconds(20));
  CHECK(watches.unseen() == 0);
  watches.stream.make_room();
  std::string seen;
  while (seen.find("put a=2") == std::string::npos) seen += text_of(watches.next()) + ",";
  CHECK(seen.find("put a=1") < seen.find("put a=2"));
}

TEST_CASE("however often a slow client asks for progress, each of its watches has its turn") {
  KeyStore store;
  Watches watches(store.member());
  watches.created(watch_request("a"));
  watches.created(watch_request("b"));
  std::string seen;
  for (int turn = 0; turn < 4; ++turn) {
    watches.stream.most_answers = watches.stream.answers.size();
    store.put("a", "");
    store.put("b", "");
    watches.ask_progress();
    ++watches.stream.most_answers;
    watches.stream.make_room();
    seen += text_of(watches.next()) + ",";
  }
  INFO(seen);
  CHECK(seen.find("put a=") != std::string::npos);
  CHECK(seen.find("put b=") != std::string::npos);
}

TEST_CASE("a quiet watch is told how far it has come, if it wants that") {
  rpc::RequestLimits limits;
  limits.watch_progress = milliseconds(50);
  Cluster cluster(1, limits);
  Watches watches(cluster.leader());
  pb::WatchCreateRequest wanted = watch_request("a");
  watches.created(wanted);
  wanted.set_progress_notify(true);
  const pb::WatchResponse created = watches.created(wanted);
  const pb::WatchResponse told = watches.next();
  CHECK(told.watch_id() == created.watch_id());
  CHECK(told.events_size() == 0);
  CHECK_FALSE(told.canceled());
  CHECK(told.header().revision() >= created.header().revision());
}

TEST_CASE("a watch that was canceled is told so, and nothing after that") {
  KeyStore store;
  Watches watches(store.member());
  watches.created(watch_request("a"));
  watches.cancel(99);
  watches.cancel(0);
  const pb::WatchResponse canceled = watches.next();
  CHECK(canceled.watch_id() == 0);
  CHECK(canceled.canceled());
  CHECK_FALSE(canceled.created());
  CHECK(canceled.cancel_reason().empty());
  CHECK(canceled.compact_revision() == 0);
  watches.cancel(0);
  store.put("a", "1");
  check_nothing_told(store, watches);
}

TEST_CASE("a watch from now on begins after what was acknowledged before, also on a follower") {
  KeyStore store(3);
  Watches watches(store.cluster.follower());
  for (int i = 0; i < 20; ++i) {
    const std::int64_t revision = store.put("a", std::to_string(i));
    const pb::WatchResponse created = watches.created(watch_request("a"));
    CHECK(created.header().revision() >= revision);
    watches.cancel(created.watch_id());
    CHECK(watches.next().canceled());
  }
}

TEST_CASE("a connection has a bounded number of watches") {
  KeyStore store;
  Watches watches(store.member());
  for (std::size_t i = 0; i <= limits::kMaxWatchesPerConnection; ++i) {
    watches.create(watch_from(watch_request("a"), 1'000'000));
  }
  REQUIRE(watches.stream.wait_for(limits::kMaxWatchesPerConnection + 1));
  check_refused(watches.stream.answers.back(),
                "etcdserver: a connection can have at most 10000 open watches; cancel some, or open another "
                "connection");
  CHECK_FALSE(watches.stream.answers[limits::kMaxWatchesPerConnection - 1].canceled());
  CHECK(store.member().server->context().watches.connections() == 1);
  watches.stream.drop();
  CHECK(store.member().server->context().watches.connections() == 0);
}

TEST_CASE("watches go on when no more requests come, and the stream ends with the last of them") {
  KeyStore store;
  Watches watches(store.member());
  watches.create(watch_request("a"));
  watches.stream.end_requests();
  CHECK(watches.next().created());
  store.put("a", "1");
  CHECK(text_of(watches.next()) == "put a=1");
  CHECK_FALSE(watches.stream.status);
  Watches none(store.member());
  none.create(watch_request("b", "a"));
  none.stream.end_requests();
  CHECK(none.stream.ended().is_ok());
}

}  // namespace holdfast::test
