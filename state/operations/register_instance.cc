#include "state/operations/register_instance.h"

#include <algorithm>
#include <chrono>

#include "base/instance_address.h"
#include "base/seeded_bug.h"
#include "base/text.h"
#include "registry/shares.h"

namespace holdfast::state {

namespace {

using namespace limits;

Result<void> check_tags(const registry::Instance& instance) {
  auto valid = check_count("the instance", instance.tags.size(), "tags", kMaxTags);
  for (const std::string& tag : instance.tags) {
    if (valid) valid = check_name("a tag", tag);
  }
  return valid;
}

Result<void> check_metadata(const registry::Instance& instance) {
  auto valid = check_count("the instance", instance.metadata.size(), "metadata pairs", kMaxMetadataPairs);
  for (const auto& [key, value] : instance.metadata) {
    if (!valid) return valid;
    if (key.empty()) return fail(Errc::kInvalidArgument, "a metadata key is empty");
    valid = first_error(check_text("a metadata key", key, kMaxMetadataBytes),
                        check_text("a metadata value", value, kMaxMetadataBytes));
  }
  return valid;
}

Result<void> check_ports(const registry::Instance& instance) {
  auto valid = check_count("the instance", instance.ports.size(), "named ports", kMaxNamedPorts);
  for (const auto& [name, port] : instance.ports) {
    if (valid) valid = check_name("a port's name", name);
    if (valid && port == 0)
      return fail(Errc::kInvalidArgument, "the port \"" + name + "\" is 0; use 1 to 65535");
  }
  return valid;
}

/// Zero is the default.
Result<void> check_span(const std::string& what, milliseconds span, milliseconds least) {
  constexpr milliseconds kLongest = std::chrono::hours(365 * 24);
  if (span == milliseconds(0) || (span >= least && span <= kLongest)) return {};
  return fail(Errc::kInvalidArgument, what + " is " + std::to_string(span.count()) + "ms; use " +
                                          duration_text(least) + " to 365 days");
}

/// A checker puts it into a request's first line.
Result<void> check_path(const registry::Check& check) {
  if (check.kind != registry::Check::Kind::kHttp) {
    if (check.path.empty()) return {};
    return fail(Errc::kInvalidArgument, "only an http check has a path");
  }
  const auto is_plain = [](char each) { return each > ' ' && each < 0x7f; };
  if (!check.path.starts_with('/') || !std::all_of(check.path.begin(), check.path.end(), is_plain)) {
    return fail(Errc::kInvalidArgument,
                "the check's path must begin with / and be ASCII without spaces, as in /health?full=1");
  }
  return check_size("the check's path", check.path.size(), kMaxNameBytes);
}

Result<void> check_health_check(const registry::Instance& instance) {
  using Kind = registry::Check::Kind;
  constexpr milliseconds kShortestInterval{100};
  constexpr std::size_t kMostInARow = 100;
  const registry::Check& check = instance.check;
  if (check.kind > Kind::kTtl) {
    return fail(Errc::kInvalidArgument, "the check must be tcp, http, exec or ttl");
  }
  if (check.kind == Kind::kTtl && check.interval == milliseconds(0)) {
    return fail(Errc::kInvalidArgument,
                "a ttl check needs an interval: the longest time between two health reports");
  }
  if (!check.port.empty() && !instance.ports.contains(check.port)) {
    return fail(Errc::kInvalidArgument,
                "the check names a port that is not among the instance's named ports");
  }
  if ((check.kind == Kind::kTcp || check.kind == Kind::kHttp) && check.port.empty() && instance.port == 0) {
    return fail(Errc::kInvalidArgument, "the check has no port to connect to; give the instance a port");
  }
  return first_error(
      check_path(check), check_span("the check's interval", check.interval, kShortestInterval),
      check_span("the check's timeout", check.timeout, milliseconds(1)),
      check_span("the time before a critical instance is removed", check.remove_after, kShortestInterval),
      check_count("the check", check.failures, "failures in a row", kMostInARow),
      check_count("the check", check.successes, "successes in a row", kMostInARow));
}

Result<void> check_ownership(const RegisterInstance& wish) {
  if (!wish.is_without_lease) return check_lease("an instance", wish.instance.lease);
  if (wish.is_shared) return fail(Errc::kInvalidArgument, "a shared instance needs a lease for each worker");
  if (!wish.instance.lease) return {};
  return fail(Errc::kInvalidArgument, "an instance that is registered without a lease must not name one");
}

/// Whether the request adds a worker to `present` instead of replacing it. Requires: the request's lease
/// exists.
bool joins_workers(const RegisterInstance& request, const registry::Instance& present, const Tables& tables) {
  if (!request.is_shared || present.shares.empty()) return false;
  const registry::Instance& instance = request.instance;
  if (instance.address != present.address || instance.port != present.port) return false;
  if (registry::has_share(present, instance.lease)) return true;
  const UserId user = tables.leases.find(instance.lease)->owner;
  return std::ranges::all_of(present.shares, [&](const registry::Share& share) {
    // A lease has no owner if it was granted before authentication was enabled.
    const lease::Lease* const lease = tables.leases.find(share.lease);
    return lease == nullptr || !lease->owner || lease->owner == user;
  });
}

}  // namespace

Result<void> OperationTraits<RegisterInstance>::validate(const RegisterInstance& wish) {
  const registry::Instance& instance = wish.instance;
  if (instance.health > registry::Health::kCritical) {
    return fail(Errc::kInvalidArgument, "the instance's health is unknown");
  }
  return first_error(check_name("the service's name", wish.service),
                     check_name("the instance's id", instance.id), check_address(instance.address),
                     check_instance_address(instance.address), check_tags(instance), check_metadata(instance),
                     check_ownership(wish), check_ports(instance),
                     check_text("the zone", instance.zone, kMaxNameBytes),
                     check_text("the version", instance.version, kMaxNameBytes),
                     check_text("the note", instance.note, kMaxNameBytes), check_health_check(instance),
                     check_sequence(wish.sequence, instance.lease));
}

Result<void> OperationTraits<RegisterInstance>::check_return(const RegisterInstance& wish,
                                                             const Tables& tables) {
  if (!wish.registered_at) return {};
  const registry::InstanceKey key(wish.service, wish.instance.id);
  const std::string name = "instance \"" + key.second + "\" of service \"" + key.first + "\" ";
  if (tables.registry.marks().is_deregistered_after(key, wish.registered_at, tables.time) &&
      !HOLDFAST_SEEDED_BUG(deregistered_instance_comes_back)) {
    return fail(Errc::kInstanceNotFound, name + "was deregistered");
  }
  const registry::Instance* const present = tables.registry.find(key.first, key.second);
  if (present == nullptr || joins_workers(wish, *present, tables)) return {};
  const auto is_another_process = [&](LeaseId lease) {
    return lease != wish.instance.lease && (!lease || tables.leases.is_live(lease));
  };
  if (is_another_process(present->lease) ||
      std::ranges::any_of(present->shares, is_another_process, &registry::Share::lease)) {
    return fail(Errc::kNotHolder, name + "is registered by another process");
  }
  return {};
}

Result<void> OperationTraits<RegisterInstance>::add_worker(RegisterInstance& request, const Tables& tables) {
  registry::Instance& instance = request.instance;
  const registry::Instance* const present = tables.registry.find(request.service, instance.id);
  if (present != nullptr && joins_workers(request, *present, tables)) instance.shares = present->shares;
  // A worker that returns under a new lease is not starting, so its critical report counts.
  const bool is_returning = request.registered_at && !registry::has_share(instance, instance.lease);
  registry::put_share(instance, {instance.lease, instance.health, instance.note,
                                 is_returning || instance.health != registry::Health::kCritical});
  if (instance.workers > registry::kMaxWorkers) {
    return fail(Errc::kLimitExceeded,
                "instance \"" + instance.id + "\" of service \"" + request.service +
                    "\" has reached the limit of " + std::to_string(registry::kMaxWorkers) +
                    " workers; use fewer workers, or register the instance from their parent process");
  }
  const registry::Share& deciding = registry::deciding_share(instance);
  instance.health = deciding.health;
  instance.note = deciding.note;
  return {};
}

Reply OperationTraits<RegisterInstance>::apply(RegisterInstance& request, Tables& tables) {
  const LeaseId lease = request.instance.lease;
  if (!request.is_without_lease && !tables.leases.is_live(lease)) return no_lease(lease);
  const lease::Order order = tables.leases.advance(lease, request.sequence);
  if (order == lease::Order::kOutdated && !HOLDFAST_SEEDED_BUG(outdated_registration_is_applied))
    return outdated_request(lease, request.sequence);
  if (auto allowed = check_return(request, tables); !allowed) return fail(std::move(allowed).error());
  if (auto own = check_not_in_catalog(tables, request.service, request.instance.id); !own)
    return fail(own.error());
  if (request.is_shared) {
    if (auto added = add_worker(request, tables); !added) return fail(std::move(added).error());
  }
  if (order == lease::Order::kRepeated) {
    if (is_registered_under(tables, lease, request.service, request.instance.id))
      return Done{tables.left_at()};
    return fail(Errc::kNotHolder,
                "instance \"" + request.instance.id + "\" of service \"" + request.service +
                    "\" was replaced or deregistered after an earlier copy of this request");
  }
  if (!tables.catalog.rows().services.all().empty())
    tables.catalog_editor().take_address(request.instance.address, request.instance.port);
  tables.registry.put(request.service, std::move(request.instance), tables.registry_moment(),
                      tables.registry_changes, bool(request.registered_at));
  return Done{tables.left_at()};
}

}  // namespace holdfast::state
