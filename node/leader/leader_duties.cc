#include "node/leader/leader_duties.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "node/history/history_compaction.h"
#include "raft/quorum.h"

namespace holdfast::node {

namespace {

constexpr std::size_t kWaitersPerCommand = 256;
// The wall clock can be set, so a deadline on it is checked at least this often.
constexpr milliseconds kWallClockCheck{10'000};
// Deadlines that lie close together share a command.
constexpr milliseconds kBetweenCheckExpiries{10};
// After a pause of the leader, the reports of TTL checks are unread or have timed out.
constexpr milliseconds kMaxWaitForReports{10'000};
// A member repeats its report while it is overloaded, so a single faulty report has no lasting effect.
constexpr milliseconds kMaxReportedOverload{5'000};

/// A key can be a lock too, as in the recipes of etcd and Consul.
bool has_only_instances(const state::Machine& machine, LeaseId lease) {
  return machine.registry().attached_to(lease) != nullptr && machine.locks().attached_to(lease) == nullptr &&
         machine.config().attached_to(lease) == nullptr && machine.config().held_by(lease) == nullptr;
}

}  // namespace

LeaderDuties::LeaderDuties(const state::Machine& machine, LeaseClock& leases, const ClusterClock& clock,
                           Members members, Propose propose, const HistoryLimits& history,
                           std::function<WallTime()> wall_clock, std::function<Instant(Instant)> busy_until,
                           milliseconds last_known_age, milliseconds unreachable_after)
    : machine_(machine),
      leases_(leases),
      clock_(clock),
      members_(std::move(members)),
      propose_(std::move(propose)),
      history_(history),
      wall_clock_(std::move(wall_clock)),
      busy_until_(std::move(busy_until)),
      last_known_age_(last_known_age),
      unreachable_after_(unreachable_after) {}

void LeaderDuties::start_leading() {
  is_serving_leader_ = true;
  ++leadership_;
  ends_under_way_ = 0;
  time_out_under_way_ = false;
  not_before_ = Instant();
  expiring_checks_ = false;
  had_outage_ = true;
  announcing_.clear();
  announcements_due_ = true;
  level_due_ = true;
  level_under_way_ = false;
  compacting_ = false;
  comparing_ = false;
  compared_ = Index();
}

void LeaderDuties::stop_leading() { is_serving_leader_ = false; }

void LeaderDuties::member_reached(MemberId member, std::string client_endpoint, std::uint16_t feature_level) {
  had_outage_ = true;
  if (client_endpoint.empty()) return;
  reached_[member] = {std::move(client_endpoint), feature_level};
  announcements_due_ = true;
  compared_ = Index();  // it may have come back with another state than it had
}

void LeaderDuties::member_lost(MemberId member) {
  had_outage_ = true;
  reached_.erase(member);
}

void LeaderDuties::member_overloaded(Instant now, milliseconds busy) {
  others_busy_until_ = std::max<Instant>(others_busy_until_, now + std::min(busy, kMaxReportedOverload));
}

void LeaderDuties::resumed(Instant now, Duration pause) {
  had_outage_ = true;
  leases_.resumed(now, pause);
  // Only a much longer pause prolongs the wait, or a throttled leader would keep dead instances passing.
  if (pause <= 2 * awaited_pause_) return;
  awaited_pause_ = pause;
  expire_checks_from_ = now + std::min<Duration>(pause, kMaxWaitForReports);
}

void LeaderDuties::run(Instant now) {
  if (!is_serving_leader_ || now < resume_at_) return;
  end_leases(now);
  time_out_waiters(now);
  expire_checks(now);
  if (announcements_due_) announce_members();
  if (level_due_) raise_feature_level();
  compact_history(now);
  compare_states(now);
}

Instant LeaderDuties::due() const {
  if (!is_serving_leader_) return kNever;
  Instant due = announcements_due_ || level_due_ || had_outage_ ? Instant::min() : kNever;
  if (ends_under_way_ < kMaxEndsUnderWay) due = std::min(due, leases_.next_deadline());
  if (auto deadline = machine_.locks().next_deadline(); deadline && !time_out_under_way_) {
    due = std::min(due, std::max(std::min(clock_.instant_of(*deadline), wall_deadline_), not_before_));
  }
  if (const auto deadline = next_check_deadline(); deadline && !expiring_checks_) {
    due = std::min(due, std::max(clock_.instant_of(*deadline), expire_checks_from_));
  }
  if (const auto compaction = next_compaction()) {
    due = std::min(due, std::max(clock_.instant_of(*compaction), compact_from_));
  }
  if (wants_comparison()) due = std::min(due, next_comparison_);
  return std::max(due, resume_at_);
}

void LeaderDuties::end_leases(Instant now) {
  while (ends_under_way_ < kMaxEndsUnderWay && leases_.next_deadline() <= now) {
    const Instant grace_until = std::max(others_busy_until_, busy_until_ ? busy_until_(now) : now);
    const auto of_instances = [this](LeaseId lease) { return has_only_instances(machine_, lease); };
    std::vector<LeaseId> overdue = leases_.to_end(now, limits::kExpiryBatch, {grace_until, of_instances});
    if (overdue.empty()) return;
    ++ends_under_way_;
    propose(state::EndLeases{std::move(overdue)}, [this] { --ends_under_way_; });
  }
}

void LeaderDuties::time_out_waiters(Instant now) {
  if (time_out_under_way_ || now < not_before_) return;
  const lock::LockTable& locks = machine_.locks();
  // Cluster time falls behind at a leader change, which must not extend a minimum hold time.
  WallTime wall{0};
  wall_deadline_ = kNever;
  if (const auto deadline = locks.next_wall_deadline(); deadline && wall_clock_) {
    wall = wall_clock_();
    wall_deadline_ = now + std::min(*deadline - wall, kWallClockCheck);
  }
  const auto deadline = locks.next_deadline();
  if (!deadline || (*deadline > clock_.at(now) && wall_deadline_ > now)) return;
  std::vector<lock::OverdueWaiter> overdue = locks.overdue(clock_.at(now), kWaitersPerCommand, wall);
  not_before_ = now + milliseconds(1);
  if (overdue.empty() && locks.paused_until().value_or(ClusterTime::max()) > clock_.at(now)) return;
  time_out_under_way_ = true;
  propose(state::TimeOutWaiters{std::move(overdue)}, [this] { time_out_under_way_ = false; });
}

std::optional<ClusterTime> LeaderDuties::next_loss_deadline() const {
  if (last_known_age_ == milliseconds(0)) return std::nullopt;
  const auto lost = machine_.registry().marks().oldest_loss();
  return lost ? std::optional(*lost + last_known_age_) : std::nullopt;
}

std::optional<ClusterTime> LeaderDuties::next_silence_deadline() const {
  const auto& awaited = machine_.catalog().awaited_reports();
  if (awaited.empty() || unreachable_after_ == milliseconds(0)) return std::nullopt;
  return awaited.begin()->first;
}

std::optional<ClusterTime> LeaderDuties::next_check_deadline() const {
  auto first = machine_.registry().next_deadline();
  const auto include = [&first](ClusterTime time) { first = std::min(time, first.value_or(time)); };
  if (const auto* const of_catalog = machine_.catalog().next_deadline())
    include(std::get<ClusterTime>(*of_catalog));
  if (const auto of_losses = next_loss_deadline()) include(*of_losses);
  if (const auto of_silence = next_silence_deadline()) include(*of_silence);
  return first;
}

void LeaderDuties::expire_checks(Instant now) {
  if (std::exchange(had_outage_, false)) outage_end_ = clock_.at(now);
  if (now >= expire_checks_from_) awaited_pause_ = {};
  const auto deadline = next_check_deadline();
  if (!deadline || expiring_checks_ || now < expire_checks_from_ || *deadline > clock_.at(now)) return;
  expiring_checks_ = true;
  expire_checks_from_ = now + kBetweenCheckExpiries;
  const bool grants_grace = machine_.catalog().next_deadline() != nullptr;
  propose(state::ExpireChecks{grants_grace ? outage_end_ : ClusterTime(0),
                              next_loss_deadline() ? last_known_age_ : milliseconds(0),
                              next_silence_deadline() ? unreachable_after_ : milliseconds(0)},
          [this] { expiring_checks_ = HOLDFAST_SEEDED_BUG(leader_expires_checks_once); });
}

void LeaderDuties::announce_members() {
  announcements_due_ = false;
  for (const auto& [id, reached] : reached_) {
    const raft::Member* member = raft::find_member(members_(), id);
    if (!member) continue;
    const state::MemberAddress address{member->name, reached.client_endpoint};
    const auto known = machine_.members().find(id);
    const bool announced = known != machine_.members().end() && known->second == address &&
                           machine_.level_of(id) == reached.feature_level;
    if (announced || !announcing_.insert(id).second) continue;
    propose(state::AnnounceMember{id, address.name, address.client_endpoint, reached.feature_level},
            [this, id = id] {
              announcing_.erase(id);
              announcements_due_ = true;  // it may have moved again meanwhile
              level_due_ = true;
            });
  }
}

/// Going by what is in the log, not by who is connected: a member that is away counts with what it announced.
void LeaderDuties::raise_feature_level() {
  level_due_ = false;
  std::uint16_t lowest = state::kSupportedLevel;
  for (const MemberId member : raft::all_members(members_())) {
    lowest = std::min(lowest, machine_.level_of(member));
  }
  if (lowest <= machine_.feature_level() || std::exchange(level_under_way_, true)) return;
  propose(state::RaiseFeatureLevel{lowest}, [this] {
    level_under_way_ = false;
    level_due_ = true;
  });
}

std::optional<ClusterTime> LeaderDuties::next_compaction() const {
  return compacting_ ? std::nullopt : compaction_due(limits_of(history_, machine_), machine_);
}

void LeaderDuties::compact_history(Instant now) {
  const std::optional<ClusterTime> due = next_compaction();
  const ClusterTime time = clock_.at(now);
  if (!due || *due > time || now < compact_from_) return;
  propose_compaction(wanted_beginning(limits_of(history_, machine_), machine_, time), now);
}

Revision LeaderDuties::halve_history(Instant now) {
  if (compacting_ || now < compact_from_) return {};
  const Revision first = halfway_beginning(limits_of(history_, machine_), machine_);
  if (first) propose_compaction(first, now);
  return first;
}

void LeaderDuties::propose_compaction(Revision first, Instant now) {
  compacting_ = true;
  compact_from_ = now + kBetweenCompactions;
  propose(state::CompactHistory{first}, [this] { compacting_ = false; });
}

bool LeaderDuties::wants_comparison() const {
  const raft::Membership& members = members_();
  return !comparing_ && machine_.applied() > compared_ &&
         members.voters.size() + members.learners.size() > 1;
}

void LeaderDuties::compare_states(Instant now) {
  if (!wants_comparison() || now < next_comparison_) return;
  comparing_ = true;
  next_comparison_ = now + kBetweenComparisons;
  propose(state::CompareStates{}, [this] {
    comparing_ = false;
    compared_ = machine_.applied();
  });
}

void LeaderDuties::propose(state::Operation operation, Callback<void()> settled) {
  propose_(std::move(operation), [this, office = leadership_, settled = std::move(settled)]() mutable {
    if (is_serving_leader_ && office == leadership_) settled();
  });
}

}  // namespace holdfast::node
