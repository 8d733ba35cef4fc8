#pragma once

#include <vector>

#include "state/operations/operation.h"

namespace holdfast::state {

/// Ends leases whose time is over, and goes on removing what is attached to those already ending. Proposed
/// only by the leader, in its own term.
struct EndLeases {
  std::vector<LeaseId> leases;
};

template <>
struct OperationTraits<EndLeases> {
  static std::uint16_t level_of(const EndLeases&) { return level::kFirst; }

  static Result<void> validate(const EndLeases& end) {
    return check_count("the command", end.leases.size(), "leases to end", limits::kExpiryBatch);
  }

  static void encode(const EndLeases& end, auto to) {
    auto leases = to.initEndLeases().initLeases(static_cast<unsigned>(end.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) leases.set(i, end.leases[i].value());
  }
  static bool is_in(auto from) { return from.isEndLeases(); }
  static Result<EndLeases> decode(auto from, const Blob&) {
    const auto leases = from.getEndLeases().getLeases();
    EndLeases end;
    end.leases.reserve(leases.size());
    for (const std::uint64_t lease : leases) end.leases.emplace_back(lease);
    return end;
  }

  static Reply apply(const EndLeases& end, Tables& tables) {
    tables.end_leases(end.leases, timeline::Cause::kLeaseExpired);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
