#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/seeded_bug.h"
#include "base/text.h"
#include "node/node_impl.h"

/// The checks that a command passes before it is proposed, and the dry run of those checks.
namespace holdfast::node {

namespace {

/// The leases that an operation ends. They must not be renewed until the operation is decided.
std::vector<LeaseId> ends_of(const state::Operation& operation) {
  if (const auto* revoke = std::get_if<state::RevokeLease>(&operation)) return {revoke->lease};
  if (const auto* end = std::get_if<state::EndLeases>(&operation)) return end->leases;
  if (const auto* revoke = std::get_if<state::RevokeLeases>(&operation)) return revoke->leases;
  return {};
}

/// Calls `attempt(nullptr)`. If a quota or the disk rejects a transaction, tries again with its net effect.
Result<void> with_credit_if_needed(const state::Command& command, const state::Machine& machine,
                                   const Credits& credits, const auto& attempt) {
  Result<void> result = attempt(nullptr);
  if (!result && result.error().code == Errc::kDiskFull) {
    if (const auto net = net_effect(command, machine.tables(), credits)) result = attempt(&*net);
  }
  return result;
}

std::shared_ptr<void> both_reservations(std::shared_ptr<void> one, std::shared_ptr<void> other) {
  return std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(std::move(one),
                                                                                   std::move(other));
}

std::vector<DryRun::Violation> violating_steps(RuleGuard& guard, const std::vector<state::Step>& steps) {
  std::vector<DryRun::Violation> found;
  for (std::uint32_t i = 0; i < steps.size(); ++i) {
    state::Command alone{{}, {}, state::Transaction{{}, {steps[i]}, {}}};
    const auto allowed = guard.admit(alone, true);
    if (allowed || allowed.error().reason != Reason::kRuleViolated) continue;
    found.push_back({i, found.size() < DryRun::kMaxMessages ? allowed.error().message : ""});
  }
  return found;
}

/// Compares the writes of a dry run with the space that this member's disk has until it is low.
struct DiskForecast {
  /// A write can be in the log, the history, its row and a write-ahead log at the same time.
  static constexpr std::uint64_t kMaxCopies = 4;

  const Options& options;
  std::uint64_t room_bytes;

  /// Counts one copy in the checkpoint, and one in the part of the log that is kept.
  Result<void> admit_after(const Growth& earlier) const {
    const std::uint64_t written = grown_by(0, growth_of(earlier, kWrittenTotal));
    if (written + std::min<std::uint64_t>(written, options.log_bytes_kept) <= room_bytes) return {};
    return fail(Errc::kDiskFull, "disk space would be low on " + options.name + ": the first " +
                                     size_text(written) + " and their copy in the log fill the available " +
                                     size_text(room_bytes) +
                                     "; free some space there, or write fewer keys at a time");
  }
  bool is_tight_after(const Growth& earlier) const {
    return grown_by(0, growth_of(earlier, kWrittenTotal)) > room_bytes / kMaxCopies;
  }
};

}  // namespace

void Node::Impl::propose(state::Command&& command, Duration timeout, Proposals::Done done) {
  if (shutdown_.has_begun()) return done(fail(shutdown_.error()));
  if (Result<void> valid = state::validate(command.operation); !valid) return done(fail(valid.error()));
  if (!is_leader()) return done(fail(directory_.not_leader()));
  const auto attempt = [&](const NetEffect* net) -> Result<void> {
    if (Result<void> fits = disk_.admit(command, net); !fits) return fits;
    if (needs_migration(*machine_) && !HOLDFAST_SEEDED_BUG(write_before_the_migration))
      return fail(migration_error());
    return enqueue(command, timeout, done, net);
  };
  if (auto queued = with_credit_if_needed(command, *machine_, credits_, attempt); !queued)
    done(fail(queued.error()));
}

/// Drops each reservation immediately. Ignores overload, which only delays a write.
Result<DryRun> Node::Impl::dry_run(state::Command command, const Growth& earlier) {
  if (Result<void> valid = state::validate(command.operation); !valid) return fail(valid.error());
  if (!is_serving_leader_) return fail(is_leader() ? new_leader_error() : directory_.not_leader());
  if (auto known = state::check_level(state::level_of(command.operation), machine_->feature_level()); !known)
    return fail(known.error());
  DryRun verdict{{}, earlier};
  if (const auto allowed = rule_guard_.admit(command, true); !allowed) {
    verdict.violations = violating_steps(rule_guard_, std::get<state::Transaction>(command.operation).then);
    if (verdict.violations.empty()) return fail(allowed.error());
    return verdict;
  }
  const auto pending = static_cast<std::int64_t>(proposals_.growth_bytes());
  const DiskForecast disk{options_, ports_.checkpoint_store.room_bytes()};
  const auto attempt = [&](const NetEffect* net) -> Result<void> {
    if (Result<void> fits = disk_.admit(command, net); !fits) return fits;
    if (net == nullptr || !net->mostly_deletes()) {
      if (Result<void> fits = disk.admit_after(earlier); !fits) return fits;
    }
    if (const auto fits = memory_.admit(command, net, pending, false, &earlier); !fits)
      return fail(fits.error());
    if (const auto fits = scope_quotas_.admit(command, net, &earlier); !fits) return fail(fits.error());
    return {};
  };
  if (auto fits = with_credit_if_needed(command, *machine_, credits_, attempt); !fits)
    return fail(fits.error());
  for (const auto& [quota, bytes] : expected_growth(command, machine_->tables()))
    verdict.growth[quota] += bytes;
  if (disk.is_tight_after(earlier))
    verdict.warnings.push_back("disk space on " + options_.name +
                               " may run low before the change is complete");
  if (memory_.would_compact_after(verdict.growth)) {
    verdict.warnings.emplace_back(
        "this change leaves too little memory for the key history, so the cluster will compact the history "
        "early, and a rollback of the change may be impossible; keep an export, or raise --max-memory");
  }
  return verdict;
}

/// Stamps, encodes and queues the command. `done` is moved from only on success. The leader's own commands
/// have no timeout, and the limits do not apply to them.
Result<void> Node::Impl::enqueue(state::Command& command, std::optional<Duration> timeout,
                                 Proposals::Done& done, const NetEffect* net) {
  const state::Operation& operation = command.operation;
  if (auto allowed = state::check_level(state::level_of(operation), machine_->feature_level()); !allowed) {
    return allowed;
  }
  Result<RuleGuard::Reservation> guarded = rule_guard_.admit(command, is_serving_leader_);
  if (!guarded) return fail(std::move(guarded.error()));
  std::vector<LeaseId> ends = ends_of(operation);
  epoch_start_.queued(operation);
  const Instant at = now();
  command.time = cluster_time(at);
  command.wall_time = wall_time();
  Result<Blob> entry = state::encode(command);
  if (!entry) return fail(entry.error());
  const bool bounded = timeout.has_value();
  std::size_t growth_bytes = 0;
  Result<ScopeQuotas::Reservation> reservation;
  if (bounded) {
    if (Result<void> room = proposals_.has_room(entry->size()); !room) return room;
    const bool is_stalled = checkpointer_.backlog() == Checkpointer::Backlog::kStalled;
    const Result<std::size_t> admitted =
        memory_.admit(command, net, static_cast<std::int64_t>(proposals_.growth_bytes()), is_stalled);
    if (!admitted) return fail(rejection(command, admitted.error()));
    growth_bytes = *admitted;
    reservation = scope_quotas_.admit(command, net);
    if (!reservation) return fail(rejection(command, reservation.error()));
  }
  if (*guarded) reservation = both_reservations(*guarded, *reservation);
  if (net != nullptr) reservation = both_reservations(credits_.reserve(*net, command.stamp), *reservation);
  // Otherwise start_leading() reports them.
  if (is_serving_leader_) {
    for (LeaseId lease : ends) lease_clock_.end_proposed(lease);
  }
  const Instant deadline = bounded ? deadline_of(*timeout, at) : kNever;
  proposals_.add(std::move(*entry), deadline, std::move(ends), std::move(done), bounded, growth_bytes,
                 *std::move(reservation));
  post_flush();
  return {};
}

/// Until a new leader has applied the entries of earlier terms, it cannot recognize the retry of a write.
Error Node::Impl::rejection(const state::Command& command, Error error) const {
  if (is_serving_leader_ || !command.stamp.session) return error;
  return new_leader_error();
}

Error Node::Impl::migration_error() {
  return {Errc::kUnavailable, "the cluster is still starting; try again"};
}

Error Node::Impl::new_leader_error() {
  return {Errc::kUnavailable, "the new leader is catching up with its log; try again"};
}

}  // namespace holdfast::node
