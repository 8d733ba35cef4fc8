#include "tests/sim/membership/peer_network.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/quorum.h"
#include "tests/sim/membership/site.h"

namespace holdfast::sim::automatic {

namespace {

// The sum of the connect and handshake timeouts of peer/.
constexpr milliseconds kInquiryTimeout{3000};
constexpr ClusterId kForeignCluster{999'999};

NetworkOptions draw_network_options(Random& random) {
  NetworkOptions options;
  options.slowest = milliseconds(random.between(1, 20));
  if (random.chance(50)) options.loss_percent = static_cast<double>(random.below(8));
  return options;
}

/// Links treats `exchanges` as the age of a volume, and here an older volume can follow a newer volume.
Greeting greeting_of(const Volume& volume) {
  Greeting greeting = volume.member->greeting();
  greeting.exchanges = volume.start;
  return greeting;
}

}  // namespace

/// Owners: the events of its inquiries.
struct PeerNetwork::Round {
  /// Only the first outcome for an ordinal counts.
  void finish(std::size_t ordinal, Result<node::MemberReport> report) {
    if (!is_open[ordinal]) return;
    is_open[ordinal] = false;
    reports[ordinal] = std::move(report);
    if (std::find(is_open.begin(), is_open.end(), true) == is_open.end()) done(std::move(reports));
  }

  std::size_t from = 0;
  node::MemberReport inquiry;
  std::vector<bool> is_open;
  node::MemberReports reports;
  Callback<void(node::MemberReports)> done;
};

PeerNetwork::PeerNetwork(Site& site, Random random)
    : site_(site),
      random_(random),
      messages_(site.schedule, site.verdict, random_.fork(), draw_network_options(random),
                [this](const Greeting& from, raft::Message message) { deliver(from, std::move(message)); }),
      late_dns_percent_(random_.chance(70) ? 40 : 0),
      slow_inquiry_percent_(random_.chance(50) ? 10 : 0) {}

void PeerNetwork::publish_address(std::size_t ordinal) {
  if (!random_.chance(late_dns_percent_)) return;
  for (std::size_t from = 0; from < raft::kMaxVoters; ++from)
    make_stale(from, ordinal, site_.draw_time(0, 10'000));
}

void PeerNetwork::make_stale(std::size_t from, std::size_t to, Duration time) {
  Route& route = routes_[from][to];
  route.stale_until = site_.schedule.now() + time;
  route.stale_target = static_cast<Target>(random_.below(4));
  route.stale_ordinal = random_.chance(50) ? from : random_.below(raft::kMaxVoters);
}

void PeerNetwork::cut(std::size_t from, std::size_t to, Duration time) {
  if (from != to) routes_[from][to].cut_until = site_.schedule.now() + time;
}

void PeerNetwork::heal() {
  routes_ = {};
  late_dns_percent_ = slow_inquiry_percent_ = 0;
  messages_.calm();
}

bool PeerNetwork::is_cut(std::size_t from, std::size_t to) const {
  return site_.schedule.now() < routes_[from][to].cut_until;
}

bool PeerNetwork::can_dial(std::size_t from, std::size_t to) const {
  return !is_cut(from, to) && !is_cut(to, from) && site_.schedule.now() >= routes_[from][to].stale_until;
}

void PeerNetwork::maintain_links() {
  site_.schedule.after(site_.draw_time(20, 300), [this] { maintain_links(); });
  for (std::size_t at = 0; at < raft::kMaxVoters; ++at) {
    Member* const member = site_.pods[at].member();
    if (member == nullptr || member->paused()) continue;
    member->run([this, at] {
      for (std::size_t to = 0; to < raft::kMaxVoters; ++to) update_link(at, to);
    });
  }
}

/// Requires: it runs in the node of `at`. An open connection does not depend on DNS.
void PeerNetwork::update_link(std::size_t at, std::size_t to) {
  if (at == to) return;
  const Volume& own = *site_.pods[at].volume();
  const Volume* const peer = site_.pods[to].member() ? site_.pods[to].volume() : nullptr;
  const bool is_same_cluster = peer != nullptr && peer->identity.cluster == own.identity.cluster;
  const bool is_welcome =
      is_same_cluster && own.member->talks_to(greeting_of(*peer)) && peer->member->talks_to(greeting_of(own));
  Link& link = links_[at][to];
  if (link.volume != nullptr) {
    if (is_welcome && link.start == peer->start && !(is_cut(at, to) && random_.chance(10))) return;
    own.member->lose(std::exchange(link, {}).volume->identity.member);
  }
  if (!is_same_cluster || peer->member->paused() || !can_dial(to, at)) return;
  const bool is_dialed = raft::is_member(peer->member->node()->membership(), own.identity.member);
  if (is_welcome && (is_dialed || can_dial(at, to))) {
    link = {peer, peer->start, peer->member->incarnation()};
    own.member->meet(greeting_of(*peer));
  } else if (is_dialed && !own.member->talks_to(greeting_of(*peer))) {
    own.member->meet(greeting_of(*peer));  // The node sees the greeting of a peer that it refuses.
  }
}

void PeerNetwork::deliver(Greeting from, raft::Message message) {
  const auto is_receiver = [&](const Pod& pod) { return pod.member() && pod.member()->id() == message.to; };
  const auto receiver = std::find_if(site_.pods.begin(), site_.pods.end(), is_receiver);
  const auto is_sender = [&](const Volume& volume) { return volume.identity.data_id == from.info->data_id; };
  const Volume& sender = *std::find_if(site_.volumes.begin(), site_.volumes.end(), is_sender);
  if (receiver == site_.pods.end() || is_cut(sender.ordinal, receiver->ordinal())) return;
  Member& member = *receiver->member();
  member.run([this, &member, &sender, at = receiver->ordinal(), from = std::move(from),
              message = std::move(message)]() mutable {
    // A message can outlive its sender, but not its connection.
    const Link& link = links_[at][sender.ordinal];
    const auto is_current = [&] {
      return link.volume == &sender && link.incarnation == from.info->runs.size();
    };
    if (!is_current()) update_link(at, sender.ordinal);
    if (!is_current()) return;
    from.exchanges = link.start;
    member.hear(from, std::move(message));
  });
}

void PeerNetwork::ask(std::size_t from, std::size_t count, const node::MemberReport& inquiry,
                      Callback<void(node::MemberReports)> done) {
  const auto round = std::make_shared<Round>(
      Round{from, inquiry, std::vector<bool>(count, true), node::MemberReports(count), std::move(done)});
  round->inquiry.founders.clear();
  for (std::size_t ordinal = 0; ordinal < count; ++ordinal)
    site_.schedule.after(inquiry_delay(), [this, round, ordinal] { inquire(round, ordinal); });
  site_.schedule.after(kInquiryTimeout, [round, count] {
    for (std::size_t ordinal = 0; ordinal < count; ++ordinal)
      round->finish(ordinal, fail(Errc::kUnknown, "timeout"));
  });
}

void PeerNetwork::inquire(const std::shared_ptr<Round>& round, std::size_t ordinal) {
  const Route& route = routes_[round->from][ordinal];
  const bool is_stale = site_.schedule.now() < route.stale_until;
  const Target target = is_stale ? route.stale_target : Target::kPod;
  if (target == Target::kNone) return round->finish(ordinal, fail(Errc::kUnavailable, "unknown name"));
  if (target != Target::kPod) {
    ++site_.counts["responses from another cluster"];
    return round->finish(ordinal, foreign_report(ordinal, target == Target::kForeignLeader));
  }
  Pod& pod = site_.pods[is_stale ? route.stale_ordinal : ordinal];
  if (is_cut(round->from, pod.ordinal()) || is_cut(pod.ordinal(), round->from) || messages_.loses()) return;
  if (!pod.is_up()) return round->finish(ordinal, fail(Errc::kUnavailable, "connection refused"));
  if (pod.ordinal() != ordinal) ++site_.counts["responses from the wrong pod"];
  pod.run([this, &pod, round, ordinal] {
    // The peer secret needs a round trip, so an inquiry that has timed out is never authenticated.
    if (!round->is_open[ordinal]) return;
    pod.receive_inquiry(round->inquiry, [this, round, ordinal](node::MemberReport report) {
      site_.schedule.after(inquiry_delay(),
                           [round, ordinal, report = std::move(report)] { round->finish(ordinal, report); });
    });
  });
}

void PeerNetwork::ask_from_another_cluster(std::size_t ordinal, std::size_t to) {
  Pod& pod = site_.pods[to];
  pod.run([&pod, inquiry = foreign_report(ordinal, false)] {
    pod.receive_inquiry(inquiry, [](const node::MemberReport&) {});
  });
}

/// The other cluster has the same names and the same peer secret, but other addresses.
node::MemberReport PeerNetwork::foreign_report(std::size_t ordinal, bool is_leader) {
  const node::MemberPattern pattern{site_.pattern.name_prefix, "n{n}.elsewhere:2380"};
  node::MemberReport report{pattern.name_of(ordinal), pattern.address_of(ordinal)};
  report.member_count = random_.chance(50) ? site_.requested_size : raft::kMaxVoters;
  if (!is_leader) return report;
  report.data = node::DataState::kWritten;
  report.cluster = kForeignCluster;
  report.is_running = report.has_leader = true;
  // It has admitted all other names, and waits for them to join.
  raft::Membership& membership = report.committed.emplace();
  for (std::size_t other = 0; other < raft::kMaxVoters; ++other) {
    const raft::Member member{MemberId(kForeignCluster.value() * 10 + other), pattern.name_of(other),
                              pattern.address_of(other), other == ordinal ? "foreign" : ""};
    (other == ordinal ? membership.voters : membership.learners).push_back(member);
  }
  return report;
}

Duration PeerNetwork::inquiry_delay() {
  return random_.chance(slow_inquiry_percent_) ? site_.draw_time(100, 2000) : messages_.delay();
}

}  // namespace holdfast::sim::automatic
