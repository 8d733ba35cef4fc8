#include <memory>
#include <string>
#include <vector>

#include "base/limits.h"
#include "rpc/events/event_cache.h"
#include "rpc/events/paced_output.h"
#include "rpc/protocols/capnp/encoded_event.h"
#include "tests/catch.h"
#include "tests/rpc/cluster.h"

namespace holdfast::test {
namespace {

rpc::KeyEvents put_event(const std::string& key, std::size_t bytes = 1) {
  return {{config::KeyValue::put(key, std::string(bytes, 'v'), {})}};
}

TEST_CASE("equal batches are encoded once, also if other batches are taken in between") {
  rpc::EventCache<rpc::KeyEvents> cache;
  const auto event = rpc::encode_event(cache.share(put_event("a")), 0);
  CHECK(rpc::encode_event(cache.share(put_event("b")), 0) != event);
  CHECK(rpc::encode_event(cache.share(put_event("a")), 0) == event);
}

TEST_CASE("the event cache keeps a bounded amount, and finds a larger batch while it is in use") {
  rpc::EventCache<rpc::KeyEvents> cache;
  const std::weak_ptr<rpc::KeyEvents> old = cache.share(put_event("old"));
  CHECK_FALSE(old.expired());
  const bool by_count = GENERATE(true, false);
  for (int i = 0; i < (by_count ? 100 : 5); ++i)
    cache.share(put_event(std::to_string(i), by_count ? 1 : limits::kMiB));
  CHECK(old.expired());

  auto in_use = cache.share(put_event("large", 5 * limits::kMiB));
  CHECK(cache.share(put_event("large", 5 * limits::kMiB)) == in_use);
  CHECK(in_use.use_count() == 1);
}

TEST_CASE("an event is shared while a watcher is sending it, also after the cache has dropped its batch") {
  rpc::EventCache<rpc::KeyEvents> cache;
  rpc::KeyEvents batch = put_event("a");
  batch.changes.push_back(put_event("b", limits::kMaxReadPageBytes).changes.front());
  const std::size_t first = GENERATE(0U, 1U);
  auto sending = rpc::encode_event(cache.share(batch), first);
  cache.share(put_event("large", 5 * limits::kMiB));
  CHECK(rpc::encode_event(cache.share(batch), first) == sending);

  const std::weak_ptr<rpc::KeyEvents> shared = cache.share(batch);
  sending.reset();
  CHECK(shared.expired());
}

TEST_CASE("streams receive a shared text in pieces at their own pace, and it is encoded once") {
  Cluster cluster;
  rpc::ProtocolContext& context = cluster.leader().server->protocols();
  std::string expected = "<";
  int encoded = 0;
  const auto text = std::make_shared<rpc::SharedText>([&](std::string& out, std::size_t) {
    out.assign(100'000, static_cast<char>('a' + encoded));
    expected += out;
    return ++encoded == 3;
  });
  for (int stream = 0; stream < 2; ++stream) {
    std::string received;
    rpc::PacedOutput output(context, 1, [&](std::string_view piece) {
      CHECK(piece.size() <= 64 * limits::kKiB);
      received += piece;
    });
    output.add("<");
    output.add(text);
    output.start();
    const std::size_t first = received.size();
    output.add(">");
    output.start();
    cluster.run_for(milliseconds(5));
    CHECK(received.size() == first);
    CHECK(encoded == (stream == 0 ? 1 : 3));
    REQUIRE(cluster.run_until([&] {
      output.resume();
      return output.empty();
    }));
    CHECK((received == expected + ">"));
  }
}

TEST_CASE("a generator that produces nothing still ends its turn") {
  Cluster cluster;
  int calls = 0;
  std::vector<std::string> slices;
  rpc::PacedOutput output(cluster.leader().server->protocols(), 1,
                          [&](std::string_view slice) { slices.emplace_back(slice); });
  output.add_generator([&](std::string&) { return ++calls == 3; });
  output.add("end");
  output.resume();
  CHECK(calls == 0);
  REQUIRE(cluster.run_until([&] {
    output.resume();
    return output.empty();
  }));
  CHECK(slices == std::vector<std::string>{"", "", "end"});
}

}  // namespace
}  // namespace holdfast::test
