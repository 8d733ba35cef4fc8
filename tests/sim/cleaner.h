#pragma once

#include "tests/sim/actors.h"

namespace holdfast::sim {

/// Returns: a bulk revocation of some of the machine's leases, whether or not they are empty.
state::RevokeLeases draw_bulk_revocation(Random& random, const state::Machine& machine);

/// An operator who revokes leases in bulk, forgets runs, and sets and removes quotas. The operator selects
/// the leases from a stale list.
class Cleaner final : public Actor {
 public:
  Cleaner(Surroundings surroundings, Random random);
  void start() override;
  void finish() override { finishing_ = true; }
  bool idle() const override { return open_calls_ == 0; }

 private:
  state::Operation draw_operation();
  state::SetQuota draw_quota();
  void send(state::Operation operation);

  Surroundings world_;
  Random random_;
  Caller caller_;
  int open_calls_ = 0;
  bool finishing_ = false;
};

}  // namespace holdfast::sim
