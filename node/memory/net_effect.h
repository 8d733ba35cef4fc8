#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "node/dry_run.h"
#include "state/command.h"
#include "state/tables.h"

/// Credits a transaction with the keys that it deletes or replaces. That requires visiting the keys, so the
/// leader does it only for a transaction whose puts alone do not fit. Ref: docs/internals/design.md#memory
namespace holdfast::node {

/// Each number is that of the branch in which the number is greatest.
struct NetEffect {
  Growth growth;                           ///< kWholeState includes the rows that deleted keys leave behind
  Growth puts;                             ///< the growth without any credit
  std::int64_t key_bytes = 0;              ///< the growth of the live keys
  std::int64_t disk_score = 0;             ///< twice the written bytes, less the deleted and replaced bytes
  bool is_claim = true;                    ///< see NamedDemand; true if that holds for every put
  std::vector<std::size_t> credited_keys;  ///< as hashes. A collision only withholds a credit.

  /// On disk, every put needs space and a delete frees none before compaction. Transactions that free twice
  /// what they write cannot be repeated without end, as renames could.
  bool mostly_deletes() const { return disk_score <= 0; }
};

/// The keys for which undecided commands were credited. Later commands must treat these keys as missing.
class Credits {
 public:
  /// Returns: a handle that the command's proposal owns. This object must outlive the handle.
  std::shared_ptr<void> reserve(const NetEffect& effect, const state::Stamp& stamp);

  bool contains(std::string_view key) const { return !keys_.empty() && keys_.contains(hash(key)); }
  bool is_retry(const state::Stamp& stamp) const {
    return stamp.session && writes_.contains({stamp.session, stamp.sequence});
  }
  /// How much more than their net effect the commands can add. Another delete or an expiry may remove the
  /// credited keys first, and new data must not take the memory that seems free in the meantime.
  std::int64_t owed_bytes(const std::string& quota) const { return growth_of(owed_, quota); }
  static std::size_t hash(std::string_view key) { return std::hash<std::string_view>()(key); }

 private:
  std::unordered_set<std::size_t> keys_;
  Growth owed_;
  std::multiset<std::pair<LeaseId, std::uint64_t>> writes_;
};

/// For a write that fits into `quota` only without Credits::owed_bytes(). Clients retry this error.
Error awaits_transaction(const std::string& quota);

/// Returns: nothing unless the command is a transaction, in any protocol.
std::optional<NetEffect> net_effect(const state::Command& command, const state::Tables& tables,
                                    const Credits& credits);

/// The growth and the totals if the comparisons hold. Requires: the operation is a state::Transaction.
Growth expected_growth(const state::Command& command, const state::Tables& tables);

}  // namespace holdfast::node
