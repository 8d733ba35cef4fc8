#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <unordered_map>
#include <utility>

namespace holdfast::node {

/// Decides which of several queues is served next, so that each gets an equal share of the cost.
///
/// Queues are served in the order of the virtual finish times of their next tasks. The virtual clock advances
/// by an equal share of the work done, so a cheap task passes any number of expensive tasks of other queues.
/// Ref: Bennett, Zhang: Hierarchical Packet Fair Queueing Algorithms (SIGCOMM 1996), the clock of WF2Q+
template <typename Queue>
class FairOrder {
 public:
  struct Entry {
    Queue queue;
    std::uint64_t id = 0;
    std::uint64_t start = 0;  ///< virtual time: the end of the last task, and the start of the next
    std::uint64_t cost = 0;   ///< of the next task; zero: the queue has no turn
    bool is_served = false;
  };

  /// Creates the entry if it is missing. The reference is valid until forget_idle().
  Entry& at(std::uint64_t id) {
    if (last_ == nullptr || last_->id != id) {
      last_ = &entries_[id];
      last_->id = id;
    }
    return *last_;
  }

  /// The queue's next task has this cost, which is not zero.
  void offer(Entry& entry, std::uint64_t cost) {
    if (entry.is_served || entry.cost == cost) return;
    if (entry.cost == 0) {
      entry.start = std::max(entry.start, clock_);
    } else {
      turns_.erase({entry.start + entry.cost, entry.id, &entry});
    }
    add_turn(entry, cost);
  }

  bool empty() const { return turns_.empty(); }
  /// Requires: !empty().
  Entry& next() const { return *turns_.begin()->entry; }

  /// Starts to serve next(). finish() must follow.
  Entry& take() {
    Entry& entry = next();
    turns_.erase(turns_.begin());
    clock_ = std::max(clock_, entry.start);
    entry.is_served = true;
    return entry;
  }

  /// `cost`: of the work that was done. `next_cost`: zero if the queue is empty.
  void finish(Entry& entry, std::uint64_t cost, std::uint64_t next_cost) {
    const std::uint64_t estimate = std::exchange(entry.cost, 0);
    entry.is_served = false;
    entry.start += cost;
    if (next_cost != 0) add_turn(entry, next_cost);
    // With more than the estimate, the clock would pass the waiting tasks, and new tasks would wait for them
    // all.
    advance_clock(std::min(cost, estimate));
  }

  /// Bounds the memory. A queue that has had its share already is kept, so that it cannot return as a new
  /// queue.
  void forget_idle() {
    if (entries_.size() < 2 * turns_.size() + kMinKept) return;
    last_ = nullptr;
    std::erase_if(entries_, [this](const auto& one) {
      return one.second.cost == 0 && (turns_.empty() || one.second.start <= clock_);
    });
  }

  const std::unordered_map<std::uint64_t, Entry>& entries() const { return entries_; }

 private:
  static constexpr std::size_t kMinKept = 64;
  static constexpr std::size_t kMaxSharesPerWaitingQueue = 16;

  struct Turn {
    std::uint64_t finish;
    std::uint64_t id;
    Entry* entry;

    bool operator<(const Turn& other) const {
      return finish != other.finish ? finish < other.finish : id < other.id;
    }
  };

  void add_turn(Entry& entry, std::uint64_t cost) {
    entry.cost = cost;
    turns_.insert({entry.start + cost, entry.id, &entry});
  }

  /// Without this, a steady supply of new queues with cheap tasks would starve an expensive task.
  void advance_clock(std::uint64_t cost) {
    // Queues that were served recently count too, or the clock would pass the last tasks of a burst. Their
    // number is capped, because they are forgotten only when the clock advances.
    const std::size_t shares = std::min(entries_.size(), kMaxSharesPerWaitingQueue * (turns_.size() + 1));
    undivided_ += cost;
    clock_ += undivided_ / shares;
    undivided_ %= shares;
  }

  std::unordered_map<std::uint64_t, Entry> entries_;
  Entry* last_ = nullptr;  // the result of at(), because the requests of a connection arrive in batches
  std::set<Turn> turns_;
  std::uint64_t clock_ = 0;
  std::uint64_t undivided_ = 0;  // work that has not advanced the clock yet
};

}  // namespace holdfast::node
