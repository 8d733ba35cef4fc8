#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "node/membership/member_pattern.h"
#include "tests/sim/membership/checker.h"
#include "tests/sim/membership/peer_network.h"
#include "tests/sim/membership/pod.h"
#include "tests/sim/membership/volume.h"
#include "tests/sim/schedule.h"
#include "tests/sim/verdict.h"

/// The simulation of automatic membership. Ref: docs/internals/simulator.md, "Automatic membership"
namespace holdfast::sim::automatic {

/// How often each notable event happened, by name.
using Counts = std::map<std::string, std::uint64_t>;

/// The state that all parts of a world share.
struct Site {
  explicit Site(std::uint64_t seed);

  /// Adds the event to the trace and to `counts`.
  void record(const char* event, const std::string& detail);
  /// Returns: a random duration from `least_ms` to `most_ms`, inclusive.
  Duration draw_time(std::uint64_t least_ms, std::uint64_t most_ms);
  std::vector<Pod*> existing_pods();
  Pod& any_pod();

  /// A member of a running cluster that has the same names and addresses as the simulated cluster.
  storage::Identity foreign_member(std::size_t ordinal);
  Volume& create_volume(std::size_t ordinal, const storage::Identity& identity);

  const node::MemberPattern pattern{"n", "n{n}.here:2380"};
  Schedule schedule;
  Verdict verdict{schedule};
  Random random;
  Counts counts;
  const node::Options node_options;
  const DiskOptions disk_options;
  std::uint64_t clusters = 0;
  std::uint64_t starts = 0;
  std::size_t requested_size = 0;  ///< the size that the operator has requested last

  PeerNetwork network;
  Checker checker{*this};
  std::deque<Volume> volumes;
  std::deque<Pod> pods;  ///< one for each possible ordinal
};

}  // namespace holdfast::sim::automatic
