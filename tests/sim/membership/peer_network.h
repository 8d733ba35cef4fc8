#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/random.h"
#include "node/ports/member_report.h"
#include "tests/sim/membership/volume.h"
#include "tests/sim/network.h"

namespace holdfast::sim::automatic {

struct Site;

/// DNS, partitions, inquiries and Raft connections between pods, which are identified by their ordinals.
class PeerNetwork {
 public:
  PeerNetwork(Site& site, Random random);

  Network& messages() { return messages_; }
  /// Opens and closes Raft connections periodically from now on.
  void maintain_links();
  /// The node of this pod has closed its connections.
  void forget_links(std::size_t ordinal) { links_[ordinal] = {}; }
  /// Sends an inquiry to the ordinals below `count`. `done` runs later, within the handshake timeout.
  void ask(std::size_t from, std::size_t count, const node::MemberReport& inquiry,
           Callback<void(node::MemberReports)> done);
  /// A pod of another cluster, with the name of `ordinal`, sends an inquiry to the pod `to`.
  void ask_from_another_cluster(std::size_t ordinal, std::size_t to);

  /// The pod has a new IP address, which the other pods may learn late.
  void publish_address(std::size_t ordinal);
  /// For a while, `from` cannot resolve the name of `to`, or resolves it to the wrong pod.
  void make_stale(std::size_t from, std::size_t to, Duration time);
  /// Drops the traffic in one direction for a while.
  void cut(std::size_t from, std::size_t to, Duration time);
  /// Ends all faults for good.
  void heal();

 private:
  enum class Target : std::uint8_t { kNone, kPod, kForeignEmpty, kForeignLeader };
  struct Route {
    Instant cut_until;
    Instant stale_until;
    Target stale_target = Target::kNone;
    std::size_t stale_ordinal = 0;
  };
  /// The process at the other end of a connection.
  struct Link {
    const Volume* volume = nullptr;
    std::uint64_t start = 0;
    std::uint64_t incarnation = 0;
  };
  struct Round;
  template <typename Cell>
  using Matrix = std::array<std::array<Cell, raft::kMaxVoters>, raft::kMaxVoters>;

  bool is_cut(std::size_t from, std::size_t to) const;
  bool can_dial(std::size_t from, std::size_t to) const;
  void update_link(std::size_t at, std::size_t to);
  void deliver(Greeting from, raft::Message message);
  void inquire(const std::shared_ptr<Round>& round, std::size_t ordinal);
  node::MemberReport foreign_report(std::size_t ordinal, bool is_leader);
  Duration inquiry_delay();

  Site& site_;
  Random random_;
  Network messages_;
  double late_dns_percent_;
  double slow_inquiry_percent_;
  Matrix<Route> routes_{};
  Matrix<Link> links_{};
};

}  // namespace holdfast::sim::automatic
