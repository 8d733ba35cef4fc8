#pragma once

#include <cstddef>
#include <cstdint>

#include "tests/sim/membership/site.h"

namespace holdfast::sim::automatic {

/// Scales the cluster as the Helm chart does: it resizes the cluster, which waits for any removals, and only
/// then changes the member count and the number of pods.
class ChartOperator {
 public:
  explicit ChartOperator(Site& site) : site_(site) {}

  void install();
  /// Completes the current resize, and starts no other.
  void finish() { is_finishing_ = true; }
  bool is_idle() const { return site_.requested_size == published_; }

 private:
  void step();
  bool has_lower_number_arrived() const;
  void send_resize();
  void publish();

  Site& site_;
  std::size_t published_ = 0;  // the number in the ConfigMap
  std::uint64_t most_file_delay_ms_ = 0;
  double resize_percent_ = 0;
  bool retains_volumes_ = true;
  bool is_finishing_ = false;
  const Member* called_ = nullptr;  // the member that has not responded to the resize yet
  std::uint64_t called_incarnation_ = 0;
};

}  // namespace holdfast::sim::automatic
