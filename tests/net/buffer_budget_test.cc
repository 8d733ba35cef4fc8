#include "net/buffer_budget.h"

#include <array>
#include <cstring>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "net/frame_assembler.h"
#include "net/framed_stream.h"
#include "tests/catch.h"
#include "tests/net/loopback.h"

namespace holdfast::net::test {
namespace {

using limits::kKiB;
using limits::kMiB;
using Names = std::vector<std::string>;

struct WarningLog final : LogSink {
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    lines.push_back(std::string(event) + " " + fields.begin()->value);
  }
  Names lines;
};

/// A budget of 8 MiB whose accounts close when they are evicted.
struct Budgeted {
  std::shared_ptr<BufferAccount> open(const std::string& name) {
    const std::size_t index = accounts.size();
    return accounts.emplace_back(
        std::make_shared<BufferAccount>(budget, name, [this, name, index](std::size_t) {
          evicted.push_back(name);
          accounts[index]->close();
        }));
  }
  BufferCharge& hold(const std::string& name, std::size_t bytes) {
    charges.emplace_back(open(name)).set(bytes);
    return charges.back();
  }
  void await_eviction() {
    run_until(loop, [this] { return budget.used_bytes() <= budget.limit_bytes(); });
  }

  EventLoop loop;
  WarningLog log;
  BufferBudget budget{loop, log, "requests", 8 * kMiB};
  std::vector<std::shared_ptr<BufferAccount>> accounts;
  std::list<BufferCharge> charges;
  Names evicted;
};

FramedStream::Frame zeroed_frame(std::size_t bytes) {
  auto frame = kj::heapArray<capnp::word>(bytes / sizeof(capnp::word));
  std::memset(frame.asBytes().begin(), 0, bytes);
  const std::array<std::uint32_t, 2> header{0, static_cast<std::uint32_t>(frame.size() - 1)};
  std::memcpy(frame.asBytes().begin(), header.data(), sizeof header);
  return frame;
}

}  // namespace

TEST_CASE_METHOD(Budgeted, "lowering the limit evicts the largest account") {
  hold("small", kMiB);
  hold("large", 3 * kMiB);
  budget.set_limit(2 * kMiB);
  await_eviction();
  CHECK(evicted == Names{"large"});
}

TEST_CASE("a buffer budget evicts the largest accounts in a later task and warns once") {
  Budgeted world;
  world.hold("small", kMiB);
  world.hold("largest", 5 * kMiB);
  world.hold("medium", 3 * kMiB);
  world.hold("large", 4 * kMiB);
  CHECK(world.evicted.empty());
  world.await_eviction();
  CHECK(world.evicted == Names{"largest", "large"});
  CHECK(world.budget.used_bytes() == 4 * kMiB);
  CHECK(world.budget.evictions() == 2);
  CHECK(world.log.lines == Names{"client_evicted largest"});
  world.charges.clear();
  CHECK(world.budget.used_bytes() == 0);
}

TEST_CASE("a buffer budget evicts nothing for an excess that ends before the eviction runs") {
  Budgeted world;
  world.hold("other", 5 * kMiB);
  world.hold("brief", 5 * kMiB).set(0);
  wait_for(world.loop, world.loop.timer().afterDelay(5 * kj::MILLISECONDS));
  CHECK(world.evicted.empty());
}

TEST_CASE("a buffer budget evicts stalled accounts before a larger account that makes progress") {
  Budgeted world;
  for (int i = 0; i < 7; ++i) world.hold("stalled", kMiB);
  wait_for(world.loop, world.loop.timer().afterDelay(1100 * kj::MILLISECONDS));
  world.hold("active", 2 * kMiB);
  world.await_eviction();
  CHECK(world.evicted == Names{"stalled", "stalled"});
}

TEST_CASE_METHOD(Budgeted, "small stalled accounts are evicted first only if they cover the excess") {
  const std::size_t stalled = GENERATE(4U, 112U);
  for (std::size_t i = 0; i < stalled; ++i) hold("stalled", 64 * kKiB);
  wait_for(loop, loop.timer().afterDelay(1100 * kj::MILLISECONDS));
  hold("active", 9 * kMiB - stalled * 64 * kKiB);
  await_eviction();
  CHECK(evicted == (stalled == 4 ? Names{"active"} : Names(32, "stalled")));
}

TEST_CASE_METHOD(Budgeted, "below the peak use, an eviction includes all stalled accounts") {
  for (int i = 0; i < 5; ++i) hold("stalled", kMiB);
  wait_for(loop, loop.timer().afterDelay(1100 * kj::MILLISECONDS));
  BufferCharge& active = hold("active", 2 * kMiB);
  budget.set_limit(8 * kMiB);
  active.set(0);
  budget.set_limit(6 * kMiB);
  wait_for(loop, loop.timer().afterDelay(5 * kj::MILLISECONDS));
  CHECK(evicted.empty());

  active.set(2 * kMiB);
  await_eviction();
  CHECK(evicted == Names(5, "stalled"));
}

TEST_CASE("a small message is not charged to a buffer budget") {
  Budgeted world;
  world.hold("small", BufferCharge::kUnitBytes - 1);
  CHECK(world.budget.used_bytes() == 0);
}

TEST_CASE("gradual allocation follows the bytes of a frame that have arrived") {
  auto frame = zeroed_frame(3 * kMiB + 8);
  auto bytes = frame.asBytes();
  for (std::size_t at = 8; at < bytes.size(); ++at) bytes[at] = static_cast<kj::byte>(at % 251);
  FrameAssembler assembler(4 * kMiB, FrameAssembler::Allocation::kGradual);
  for (std::size_t sent = 0; sent < bytes.size();) {
    REQUIRE_FALSE(assembler.ready());
    const auto space = assembler.space();
    REQUIRE(space.size() <= std::max(sent, 64 * kKiB));
    const std::size_t count = std::min<std::size_t>({space.size(), 50'001, bytes.size() - sent});
    std::memcpy(space.data(), bytes.begin() + sent, count);
    assembler.added(count);
    sent += count;
  }
  const auto assembled = assembler.next();
  REQUIRE((assembled && *assembled));
  CHECK(((*assembled)->asBytes() == bytes));
}

TEST_CASE("a framed stream charges unread frames and a partial frame, and nothing once they are delivered") {
  Budgeted world;
  auto sockets = connected_sockets(world.loop);
  const auto unread = world.open("sender");
  const auto partial = world.open("receiver");
  sockets.near->set_accounts({nullptr, unread});
  sockets.far->set_accounts({partial, nullptr});
  FramedStream sender(std::move(*sockets.near), {});
  FramedStream receiver(std::move(*sockets.far), {});
  REQUIRE(sender.send(zeroed_frame(3 * kMiB)));
  CHECK(unread->bytes() == 3 * kMiB);

  bool has_arrived = false;
  receiver.when_readable([&has_arrived] { has_arrived = true; });
  run_until(world.loop, [&] { return has_arrived && sender.queued_bytes() == 0; });
  CHECK(partial->bytes() > kMiB);
  REQUIRE(receiver.take().value());
  CHECK(world.budget.used_bytes() == 0);
}

}  // namespace holdfast::net::test
