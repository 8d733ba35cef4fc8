#include "tests/sim/auth/rights_checker.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "auth/token_id.h"
#include "tests/sim/auth/plain_secrets.h"

namespace holdfast::sim {

namespace {

/// When leases end, and what is attached to them, is the other checks' concern.
void follow_leases(Rights& rights, const state::Machine& machine) {
  rights.reserves_empty_leases = machine.feature_level() >= state::level::kTokenRotation;
  std::erase_if(rights.tokens, [&machine](const auto& token) {
    return token.second.second && !machine.leases().is_live(token.second.second);
  });
  std::erase_if(rights.leases, [&machine](const auto& lease) { return !machine.leases().find(lease.first); });
  for (auto& [id, lease] : rights.leases) {
    lease.attached.clear();
    if (const auto* const keys = machine.config().attached_to(id)) {
      for (const std::string& key : *keys) lease.attached.emplace(Right::Kind::kKeys, key);
    }
    if (const auto* const instances = machine.registry().attached_to(id)) {
      for (const auto& instance : *instances) lease.attached.emplace(Right::Kind::kServices, instance.first);
    }
    if (const auto* const claims = machine.locks().attached_to(id)) {
      for (const auto& claim : *claims) lease.attached.emplace(Right::Kind::kLocks, claim.first);
    }
  }
}

}  // namespace

void RightsChecker::begin_with(const state::Machine& machine) {
  const auth::AuthTable& table = machine.auth();
  Rights& rights = history_[machine.applied()];
  for (const auto& [name, granted] : table.roles())
    rights.change({auth::Change::Action::kGrantRights, name, {}, granted});
  rights.mode = table.mode();
  rights.changes = table.revision();
  for (const auto& [id, user] : table.users()) {
    rights.users[id] = {user.name,
                        user.password_hash,
                        {user.roles.begin(), user.roles.end()},
                        {user.names.begin(), user.names.end()}};
  }
  for (const auto& [hash, token] : table.tokens()) {
    if (token.lease) verdict_.fail(Invariant::kRights, "a backup has a login");
    rights.tokens[hash] = {token.user, {}};
    token_users_[hash] = token.user;
  }
  for (const auto& [name, lock] : machine.locks().all()) {
    for (const auto& [ticket, waiter] : lock.queue.waiters())
      claimants_[{name, waiter.lease, waiter.attempt}] = waiter.user;
  }
}

std::set<RightsChecker::Claim> RightsChecker::waiters_of(const state::Machine& machine) {
  std::set<Claim> claims;
  for (const auto& [name, lock] : machine.locks().all()) {
    for (const auto& [ticket, waiter] : lock.queue.waiters())
      claims.emplace(name, waiter.lease, waiter.attempt);
  }
  return claims;
}

void RightsChecker::before(const state::Command& command, const state::Machine& machine) {
  if (command.author) waited_ = waiters_of(machine);
}

void RightsChecker::after(const state::Command& command, const state::Applied& applied,
                          const state::Machine& machine) {
  if (!command.author && newest().leases.empty() && newest().tokens.empty()) return;
  check_decision(command, applied, machine.applied());
  Rights rights = newest();
  if (applied.fresh && applied.reply) take_effect(command, *applied.reply, rights);
  if (rights.changes != newest().changes) check_claims(rights, machine);
  if (applied.fresh && applied.reply && machine.feature_level() >= state::level::kRevocations)
    follow_revocations(command.operation, machine.applied(), rights);
  follow_leases(rights, machine);
  if (rights != newest()) history_[machine.applied()] = std::move(rights);
}

void RightsChecker::check_decision(const state::Command& command, const state::Applied& applied,
                                   Index index) {
  bool is_allowed = true;
  if (command.author && newest().mode == auth::Mode::kOn) {
    Needs needs = needs_of(command.operation);
    for (const Right& read : command.author->reads) needs.push_back({Need::Of::kRight, read});
    if (command.stamp.session) needs.push_back({Need::Of::kSession, {}, command.stamp.session});
    is_allowed = newest().allows(command.author->user, needs);
  }
  const bool is_refused = !applied.reply && is_access_refusal(applied.reply.error().code) &&
                          applied.reply.error().code != Errc::kWrongPassword;
  const std::string entry = "entry " + std::to_string(index.value());
  if (is_refused) verdict_.count(Figure::kDeniedAtApply);
  if (is_refused && is_allowed)
    verdict_.fail(Invariant::kRights, entry + " is allowed, but refused: " + applied.reply.error().message);
  if (!is_refused && !is_allowed) verdict_.fail(Invariant::kRights, entry + " is applied without the right");
}

void RightsChecker::take_effect(const state::Command& command, const state::ReplyBody& reply,
                                Rights& rights) {
  if (!command.author) return;
  const state::Operation& operation = command.operation;
  const auto* const granted = std::get_if<state::LeaseGranted>(&reply);
  if (const auto* const change = std::get_if<auth::Change>(&operation)) {
    verdict_.trace("rights changed", change->name, static_cast<int>(change->action));
    rights.change(*change);
  } else if (const auto* const add = std::get_if<state::AddToken>(&operation)) {
    const auto user = rights.users.find(rights.id_of(add->user));
    if (user == rights.users.end() || (granted && user->second.password_hash != add->password_hash))
      return verdict_.fail(Invariant::kRights,
                           add->user + " gets a token, but is gone or has a new password");
    rights.tokens[add->hash] = {user->first, granted ? granted->lease : LeaseId()};
    token_users_[add->hash] = user->first;
  } else if (const auto* const end = std::get_if<state::EndToken>(&operation)) {
    rights.tokens.erase(end->hash);
  } else if (const auto* const revoke = std::get_if<state::RevokeToken>(&operation)) {
    std::erase_if(rights.tokens, [&, user = rights.id_of(revoke->user)](const auto& token) {
      return token.second.first == user && auth::token_id(token.first) == revoke->id;
    });
  } else if (const auto* const acquire = std::get_if<lock::Acquire>(&operation)) {
    const Claim claim{acquire->lock, acquire->lease, acquire->attempt};
    if (!waited_.contains(claim)) claimants_[claim] = command.author->user;
  } else if (granted) {
    rights.leases[granted->lease] = {rights.mode == auth::Mode::kOff ? UserId() : command.author->user};
  }
}

/// A revocation also covers tokens that have ended, and counts as a change. Requires: the command succeeded.
void RightsChecker::follow_revocations(const state::Operation& operation, Index index, Rights& rights) {
  const auto revoke_tokens = [&](UserId user, const std::string& id) {
    ++rights.changes;
    for (const auto& [hash, owner] : token_users_) {
      if (owner == user && (id.empty() || auth::token_id(hash) == id)) revoked_at_.try_emplace(hash, index);
    }
  };
  if (const auto* const change = std::get_if<auth::Change>(&operation)) {
    if (change->action == auth::Change::Action::kEndTokens) revoke_tokens(rights.id_of(change->name), "");
  } else if (const auto* const revoke = std::get_if<state::RevokeToken>(&operation)) {
    revoke_tokens(rights.id_of(revoke->user), revoke->id);
  } else if (const auto* const end = std::get_if<state::EndToken>(&operation)) {
    if (newest().tokens.contains(end->hash))
      revoke_tokens(token_users_.at(end->hash), auth::token_id(end->hash));
  }
}

/// A change of rights takes those out of the queues who may not wait there, and nobody else.
void RightsChecker::check_claims(const Rights& rights, const state::Machine& machine) {
  std::set<Claim> remaining = waiters_of(machine);
  // The removal of a waiter can grant the lock to those behind it.
  for (const auto& [name, lock] : machine.locks().all()) {
    for (const auto& [token, holder] : lock.holders) remaining.emplace(name, holder.lease, holder.attempt);
  }
  for (const Claim& claim : waited_) {
    const std::string& lock = std::get<0>(claim);
    const bool may_wait = rights.mode != auth::Mode::kOn ||
                          rights.allows(claimants_[claim], needs_of(state::ReleaseLock{lock, {}}));
    if (!may_wait && claimants_[claim]) verdict_.count(Figure::kClaimDenied);
    if (may_wait == remaining.contains(claim)) continue;
    verdict_.fail(
        Invariant::kRights,
        "a claim on " + lock + (may_wait ? " ends, though it has the right" : " outlasts its right"));
  }
}

template <typename Condition>
bool RightsChecker::ever(Span span, const Condition& holds) const {
  return std::any_of(std::prev(history_.upper_bound(span.first)), history_.upper_bound(span.last),
                     [&holds](const auto& moment) { return holds(moment.second); });
}

RightsChecker::Users RightsChecker::identify(const Credentials& shown, Span span) const {
  Users users;
  ever(span, [&](const Rights& rights) {
    users.insert(rights.identify(shown));
    return false;
  });
  return users;
}

bool RightsChecker::may_pass(const Users& users, const Needs& needs, Span span) const {
  return ever(span, [&](const Rights& rights) {
    return rights.mode != auth::Mode::kOn ||
           std::any_of(users.begin(), users.end(), [&](UserId user) { return rights.allows(user, needs); });
  });
}

bool RightsChecker::may_refuse(const Users& users, const Credentials& shown, const Needs& needs,
                               Span span) const {
  return ever(span, [&](const Rights& rights) {
    return std::any_of(users.begin(), users.end(), [&](UserId user) {
      // A token that has ended is refused also while the cluster only warns.
      const bool is_asked = rights.mode == auth::Mode::kOn ||
                            (rights.mode == auth::Mode::kWarn && !user && !shown.token_hash.empty());
      return is_asked && !rights.allows(user, needs);
    });
  });
}

bool RightsChecker::is_revoked(const Credentials& shown, Index index) const {
  const auto found = revoked_at_.find(shown.token_hash);
  return found != revoked_at_.end() && found->second <= index;
}

bool RightsChecker::is_enforced(Span span) const {
  return !ever(span, [](const Rights& rights) { return rights.mode != auth::Mode::kOn; });
}

bool RightsChecker::had_password(const std::string& name, const std::string& password, bool is_right,
                                 Span span) const {
  return ever(span, [&](const Rights& rights) {
    const auto user = rights.users.find(rights.id_of(name));
    return is_right ==
           (user != rights.users.end() && PlainSecrets::fits(password, user->second.password_hash));
  });
}

}  // namespace holdfast::sim
