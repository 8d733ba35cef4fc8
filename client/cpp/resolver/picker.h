#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "client/cpp/held/registry_update.h"
#include "holdfast/resolver.h"

namespace holdfast::sdk {

/// Picks instances, and excludes an instance after a failed call: docs/internals/client-protocol.md#routing.
/// Pure.
///
/// An instance of weight w is due every 1/w rounds, and the one that is due first is picked: O(log n). Each
/// begins at a random point of its stride, so that callers who start together do not all call the same one.
class Picker {
 public:
  static constexpr int kMostDoublings = 4;
  /// An exclusion that starts at most this long after the end of the previous exclusion lasts twice as long.
  static constexpr Duration kDoublingWindow = std::chrono::seconds(30);

  Picker(const client::ResolverOptions& options, Random random);

  /// Requires: the nearest come first.
  void set(std::vector<SharedInstance> instances);
  /// Returns: null only if there is no instance.
  SharedInstance pick(Instant now);
  void failed(const SharedInstance& instance, Instant now);

 private:
  struct Turn {
    double due = 0;
    SharedInstance instance = {};
  };
  struct Failure {
    SharedInstance instance = {};
    Instant until = {};
    int doublings = 0;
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
