#include "rpc/protocols/capnp/pacing_queue.h"

#include <string>
#include <string_view>
#include <vector>

#include "tests/catch.h"

namespace holdfast::test {
namespace {

struct PacedWork {
  PacedWork(std::size_t batch_size, rpc::PacingQueue::Release release) : queue(batch_size, release) {}

  /// Adds a waiter for each letter, which records the letter in its turn.
  void add(std::string_view letters) {
    for (const char letter : letters)
      waiters.push_back(queue.wait().then([this, letter] { trace += letter; }).eagerlyEvaluate(nullptr));
  }

  /// Records a dot in each of the next passes over the event queue.
  kj::Promise<void> other_work(int passes) {
    if (passes == 0) return kj::READY_NOW;
    return kj::evalLater([this, passes] {
      trace += '.';
      return other_work(passes - 1);
    });
  }

  std::string run(int passes) {
    other_work(passes).wait(scope);
    scope.poll();
    return trace;
  }

  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  rpc::PacingQueue queue;
  std::string trace;
  std::vector<kj::Promise<void>> waiters;
};

TEST_CASE("a pacing queue lets other events run between its batches") {
  PacedWork work(2, rpc::PacingQueue::Release::kEveryPass);
  work.add("abcde");
  CHECK(work.run(3) == "ab.cd.e.");
}

TEST_CASE("a pacing queue can wait until the loop is idle") {
  PacedWork work(1, rpc::PacingQueue::Release::kWhenIdle);
  work.add("abc");
  CHECK(work.run(3) == "...abc");
}

TEST_CASE("cancelled waiters do not block a pacing queue") {
  PacedWork work(1, rpc::PacingQueue::Release::kEveryPass);
  kj::Promise<void> unconsumed = work.queue.wait();
  work.add("abcd");
  CHECK(work.run(0).empty());
  unconsumed = nullptr;
  work.waiters[0] = nullptr;
  work.waiters[2] = nullptr;
  CHECK(work.run(0) == "bd");
  work.add("e");
  CHECK(work.run(0) == "bde");
}

}  // namespace
}  // namespace holdfast::test
