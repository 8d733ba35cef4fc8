#include <memory>
#include <string>
#include <vector>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// quota set, list, remove.
namespace holdfast::cli {

namespace {

struct QuotaArguments {
  client::Quota quota;
  std::vector<std::string> scopes;
};

int show_quota_change(Context& context, const std::string& name, const char* done) {
  context.output.show([&] { return "quota " + printable(name) + done + "\n"; },
                      [&] {
                        return Json{{"quota", name}};
                      });
  return kDone;
}

int set_quota(Context& context, const QuotaArguments& arguments) {
  client::Quota quota = arguments.quota;
  constexpr std::uint64_t kMinBytes = 1000;  // a smaller number probably lacks its unit
  if (quota.bytes < kMinBytes) return wrong_usage("--memory must be at least 1KB; add a unit, as in 20MiB");
  for (const std::string& text : arguments.scopes) {
    if (text.find_first_of(":=") == std::string::npos && text != "keys" && text != "services" &&
        text != "locks")
      return wrong_usage("invalid scope " + in_quotes(text) +
                         "; use keys:PREFIX, services:PREFIX or locks:PREFIX");
    const auto scope = client::parse_right("write", text);
    if (!scope) return wrong_usage(scope.error().message);
    quota.scopes.push_back(*scope);
  }
  const auto set = context.connect().set_quota(quota);
  return set ? show_quota_change(context, quota.name, " set") : fail(set.error());
}

int remove_quota(Context& context, const QuotaArguments& arguments) {
  const auto removed = context.connect().remove_quota(arguments.quota.name);
  return removed ? show_quota_change(context, arguments.quota.name, " removed") : fail(removed.error());
}

std::vector<std::string> scopes_of_quota(const client::Quota& quota) {
  std::vector<std::string> scopes;
  for (const client::Right& scope : quota.scopes) {
    const std::string permission = to_string(scope);  // "ACCESS SCOPE"
    scopes.push_back(permission.substr(permission.find(' ') + 1));
  }
  return scopes;
}

std::string quota_table(const std::vector<client::Quota>& quotas) {
  Table table({"QUOTA", "USED", "MEMORY", "PERCENT", "MODE", "SCOPES"});
  for (const client::Quota& quota : quotas) {
    const std::uint64_t percent = quota.bytes == 0 ? 100 : quota.used_bytes * 100 / quota.bytes;
    table.add({quota.name, size_text(quota.used_bytes), size_text(quota.bytes), std::to_string(percent) + "%",
               quota.warns_only ? "warn" : "enforce", joined(scopes_of_quota(quota), " ")});
  }
  return table.text();
}

Json quota_json(const client::Quota& quota) {
  return {{"name", quota.name},
          {"scopes", scopes_of_quota(quota)},
          {"bytes", quota.bytes},
          {"used_bytes", quota.used_bytes},
          {"warn", quota.warns_only}};
}

int list_quotas(Context& context, const NoArguments&) {
  const auto quotas = context.connect().quotas();
  if (!quotas) return fail(quotas.error());
  context.output.show([&] { return quota_table(*quotas); },
                      [&] {
                        return Json{{"quotas", list_json(*quotas, quota_json)}};
                      });
  return kDone;
}

}  // namespace

void add_quota_commands(CLI::App& app, Chosen& chosen) {
  CLI::App* const quotas =
      app.add_subcommand("quota", "Limit the memory that keys, services and locks may use")
          ->require_subcommand(1);

  auto set = std::make_shared<QuotaArguments>();
  CLI::App* command = quotas->add_subcommand("set", "Create or replace a memory quota");
  command->add_option("NAME", set->quota.name)->required();
  command
      ->add_option("SCOPE", set->scopes,
                   "Names that are charged to the quota: keys:PREFIX, services:PREFIX or locks:PREFIX, as in "
                   "role grant. Scopes must not overlap")
      ->required();
  add_size(*command, "--memory", set->quota.bytes, "Memory that these names may use, for example 20MiB")
      ->required();
  command->add_flag("--warn", set->quota.warns_only, "Only warn in holdfast status, and reject no writes");
  choose(command, chosen, set, set_quota);

  choose(quotas->add_subcommand("list", "List the quotas and their use")->alias("ls"), chosen,
         std::make_shared<NoArguments>(), list_quotas);

  auto removal = std::make_shared<QuotaArguments>();
  command = quotas->add_subcommand("remove", "Remove a quota")->alias("rm");
  command->add_option("NAME", removal->quota.name)->required();
  choose(command, chosen, removal, remove_quota);
}

}  // namespace holdfast::cli
