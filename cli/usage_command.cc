#include <memory>
#include <string>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/table.h"

namespace holdfast::cli {

namespace {

struct UsageArguments {
  std::string prefix;
  std::uint64_t limit = client::UsageOptions().limit;
};

std::string usage_table(const client::UsageList& list, const char* title, const char* counted) {
  Table table({"MEMORY", counted, title});
  table.add({size_text(list.bytes), std::to_string(list.count), "(total)"});
  for (const client::UsageGroup& group : list.largest) {
    const std::string name = group.name.empty() ? "(no user)" : group.name;
    table.add({size_text(group.bytes), std::to_string(group.count), name + (group.is_prefix ? "*" : "")});
  }
  return table.text();
}

Json usage_json(const client::UsageList& list) {
  const auto group_json = [](const client::UsageGroup& group) {
    Json json;
    set_bytes(json, "name", group.name);
    json["prefix"] = group.is_prefix;
    json["count"] = group.count;
    json["bytes"] = group.bytes;
    return json;
  };
  return {{"count", list.count}, {"bytes", list.bytes}, {"largest", list_json(list.largest, group_json)}};
}

int show_usage(Context& context, const UsageArguments& arguments) {
  constexpr std::uint64_t kMaxRows = 1000;
  if (arguments.limit == 0 || arguments.limit > kMaxRows)
    return wrong_usage("--limit must be between 1 and " + std::to_string(kMaxRows));
  std::string prefix = arguments.prefix;
  if (prefix.ends_with('*')) prefix.pop_back();  // as the tables print prefixes
  const auto usage = context.connect().usage({prefix, static_cast<std::uint32_t>(arguments.limit)});
  if (!usage) return fail(usage.error());
  context.output.show(
      [&] {
        return usage_table(usage->keys, "KEY", "KEYS") + "\n" +
               usage_table(usage->services, "SERVICE", "INSTANCES") + "\n" +
               usage_table(usage->locks, "LOCK", "CLAIMS") + "\n" +
               usage_table(usage->leases, "USER", "LEASES") + "\n" + usage_table(usage->runs, "LOCK", "RUNS");
      },
      [&] {
        return Json{{"keys", usage_json(usage->keys)},
                    {"services", usage_json(usage->services)},
                    {"locks", usage_json(usage->locks)},
                    {"leases", usage_json(usage->leases)},
                    {"runs", usage_json(usage->runs)}};
      });
  return kDone;
}

}  // namespace

void add_usage_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<UsageArguments>();
  CLI::App* const command =
      app.add_subcommand("usage", "Show which keys, services, locks, leases and runs use the most memory");
  command->add_option("PREFIX", arguments->prefix,
                      "Only keys, services and locks whose names start with this");
  add_number(*command, "--limit", arguments->limit, "Number of rows in each table (default: 10)");
  command->footer("A name that ends with * is a prefix, and includes the longer prefixes below it.");
  choose(command, chosen, arguments, show_usage);
}

}  // namespace holdfast::cli
