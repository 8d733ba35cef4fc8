#include "base/callback.h"

#include <memory>
#include <utility>

#include "tests/catch.h"

namespace holdfast {
namespace {

// The owner of an alarm can be kept alive only by the alarm's callback, and cancels the alarm when destroyed.
TEST_CASE("the destructor of a capture can reset the callback that is being reset") {
  Callback<void()> callback;
  int destroyed = 0;
  bool was_set = true;
  std::shared_ptr<void> owner(nullptr, [&](void*) {
    ++destroyed;
    was_set = static_cast<bool>(callback);
    callback = {};
  });
  callback = [owner = std::move(owner)] {};
  callback = {};
  CHECK(destroyed == 1);
  CHECK_FALSE(was_set);
}

TEST_CASE("moving a callback transfers its captures") {
  Callback<int(int)> first = [base = std::make_unique<int>(40)](int more) { return *base + more; };
  Callback<int(int)> second = std::exchange(first, {});
  CHECK_FALSE(first);
  CHECK(second(2) == 42);
}

}  // namespace
}  // namespace holdfast
