#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/keys/rule_check.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// rule set, list, check, remove.
namespace holdfast::cli {

namespace {

using RuleType = client::Rule::Type;

config::KeyRange scope_of_rule(const client::Rule& rule) { return {rule.begin, rule.end}; }

CLI::Option* add_rule_scope(CLI::App& command, client::Rule& rule, const std::string& description) {
  const auto read = [&rule](const std::string& text) {
    const auto scope = client::parse_right("write", text);
    if (!scope || scope->kind != client::Right::Kind::kKeys)
      refuse_word("SCOPE", text, "key:NAME for one key, or keys:PREFIX for all keys with a prefix");
    rule.begin = scope->begin;
    rule.end = scope->end;
  };
  return command.add_option_function<std::string>("SCOPE", read, description);
}

/// The rules that apply to a key of the scope.
client::Result<std::vector<client::Rule>> rules_of_scope(client::Client& client,
                                                         const config::KeyRange& scope) {
  auto rules = client.rules(prefix_of_scope(scope));
  if (rules)
    std::erase_if(*rules,
                  [&scope](const client::Rule& rule) { return !overlap(scope_of_rule(rule), scope); });
  return rules;
}

Json rule_json(const client::Rule& rule) {
  const auto optional = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  return {{"scope", printable(config::text_of_keys(scope_of_rule(rule)))},
          {"type", config::name_of_type(table_rule(rule).type)},
          {"min", optional(rule.min)},
          {"max", optional(rule.max)},
          {"allowed", rule.allowed},
          {"no_delete", rule.no_delete}};
}

Json violations_json(const std::vector<Violation>& violations) {
  return list_json(violations, [](const Violation& one) {
    return Json{{"key", printable(one.key)}, {"message", one_line(one.message)}};
  });
}

std::string violation_count(std::size_t count) {
  return count == 1 ? "1 existing key violates" : std::to_string(count) + " existing keys violate";
}

/// `before`: the rules that applied to the scope's keys before `rule` was set.
void warn_about_scope(const client::Rule& rule, const std::vector<client::Rule>& before) {
  const config::KeyRange scope = scope_of_rule(rule);
  const auto old = std::ranges::find(before, scope, scope_of_rule);
  if (old != before.end() && table_rule(*old) != table_rule(rule))
    complain("this replaces the previous rule: " + printable(rule_text(table_rule(*old))));
  const auto other = std::ranges::find_if(before, [&](const client::Rule& one) {
    return one.type != rule.type && one.type != RuleType::kAny && scope_of_rule(one) != scope;
  });
  if (other != before.end() && rule.type != RuleType::kAny) {
    complain("warning: values must also satisfy the rule for " +
             printable(config::text_of_keys(scope_of_rule(*other))) + ", which is " +
             printable(rule_text(table_rule(*other))));
  }
  if (scope.begin.ends_with('*') || (scope.is_one_key() && scope.begin.ends_with('/'))) {
    complain("warning: " + printable(config::text_of_keys(scope)) +
             " has no wildcard; for a prefix, use keys:" +
             printable(scope.begin.substr(0, scope.begin.find_last_not_of('*') + 1)));
  }
}

/// The rule is in force before the keys are read, so no violation can appear after the report.
int set_rule(Context& context, const client::Rule& arguments) {
  client::Rule rule = arguments;
  if (rule.type == RuleType::kAny && !rule.allowed.empty()) rule.type = RuleType::kEnum;
  if (table_rule(rule) == config::Rule()) return wrong_usage("give --type, --allow or --no-delete");
  if (const auto valid = config::check_rule(table_rule(rule)); !valid)
    return wrong_usage(valid.error().message);
  const config::KeyRange scope = scope_of_rule(rule);
  const std::string name = printable(config::text_of_keys(scope));

  client::Client client = context.connect();
  const auto before = rules_of_scope(client, scope);
  if (!before) return fail(before.error());
  if (const auto set = client.set_rule(rule); !set) return fail(set.error());
  const auto violations = find_stored_violations(client, scope, {rule});
  context.output.show([&] { return name + ": " + printable(rule_text(table_rule(rule))) + "\n"; },
                      [&] {
                        Json json = rule_json(rule);
                        json["violations"] = violations ? violations_json(*violations) : Json();
                        return json;
                      });

  warn_about_scope(rule, *before);
  if (!violations) {
    complain("warning: the rule is set, but the existing keys were not checked: " +
             violations.error().message);
  } else if (!violations->empty()) {
    print_violations(*violations);
    complain("warning: " + violation_count(violations->size()) +
             " the rule, which applies only to later writes");
  }
  return kDone;
}

int list_rules(Context& context, const client::Rule& arguments) {
  client::Client client = context.connect();
  const auto rules = rules_of_scope(client, scope_of_rule(arguments));
  if (!rules) return fail(rules.error());
  const auto as_table = [&] {
    Table table({"SCOPE", "RULE"});
    for (const client::Rule& rule : *rules)
      table.add({config::text_of_keys(scope_of_rule(rule)), rule_text(table_rule(rule))});
    return table.text();
  };
  context.output.show(as_table, [&] { return Json{{"rules", list_json(*rules, rule_json)}}; });
  return kDone;
}

/// Reads only the keys that have rules, so the user needs no permission for the other keys.
int check_stored_keys(Context& context, const client::Rule& arguments) {
  const config::KeyRange wanted = scope_of_rule(arguments);
  client::Client client = context.connect();
  const auto rules = rules_of_scope(client, wanted);
  if (!rules) return fail(rules.error());
  std::vector<Violation> violations;
  for (auto outer = rules->begin(); outer != rules->end();) {
    config::KeyRange scope = scope_of_rule(*outer);
    const auto end = std::find_if(outer, rules->end(),
                                  [&scope](const client::Rule& rule) { return !scope.contains(rule.begin); });
    scope.begin = std::max(scope.begin, wanted.begin);
    if (!wanted.end.empty() && scope.contains(wanted.end)) scope.end = wanted.end;
    const auto found = find_stored_violations(client, scope, {std::exchange(outer, end), end});
    if (!found && found.error().code == client::Errc::kPermissionDenied)
      return fail({found.error().code, found.error().message + "; to check only your keys, add keys:PREFIX"});
    if (!found) return fail(found.error());
    violations.insert(violations.end(), found->begin(), found->end());
  }
  const auto as_text = [&] {
    std::string text;
    for (const Violation& one : violations) text += one_line(one.message) + "\n";
    return text + (violations.empty() ? "no key violates" : violation_count(violations.size())) + " a rule\n";
  };
  context.output.show(as_text, [&] { return Json{{"violations", violations_json(violations)}}; });
  return violations.empty() ? kDone : kRefused;
}

int remove_rule(Context& context, const client::Rule& arguments) {
  const auto removed = context.connect().remove_rule(arguments.begin, arguments.end);
  if (!removed) return fail(removed.error());
  const std::string name = printable(config::text_of_keys(scope_of_rule(arguments)));
  context.output.show([&] { return name + ": rule removed\n"; }, [&] { return Json{{"scope", name}}; });
  return kDone;
}

void add_rule_set_command(CLI::App& rules, Chosen& chosen) {
  auto arguments = std::make_shared<client::Rule>();
  client::Rule& rule = *arguments;
  CLI::App* const command =
      rules.add_subcommand("set", "Create or replace a rule, and report the existing keys that violate it");
  add_rule_scope(*command, rule, "key:NAME for one key, or keys:PREFIX for all keys with a prefix")
      ->required();
  add_choice<RuleType>(*command, "--type", rule.type,
                       {{"int", RuleType::kInt},
                        {"number", RuleType::kNumber},
                        {"bool", RuleType::kBool},
                        {"duration", RuleType::kDuration},
                        {"enum", RuleType::kEnum},
                        {"json", RuleType::kJson}},
                       "Type of the values");
  cli::add_filter(*command, "--min", rule.min, "Lowest int, number or duration")->type_name("VALUE");
  cli::add_filter(*command, "--max", rule.max, "Highest int, number or duration")->type_name("VALUE");
  add_list(*command, "--allow", rule.allowed, "A value of the type enum. Repeat the option for each value")
      ->type_name("VALUE");
  command->add_flag("--no-delete", rule.no_delete,
                    "Reject deletes of the keys, and attaching them to a lease");
  choose(command, chosen, arguments, set_rule);
}

}  // namespace

void add_rule_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* const rules = app.add_subcommand("rule", "Make the cluster reject bad values and deletes of keys")
                              ->require_subcommand(1);
  add_rule_set_command(*rules, chosen);

  const auto add = [&](CLI::App* command, const char* description, auto run) {
    auto arguments = std::make_shared<client::Rule>();
    choose(command, chosen, arguments, run);
    return add_rule_scope(*command, *arguments, description);
  };
  add(rules->add_subcommand("list", "List the rules")->alias("ls"),
      "List only the rules that apply to key:NAME, or to a key in keys:PREFIX", list_rules);
  add(rules->add_subcommand("check",
                            "List the existing keys that violate a rule. Exits with 1 if there are any"),
      "Check only key:NAME or keys:PREFIX", check_stored_keys);
  add(rules->add_subcommand("remove", "Remove a rule")->alias("rm"), "The rule's scope, as in rule list",
      remove_rule)
      ->required();
}

}  // namespace holdfast::cli
