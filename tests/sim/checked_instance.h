#pragma once

#include <functional>
#include <string>

#include "tests/sim/actors.h"

namespace holdfast::sim {

/// Registers an instance with a check, with a lease or without, and marks it. Now and then it falls silent,
/// or takes another's id; who was replaced goes on marking for a while. A silence can cost the lease, and the
/// instance is then registered again as the SDK does it.
class CheckedInstance final : public Actor {
 public:
  CheckedInstance(Surroundings surroundings, Random random, int number);
  void start() override { next(); }
  void finish() override { finishing_ = true; }
  bool idle() const override { return !busy_; }
  void abandon() override { lease_.drop(); }

 private:
  void next();
  void again();
  void begin_again();
  void lose_lease();
  void come_back();
  void add(Revision earlier = {});
  void mark();
  void operate();
  void run(state::Operation operation, std::function<void(const state::Reply&)> done);

  Surroundings world_;
  Random random_;
  Caller caller_;
  KeptLease lease_;
  const int number_;
  registry::Instance instance_;  // its lease: the one that it registers under
  Revision registered_at_;
  bool is_registered_ = false;
  bool is_returning_ = false;  // it waits for the instance under another lease to be removed
  bool busy_ = false;
  bool finishing_ = false;
};

}  // namespace holdfast::sim
