#include "node/membership/membership_manager.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"
#include "node/membership/admission.h"
#include "raft/quorum.h"

namespace holdfast::node {

namespace {

// An applicant repeats its inquiry more often than this, even if other peers time out.
constexpr milliseconds kApplicationLifetime{5'000};
// Shorter than the time for which the asking peer waits.
constexpr milliseconds kInquiryReadTimeout{1'000};
constexpr milliseconds kInquiryPause{500};
constexpr milliseconds kAutomaticChangeTimeout{10'000};

/// Returns: nothing unless the process has the name and the address of one ordinal.
std::optional<std::size_t> ordinal_of_process(const MemberPattern& pattern, const MemberReport& process) {
  const auto ordinal = pattern.ordinal_of(process.name);
  return ordinal && process.peer_address == pattern.address_of(*ordinal) ? ordinal : std::nullopt;
}

/// Whether the process is empty, or has the data of a removed member of this cluster.
bool needs_admission(const MemberReport& process, ClusterId cluster, const raft::Membership& membership) {
  return process.data == DataState::kEmpty || (process.cluster == cluster && !is_listed(membership, process));
}

}  // namespace

MembershipManager::MembershipManager(Options options, Ports ports, Node& node, LogSink& logging)
    : options_(std::move(options)),
      ports_(std::move(ports)),
      node_(node),
      logging_(logging),
      random_(options_.seed) {}

MemberReport MembershipManager::report() const {
  MemberReport self = options_.self;
  self.data = node_.status().unwritten ? DataState::kUnwritten : DataState::kWritten;
  self.member_count = options_.pattern ? ports_.member_count() : 0;
  self.is_running = true;
  self.has_leader = node_.leader().has_value();
  return self;
}

void MembershipManager::tick() {
  if (has_left_ || node_.is_stopping()) return;
  const raft::Membership& membership = node_.membership();
  const bool may_be_removed =
      !node_.leader() || node_.freshness().leaderless || !raft::is_member(membership, options_.self.member);
  const bool awaits_counts = node_.is_leader() && membership.confirmed_size < membership.desired_size;
  // The numbers could be outdated by the next growth, or by the next time that this member leads.
  if (!awaits_counts) member_counts_.clear();
  if (options_.pattern && (may_be_removed || awaits_counts)) ask_peers();
  if (node_.is_serving_leader()) change_membership();
}

void MembershipManager::receive_inquiry(const MemberReport& inquiry, Callback<void(MemberReport)> respond) {
  if (!node_.is_leader() || inquiry.member_count == 0) return respond(report());
  if (const auto ordinal = options_.pattern ? ordinal_of_process(*options_.pattern, inquiry) : std::nullopt) {
    const bool applies = needs_admission(inquiry, options_.self.cluster, node_.membership());
    // An admitted process has stopped applying, or it would replace itself if its start were slow.
    const raft::Member* const entry = find_named(node_.membership(), inquiry.name);
    const bool is_admitted = entry != nullptr && entry->data_id.empty();
    if (is_admitted) {
      applicants_.erase(*ordinal);
    } else if (applies && entry == nullptr) {
      applicants_[*ordinal] = ports_.now();
    } else if (applies) {
      // The inquiry may have been sent before the recorded member joined. A response cannot be that old.
      ask_peers();
    }
  }
  // The peer may give up its data because of the response, so a deposed leader must not send a membership.
  auto confirmed = [this, respond = std::move(respond)](Result<void> read) mutable {
    MemberReport response = report();
    if (read && node_.is_leader() && node_.is_membership_settled()) response.committed = node_.membership();
    respond(std::move(response));
  };
  node_.linearizable_read(kInquiryReadTimeout, lifetime_.guard(std::move(confirmed)));
}

void MembershipManager::ask_peers() {
  if (ports_.now() < next_inquiry_) return;
  next_inquiry_ = kNever;
  const MemberPattern& pattern = *options_.pattern;
  const std::size_t count = std::max(ports_.member_count(), ordinals_in_use(pattern, node_.membership()));
  auto receive = [this, asked_at = ports_.now(), before = node_.membership()](MemberReports reports) {
    for (const Result<MemberReport>& peer : reports) {
      if (!peer || peer->member_count == 0 || !needs_admission(*peer, options_.self.cluster, before))
        continue;
      const auto ordinal = ordinal_of_process(*options_.pattern, *peer);
      const raft::Member* const entry = find_named(before, peer->name);
      if (ordinal && entry != nullptr && !entry->data_id.empty() &&
          raft::is_member(node_.membership(), entry->id))
        applicants_[*ordinal] = asked_at;
    }
    receive_reports(reports);
  };
  ports_.ask(pattern.addresses(count), report(), lifetime_.guard(std::move(receive)));
}

void MembershipManager::receive_reports(const MemberReports& reports) {
  next_inquiry_ = ports_.now() + kInquiryPause;
  member_counts_.clear();
  for (const Result<MemberReport>& peer : reports) {
    if (!peer || (peer->data != DataState::kEmpty && peer->cluster != options_.self.cluster)) continue;
    // With stale DNS, an empty member of another cluster can respond under the same name.
    if (ordinal_of_process(*options_.pattern, *peer) || HOLDFAST_SEEDED_BUG(foreign_count_confirms_growth))
      member_counts_[peer->name] = peer->member_count;
  }
  if (node_.is_stopping() || !must_leave(*options_.pattern, report(), reports)) return;
  has_left_ = true;
  ports_.leave();
}

ClusterObservations MembershipManager::observe() {
  const Instant now = ports_.now();
  const raft::Membership& membership = node_.membership();
  ClusterObservations observed{member_counts_, ports_.member_count(), {}, {}, MemberId(random_.next() | 1)};
  observed.member_counts[options_.self.name] = observed.own_count;
  for (const raft::FollowerStatus& follower : node_.followers()) {
    if (now - follower.last_heard >= options_.silence) observed.silent.insert(follower.id);
    // An applicant that has joined since its inquiry must not replace itself if it then falls silent.
    const raft::Member* const member = raft::find_member(membership, follower.id);
    const auto ordinal = member != nullptr ? options_.pattern->ordinal_of(member->name) : std::nullopt;
    const auto applicant = ordinal ? applicants_.find(*ordinal) : applicants_.end();
    if (applicant != applicants_.end() && applicant->second <= follower.last_heard)
      applicants_.erase(applicant);
  }
  for (const auto& [ordinal, asked_at] : applicants_) {
    if (now - asked_at < kApplicationLifetime) observed.applicants.insert(ordinal);
  }
  return observed;
}

void MembershipManager::change_membership() {
  if (is_changing_ || !node_.is_membership_settled()) return;
  std::vector<PlannedChange> changes;
  if (options_.pattern) changes = automatic_changes(*options_.pattern, node_.membership(), observe());
  for (PlannedChange& promotion : promotions(node_.membership())) changes.push_back(std::move(promotion));
  for (PlannedChange& change : changes) {
    const raft::Membership before = node_.membership();
    is_changing_ = true;
    node_.change_membership(std::move(change.target), kAutomaticChangeTimeout,
                            lifetime_.guard([this](const Result<Index>&) { is_changing_ = false; }));
    if (node_.membership() == before) continue;  // The core has rejected the change.
    logging_.write(LogLevel::kInfo, "membership_managed",
                   {{"action", change.action},
                    {"member", change.member},
                    {"desired_size", std::size_t{node_.membership().desired_size}}});
    return;
  }
}

}  // namespace holdfast::node
