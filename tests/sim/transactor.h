#pragma once

#include <memory>
#include <string>

#include "rpc/methods/transactions.h"
#include "tests/sim/actors.h"

namespace holdfast::sim {

/// Changes several keys at once, or none: with transactions that compare, read, and have others nested in
/// them, and with leases that have an id of its own choice and many keys. What it is answered is held against
/// what ran.
class Transactor final : public Actor {
 public:
  Transactor(Surroundings surroundings, Random random, int number);
  void start() override;
  void finish() override { finishing_ = true; }
  bool idle() const override { return busy_ == 0; }
  void abandon() override { session_.abandon(); }

 private:
  void next();
  void again();
  void run(rpc::Transact transaction);
  void hear(const rpc::Transact& asked, Revision floor, const Result<rpc::TransactionAnswer>& answer);
  void place_lease();
  void place_keys(LeaseId lease);
  LeaseId any_id();

  Surroundings world_;
  Random random_;
  Caller caller_;
  Session session_;
  std::string name_;
  int values_ = 0;
  int busy_ = 0;
  bool finishing_ = false;
};

}  // namespace holdfast::sim
