#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/time.h"

/// Leases as the log knows them: which exist, with what TTL, and which are ending. When one ends is not known
/// here: the leader counts (node/leader/lease_clock), and proposes.
///
///     grant --> live --end()--> ending --everything attached removed--> gone
///
/// An ending lease is dead for every purpose; only its attachments are still being removed, in bounded
/// batches.
namespace holdfast::lease {

/// The owner of the lease of a login: no client may use it.
constexpr UserId kOfLogin{UINT64_MAX};

/// The estimated memory of a lease, including the leader's timer. See state/memory_use.h.
constexpr std::size_t kLeaseMemoryBytes = 300;

/// A write session is an ordinary lease, so only a short TTL distinguishes it. The library asks for 30 s.
constexpr milliseconds kMaxSessionTtl = std::chrono::seconds(30);

/// Numbers of leases. Short leases are counted separately, so that a leak of long leases cannot block the
/// write sessions and locks of the same account.
struct LeaseCounts {
  std::size_t short_lived = 0;
  std::size_t long_lived = 0;

  std::size_t& like(milliseconds ttl) { return ttl <= kMaxSessionTtl ? short_lived : long_lived; }
  std::size_t total() const { return short_lived + long_lived; }
};

struct Lease {
  LeaseId id;
  milliseconds ttl{0};
  bool ending = false;
  bool chosen = false;         ///< a client chose its id, which may come again: it cannot be a session
  UserId owner = {};           ///< who granted it; zero: nobody who was logged in
  bool is_unlocked = false;    ///< an operator has taken a lock from it: it is not renewed, and runs out
  std::uint64_t sequence = 0;  ///< of the newest ordered request under this lease

  friend bool operator==(const Lease&, const Lease&) = default;
};

/// How the sequence number of a request compares with that of its lease.
enum class Order {
  kUnordered,  ///< the request has no number, or the lease is not live
  kNew,
  kRepeated,
  kOutdated,
};

class LeaseTable {
 public:
  using Table = std::map<LeaseId, Lease, std::less<>>;

  /// Requires: there is no lease `id`; limits of ttl were checked. `chosen`: see Lease.
  void grant(LeaseId id, milliseconds ttl, bool chosen = false, UserId owner = {});
  /// True if the lease exists and is not ending: the check that every attachment and every lock grant
  /// repeats.
  bool is_live(LeaseId id) const;
  /// Marks a lease as ending. Returns: false if there is none (live or ending). Ending twice is no error.
  bool end(LeaseId id);
  /// See Lease::is_unlocked. Nothing if there is none.
  void stop_renewals(LeaseId id);
  /// Compares the number with the lease's, and stores it if it is higher.
  Order advance(LeaseId id, std::uint64_t sequence);
  /// Removes an ending lease whose attachments are gone.
  void remove(LeaseId id);

  /// Returns: null if unknown. The pointer is valid until the next change.
  const Lease* find(LeaseId id) const;
  const Table& all() const { return leases_; }
  /// Has no entry for an owner without leases.
  const std::map<UserId, LeaseCounts>& by_owner() const { return by_owner_; }
  LeaseCounts counts_of(UserId owner) const;
  /// Leases whose attachments are still to be removed, in order of id.
  std::vector<LeaseId> ending() const { return {ending_.begin(), ending_.end()}; }

  // The checkpoint: see base/changed_rows.h.
  void load(Lease lease);
  ChangedRows<LeaseId, Lease>& changes() { return changes_; }
  std::size_t pending() const { return changes_.pending(); }

 private:
  Table leases_;
  std::set<LeaseId> ending_;
  std::map<UserId, LeaseCounts> by_owner_;
  ChangedRows<LeaseId, Lease> changes_;
};

}  // namespace holdfast::lease
