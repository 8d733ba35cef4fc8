#include "tests/sim/membership/site.h"

#include <algorithm>
#include <utility>

#include "server/start/identity.h"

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

storage::Identity Site::foreign_member(std::size_t ordinal) {
  const ClusterId cluster(++clusters);
  storage::Identity identity{cluster, MemberId(clusters * 10 + ordinal), pattern.name_of(ordinal), "", {}};
  for (std::size_t voter = 0; voter < std::max<std::size_t>(3, ordinal + 1); ++voter)
    identity.founders.push_back(
        {MemberId(clusters * 10 + voter), pattern.name_of(voter), pattern.address_of(voter)});
  identity.membership.voters = identity.founders;
  for (raft::Member& voter : identity.membership.voters) voter.data_id = data_id_of(voter.id, 1);
  return identity;
}

Volume& Site::create_volume(std::size_t ordinal, const storage::Identity& identity) {
  const auto joined = server::is_founder(identity) ? std::nullopt : std::optional(identity.membership);
  node::Options options = node_options;
  options.cluster = identity.cluster;
  options.name = pattern.name_of(ordinal);
  options.client_endpoint = "client-" + options.name;
  options.raft.self = identity.member;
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
  volume.member = std::make_unique<Member>(volumes.size(), schedule, Clock(schedule, drift_permille),
                                           network.messages(), verdict, random.fork(), options,
                                           joined ? std::nullopt : std::optional(identity.membership),
                                           disk_options, false, std::move(observer));
  // A Member derives its data ID from its member ID and the number of its disks.
  for (auto left = earlier_volumes; left > 0; --left) volume.member->wipe();
  if (!joined) volume.member->found();

  volume.ordinal = ordinal;
  volume.joined = joined;
  volume.is_written = joined.has_value();
  volume.identity = {options.name,     pattern.address_of(ordinal), node::DataState::kWritten,
                     identity.cluster, options.raft.self,           volume.member->data_id()};
  volume.identity.founders = server::founders_of(identity);
  volume.stored = identity;
  return volume;
}

}  // namespace holdfast::sim::automatic
