#include "tests/sim/membership/pod_faults.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>

#include "raft/quorum.h"
#include "tests/sim/weighted.h"

namespace holdfast::sim::automatic {

void PodFaults::begin() {
  Random& random = site_.random;
  // In the order of the faults in inject_next().
  weights_ = {3, 1, 2, 2, 3, 2, 3, 12, 5, 2, 2};
  for (std::uint64_t& weight : weights_) {
    if (random.chance(25)) weight = 0;
  }
  most_interval_ms_ = random.chance(30) ? 1500 : 6000;
  interruption_percent_ = random.chance(50) ? 25 : 0;
  spares_majority_ = random.chance(75);
  for (Pod& pod : site_.pods) pod.on_admission = [this](Pod& admitted) { interrupt_admission(admitted); };
  // In half of the worlds, the cluster usually has data before the first fault.
  site_.schedule.after(site_.draw_time(0, random.chance(50) ? 2000 : 15'000), [this] { inject_next(); });
}

void PodFaults::inject_next() {
  static constexpr std::array kFaults = {&PodFaults::crash,
                                         &PodFaults::crash_all,
                                         &PodFaults::restart,
                                         &PodFaults::pause,
                                         &PodFaults::isolate,
                                         &PodFaults::split,
                                         &PodFaults::break_resolver,
                                         &PodFaults::wipe,
                                         &PodFaults::return_old_volume,
                                         &PodFaults::attach_foreign_volume,
                                         &PodFaults::send_foreign_inquiry};
  if (has_ended_) return;
  site_.schedule.after(site_.draw_time(50, most_interval_ms_), [this] { inject_next(); });
  // Ordinal 0 is the only pod that can start a cluster.
  Pod& pod = site_.random.chance(20) ? site_.pods.front() : site_.any_pod();
  if (const auto kind = draw_weighted(site_.random, weights_)) (this->*kFaults.at(*kind))(pod);
}

/// Random faults rarely hit the short time in which a member bootstraps or joins.
void PodFaults::interrupt_admission(Pod& pod) {
  static constexpr std::array kFaults = {
      &PodFaults::crash, &PodFaults::isolate,           &PodFaults::wipe,
      &PodFaults::wipe,  &PodFaults::return_old_volume, &PodFaults::attach_foreign_volume};
  if (!site_.random.chance(interruption_percent_)) return;
  const Duration delay = site_.random.chance(40) ? Duration(0) : site_.draw_time(0, 1000);
  site_.schedule.after(delay, [this, &pod] {
    Pod& victim = site_.random.chance(70) ? pod : site_.any_pod();
    if (!has_ended_ && victim.exists()) (this->*kFaults.at(site_.random.below(kFaults.size())))(victim);
  });
}

void PodFaults::crash(Pod& pod) {
  site_.record("crashes", pod.name());
  pod.crash(site_.draw_time(50, 8000));
  site_.network.publish_address(pod.ordinal());
}

void PodFaults::crash_all(Pod& /*pod*/) {
  for (Pod* const pod : site_.existing_pods()) crash(*pod);
}

void PodFaults::restart(Pod& pod) {
  site_.record("restarts", pod.name());
  pod.terminate();
}

void PodFaults::pause(Pod& pod) {
  site_.record("pauses", pod.name());
  pod.pause();
  site_.schedule.after(site_.draw_time(100, 8000), [&pod] { pod.resume(); });
}

void PodFaults::isolate(Pod& pod) {
  site_.record("partitions", pod.name());
  const Duration time = site_.draw_time(500, 10'000);
  const std::uint64_t directions = site_.random.below(4);
  for (std::size_t other = 0; other < raft::kMaxVoters; ++other) {
    if (directions != 0) site_.network.cut(pod.ordinal(), other, time);
    if (directions != 1) site_.network.cut(other, pod.ordinal(), time);
  }
}

void PodFaults::split(Pod& /*pod*/) {
  const std::uint64_t sides = site_.random.below(1U << raft::kMaxVoters);
  site_.record("partitions", "by the bits of " + std::to_string(sides));
  const Duration time = site_.draw_time(500, 10'000);
  for (std::size_t from = 0; from < raft::kMaxVoters; ++from) {
    for (std::size_t to = 0; to < raft::kMaxVoters; ++to) {
      if ((sides >> from & 1U) != (sides >> to & 1U)) site_.network.cut(from, to, time);
    }
  }
}

void PodFaults::break_resolver(Pod& pod) {
  site_.record("stale resolvers", pod.name());
  for (std::size_t to = 0; to < raft::kMaxVoters; ++to)
    site_.network.make_stale(pod.ordinal(), to, site_.draw_time(2000, 12'000));
}

void PodFaults::wipe(Pod& pod) {
  if (pod.volume() == nullptr || !may_detach(pod)) return;
  const raft::Membership& committed = site_.checker.committed();
  const bool has_grown_from_one = pod.volume()->initial_members() == 1 && committed.voters.size() > 1;
  site_.record("wipes", pod.name());
  if (!site_.checker.cluster()) ++site_.counts["wipes during bootstrap"];
  if (committed.voters.size() < committed.desired_size) ++site_.counts["wipes during growth"];
  if (has_grown_from_one && pod.ordinal() == 0) ++site_.counts["wipes of a former single member"];
  pod.attach(nullptr, site_.draw_time(50, 3000));
  site_.network.publish_address(pod.ordinal());
  if (site_.random.chance(25)) break_resolver(pod);
}

void PodFaults::return_old_volume(Pod& /*pod*/) {
  std::vector<Volume*> candidates;
  for (Volume& volume : site_.volumes) {
    if (may_return(volume)) candidates.push_back(&volume);
  }
  if (candidates.empty()) return;
  Volume& volume = *candidates[site_.random.below(candidates.size())];
  site_.record("returned volumes", volume.identity.name + " " + volume.identity.data_id);
  site_.pods[volume.ordinal].attach(&volume, site_.draw_time(50, 3000));
}

/// The other cluster has the same names and addresses, like an earlier installation of the chart.
void PodFaults::attach_foreign_volume(Pod& pod) {
  if (!may_detach(pod)) return;
  Volume& volume = site_.create_volume(pod.ordinal(), site_.foreign_member(pod.ordinal()));
  site_.record("foreign volumes", pod.name() + " " + volume.identity.data_id);
  if (site_.random.chance(50)) {
    pod.attach_removed(volume);
  } else {
    pod.attach(&volume, site_.draw_time(50, 3000));
  }
  site_.schedule.after(site_.draw_time(3000, 15'000), [&pod, &volume] {
    if (pod.volume() == &volume) pod.attach(nullptr, milliseconds(100));
  });
}

void PodFaults::send_foreign_inquiry(Pod& /*pod*/) {
  site_.record("foreign inquiries", "");
  for (std::size_t ordinal = 0; ordinal < raft::kMaxVoters; ++ordinal) {
    for (const Pod* const to : site_.existing_pods())
      site_.network.ask_from_another_cluster(ordinal, to->ordinal());
  }
}

/// The data must remain on another member that no resize is removing. Otherwise the remaining pods are empty,
/// and correctly start a new cluster.
bool PodFaults::may_detach(const Pod& pod) const {
  const Checker& checker = site_.checker;
  if (pod.volume() == nullptr || pod.volume()->identity.cluster != checker.cluster()) return true;
  const raft::Membership& committed = checker.committed();
  bool has_survivor = false;
  std::size_t surviving_voters = 0;
  for (const Pod& other : site_.pods) {
    const Volume* const volume = other.volume();
    if (&other == &pod || volume == nullptr || !checker.is_recorded(*volume)) continue;
    const bool is_surplus = other.ordinal() >= site_.requested_size;
    has_survivor = has_survivor || (!is_surplus && volume->member->disk().durable().last());
    if (raft::is_voter(committed, volume->identity.member)) ++surviving_voters;
  }
  return has_survivor && (!spares_majority_ || surviving_voters > committed.voters.size() / 2);
}

/// A majority of the volumes of another cluster would correctly run that cluster, so at most one of its
/// volumes is attached, and not the volume of a single member.
bool PodFaults::may_return(const Volume& volume) const {
  const Pod& pod = site_.pods[volume.ordinal];
  if (volume.state != Volume::State::kDetached || !pod.exists() || !may_detach(pod)) return false;
  if (volume.identity.cluster == site_.checker.cluster()) return true;
  const auto has_same_cluster = [&volume](const Pod& other) {
    return other.volume() != nullptr && other.volume()->identity.cluster == volume.identity.cluster;
  };
  return volume.initial_members() > 1 && std::none_of(site_.pods.begin(), site_.pods.end(), has_same_cluster);
}

}  // namespace holdfast::sim::automatic
