#include "tests/sim/membership/membership_world.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/broken_invariant.h"
#include "tests/sim/membership/chart_operator.h"
#include "tests/sim/membership/pod_faults.h"

namespace holdfast::sim::automatic {

namespace {

constexpr milliseconds kCallTimeout{2000};
constexpr milliseconds kRecoveryTime{30'000};
constexpr milliseconds kConvergenceTimeout{90'000};

class MembershipWorld {
 public:
  explicit MembershipWorld(std::uint64_t seed) : site_(seed) {}
  Outcome run(bool trace);

 private:
  void live();
  void write();
  void read(Pod& pod);
  void heal();
  void remove_foreign_volumes();
  bool has_converged() const;
  bool has_lost_majority() const;
  bool lacks_majority(const std::vector<raft::Member>& voters) const;
  bool run_until(Duration timeout, const std::function<bool()>& is_done);
  void fail_to_converge(const std::string& what);

  Site site_;
  ChartOperator operator_{site_};
  PodFaults faults_{site_};
  std::uint64_t writes_ = 0;
  std::vector<std::size_t> writes_read_ = std::vector<std::size_t>(raft::kMaxVoters);  // by ordinal
};

Outcome MembershipWorld::run(bool trace) {
  if (trace) site_.verdict.print_to(stdout);
  try {
    live();
  } catch (const BrokenInvariant& broken) {
    site_.verdict.fail(Invariant::kAssertion, broken.what());
  }
  site_.counts["acknowledged writes"] = site_.checker.acknowledged_writes();
  return {site_.verdict.failure(), site_.counts, site_.verdict.trace_digest()};
}

void MembershipWorld::live() {
  faults_.begin();
  operator_.install();
  site_.network.maintain_links();
  write();
  run_until(site_.draw_time(20'000, 70'000), [] { return false; });
  heal();
  if (!run_until(kRecoveryTime, [this] { return has_converged(); }) && has_lost_majority())
    return site_.record("worlds without a majority", "");
  if (!run_until(kConvergenceTimeout, [this] { return has_converged(); }))
    return fail_to_converge("the voters are not the desired members");

  const std::size_t writes = site_.checker.acknowledged_writes();
  const auto have_all_read = [&] {
    const auto end = writes_read_.begin() + static_cast<std::ptrdiff_t>(site_.requested_size);
    return std::all_of(writes_read_.begin(), end, [writes](std::size_t read) { return read > writes; });
  };
  if (!run_until(kConvergenceTimeout, [&] { return have_all_read() && has_converged(); }))
    return fail_to_converge("not every member serves a new write");
  site_.record("converged worlds", "");
}

/// Writes a new key through every member that considers itself the leader, and reads from any member.
void MembershipWorld::write() {
  site_.schedule.after(site_.draw_time(50, 500), [this] { write(); });
  for (Pod& pod : site_.pods) {
    Member* const member = pod.member();
    if (member == nullptr || !member->node()->is_leader()) continue;
    member->run([this, member, key = "k" + std::to_string(++writes_)] {
      config::Put put;
      put.key = key;
      member->node()->propose(std::move(put), {}, kCallTimeout, [this, key](const state::Reply& reply) {
        if (reply) site_.checker.write_acknowledged(key);
      });
    });
  }
  read(site_.any_pod());
}

void MembershipWorld::read(Pod& pod) {
  if (pod.member() == nullptr) return;
  const Volume& volume = *pod.volume();
  volume.member->run([this, &volume, writes = site_.checker.acknowledged_writes()] {
    volume.member->node()->linearizable_read(
        kCallTimeout, [this, &volume, writes](const Result<void>& ready) {
          if (!ready) return;
          site_.checker.read_served(volume, writes);
          writes_read_[volume.ordinal] = std::max(writes_read_[volume.ordinal], writes);
        });
  });
}

void MembershipWorld::heal() {
  site_.verdict.trace("heal", "");
  faults_.end();
  operator_.finish();
  site_.network.heal();
  for (Volume& volume : site_.volumes) volume.member->disk().calm();
  for (Pod& pod : site_.pods) {
    pod.resume();
    pod.start();
  }
  remove_foreign_volumes();
}

/// Only an operator may delete the data of another cluster.
void MembershipWorld::remove_foreign_volumes() {
  site_.schedule.after(milliseconds(1000), [this] { remove_foreign_volumes(); });
  const ClusterId cluster = site_.checker.cluster();
  for (Pod& pod : site_.pods) {
    const Volume* const volume = pod.volume();
    if (volume == nullptr || !volume->has_data() || volume->identity.cluster == cluster) continue;
    if (cluster || volume->joined) pod.attach(nullptr, milliseconds(100));
  }
}

bool MembershipWorld::has_converged() const {
  const raft::Membership& committed = site_.checker.committed();
  const std::size_t size = site_.requested_size;
  if (!operator_.is_idle() || committed.desired_size != size) return false;
  if (committed.voters.size() != size || !committed.learners.empty()) return false;
  return std::all_of(site_.pods.begin(), site_.pods.end(), [&](const Pod& pod) {
    return pod.ordinal() >= size || (pod.member() && site_.checker.is_recorded(*pod.volume()));
  });
}

/// The newest log can contain a change that is in force but not committed.
bool MembershipWorld::has_lost_majority() const {
  const auto position = [](const Volume* volume) {
    const StoredLog& log = volume->member->disk().durable();
    return std::pair(log.term_at(log.last()), log.last());
  };
  const Volume* newest = nullptr;
  for (const Pod& pod : site_.pods) {
    const Volume* const volume = pod.volume();
    if (volume != nullptr && volume->has_data() && (newest == nullptr || position(volume) > position(newest)))
      newest = volume;
  }
  if (lacks_majority(site_.checker.committed().voters)) return true;
  if (newest == nullptr) return false;
  const raft::Membership& logged = newest->member->durable_membership();
  return lacks_majority(logged.voters) || lacks_majority(logged.outgoing_voters);
}

/// A volume that its own process has set aside counts as surviving, because no fault has removed it.
bool MembershipWorld::lacks_majority(const std::vector<raft::Member>& voters) const {
  const bool has_started =
      std::ranges::any_of(voters, [](const auto& voter) { return !voter.data_id.empty(); });
  const auto has_survived = [this, has_started](const raft::Member& voter) {
    // After the first election, a voter counts only once a leader has recorded it (seed 20270411884).
    if (has_started && voter.data_id.empty()) return false;
    // Without a record, the voter's volume is the first volume with its ID.
    const auto volume =
        std::find_if(site_.volumes.begin(), site_.volumes.end(), [&voter](const Volume& each) {
          return voter.data_id.empty() ? each.identity.member == voter.id
                                       : each.identity.data_id == voter.data_id;
        });
    return volume != site_.volumes.end() && volume->state != Volume::State::kDetached;
  };
  const auto survivors = static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), has_survived));
  return !voters.empty() && survivors <= voters.size() / 2;
}

/// Returns: true if the condition was met. Stops at the first failure.
bool MembershipWorld::run_until(Duration timeout, const std::function<bool()>& is_done) {
  const Instant deadline = site_.schedule.now() + timeout;
  while (!site_.verdict.failure() && site_.schedule.now() < deadline) {
    if (is_done()) return true;
    site_.schedule.step();
  }
  return false;
}

void MembershipWorld::fail_to_converge(const std::string& what) {
  std::string text = "after healing, " + what + "; requested size " + std::to_string(site_.requested_size) +
                     "; committed: " + describe_members(site_.checker.committed());
  for (const Pod* const pod : site_.existing_pods()) text += "\n    " + pod->describe();
  site_.verdict.fail(Invariant::kConvergence, std::move(text));
}

}  // namespace

Outcome run_world(std::uint64_t seed, bool trace) { return MembershipWorld(seed).run(trace); }

}  // namespace holdfast::sim::automatic
