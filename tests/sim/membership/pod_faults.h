#pragma once

#include <cstdint>
#include <vector>

#include "tests/sim/membership/site.h"

namespace holdfast::sim::automatic {

/// Injects faults into pods, volumes, DNS and the network.
class PodFaults {
 public:
  explicit PodFaults(Site& site) : site_(site) {}

  void begin();
  void end() { has_ended_ = true; }

 private:
  void inject_next();
  void interrupt_admission(Pod& pod);

  void crash(Pod& pod);
  void crash_all(Pod& pod);
  void restart(Pod& pod);
  void pause(Pod& pod);
  void isolate(Pod& pod);
  void split(Pod& pod);
  void break_resolver(Pod& pod);
  void wipe(Pod& pod);
  void return_old_volume(Pod& pod);
  void attach_foreign_volume(Pod& pod);
  void send_foreign_inquiry(Pod& pod);

  bool may_detach(const Pod& pod) const;
  bool may_return(const Volume& volume) const;

  Site& site_;
  std::vector<std::uint64_t> weights_;
  std::uint64_t most_interval_ms_ = 0;
  double interruption_percent_ = 0;
  bool spares_majority_ = true;
  bool has_ended_ = false;
};

}  // namespace holdfast::sim::automatic
