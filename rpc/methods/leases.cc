#include "rpc/methods/leases.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "rpc/pending.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

// A list without pages holds 50,000 leases, which fit without their owners.
constexpr std::size_t kListedLeaseBytes = kMaxAnswerBytes / 50'000;

/// Adds a lease's keys, then its instances, then its lock claims, until the page is full.
void add_attachments(const state::Machine& machine, Pager& pager, LeaseDetails& details) {
  enum Section : std::uint8_t { kKeys, kInstances, kClaims };
  const Cursor& start = pager.start();
  const auto start_of = [&start](Section section) { return start.section == section ? start.name : ""; };
  const auto add = [&](std::string text, const auto& cursor) {
    if (details.attached.size() < limits::kMaxListPageItems && pager.take(wire_bytes(text))) {
      details.attached.push_back(std::move(text));
    } else {
      pager.stop_at(cursor());
    }
  };
  // A session of Consul's API holds keys that are not attached to its lease.
  const auto* keys = machine.config().attached_to(details.lease);
  std::set<std::string, std::less<>> with_held;
  if (const auto* const held = machine.config().held_by(details.lease)) {
    with_held = *held;
    if (keys != nullptr) with_held.insert(keys->begin(), keys->end());
    keys = &with_held;
  }
  if (keys != nullptr && start.section == kKeys) {
    for (auto key = keys->lower_bound(start.name); key != keys->end() && !pager.has_more(); ++key)
      add("key:" + *key, [&] { return Cursor{kKeys, 0, *key}; });
  }
  if (const auto* const all = machine.registry().attached_to(details.lease);
      all && start.section <= kInstances) {
    // The cursor's name is the service followed by the id, and its number is the length of the service.
    const std::string both = start_of(kInstances);
    const std::size_t split = std::min<std::uint64_t>(start.number, both.size());
    for (auto key = all->lower_bound({both.substr(0, split), both.substr(split)});
         key != all->end() && !pager.has_more(); ++key) {
      add("instance:" + key->first + "/" + key->second, [&] {
        return Cursor{kInstances, key->first.size(), key->first + key->second};
      });
    }
  }
  if (const auto* const claims = machine.locks().attached_to(details.lease)) {
    for (auto claim = claims->lower_bound(start_of(kClaims)); claim != claims->end() && !pager.has_more();
         ++claim)
      add((claim->second.holds ? "lock:" : "queue:") + claim->first, [&] {
        return Cursor{kClaims, 0, claim->first};
      });
  }
}

Result<void> check_claims(const KeepAlive& request) {
  if (request.claims.size() != request.leases.size()) {
    return fail(Errc::kInvalidArgument, "the request has " + std::to_string(request.claims.size()) +
                                            " claims for " + std::to_string(request.leases.size()) +
                                            " leases; send one entry for each lease, or no claims");
  }
  // Judging a lease scans its claims, so repetitions would multiply that work.
  std::vector<LeaseId> sorted = request.leases;
  std::ranges::sort(sorted);
  if (std::ranges::adjacent_find(sorted) == sorted.end()) return {};
  return fail(Errc::kInvalidArgument, "a renewal with claims must list each lease only once");
}

LeaseDetails details_of(const node::Node& node, const lease::Lease& lease, bool with_owner) {
  LeaseDetails details{lease.id, lease.ttl, node.remaining(lease.id), {}};
  details.is_empty = state::is_empty_lease(node.machine().tables(), lease.id);
  details.is_unlocked = lease.is_unlocked;
  details.is_spare = details.is_empty && lease.sequence != 0 && !lease.is_unlocked;
  if (!with_owner || !lease.owner || lease.owner == lease::kOfLogin) return details;
  const auth::User* const owner = node.machine().auth().find(lease.owner);
  details.owner = owner != nullptr ? owner->name : kRemovedUsers;
  return details;
}

bool may_read(const node::Node& node, UserId user, LeaseId lease) {
  return state::has_access(node.machine().tables(), user, {Use::How::kRead, Use::What::kLeases, {}, lease});
}

}  // namespace

KeptAlive kept_alive_of(const std::vector<node::KeptAlive>& kept, const state::Machine& machine,
                        bool has_claims) {
  KeptAlive answer;
  answer.feature_level = machine.feature_level();
  answer.revision = machine.revision();
  answer.ttls.reserve(kept.size());
  for (const node::KeptAlive& lease : kept) {
    answer.ttls.push_back(lease.ttl);
    if (lease.ttl == milliseconds(0) && lease.claim.status != ClaimStatus::kLost)
      answer.ended.push_back(lease.lease);
    const auto* const instances = machine.registry().attached_to(lease.lease);
    answer.instances.push_back(instances ? static_cast<std::uint32_t>(instances->size()) : 0);
    const lease::Lease* const row = machine.leases().find(lease.lease);
    answer.sequences.push_back(row != nullptr ? row->sequence : 0);
    if (has_claims) answer.claims.push_back(lease.claim);
  }
  return answer;
}

void Write<state::RevokeLeases>::audit(AuditRecord& record) const {
  AuditLine& line = record.details();
  line.boolean("force", request.force);
  if (request.force)
    line.list("leases", request.leases, [](LeaseId lease) { return hex(lease.value(), 16); });
}

Result<void> KeepAlive::validate() const {
  if (leases.size() <= limits::kMaxLeasesPerCall)
    return claims.empty() ? Result<void>() : check_claims(*this);
  return fail(Errc::kLimitExceeded, "a request can renew at most " +
                                        std::to_string(limits::kMaxLeasesPerCall) + " leases, not " +
                                        std::to_string(leases.size()) + "; use several requests");
}

void KeepAlive::add_uses(Uses& uses) const {
  for (const LeaseId id : leases) uses.found.push_back({How::kWrite, What::kRenewal, {}, id});
  if (leases.empty()) uses.login();
}

void KeepAlive::start(node::Node& node, Duration within, Pending pending) const {
  auto done = [&node, has_claims = !claims.empty(), pending = std::move(pending)](auto kept) mutable {
    if (!kept) return pending.end(fail(std::move(kept.error())));
    pending.end(Answer(kept_alive_of(*kept, node.machine(), has_claims)));
  };
  node.keep_alive(leases, within, std::move(done), claims);
}

Result<LeaseDetails> ShowLease::read(const node::Node& node) const {
  const state::Machine& machine = node.machine();
  const lease::Lease* const found = machine.leases().find(lease);
  if (!found || found->ending) {
    return fail(Errc::kLeaseNotFound, "lease not found: it has expired, was revoked or never existed");
  }
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  LeaseDetails details = details_of(node, *found, /*with_owner=*/true);
  const auto session = machine.catalog().session(lease);
  if (session && (!page || page->cursor.empty())) details.attached.push_back("session:" + session->name);
  add_attachments(machine, *pager, details);
  // Unlike the other lists, this one may be incomplete without a Page: `more` is part of the released API.
  details.more = pager->has_more();
  details.page = pager->end();
  return details;
}

Result<LeaseList> ListLeases::read(const node::Node& node) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const auto& all = node.machine().leases().all();
  LeaseList list{{}, node.machine().revision()};
  for (auto next = all.lower_bound(LeaseId(pager->start().number)); next != all.end(); ++next) {
    const auto& [id, lease] = *next;
    const bool is_listed = !lease.ending && lease.owner != lease::kOfLogin;
    LeaseDetails details = is_listed ? details_of(node, lease, page.has_value()) : LeaseDetails();
    if (!pager->take(is_listed ? kListedLeaseBytes + details.owner.size() : 0)) {
      pager->stop_at({.number = id.value()});
      break;
    }
    if (is_listed) list.leases.push_back(std::move(details));
  }
  return pager->finish(std::move(list), "the leases");
}

void ListLeases::filter(const node::Node& node, const Gate& /*gate*/, UserId user, LeaseList& list) {
  std::erase_if(list.leases, [&](const LeaseDetails& one) { return !may_read(node, user, one.lease); });
}

Result<AttachedKeys> ListAttachedKeys::read(const node::Node& node) const {
  const auto* const keys = node.machine().config().attached_to(lease);
  return keys ? AttachedKeys{{keys->begin(), keys->end()}} : AttachedKeys();
}

Result<LeaseIds> ListLocalLeaseIds::read(const node::Node& node) const {
  std::vector<std::pair<milliseconds, LeaseId>> live;
  for (const auto& [id, lease] : node.machine().leases().all()) {
    if (!lease.ending && lease.owner != lease::kOfLogin) live.emplace_back(node.remaining(id), id);
  }
  std::sort(live.begin(), live.end());
  LeaseIds answer;
  for (const auto& [remaining, id] : live) answer.leases.push_back(id);
  return answer;
}

void ListLocalLeaseIds::filter(const node::Node& node, const Gate& /*gate*/, UserId user, LeaseIds& ids) {
  std::erase_if(ids.leases, [&](LeaseId lease) { return !may_read(node, user, lease); });
}

Result<LeaseIds> ListLeaseIds::read(const node::Node& node) const {
  constexpr std::size_t kMaxLeases = kMaxAnswerBytes / sizeof(LeaseId);
  if (node.machine().leases().all().size() > kMaxLeases) {
    return fail(Errc::kLimitExceeded,
                "the leader lists at most " + std::to_string(kMaxLeases) + " lease IDs");
  }
  return ListLocalLeaseIds().read(node);
}

}  // namespace holdfast::rpc
