#include "state/operations/change_auth.h"

#include <algorithm>
#include <functional>
#include <string>
#include <tuple>
#include <vector>

#include "base/text.h"
#include "state/timeline/policy_events.h"

namespace holdfast::state {

namespace {

Result<void> check_certificate_name(const std::string& name) {
  if (auth::is_subject_name(name)) {
    if (trimmed(name) != name)
      return fail(Errc::kInvalidArgument, "a subject must not end with a space or a line ending");
    const std::string issuer(auth::issuer_in(name));
    if (!issuer.empty() && name.size() > auth::subject_name(issuer, "").size()) return {};
    return fail(Errc::kInvalidArgument, "a subject needs an issuer and a value, as in jwt:ISSUER:SUBJECT");
  }
  for (const std::string_view kind : {"dns:", "uri:", "ip:", "email:"}) {
    if (name.starts_with(kind) && name.size() > kind.size()) return {};
  }
  return fail(Errc::kInvalidArgument,
              "a certificate name must start with dns:, uri:, ip: or email:, but " + name + " does not");
}

void end_claims_without_right(Tables& tables) {
  std::vector<std::tuple<lock::Ticket, std::string, LeaseId, std::uint64_t>> ending;
  for (const auto& [name, lock] : tables.locks.all()) {
    for (const auto& [ticket, waiter] : lock.queue.waiters()) {
      const auth::User* const user = tables.auth.find(waiter.user);
      if (user == nullptr ||
          !tables.auth.allows(user->roles, Right::Kind::kLocks, Right::kWrite, name, name + '\0')) {
        ending.emplace_back(ticket, name, waiter.lease, waiter.attempt);
      }
    }
  }
  // The last first: one that leaves may let those behind it have the lock.
  std::sort(ending.begin(), ending.end(), std::greater<>());
  for (const auto& [ticket, name, lease, attempt] : ending)
    tables.locks.cancel(name, lease, attempt, tables.moment(), tables.lock_changes);
}

}  // namespace

Result<void> check_right(const Right& right) {
  if (right.kind > Right::Kind::kCluster || right.access == 0)
    return fail(Errc::kInvalidArgument,
                "a permission must be to read, write or administer keys, services, locks or the cluster");
  if (right.kind == Right::Kind::kCluster && !(right.begin + right.end).empty())
    return fail(Errc::kInvalidArgument, "a permission on the cluster cannot have a range");
  if (!right.end.empty() && right.end <= right.begin)
    return fail(Errc::kInvalidArgument, "the end of a permission's range must be after its start");
  return first_error(
      check_size("the start of a permission's range", right.begin.size(), limits::kMaxNameBytes),
      check_size("the end of a permission's range", right.end.size(), limits::kMaxNameBytes + 1));
}

std::uint16_t OperationTraits<auth::Change>::level_of(const auth::Change& change) {
  const bool adds_subject = change.action == auth::Change::Action::kAddNames &&
                            std::ranges::any_of(change.items, auth::is_subject_name);
  return adds_subject ? level::kIssuers : level::kUsers;
}

Result<void> OperationTraits<auth::Change>::validate(const auth::Change& change) {
  using Action = auth::Change::Action;
  const bool takes_items = change.action >= Action::kGrantRoles && change.is_of_user();
  if (change.action > Action::kDisable)
    return fail(Errc::kInvalidArgument, "this version does not support the action");
  if (change.items.empty() == takes_items || change.rights.empty() == change.is_of_rights()) {
    return fail(Errc::kInvalidArgument,
                "pass roles and certificate names in \"items\" and permissions in \"rights\"; other actions "
                "accept neither field");
  }
  Result<void> valid =
      check_count("the change", change.items.size() + change.rights.size(), "grants", limits::kMaxGrants);
  if (valid && !(change.is_of_mode() && change.name.empty()))
    valid = check_name("the name of the user or role", change.name);
  for (const std::string& item : change.items) {
    if (valid) valid = check_name("the name of a role or certificate", item);
    if (valid && change.action == Action::kAddNames) valid = check_certificate_name(item);
  }
  for (const Right& right : change.rights) {
    if (valid) valid = check_right(right);
  }
  return valid;
}

Reply OperationTraits<auth::Change>::apply(const auth::Change& change, Tables& tables) {
  if (auto done = tables.auth.apply(change, tables.author); !done) return fail(std::move(done).error());
  if (change.action == auth::Change::Action::kEndTokens && tables.feature_level >= level::kRevocations)
    tables.auth.record_revocation(tables.auth.id_of(change.name), "");
  if (tables.auth.mode() == auth::Mode::kOn) end_claims_without_right(tables);
  record_auth_change(tables, change);
  return Done{tables.left_at()};
}

}  // namespace holdfast::state
