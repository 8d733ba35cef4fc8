#include "tests/sim/membership/site.h"

#include <algorithm>
#include <utility>

#include "node/membership/admission.h"

namespace holdfast::sim::automatic {

namespace {

node::Options draw_node_options(Random& random) {
  node::Options options;
  options.raft.election_timeout = milliseconds(random.chance(50) ? 400 : 800);
  options.raft.heartbeat_interval = options.raft.election_timeout / 4;
  options.raft.listen_first = milliseconds(2000);
  // With a short log, a new member needs a checkpoint.
  if (random.chance(50)) {
    options.checkpoint_interval = milliseconds(random.between(500, 3000));
    options.log_entries_kept = random.below(20);
    options.log_bytes_kept = random.below(4000);
  }
  return options;
}

}  // namespace

Site::Site(std::uint64_t seed)
    : random(seed),
      node_options(draw_node_options(random)),
      disk_options{.stall_percent = random.chance(50) ? 0.5 : 0},
      network(*this, random.fork()) {
  for (std::size_t ordinal = 0; ordinal < raft::kMaxVoters; ++ordinal) pods.emplace_back(*this, ordinal);
}

void Site::record(const char* event, const std::string& detail) {
  verdict.trace(event, detail);
  ++counts[event];
}

Duration Site::draw_time(std::uint64_t least_ms, std::uint64_t most_ms) {
  return milliseconds(random.between(least_ms, most_ms));
}

std::vector<Pod*> Site::existing_pods() {
  std::vector<Pod*> existing;
  for (Pod& pod : pods) {
    if (pod.exists()) existing.push_back(&pod);
  }
  return existing;
}

Pod& Site::any_pod() {
  const std::vector<Pod*> existing = existing_pods();
  return *existing[random.below(existing.size())];
}

node::MemberReport Site::new_cluster(std::size_t size) {
  node::MemberReport report;
  report.cluster = ClusterId(++clusters);
  for (std::size_t ordinal = 0; ordinal < size; ++ordinal) {
    report.founders.push_back(
        {MemberId(clusters * 10 + ordinal), pattern.name_of(ordinal), pattern.address_of(ordinal)});
  }
  return report;
}

Volume& Site::create_volume(std::size_t ordinal, const node::MemberReport& cluster,
                            const std::optional<raft::Membership>& joined) {
  const raft::Membership initial{cluster.founders, {}, {}};
  node::Options options = node_options;
  options.cluster = cluster.cluster;
  options.name = pattern.name_of(ordinal);
  options.client_endpoint = "client-" + options.name;
  options.raft.self = node::find_named(joined ? *joined : initial, options.name)->id;
  const auto has_same_id = [&](const Volume& other) { return other.identity.member == options.raft.self; };
  const auto earlier_volumes = std::count_if(volumes.begin(), volumes.end(), has_same_id);

  Volume& volume = volumes.emplace_back();
  const auto ignore = [](auto&&...) {};
  Member::Observer observer{[this, &volume](Member&) { checker.after_step(volume); },
                            ignore,
                            ignore,
                            ignore,
                            [this, ordinal](Member&) { network.forget_links(ordinal); },
                            [](const Member&) { return true; },
                            [](MemberId) -> Member* { return nullptr; }};
  const int drift_permille = static_cast<int>(random.below(101)) - 50;
  volume.member = std::make_unique<Member>(
      volumes.size(), schedule, Clock(schedule, drift_permille), network.messages(), verdict, random.fork(),
      options, joined ? std::nullopt : std::optional(initial), disk_options, false, std::move(observer));
  // A Member derives its data ID from its member ID and the number of its disks.
  for (auto left = earlier_volumes; left > 0; --left) volume.member->wipe();
  if (!joined) volume.member->found();

  volume.ordinal = ordinal;
  volume.joined = joined;
  volume.is_written = joined.has_value();
  volume.identity = {options.name,    pattern.address_of(ordinal), node::DataState::kWritten,
                     cluster.cluster, options.raft.self,           volume.member->data_id()};
  volume.identity.founders = cluster.founders;
  return volume;
}

}  // namespace holdfast::sim::automatic
