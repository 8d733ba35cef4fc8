#pragma once

#include <string>
#include <vector>

#include "base/random.h"
#include "rpc/methods/transactions.h"
#include "tests/sim/caller.h"

namespace holdfast::sim {

/// Draws a transaction of the keys that many clients write. Each key is in one step that changes it at most,
/// so that nearly all of them are valid.
class TransactionSource {
 public:
  /// `name`: its values begin with that, and are counted by `values`. `lease`: some keys are attached to it.
  TransactionSource(const Surroundings& world, Random& random, std::string name, int& values, LeaseId lease);
  rpc::Transact draw(bool read_only) &&;

 private:
  state::Transaction transaction(int nesting);
  std::vector<state::Step> steps(int nesting);
  state::Step step(int nesting);
  state::Step put();
  state::Step remove();
  state::Step read();
  state::Compare compare();
  config::KeyRange any_range();

  const Surroundings& world_;
  Random& random_;
  const std::string name_;
  int& values_;
  const LeaseId lease_;
  bool read_only_ = false;
  std::vector<std::string> unchanged_;  // keys, by any step up to now
  std::vector<rpc::Transact::Read> reads_;
};

}  // namespace holdfast::sim
