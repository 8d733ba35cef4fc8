#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "rpc/loop.h"
#include "tests/node/fake_world.h"

namespace holdfast::test {

/// Adds timers to a loop whose turns and time the test has in its hand.
class ManualLoop final : public rpc::Loop {
 public:
  explicit ManualLoop(node::FakeLoop& loop) : loop_(loop) {}

  Instant now() const override { return loop_.now(); }
  void post(Callback<void()> task) override { loop_.post(std::move(task)); }
  std::unique_ptr<Timer> after(Duration delay, Callback<void()> task) override {
    const Key key(now() + delay, ++last_);
    tasks_.emplace(key, std::move(task));
    return std::make_unique<Armed>(tasks_, key);
  }

  Instant next() const { return tasks_.empty() ? kNever : tasks_.begin()->first.first; }
  void run_due() {
    while (next() <= now()) tasks_.extract(tasks_.begin()).mapped()();
  }

 private:
  using Key = std::pair<Instant, std::uint64_t>;
  using Tasks = std::map<Key, Callback<void()>>;
  struct Armed final : Timer {
    Armed(Tasks& all, Key own) : tasks(all), key(std::move(own)) {}
    ~Armed() override { tasks.erase(key); }
    Tasks& tasks;
    Key key;
  };

  node::FakeLoop& loop_;
  Tasks tasks_;
  std::uint64_t last_ = 0;
};

}  // namespace holdfast::test
