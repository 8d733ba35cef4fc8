#include "tests/sim/rules/rule_checker.h"

#include <algorithm>
#include <variant>

namespace holdfast::sim {

namespace {

/// The workload writes only three forms of values: 123, [123] and x123.
bool satisfies_rule(std::string_view value, const config::Rule& rule) {
  if (rule.type == config::Rule::Type::kAny) return true;
  if (value.empty() || value.starts_with('x')) return false;
  if (rule.type == config::Rule::Type::kJson) return true;
  if (value.starts_with('[')) return false;
  const std::uint64_t number = std::stoull(std::string(value));
  return (rule.min.empty() || number >= std::stoull(rule.min)) &&
         (rule.max.empty() || number <= std::stoull(rule.max));
}

/// The other operations change keys only by ending a lease or a session.
bool is_write_of_keys(const state::Operation& operation) {
  return std::holds_alternative<config::Put>(operation) ||
         std::holds_alternative<config::Delete>(operation) ||
         std::holds_alternative<state::Transaction>(operation) ||
         std::holds_alternative<state::EditKeys>(operation);
}

/// Returns: null unless the command is a successful release. The workload sends each release alone.
const state::KeyEdit* find_release(const state::Operation& operation, const state::ReplyBody& reply) {
  const auto* const request = std::get_if<state::EditKeys>(&operation);
  if (request == nullptr || request->edits.size() != 1) return nullptr;
  const state::KeyEdit& edit = request->edits.front();
  const bool is_release = edit.verb == state::KeyEdit::Verb::kUnlock && is_rule_key(edit.key);
  return is_release && std::get<state::KeysEdited>(reply).failures.empty() ? &edit : nullptr;
}

}  // namespace

RuleChecker::Entry RuleChecker::entry_of(const config::KeyValue& key) {
  return {std::string(key.value()), key.lease(), key.extras().holder};
}

void RuleChecker::begin_with(const state::Machine& machine) {
  for (const auto& [scope, rule] : machine.tables().rules.all()) rules_.push_back({scope, rule});
  if (!rules_.empty()) verdict_.count(Figure::kRulesRestored);
  for (const auto& [key, row] : machine.config().all()) {
    if (is_rule_key(key)) keys_.emplace(key, entry_of(row.now));
  }
}

void RuleChecker::delete_arrived(const std::string& key, const state::Machine& machine) {
  const config::KeyValue* const stored = machine.config().find(key);
  if (stored == nullptr) return;
  // A pending acquire can turn the lease of a session into a hold.
  for (const LeaseId id : {stored->lease(), stored->extras().holder}) {
    if (id) at_deletes_.emplace(key, id);
  }
}

void RuleChecker::attachment_arrived(const std::string& key, LeaseId lease, const state::Machine& machine) {
  const config::KeyValue* const stored = machine.config().find(key);
  if (stored != nullptr && (stored->lease() == lease || stored->extras().holder == lease))
    at_attachments_.emplace(key, lease);
}

void RuleChecker::check(const state::Command& command, const state::Applied& applied) {
  if (!applied.fresh || !applied.reply) return;
  if (rejected_.contains({command.stamp.session, command.stamp.sequence}))
    verdict_.fail(Invariant::kHonestOutcome, "a write takes effect after a rule has rejected it");
  follow_rules(command.operation);
  const state::KeyEdit* const release = find_release(command.operation, *applied.reply);
  const std::string released_value = release != nullptr ? keys_[release->key].value : "";
  const bool is_write = is_write_of_keys(command.operation);
  for (const config::Change& change : applied.events.keys) {
    if (!is_rule_key(change.key())) continue;
    const std::string key(change.key());
    const auto found = keys_.find(key);
    const Entry* const old = found != keys_.end() ? &found->second : nullptr;
    if (change.is_put()) {
      Entry next = entry_of(change);
      check_put(key, old, next);
      if (!is_write && old != nullptr) next.ended_holder = old->holder;
      keys_[key] = std::move(next);
    } else if (old != nullptr) {
      check_delete(key, *old);
      keys_.erase(found);
    }
  }
  if (release != nullptr) check_release(*release, released_value);
}

void RuleChecker::follow_rules(const state::Operation& operation) {
  const auto* const set = std::get_if<state::SetRule>(&operation);
  const auto* const remove = std::get_if<state::RemoveRule>(&operation);
  if (set == nullptr && remove == nullptr) return;
  const config::KeyRange& scope = set != nullptr ? set->scope : remove->scope;
  std::erase_if(rules_, [&scope](const state::SetRule& one) { return one.scope == scope; });
  if (set != nullptr) rules_.push_back(*set);
  verdict_.trace(set != nullptr ? "rule set" : "rule removed",
                 scope.begin + (set != nullptr ? " " + rule_text(set->rule) : ""));
}

void RuleChecker::check_put(const std::string& key, const Entry* old, const Entry& next) {
  // Values are unique, so an equal value was kept and not written.
  if (old == nullptr || old->value != next.value) {
    if (!accepts(key, next.value))
      verdict_.fail(Invariant::kRules, "the value " + next.value + " violates a rule of " + key);
    if (!accepts(key, "x")) verdict_.count(Figure::kRuleSatisfied);
  }
  if (!protects(key)) return;
  for (const LeaseId id : {next.lease, next.holder}) {
    if (!id || (old != nullptr && (old->lease == id || old->holder == id))) continue;
    // The key had this attachment when the write arrived. Since then, the key may have been deleted, or its
    // session may have ended.
    const bool was_detached = old != nullptr && old->is_persistent() && !old->ended_holder;
    if (was_detached || !at_attachments_.contains({key, id}))
      verdict_.fail(Invariant::kRules, key + " is attached to a lease or a session in spite of no-delete");
  }
}

void RuleChecker::check_delete(const std::string& key, const Entry& old) {
  if (!protects(key)) return;
  if (!old.is_persistent()) return verdict_.count(Figure::kLeasedKeyDeleted);
  // The only tolerated race: the key was held when the delete arrived, and then the session ended.
  if (!at_deletes_.contains({key, old.ended_holder}))
    verdict_.fail(Invariant::kRules, "the persistent key " + key + " is deleted in spite of no-delete");
}

void RuleChecker::check_release(const state::KeyEdit& release, const std::string& old_value) {
  const std::string& sent = release_values_[release.flags];
  const bool is_valid = accepts(release.key, sent);
  if (!is_valid) verdict_.count(Figure::kReleaseKeptValue);
  const Entry& now = keys_[release.key];
  if (now.holder || now.value != (is_valid ? sent : old_value))
    verdict_.fail(Invariant::kRules, "the release of " + release.key + " leaves a holder or the wrong value");
}

bool RuleChecker::accepts(const std::string& key, std::string_view value) const {
  return std::ranges::all_of(rules_, [&](const state::SetRule& one) {
    return !one.scope.contains(key) || satisfies_rule(value, one.rule);
  });
}

bool RuleChecker::protects(const std::string& key) const {
  return std::ranges::any_of(
      rules_, [&key](const state::SetRule& one) { return one.rule.no_delete && one.scope.contains(key); });
}

}  // namespace holdfast::sim
