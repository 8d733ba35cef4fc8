#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

/// Who holds a lock and who waits for it.
namespace holdfast::lock {

/// Stored and sent: DO NOT CHANGE THE NUMBERS.
enum class Mode : std::uint8_t {
  kExclusive = 0,
  kShared = 1,     ///< beside others that share it
  kPermit = 2,     ///< one of Terms::permits: the lock is a semaphore
  kCandidate = 3,  ///< exclusive, with a value: the lock is an election, and its holder the leader
};

constexpr std::size_t kMostLocksOfClaim = 64;
constexpr std::size_t kMostLeasesAround = 32;
constexpr std::size_t kMaxValueBytes = 4096;
constexpr std::chrono::hours kLongestDelay{24};

/// What a claim says beside its mode.
struct Terms {
  std::uint32_t permits = 0;  ///< of kPermit: while it holds the lock, at most so many may
  milliseconds delay{0};      ///< if its lease ends while it holds, its place stays empty for so long
  std::string once = {};      ///< names a run, which is granted to one claim only: lock/runs.h
  std::string value = {};     ///< of kCandidate
  /// Of a waiter: leases whose locks are not released before this claim is over. For lock/cycles.h.
  std::vector<LeaseId> around = {};
  /// Of a waiter: the leases of the holds that this request is nested in. See lock/nesting.h.
  std::vector<LeaseId> inside = {};
  /// The place stays taken for this long after Holder::since, even if the claim ends earlier.
  milliseconds at_least{0};
  milliseconds keep{0};  ///< until the run is recorded: how long to keep the record; zero: Runs::kKept
  /// A grant after a wait does not record the run. A holder has this flag until it starts the run.
  bool defers_run = false;
  milliseconds at_most{0};  ///< the holder is evicted this long after Holder::since; zero: never
  friend bool operator==(const Terms&, const Terms&) = default;
};

/// An operator's unlock, or the end of a maximum hold time.
struct Eviction {
  std::string by = {};  ///< empty: there was none
  std::string why = {};
  friend bool operator==(const Eviction&, const Eviction&) = default;
};

/// The log index of the acquire that joined a queue: the queue's order. Unique in the whole log.
using Ticket = std::uint64_t;

/// Where the checkpoint keeps a claim: (lock, token) for a holder, (lock, ticket) for a waiter.
using ClaimKey = std::pair<std::string, std::uint64_t>;

struct Holder {
  LeaseId lease;  ///< zero: a former holder, whose delay or minimum hold time is not over
  Token token;
  Mode mode = Mode::kExclusive;
  std::string owner;  ///< a label for people
  std::uint64_t attempt = 0;
  ClusterTime since{0};  ///< its grant; of a former holder, the end of its hold
  Terms terms = {};
  bool is_joint = false;   ///< it holds other locks under the same token
  WallTime since_wall{0};  ///< zero: not known
  milliseconds waited{0};
  bool is_asked_to_resign = false;
  std::string successor = {};  ///< that it is asked to resign for; empty: the next in the queue
  Eviction eviction = {};
  ClusterTime free_at{0};        ///< of a former holder: the end of its lock delay
  Revision value_revision = {};  ///< of a leader's last proclamation; zero: none since feature level 13
  friend bool operator==(const Holder&, const Holder&) = default;
};

struct Waiter {
  Ticket ticket = 0;
  LeaseId lease;
  Mode mode = Mode::kExclusive;
  std::string owner;
  std::uint64_t attempt = 0;
  ClusterTime since{0};
  std::optional<ClusterTime> deadline;
  UserId user = {};  ///< who asked; zero: nobody who was logged in
  Terms terms = {};
  bool is_joint = false;   ///< it waits at other locks under the same ticket
  WallTime since_wall{0};  ///< zero: not known
  friend bool operator==(const Waiter&, const Waiter&) = default;
};

/// Saturates: a wait of a million years is "as long as it takes", not a moment in the past.
inline ClusterTime later(ClusterTime now, milliseconds wait) {
  if (wait <= milliseconds::zero()) return now;
  return now > ClusterTime::max() - wait ? ClusterTime::max() : now + wait;
}

/// How long a claim has held or waited, for people. A new leader counts cluster time on from the last
/// command, which may be long ago; the clocks on the wall have not stood still meanwhile.
milliseconds age_of(const auto& claim, ClusterTime now, WallTime wall) {
  const milliseconds by_the_wall = claim.since_wall > WallTime(0) ? wall - claim.since_wall : milliseconds(0);
  return std::max({now - claim.since, by_the_wall, milliseconds(0)});
}

/// The part of the minimum hold time that is still to come. A leader change does not extend it.
inline milliseconds minimum_hold_left(const Holder& holder, ClusterTime now, WallTime wall) {
  return std::max(holder.terms.at_least - age_of(holder, now, wall), milliseconds(0));
}

/// When to evict the holder. Only cluster time counts, so that a wrong wall clock cannot stop a job.
inline std::optional<ClusterTime> end_of_maximum_hold(const Holder& holder) {
  if (holder.terms.at_most == milliseconds(0) || !holder.eviction.by.empty()) return std::nullopt;
  return later(holder.since, holder.terms.at_most);
}

/// The waiters of one lock, in order of ticket. Joining, leaving at the front and asking for a position never
/// walk the queue; leaving from the middle moves eight bytes for each waiter behind.
class Queue {
 public:
  using Waiters = std::map<Ticket, Waiter>;

  /// Requires: the ticket is new.
  void insert(Waiter waiter);
  /// Requires: the ticket is there.
  void erase(Ticket ticket);

  bool empty() const { return waiters_.empty(); }
  std::size_t size() const { return waiters_.size(); }
  /// Requires: not empty.
  Ticket front() const { return waiters_.begin()->first; }
  /// Returns: null if unknown.
  const Waiter* find(Ticket ticket) const;
  Waiter* find(Ticket ticket);
  /// Requires: the ticket is there. Returns: 1 for the first waiter.
  std::size_t position(Ticket ticket) const;
  /// In order of position: the n-th has position n.
  const Waiters& waiters() const { return waiters_; }

  friend bool operator==(const Queue& a, const Queue& b) { return a.waiters_ == b.waiters_; }

 private:
  std::vector<Ticket>::const_iterator place_of(Ticket ticket) const;

  Waiters waiters_;
  // The keys of waiters_, from first_ on, to compute positions. A deque would allocate even when empty.
  std::vector<Ticket> order_;
  std::ptrdiff_t first_ = 0;
};

/// Exists only while it is in use. It may have waiters and no holder: during a delay, or while its first
/// waiter waits for another lock.
struct Lock {
  std::map<Token, Holder> holders;
  Queue queue;
  std::map<Token, Holder> lost = {};  ///< former holders: they keep others out as if they held it
  /// For each number of permits, how many of `holders` and `lost` named it.
  std::map<std::uint32_t, std::size_t> permit_numbers = {};

  bool is_unused() const { return holders.empty() && queue.empty() && lost.empty(); }
  /// Of a semaphore: the smallest number that a holder named, or else the first waiter's. Otherwise zero.
  std::uint32_t permits() const;
  /// Such a claim can hold it beside those who do, whatever the queue says.
  bool admits(Mode mode, std::uint32_t of_permits) const;
  /// The first waiting candidate with that owner, or else with that value. Walks the queue.
  /// Returns: null if there is none, or the name is empty.
  const Waiter* find_candidate(std::string_view name) const;

  friend bool operator==(const Lock&, const Lock&) = default;
};

}  // namespace holdfast::lock
