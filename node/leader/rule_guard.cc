#include "node/leader/rule_guard.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

const config::KeyRange* scope_of_rule_change(const state::Operation& operation) {
  if (const auto* const set = std::get_if<state::SetRule>(&operation)) return &set->scope;
  const auto* const remove = std::get_if<state::RemoveRule>(&operation);
  return remove != nullptr ? &remove->scope : nullptr;
}

}  // namespace

/// Checks the writes of one command.
class RuleGuard::Check {
 public:
  Check(const RuleGuard& guard, bool is_current)
      : guard_(guard), tables_(guard.machine_.tables()), is_current_(is_current) {}

  /// The other operations write no keys, or only remove keys whose lease or session has ended.
  Result<void> operator()(const auto&) { return {}; }

  Result<void> operator()(const config::Put& put) { return check_put(put.key, &put.value, put.lease); }
  Result<void> operator()(const config::Delete& remove) { return check_delete(remove.range); }
  Result<void> operator()(const state::DeleteStep& remove) { return check_delete(remove.range); }
  Result<void> operator()(const state::PutStep& put) {
    return check_put(put.key, put.keep_value ? nullptr : &put.value, put.lease);
  }

  /// Checks both branches, because the branch is chosen when the command is applied.
  Result<void> operator()(const state::Transaction& transaction) {
    for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
      for (const state::Step& step : *steps) {
        if (auto allowed = std::visit(*this, static_cast<const state::Step::variant&>(step)); !allowed)
          return allowed;
      }
      if (HOLDFAST_SEEDED_BUG(rules_skip_the_second_branch)) break;
    }
    return {};
  }

  Result<void> operator()(state::EditKeys& request) {
    for (state::KeyEdit& edit : request.edits) {
      if (auto allowed = check_edit(edit); !allowed) return allowed;
    }
    return {};
  }

  /// True if a write has passed only because its key is leased, held or missing.
  bool has_exemption() const { return has_exemption_; }
  std::vector<std::string> take_changing_keys() { return std::move(changing_keys_); }

 private:
  Result<void> check_edit(state::KeyEdit& edit) {
    using Verb = state::KeyEdit::Verb;
    if (!edit.is_put()) return edit.is_write() ? check_delete(edit.range()) : Result<void>();
    // A release always passes, because a lock that is never released stops other clients.
    if (edit.verb == Verb::kUnlock && is_current_ &&
        !tables_.rules.check_value(edit.key, edit.value.view())) {
      edit.keeps_value = true;
      edit.value = {};
    }
    return check_put(edit.key, edit.keeps_value ? nullptr : &edit.value,
                     edit.verb == Verb::kLock ? edit.session : LeaseId());
  }

  /// `value`: null if the key keeps its value. `lease`: the lease or session that the put attaches.
  Result<void> check_put(const std::string& key, const Blob* value, LeaseId lease) {
    if (std::ranges::any_of(guard_.changing_scopes_, [&key](const auto& one) { return one.contains(key); }))
      return undecided("a rule");
    if (!is_current_) return {};
    if (auto valid = value != nullptr ? tables_.rules.check_value(key, value->view()) : Result<void>();
        !valid)
      return valid;
    if (!tables_.rules.protects(key)) return {};
    if (!lease) {
      changing_keys_.push_back(key);
      return {};
    }
    const config::KeyValue* const old = tables_.config.find(key);
    const bool is_attached = old != nullptr && (old->lease() == lease || old->extras().holder == lease);
    return is_attached ? check_unchanged(key) : tables_.rules.check_lease(key);
  }

  Result<void> check_delete(const config::KeyRange& range) {
    if (std::ranges::any_of(guard_.changing_scopes_,
                            [&range](const auto& one) { return overlap(one, range); }))
      return undecided("a rule");
    if (!is_current_) return {};
    Result<void> allowed = tables_.rules.check_delete(range);
    if (allowed || !range.is_one_key()) return allowed;
    // A lock of etcd's or Consul's clients is released by deleting its key, which may have expired already.
    const config::KeyValue* const old = tables_.config.find(range.begin);
    return old == nullptr || old->lease() || old->extras().holder ? check_unchanged(range.begin) : allowed;
  }

  /// For a write that passes only because of the key's applied state.
  Result<void> check_unchanged(const std::string& key) {
    has_exemption_ = true;
    if (HOLDFAST_SEEDED_BUG(no_delete_ignores_undecided_puts)) return {};
    return guard_.changing_keys_.contains(key) ? undecided("the key") : Result<void>();
  }

  static Result<void> undecided(const char* what) {
    return fail(Errc::kUnavailable, std::string("another request is changing ") + what + "; try again");
  }

  const RuleGuard& guard_;
  const state::Tables& tables_;
  const bool is_current_;
  bool has_exemption_ = false;
  std::vector<std::string> changing_keys_;
};

Result<RuleGuard::Reservation> RuleGuard::admit(state::Command& command, bool is_current) {
  if (const config::KeyRange* const scope = scope_of_rule_change(command.operation)) {
    if (HOLDFAST_SEEDED_BUG(rule_starts_when_applied)) return Reservation();
    const auto place = changing_scopes_.insert(changing_scopes_.end(), *scope);
    return Reservation(this, [this, place](void*) { changing_scopes_.erase(place); });
  }
  if (machine_.tables().rules.empty() && changing_scopes_.empty()) return Reservation();
  // A rejection would tell the client that its first attempt had no effect.
  if (machine_.remembers(command.stamp) && !HOLDFAST_SEEDED_BUG(rule_rejects_a_retry)) return Reservation();

  Check check(*this, is_current);
  auto* const edits = std::get_if<state::EditKeys>(&command.operation);
  Result<void> allowed =
      edits != nullptr ? check(*edits) : std::visit(check, std::as_const(command.operation));
  const Write write(command.stamp.session, command.stamp.sequence);
  if (!allowed && write.first && writes_.contains(write))
    return fail(Errc::kUnavailable, "an earlier attempt of this write is undecided; try again");
  if (!allowed) return fail(std::move(allowed.error()));
  std::vector<std::string> keys = check.take_changing_keys();
  if (keys.empty() && !check.has_exemption()) return Reservation();
  changing_keys_.insert(keys.begin(), keys.end());
  return Reservation(this, [this, keys = std::move(keys), place = writes_.insert(write)](void*) {
    writes_.erase(place);
    for (const std::string& key : keys) changing_keys_.erase(changing_keys_.find(key));
  });
}

}  // namespace holdfast::node
