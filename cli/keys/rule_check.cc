#include "cli/keys/rule_check.h"

#include <algorithm>
#include <cstddef>

#include "cli/command.h"
#include "cli/keys/commands.h"

namespace holdfast::cli {

namespace {

std::string shared_prefix(const std::string& one, const std::string& other) {
  return {one.begin(), std::ranges::mismatch(one, other).in1};
}

/// Leaves out a rule of a later version, which only the server can evaluate.
void fill_rule_table(config::RuleTable& table, const std::vector<client::Rule>& rules) {
  for (const client::Rule& rule : rules) {
    if (config::check_rule(table_rule(rule))) table.rows().load({{rule.begin, rule.end}}, table_rule(rule));
  }
  // The pages of a list are separate reads, so their rules may conflict. The table is then empty.
  static_cast<void>(table.rebuild());
}

}  // namespace

config::Rule table_rule(const client::Rule& rule) {
  return {static_cast<config::Rule::Type>(rule.type), rule.min, rule.max, rule.allowed, rule.no_delete};
}

std::string prefix_of_scope(const config::KeyRange& scope) {
  return scope == config::KeyRange::prefix(scope.begin) ? scope.begin : shared_prefix(scope.begin, scope.end);
}

client::Result<std::vector<Violation>> find_stored_violations(client::Client& client,
                                                              const config::KeyRange& scope,
                                                              const std::vector<client::Rule>& rules) {
  client::GetOptions options;
  options.prefix = !scope.is_one_key();
  options.keys_only = std::ranges::all_of(
      rules, [](const client::Rule& rule) { return rule.type == client::Rule::Type::kAny; });
  const auto stored = get_all(client, prefix_of_scope(scope), options);
  if (!stored) return tl::unexpected(stored.error());
  config::RuleTable table;
  fill_rule_table(table, rules);
  std::vector<Violation> violations;
  for (const client::KeyValue& entry : stored->entries) {
    if (!scope.contains(entry.key)) continue;
    auto valid = table.check_value(entry.key, entry.value);
    if (valid && (entry.lease || entry.session)) valid = table.check_lease(entry.key);
    if (!valid) violations.push_back({entry.key, valid.error().message});
  }
  return violations;
}

void print_violations(const std::vector<Violation>& violations) {
  constexpr std::size_t kMaxShown = 20;
  for (std::size_t i = 0; i < std::min(violations.size(), kMaxShown); ++i) complain(violations[i].message);
  if (violations.size() > kMaxShown)
    complain("and " + std::to_string(violations.size() - kMaxShown) + " more");
}

}  // namespace holdfast::cli
