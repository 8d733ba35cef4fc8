#pragma once

#include <string>

#include "base/seeded_bug.h"
#include "state/operations/operation.h"

namespace holdfast::state {

/// The result of a check, or a program's report of itself.
struct MarkInstance {
  std::string service;
  std::string id;
  registry::Health health = registry::Health::kPassing;
  std::string note = {};
  LeaseId lease = {};          ///< only if it is registered under this one; none: under any
  std::uint64_t sequence = 0;  ///< see lease::Order
};

template <>
struct OperationTraits<MarkInstance> {
  static std::uint16_t level_of(const MarkInstance&) { return level::kHealth; }

  static Result<void> validate(const MarkInstance& mark) {
    if (mark.health > registry::Health::kCritical) {
      return fail(Errc::kInvalidArgument, "the health must be passing, warning or critical");
    }
    return first_error(
        check_name("the service's name", mark.service), check_name("the instance's id", mark.id),
        check_text("the note", mark.note, limits::kMaxNameBytes), check_sequence(mark.sequence, mark.lease));
  }
  static void add_uses(const MarkInstance& mark, Uses& uses) {
    uses.names(How::kWrite, What::kServices, mark.service);
    if (mark.sequence != 0) uses.attach(mark.lease);
  }

  static void encode(const MarkInstance& mark, auto to) {
    auto out = to.initMarkInstance();
    out.setService(as_text(mark.service));
    out.setId(as_text(mark.id));
    out.setHealth(static_cast<std::uint8_t>(mark.health));
    out.setNote(as_text(mark.note));
    out.setLease(mark.lease.value());
  }
  static bool is_in(auto from) { return from.isMarkInstance(); }
  static Result<MarkInstance> decode(auto from, const Blob&) {
    const auto in = from.getMarkInstance();
    const auto health = enum_of<registry::Health>(in.getHealth());
    if (health > registry::Health::kCritical) {
      return fail(Errc::kCorrupt, "a command marks an instance with an unknown health");
    }
    return MarkInstance{string_of(in.getService()), string_of(in.getId()), health, string_of(in.getNote()),
                        LeaseId(in.getLease())};
  }

  static Reply apply(const MarkInstance& mark, Tables& tables) {
    const lease::Order order = tables.leases.advance(mark.lease, mark.sequence);
    if (order == lease::Order::kOutdated && !HOLDFAST_SEEDED_BUG(outdated_health_report_is_applied))
      return outdated_request(mark.lease, mark.sequence);
    if (order == lease::Order::kRepeated && is_registered_under(tables, mark.lease, mark.service, mark.id))
      return Done{tables.left_at()};
    if (auto own = check_not_in_catalog(tables, mark.service, mark.id); !own) return fail(own.error());
    auto done = tables.registry.mark({mark.service, mark.id}, mark.health, mark.note, mark.lease,
                                     tables.registry_moment(), tables.registry_changes);
    if (!done) return fail(std::move(done).error());
    return Done{tables.left_at()};
  }
};

/// Carries the time at which marks are overdue and critical instances are removed. Which these are is decided
/// when it is applied, so a mark that was logged before it counts. Proposed only by the leader.
struct ExpireChecks {
  /// The last election, or the last time that a member disconnected or connected. Consul's clients do not
  /// repeat a report that fails then, so the catalog's TTL checks get a grace period. Zero: none.
  ClusterTime outage_end{0};
  milliseconds last_known_age{0};  ///< also drops the last known instances of this age; zero: none
  milliseconds unlist_after{0};    ///< the time from the end of a TTL to Check::unreachable_at; zero: never
};

template <>
struct OperationTraits<ExpireChecks> {
  static std::uint16_t level_of(const ExpireChecks& expire) {
    if (expire.unlist_after != milliseconds(0)) return level::kDeadInstances;
    if (expire.last_known_age != milliseconds(0)) return level::kAddressReuse;
    return expire.outage_end == ClusterTime(0) ? level::kHealth : level::kSharedCatalog;
  }
  static Result<void> validate(const ExpireChecks&) { return {}; }
  static void encode(const ExpireChecks& expire, auto to) {
    if (expire.unlist_after != milliseconds(0)) {
      auto out = to.initExpireSilentChecks();
      out.setOutageEndMs(count_of(expire.outage_end));
      out.setLastKnownAgeMs(count_of(expire.last_known_age));
      return out.setUnlistAfterMs(count_of(expire.unlist_after));
    }
    if (expire.last_known_age != milliseconds(0)) {
      auto out = to.initExpireChecksAndLosses();
      out.setOutageEndMs(count_of(expire.outage_end));
      return out.setLastKnownAgeMs(count_of(expire.last_known_age));
    }
    expire.outage_end == ClusterTime(0) ? to.setExpireChecks()
                                        : to.setExpireChecksAfterOutage(count_of(expire.outage_end));
  }
  static bool is_in(auto from) {
    return from.isExpireChecks() || from.isExpireChecksAfterOutage() || from.isExpireChecksAndLosses() ||
           from.isExpireSilentChecks();
  }
  static Result<ExpireChecks> decode(auto from, const Blob&) {
    if (from.isExpireSilentChecks()) {
      const auto in = from.getExpireSilentChecks();
      return ExpireChecks{time_of(in.getOutageEndMs()), time_of(in.getLastKnownAgeMs()),
                          time_of(in.getUnlistAfterMs())};
    }
    if (from.isExpireChecksAndLosses()) {
      const auto in = from.getExpireChecksAndLosses();
      return ExpireChecks{time_of(in.getOutageEndMs()), time_of(in.getLastKnownAgeMs())};
    }
    return ExpireChecks{time_of(from.isExpireChecks() ? 0 : from.getExpireChecksAfterOutage())};
  }
  static Reply apply(const ExpireChecks& expire, Tables& tables) {
    tables.registry.expire_checks(limits::kExpiryBatch, tables.registry_moment(), tables.registry_changes);
    if (expire.last_known_age > milliseconds(0)) {
      tables.registry.drop_lost(tables.time - expire.last_known_age, limits::kExpiryBatch,
                                tables.registry_moment(), tables.registry_changes);
    }
    tables.catalog_editor().expire(limits::kExpiryBatch, expire.outage_end);
    if (expire.unlist_after > milliseconds(0))
      tables.catalog_editor().mark_silent(limits::kExpiryBatch, expire.unlist_after);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
