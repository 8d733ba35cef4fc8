#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "client/held/registry_update.h"
#include "holdfast/resolver.h"

namespace holdfast::sdk {

/// Whose turn it is, and who is left out after a failed call. Pure.
///
/// An instance of weight w is due every 1/w rounds, and the one that is due first is picked: O(log n). Each
/// begins at a random point of its stride, so that callers who start together do not all call the same one.
class Picker {
 public:
  static constexpr int kMostDoublings = 4;
  /// If one of the first so many calls fails after an instance was left out, it has not recovered.
  static constexpr int kTrials = 3;

  struct Pick {
    SharedInstance instance = {};
    Instant time = {};
    bool is_trial = false;
  };

  Picker(const client::ResolverOptions& options, Random random);

  /// Requires: the nearest come first.
  void set(std::vector<SharedInstance> instances);
  /// Returns: nullopt only if there is no instance.
  std::optional<Pick> pick(Instant now);
  void failed(const Pick& pick, Instant now);

 private:
  struct Turn {
    double due = 0;
    SharedInstance instance = {};
  };
  struct Failure {
    SharedInstance instance = {};
    Instant until = {};
    int doublings = 0;
    int trials = 0;  ///< that are left
  };

  std::vector<SharedInstance> choose(Instant now);
  double stride_of(const client::Instance& instance) const;

  const bool is_weighted_;
  const Duration leave_out_;
  const std::string near_;
  Random random_;
  std::vector<SharedInstance> instances_;
  std::map<std::string, Failure> failures_;  ///< by id, of those instances only
  std::vector<SharedInstance> chosen_;       ///< those of them that take turns
  Instant chosen_until_ = Instant::min();
  std::vector<Turn> turns_;  ///< of the chosen: a heap
};

}  // namespace holdfast::sdk
