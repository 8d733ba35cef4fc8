#pragma once

#include <cstdint>
#include <map>

#include "state/machine.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Tracks the sequence number of each lease from the committed commands, and checks that a late or repeated
/// request has no effect.
class OrderChecker {
 public:
  enum class Order { kUnordered, kNew, kStale };

  explicit OrderChecker(Verdict& verdict) : verdict_(verdict) {}

  void begin_with(const state::Machine& machine);
  Order check(const state::Command& command, const state::Applied& applied, const state::Machine& machine);

 private:
  Verdict& verdict_;
  std::map<LeaseId, std::uint64_t> sequences_;
};

}  // namespace holdfast::sim
