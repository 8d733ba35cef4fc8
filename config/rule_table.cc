#include "config/rule_table.h"

#include <algorithm>
#include <utility>

#include "base/right.h"
#include "base/text.h"

namespace holdfast::config {

namespace {

bool ends_after(const KeyRange& a, const KeyRange& b) {
  return !b.end.empty() && (a.end.empty() || a.end > b.end);
}

std::string key_in_quotes(std::string_view key) { return "key \"" + abbreviated(key) + "\""; }

std::unexpected<Error> too_many_rules(const std::string& limit) {
  return fail(Errc::kLimitExceeded, "the rules would exceed the cluster's limit of " + limit +
                                        "; remove unused rules, or use one rule for a prefix");
}

}  // namespace

bool operator<(const RuleScope& a, const RuleScope& b) {
  return a.begin != b.begin ? a.begin < b.begin : ends_after(a, b);
}

bool overlap(const KeyRange& a, const KeyRange& b) { return a.contains(b.begin) || b.contains(a.begin); }

std::string text_of_keys(const KeyRange& scope) {
  return scope_text(Right::Kind::kKeys, scope.begin, scope.end);
}

Result<void> check_rule_scope(const KeyRange& scope) {
  if (!scope.contains(scope.begin))
    return fail(Errc::kInvalidArgument, "the end of a rule's scope must be after its start");
  if (scope.begin.size() > limits::kMaxNameBytes || scope.end.size() > limits::kMaxNameBytes + 1) {
    return fail(Errc::kLimitExceeded, "the key or prefix of a rule exceeds the limit of " +
                                          size_text(limits::kMaxNameBytes) + "; use a shorter prefix");
  }
  return {};
}

Result<void> RuleTable::set(const KeyRange& scope, const Rule& rule) {
  const RuleScope key{scope};
  std::vector<Entry> planned = entries();
  auto place = std::ranges::partition_point(planned, [&key](const Entry& one) { return *one.scope < key; });
  if (rows_.find(key) != nullptr) place = planned.erase(place);
  planned.insert(place, {&key, &rule});
  if (auto valid = link(planned); !valid) return valid;
  rows_.put(key, rule);
  index_ = entries();
  return link(index_);
}

Result<void> RuleTable::remove(const KeyRange& scope) {
  if (rows_.find(RuleScope{scope}) == nullptr) {
    return fail(Errc::kKeyNotFound, "no rule has exactly the scope " + text_of_keys(scope) +
                                        "; \"holdfast rule list\" shows the rules");
  }
  rows_.erase({scope});
  index_ = entries();
  return link(index_);
}

Result<void> RuleTable::rebuild() {
  index_ = entries();
  const bool is_valid = std::ranges::all_of(
      index_, [](const Entry& one) { return check_rule_scope(*one.scope) && check_rule(*one.rule); });
  if (is_valid && link(index_)) return {};
  index_.clear();
  return fail(Errc::kCorrupt, "the checkpoint's table rules has an invalid row");
}

std::vector<RuleTable::Entry> RuleTable::entries() const {
  std::vector<Entry> found;
  found.reserve(all().size() + 1);
  for (const auto& [scope, rule] : all()) found.push_back({&scope, &rule});
  return found;
}

Result<void> RuleTable::link(std::vector<Entry>& entries) {
  if (entries.size() > kMaxRules) return too_many_rules(std::to_string(kMaxRules) + " rules");
  std::size_t bytes = 0;
  std::vector<std::size_t> around;  // the entries whose scopes contain the current scope
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const KeyRange& scope = *entries[i].scope;
    while (!around.empty() && !entries[around.back()].scope->contains(scope.begin)) around.pop_back();
    if (!around.empty()) {
      entries[i].parent = around.back();
      if (const KeyRange& outer = *entries[around.back()].scope; ends_after(scope, outer)) {
        return fail(Errc::kInvalidArgument, text_of_keys(scope) + " partly overlaps " + text_of_keys(outer) +
                                                "; the scopes of rules must be nested or separate");
      }
    }
    around.push_back(i);
    if (around.size() > kMaxNesting)
      return too_many_rules(std::to_string(kMaxNesting) + " rules for one key");
    bytes += scope.begin.size() + scope.end.size();
    for (const std::string& value : entries[i].rule->allowed) bytes += sizeof(std::uint64_t) + value.size();
  }
  if (bytes > kMaxBytes) return too_many_rules(size_text(kMaxBytes));
  std::size_t next = kNone;
  for (std::size_t i = entries.size(); i-- > 0;)
    entries[i].next_protection = next = entries[i].rule->no_delete ? i : next;
  return {};
}

std::size_t RuleTable::count_through(std::string_view key) const {
  const auto after =
      std::ranges::partition_point(index_, [key](const Entry& one) { return one.scope->begin <= key; });
  return static_cast<std::size_t>(after - index_.begin());
}

/// A scope that contains the key also contains the last scope that starts at or before the key.
std::size_t RuleTable::find_narrowest(std::string_view key) const {
  const std::size_t count = count_through(key);
  std::size_t found = count == 0 ? kNone : count - 1;
  while (found != kNone && !index_[found].scope->contains(key)) found = index_[found].parent;
  return found;
}

const RuleTable::Entry* RuleTable::find_protection(std::string_view key) const {
  for (std::size_t i = find_narrowest(key); i != kNone; i = index_[i].parent) {
    if (index_[i].rule->no_delete) return &index_[i];
  }
  return nullptr;
}

std::unexpected<Error> RuleTable::violation(const std::string& action, const Entry& entry) {
  constexpr std::size_t kMaxRuleTextBytes = 512;
  return fail(Error{Errc::kInvalidArgument,
                    action + "; the rule for " + text_of_keys(*entry.scope) + " is " +
                        abbreviated(rule_text(*entry.rule), kMaxRuleTextBytes),
                    {},
                    Reason::kRuleViolated});
}

Result<void> RuleTable::check_value(std::string_view key, std::string_view value) const {
  bool is_json = false;  // several rules of this type must not multiply the parsing
  for (std::size_t i = find_narrowest(key); i != kNone; i = index_[i].parent) {
    const Rule& rule = *index_[i].rule;
    if (rule.type == Rule::Type::kJson && std::exchange(is_json, true)) continue;
    if (const auto problem = find_violation(rule, value))
      return violation("the value of " + key_in_quotes(key) + " " + *problem, index_[i]);
  }
  return {};
}

Result<void> RuleTable::check_delete(const KeyRange& range) const {
  if (!range.contains(range.begin)) return {};
  const Entry* found = find_protection(range.begin);
  if (const std::size_t later = count_through(range.begin); found == nullptr && later < index_.size()) {
    const std::size_t next = index_[later].next_protection;
    if (next != kNone && range.contains(index_[next].scope->begin)) found = &index_[next];
  }
  if (found == nullptr) return {};
  return violation(range.is_one_key() ? key_in_quotes(range.begin) + " must not be deleted"
                                      : "the range includes keys that must not be deleted",
                   *found);
}

Result<void> RuleTable::check_lease(std::string_view key) const {
  const Entry* const found = find_protection(key);
  if (found == nullptr) return {};
  return violation(key_in_quotes(key) + " must not be attached to a lease or a session", *found);
}

}  // namespace holdfast::config
