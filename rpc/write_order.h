#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "base/callback.h"
#include "base/ids.h"
#include "node/lifetime.h"
#include "node/ports/loop.h"

namespace holdfast::rpc {

/// Keeps the writes of one connection in their order while leadership moves. Sent one after the other to the
/// same leader they stay in order. So a write is sent only if all earlier ones were sent there before it, or
/// have ended; and one that was refused is sent again only while no later one has taken effect.
///
///     enter() --begin()--> under way --end()--> gone
///                  ^            |
///                  `--again()---'  refused without effect
///
/// Thread: the loop's.
class WriteOrder {
 public:
  using Number = std::uint64_t;
  struct Destination {
    MemberId leader;
    Term term;
    friend bool operator==(const Destination&, const Destination&) = default;
  };
  enum class Turn {
    kNow,
    kLater,      ///< the write must wait()
    kOvertaken,  ///< a later write has taken effect: this one must not any more
  };

  explicit WriteOrder(node::Executor& executor) : executor_(executor) {}

  Number enter();
  Turn begin(Number write, Destination to);
  /// Runs `resume` when another begin() may succeed.
  void wait(Number write, Callback<void()> resume);
  void again(Number write);
  /// Of a write under way or not. `took_effect`: it did, or may have.
  void end(Number write, bool took_effect);

 private:
  static constexpr int kMaxWokenPerTurn = 256;

  /// Returns: false if the write was not waiting.
  bool remove_waiting(Number write);
  void wake();
  void run_first();

  node::Executor& executor_;
  Number last_ = 0;
  Number newest_effect_ = 0;
  // Under way, all to the same destination:
  std::size_t under_way_ = 0;
  Number newest_under_way_ = 0;
  Destination destination_;
  // Not under way. Empty: it is looking for a leader.
  std::map<Number, Callback<void()>> waiting_;
  // Write last_ is waiting, but is not in the map. Most writes begin immediately, and never allocate a node.
  bool is_last_unlisted_ = false;
  bool posted_ = false;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
