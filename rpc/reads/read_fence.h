#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/time.h"
#include "node/lifetime.h"
#include "node/node.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// Lets clients read their own writes from a follower's local state.
///
/// A follower acknowledges a forwarded write as soon as the leader responds, which is usually before the
/// follower has applied the write. The fence records the acknowledged revision, and holds local reads and new
/// watches until that revision is applied. Writes never wait. Thread: the loop's.
class ReadFence {
 public:
  /// Counted from the acknowledgement, so that a partitioned member keeps serving local reads.
  static constexpr Duration kMaxHold = std::chrono::seconds(1);

  ReadFence(Loop& loop, node::Node& node) : loop_(loop), node_(node) {}
  ReadFence(const ReadFence&) = delete;
  ReadFence& operator=(const ReadFence&) = delete;

  void acknowledge_write(Revision revision);
  /// `first`: the first revision that remains in the history.
  void acknowledge_compaction(Revision first);

  /// Records the revision that the leader had when it responded. Holds no read.
  void learn(Revision revision) { learned_ = std::max(learned_, revision); }
  /// The newest revision that this member knows of, even if it has not applied that revision.
  Revision newest_known() const;

  /// True if a local read must call hold().
  bool is_closed() const;
  /// True if the fence is closed because of a compaction.
  bool awaits_compaction() const;

  /// Runs `resume` on a later turn of the loop: when everything that was acknowledged before this call is
  /// applied, or after `limit` at the latest. Later acknowledgements do not extend the wait.
  void hold(Duration limit, Callback<void()> resume);

 private:
  /// The state to wait for, and the end of the wait.
  struct Target {
    Revision revision;
    Revision first_watchable;
    Instant deadline;
  };
  struct Held {
    Target target;
    Callback<void()> resume;
  };

  bool is_pending(const Target& target) const;
  void request_commit_index();
  void schedule_poll();
  void release();

  Loop& loop_;
  node::Node& node_;
  Target acknowledged_ = {};
  Revision learned_;
  std::vector<Held> held_;  // in order of arrival
  bool is_requesting_ = false;
  std::unique_ptr<Loop::Timer> next_poll_;  // set while reads are held
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
