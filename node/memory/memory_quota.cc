#include "node/memory/memory_quota.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "auth/auth_memory.h"
#include "base/limits.h"
#include "base/text.h"
#include "node/history/history_compaction.h"
#include "node/memory/memory_demand.h"
#include "raft/quorum.h"

namespace holdfast::node {

namespace {

// In percent of the quota.
constexpr std::uint64_t kWarningPercent = 80;
constexpr std::uint64_t kRecoveredPercent = 75;
// A single large write may cross its threshold by this much, so it never reaches the next threshold.
constexpr std::uint64_t kOvershootPercent = 5;
// Less history than this is not worth compacting.
constexpr std::uint64_t kMinHistoryPercent = 3;
constexpr std::uint64_t kLargeDeletePercent = 1;
constexpr std::uint64_t kNearlyFullPercent = 95;
// The locks that caused the records stop at the first size, and all locks at the second.
constexpr std::uint64_t kMaxLockRecordPercent = 50;
constexpr std::uint64_t kAllRunsStopPercent = 78;
constexpr std::uint64_t kRunCensusPercent = 40;
// With fewer runs than this, the past holders are the cause.
constexpr std::uint64_t kRunsCausePercent = 10;
// An error does not recommend deleting a smaller part of the state.
constexpr std::uint64_t kNotablePartPercent = 3;

struct Threshold {
  std::uint64_t percent;
  std::uint64_t history_percent;  ///< how much compactable history does not count
  const char* rejected;
};
// Indexed by MemoryPriority.
constexpr std::array<Threshold, 3> kThresholds{{
    {100, 15, "new keys, larger values and new instances"},
    {110, 10, "new keys, instances, leases and lock claims"},
    {120, 0, "all writes that need memory"},
}};

// Up to this size, the limit on the number of past holders bounds their memory well enough.
constexpr std::size_t kShortLockNamesBytes = 256;

// An account may always have this many write sessions, and as many logins.
constexpr std::size_t kGuaranteedLeases = 4;
// While memory is low, the leases of each kind of an account may still use this much.
constexpr std::uint64_t kLeaseAllowancePercent = 2;
// From this size on, an account's leases are a cause of the shortage, and must leave room for new data.
constexpr std::uint64_t kLeaseCausePercent = 10;

/// The leases that the author's account has of the kind that a command adds.
struct HeldLeases {
  std::size_t count;
  std::size_t bytes_each;
  const char* kind;
  bool is_guaranteed;  ///< clients need this kind to clean up
};

std::optional<HeldLeases> held_leases(const state::Command& command, const state::Tables& tables) {
  if (!command.author) return std::nullopt;
  if (const auto* const token = std::get_if<state::AddToken>(&command.operation)) {
    if (!token->is_login()) return std::nullopt;
    return HeldLeases{tables.auth.logins_of(tables.auth.id_of(token->user)),
                      auth::kTokenMemoryBytes + lease::kLeaseMemoryBytes, "logins", true};
  }
  const auto* const grant = std::get_if<state::GrantLease>(&command.operation);
  const auto* const session = std::get_if<state::CreateSession>(&command.operation);
  if (grant == nullptr && session == nullptr) return std::nullopt;
  const bool has_owner = command.author->user && tables.auth.mode() != auth::Mode::kOff;
  const lease::LeaseCounts held =
      has_owner ? tables.leases.counts_of(command.author->user) : command.author->granted;
  if ((grant != nullptr ? grant->ttl : session->lease_ttl) > lease::kMaxSessionTtl)
    return HeldLeases{held.long_lived, lease::kLeaseMemoryBytes, "leases with a TTL above 30s", false};
  return HeldLeases{held.short_lived, lease::kLeaseMemoryBytes, "leases with a TTL of up to 30s",
                    grant != nullptr && !grant->id};
}

state::MemoryUse use_after(state::MemoryUse use, const Growth& growth) {
  const std::int64_t history = growth_of(growth, kHistoryTotal);
  use.history = grown_by(use.history, history);
  use.keys = grown_by(use.keys, growth_of(growth, kWholeState) - history);
  return use;
}

}  // namespace

MemoryPart largest_part(const state::MemoryUse& use) {
  const std::array parts = {MemoryPart{"keys", use.keys}, MemoryPart{"key history", use.history},
                            MemoryPart{"services", use.services},
                            MemoryPart{"locks", use.locks + use.lock_records},
                            MemoryPart{"leases and logins", use.leases + use.sessions + use.auth, true}};
  return std::ranges::max(parts, {}, &MemoryPart::bytes);
}

MemoryQuota::MemoryQuota(std::string name, MemoryLimit own, const state::Machine& machine,
                         const Credits& credits, LogSink& logging)
    : name_(std::move(name)),
      own_(own),
      machine_(machine),
      credits_(credits),
      logging_(logging),
      smallest_(own),
      smallest_member_(name_) {}

void MemoryQuota::member_connected(MemberId member, MemoryLimit limit, const raft::Membership& membership) {
  others_[member] = limit;
  membership_changed(membership);
}

void MemoryQuota::membership_changed(const raft::Membership& membership) {
  smallest_ = own_;
  smallest_member_ = name_;
  for (const auto& [id, limit] : others_) {
    const raft::Member* const member = raft::find_member(membership, id);
    if (member == nullptr || limit.quota_bytes == 0) continue;
    if (smallest_.quota_bytes != 0 && smallest_.quota_bytes <= limit.quota_bytes) continue;
    smallest_ = limit;
    smallest_member_ = member->name;
  }
}

Result<std::size_t> MemoryQuota::admit(const state::Command& command, const NetEffect* net,
                                       std::int64_t pending_bytes, bool is_stalled,
                                       const Growth* assumed) const {
  if (smallest_.quota_bytes == 0) return 0;
  state::MemoryUse use = state::memory_use(machine_.tables());
  if (assumed != nullptr) use = use_after(use, *assumed);
  std::uint64_t used = grown_by(use.total(), pending_bytes);
  // The most common write skips the lookup of its key while there is plenty of memory.
  if (const auto* const put = std::get_if<config::Put>(&command.operation); put != nullptr && !is_stalled) {
    const std::size_t bytes = new_key_bytes(put->key.size(), put->value.size(), bool(put->lease));
    if (used + bytes < percent(kWarningPercent)) return bytes;
  }

  const MemoryDemand demand =
      net != nullptr ? memory_demand(*net) : memory_demand(command, machine_.tables(), credits_);
  if (demand.priority == MemoryPriority::kEssential) return demand.bytes;
  const Threshold& threshold = kThresholds.at(static_cast<std::size_t>(demand.priority));
  const std::optional<HeldLeases> held = held_leases(command, machine_.tables());
  const std::int64_t owed = demand.priority == MemoryPriority::kData ? credits_.owed_bytes(kWholeState) : 0;
  const std::uint64_t counted = used - compactable_bytes(use, threshold.history_percent);
  const bool is_forecast = assumed != nullptr && !assumed->empty();
  Result<void> allowed;
  if (held && exceeds_share(held->count * held->bytes_each, used, use)) {
    allowed = fail(Errc::kDiskFull, describe(used) + ", and this client's account already has " +
                                        std::to_string(held->count) + " " + held->kind +
                                        "; reuse or revoke them, or raise --max-memory");
  } else if (held && held->is_guaranteed && held->count < kGuaranteedLeases && !is_stalled) {
    return demand.bytes;
  } else if (counted >= percent(threshold.percent)) {
    allowed = fail(Errc::kDiskFull,
                   describe(used, is_forecast) + "; " + threshold.rejected +
                       " are rejected, but reads, deletes, renewals and releases still work; " + advice());
  } else if (counted + demand.bytes > percent(threshold.percent + kOvershootPercent)) {
    allowed = fail(Errc::kDiskFull, describe(used, is_forecast) + ", and this write needs " +
                                        size_text(demand.bytes) + " more; " + advice());
  } else if (grown_by(counted, owed) >= percent(threshold.percent) ||
             grown_by(counted, owed) + demand.bytes > percent(threshold.percent + kOvershootPercent)) {
    allowed = fail(awaits_transaction("the memory quota"));
  } else if (is_stalled) {
    allowed = fail(Errc::kOverloaded, "recent writes fill the memory of " + name_ +
                                          " until a checkpoint finishes; try again later");
  } else if (const auto* const acquire = std::get_if<lock::Acquire>(&command.operation)) {
    allowed = check_lock_records(*acquire, use);
  }
  if (allowed) return demand.bytes;
  // A rejection would tell the client that its first attempt had no effect.
  if (machine_.remembers(command.stamp)) return 0;
  return fail(std::move(allowed).error());
}

/// A rollback cannot wait for the compaction, because the compaction removes the revision to restore.
std::uint64_t MemoryQuota::compactable_bytes(const state::MemoryUse& use, std::uint64_t max_percent) const {
  return may_compact_ ? std::min(use.history, percent(max_percent)) : 0;
}

/// An account can take at most half of the memory that the others leave, so the largest account is rejected
/// first. A small account shares the memory up to the threshold of claims, which other teams' keys cannot
/// fill. If other data is the largest part, only the growth of the leases during the shortage counts.
bool MemoryQuota::exceeds_share(std::uint64_t held_bytes, std::uint64_t used,
                                const state::MemoryUse& use) const {
  if (used < percent(kWarningPercent)) return false;
  if (const std::uint64_t all = use.leases + use.auth; !largest_part(use).has_accounts)
    held_bytes = std::min(held_bytes, all - std::min(all, usual_lease_bytes_));
  if (held_bytes < percent(kLeaseAllowancePercent)) return false;
  const MemoryPriority spared =
      held_bytes >= percent(kLeaseCausePercent) ? MemoryPriority::kData : MemoryPriority::kClaim;
  return used + held_bytes >= percent(kThresholds.at(static_cast<std::size_t>(spared)).percent);
}

/// Runs and past holders outlive their clients, so they must not be able to fill the quota.
Result<void> MemoryQuota::check_lock_records(const lock::Acquire& acquire,
                                             const state::MemoryUse& use) const {
  if (use.lock_records < percent(kMaxLockRecordPercent)) return {};
  const lock::Runs& runs = machine_.locks().runs();
  const bool adds_run = !acquire.terms.once.empty() && !runs.has_expired(machine_.time());
  const bool stops_run =
      adds_run &&
      (use.lock_records >= percent(kAllRunsStopPercent) ||
       (runs.memory_bytes() >= percent(kRunsCausePercent) && run_census_.is_in_majority(acquire.lock)));
  if (!stops_run && acquire.lock.size() + acquire.owner.size() <= kShortLockNamesBytes) return {};
  return fail(
      Errc::kDiskFull,
      "the records of --once runs and past lock holders use " + size_text(use.lock_records) +
          ", at least half of what the memory limit of " + smallest_member_ +
          " allows for the state; claims with --once on this lock, or with a name and owner longer than " +
          std::to_string(kShortLockNamesBytes) +
          " bytes, are rejected; find the runs with holdfast usage, and remove them with holdfast "
          "runs forget");
}

void MemoryQuota::review(const HistoryLimits& history) {
  const HistoryLimits kept = limits_of(history, machine_);
  may_compact_ = kept.age != milliseconds(0) || kept.bytes != 0U;
  const state::MemoryUse use = state::memory_use(machine_.tables());
  if (smallest_.quota_bytes != 0 && use.lock_records >= percent(kRunCensusPercent)) {
    run_census_.advance(machine_.locks().runs().all());
  } else {
    run_census_ = {};
  }
  if (use.history < after_delete_.history / 2) after_delete_ = {};  // it was compacted
  if (use.keys + percent(kLargeDeletePercent) < peak_key_bytes_) {
    if (is_low_ || after_delete_.history > 0) after_delete_ = use;
    peak_key_bytes_ = 0;
  }
  peak_key_bytes_ = std::max<std::uint64_t>(peak_key_bytes_, use.keys);

  const std::uint64_t used = use.total();
  const bool is_low =
      smallest_.quota_bytes != 0 && used >= percent(is_low_ ? kRecoveredPercent : kWarningPercent);
  if (!is_low) usual_lease_bytes_ = use.leases + use.auth;
  if (is_low == std::exchange(is_low_, is_low)) return;
  logging_.write(
      is_low ? LogLevel::kWarn : LogLevel::kInfo, is_low ? "memory_low" : "memory_back",
      {{"state_bytes", used}, {"quota_bytes", smallest_.quota_bytes}, {"limited_by", smallest_member_}});
}

bool MemoryQuota::has_too_much_history() const {
  return has_too_much_history(state::memory_use(machine_.tables()), after_delete_);
}

bool MemoryQuota::would_compact_after(const Growth& growth) const {
  const state::MemoryUse use = use_after(state::memory_use(machine_.tables()), growth);
  const bool is_spared =
      use.keys + percent(kLargeDeletePercent) < peak_key_bytes_ && (is_low_ || after_delete_.history > 0);
  return may_compact_ && has_too_much_history(use, is_spared ? use : after_delete_);
}

bool MemoryQuota::has_too_much_history(const state::MemoryUse& use,
                                       const state::MemoryUse& after_delete) const {
  if (smallest_.quota_bytes == 0 || use.history < percent(kMinHistoryPercent)) return false;
  if (after_delete.history == 0) return use.total() + use.history >= smallest_.quota_bytes;
  // The rows of deleted keys are freed only by discarding all history up to the delete.
  return use.total() >= std::clamp<std::uint64_t>(after_delete.total() + percent(kLargeDeletePercent),
                                                  percent(kNearlyFullPercent), percent(100));
}

MemoryStatus MemoryQuota::status() const {
  MemoryStatus status{own_.process_bytes, smallest_.quota_bytes, state::memory_use(machine_.tables()), {}};
  status.max_lock_record_bytes = percent(kMaxLockRecordPercent);
  const std::uint64_t used = status.use.total();
  if (smallest_.quota_bytes == 0) return status;
  // The history is halved when it equals the free memory, which leaves it at a third of the free memory.
  status.limits_history =
      status.use.history >= percent(kMinHistoryPercent) && used + 4 * status.use.history >= percent(100);
  if (used < percent(kWarningPercent)) return status;
  const std::uint64_t counted = used - compactable_bytes(status.use, kThresholds.front().history_percent);
  const char* const effect = counted >= percent(100) ? ", so new data is rejected; " : "; ";
  status.warning = Condition{"low_memory", describe(used) + effect + advice()};
  return status;
}

std::string MemoryQuota::describe(std::uint64_t used_bytes, bool is_forecast) const {
  return (is_forecast ? "the state would use " : "the state uses ") + size_text(used_bytes) + " of the " +
         size_text(smallest_.quota_bytes) + " that the memory limit of " + smallest_member_ + " (" +
         size_text(smallest_.process_bytes) + ") allows";
}

std::string MemoryQuota::advice() const {
  const state::MemoryUse use = state::memory_use(machine_.tables());
  const MemoryPart largest = largest_part(use);
  if (largest.bytes < percent(kNotablePartPercent)) return "write less data, or raise --max-memory";
  const std::string compact = use.history >= percent(kMinHistoryPercent)
                                  ? "run holdfast compact to free " + size_text(use.history) +
                                        " of key history if you need no rollback, "
                                  : "";
  return std::string("the largest part is ") + largest.name + ", with " + size_text(largest.bytes) + "; " +
         compact +
         (largest.has_accounts ? "find their account with holdfast top"
                               : "find data to delete with holdfast usage") +
         ", or raise --max-memory";
}

}  // namespace holdfast::node
