#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "base/instance_choice.h"
#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/boot_clock.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// maintenance, services, resolve.
namespace holdfast::cli {

namespace {

using Instances = std::vector<client::Instance>;

constexpr milliseconds kBetweenServiceTables{200};

template <typename Value>
std::string pairs(const std::map<std::string, Value>& values) {
  std::vector<std::string> parts;
  for (const auto& [key, value] : values) {
    if constexpr (std::is_integral_v<Value>) {
      parts.push_back(key + "=" + std::to_string(value));
    } else {
      parts.push_back(key + "=" + value);
    }
  }
  return joined(parts, ",");
}

std::string_view name_of(client::Health health) {
  switch (health) {
    case client::Health::kPassing:
      return "passing";
    case client::Health::kWarning:
      return "warning";
    case client::Health::kCritical:
      return "critical";
  }
  return "unknown";
}

struct MaintenanceArguments {
  std::string service;
  std::string id;
  bool is_on = false;
  std::string reason;
};

std::string_view source_name(const client::Maintenance& maintenance) {
  constexpr std::array<std::string_view, 4> kNames = {"operator", "registration", "consul_service",
                                                      "consul_node"};
  const auto index = static_cast<std::size_t>(maintenance.source);
  return index < kNames.size() ? kNames[index] : "unknown";
}

Json maintenances_json(const std::vector<client::Maintenance>& maintenances) {
  return list_json(maintenances, [](const client::Maintenance& one) {
    return Json{{"source", source_name(one)}, {"reason", one.reason}};
  });
}

std::string maintenances_text(const client::Instance& instance) {
  std::vector<std::string> causes;
  for (const client::Maintenance& one : instance.maintenances)
    causes.push_back(std::string(source_name(one)) + (one.reason.empty() ? "" : ": " + one.reason));
  return joined(causes, "; ");
}

int set_maintenance(Context& context, const MaintenanceArguments& arguments) {
  client::Client client = context.connect();
  const auto done =
      client.set_maintenance(arguments.service, arguments.id, arguments.is_on, arguments.reason);
  if (!done) return fail(done.error());
  // The instance may be absent, and a user may lack the permission to read it.
  const auto found = client.resolve(arguments.service, {.with_removed = true, .id = arguments.id});
  client::Instance instance{.maintenance = arguments.is_on};
  if (found && !found->empty()) instance = found->front();
  const std::string name = printable(arguments.service + "/" + arguments.id);
  const bool remains = instance.maintenance && !arguments.is_on;
  context.output.show(
      [&] {
        if (!remains) return name + (instance.maintenance ? " in maintenance\n" : " in rotation\n");
        return name + " is still in maintenance (" + printable(maintenances_text(instance)) +
               ")\nTo end the maintenance of a node, run on its host: consul maint -disable\n";
      },
      [&] {
        return Json{{"service", arguments.service},
                    {"id", arguments.id},
                    {"maintenance", instance.maintenance},
                    {"maintenances", maintenances_json(instance.maintenances)}};
      });
  return remains ? kUnavailable : kDone;
}

struct ServicesArguments {
  bool watch = false;
};

/// A row of the live table. An instance in maintenance counts only as that.
struct ServiceCounts {
  std::size_t instances = 0;
  std::size_t passing = 0;
  std::size_t warning = 0;
  std::size_t critical = 0;
  std::size_t maintenance = 0;
  bool is_health_ignored = false;
  friend bool operator==(const ServiceCounts&, const ServiceCounts&) = default;
};
using CountsByService = std::map<std::string, ServiceCounts>;

ServiceCounts counts_of(const Instances& instances) {
  ServiceCounts counts{.instances = instances.size(),
                       .is_health_ignored = HealthCount(instances).ignores_health()};
  for (const client::Instance& instance : instances) {
    ++(instance.maintenance                          ? counts.maintenance
       : instance.health == client::Health::kPassing ? counts.passing
       : instance.health == client::Health::kWarning ? counts.warning
                                                     : counts.critical);
  }
  return counts;
}

std::string counts_text(const CountsByService& services) {
  if (services.empty()) return "no service has instances\n";
  Table table({"SERVICE", "INSTANCES", "PASSING", "WARNING", "CRITICAL", "MAINTENANCE", ""});
  for (const auto& [name, counts] : services) {
    table.add({name, std::to_string(counts.instances), std::to_string(counts.passing),
               std::to_string(counts.warning), std::to_string(counts.critical),
               std::to_string(counts.maintenance), counts.is_health_ignored ? "failing open" : ""});
  }
  return table.text();
}

Json counts_json(const CountsByService::value_type& service) {
  const ServiceCounts& counts = service.second;
  Json json;
  json["name"] = service.first;
  json["instances"] = counts.instances;
  json["passing"] = counts.passing;
  json["warning"] = counts.warning;
  json["critical"] = counts.critical;
  json["maintenance"] = counts.maintenance;
  json["health_ignored"] = counts.is_health_ignored;
  return json;
}

/// A terminal has one table, which is drawn again; elsewhere each follows the last after an empty line.
int watch_services(Context& context, client::Client& client) {
  auto watch = client.watch_services();
  if (!watch) return fail(watch.error());
  const std::string home = context.output.is_terminal() ? "\x1b[H\x1b[J" : "";
  CountsByService services;
  std::optional<CountsByService> shown;
  while (context.output.has_reader()) {
    const auto next = watch->next(kReaderCheck);
    if (!next) return fail(next.error());
    const auto& changed = *next;
    if (!changed) continue;
    for (const client::ServiceInstances& one : *changed) {
      services[one.service] = counts_of(one.instances);
      if (one.instances.empty()) services.erase(one.service);
    }
    if (shown == services) continue;
    shown = services;
    context.output.show([&] { return home + counts_text(services) + "\n"; },
                        [&] {
                          return Json{{"services", list_json(services, counts_json)}};
                        });
    wait_readable(std::array{-1}, kBetweenServiceTables);
  }
  return kDone;
}

int services(Context& context, const ServicesArguments& arguments) {
  client::Client client = context.connect();
  if (arguments.watch) return watch_services(context, client);
  const auto found = client.services();
  if (!found) return fail(found.error());
  context.output.show(
      [&] {
        Table table({"SERVICE", "INSTANCES"});
        for (const client::ServiceInfo& service : *found) {
          table.add({service.name, std::to_string(service.instances)});
        }
        return table.text();
      },
      [&] {
        return Json{{"services", list_json(*found, [](const client::ServiceInfo& service) {
                       return Json{{"name", service.name}, {"instances", service.instances}};
                     })}};
      });
  return kDone;
}

struct ResolveArguments {
  std::string service;
  client::ResolveOptions options;
  bool watch = false;
  bool one = false;
  bool routable = false;
  std::string port;
  std::optional<std::uint64_t> wait_for;
  std::optional<milliseconds> wait;

  /// Who gets calls depends on all instances of the service, so the command applies the filters itself.
  bool is_routed() const { return one || routable; }
  client::ResolveOptions asked() const {
    return is_routed() ? client::ResolveOptions{.serializable = options.serializable} : options;
  }
};

/// Null: it has none. A zero is the checker's default.
Json check_json(const client::HealthCheck& check) {
  constexpr std::array kKinds = {"none", "tcp", "http", "exec", "ttl"};
  const auto kind = static_cast<std::size_t>(check.kind);
  Json json;
  if (check == client::HealthCheck()) return json;
  json["kind"] = kind < kKinds.size() ? kKinds.at(kind) : "unknown";
  json["path"] = check.path;
  json["port"] = check.port;
  json["interval_ms"] = check.interval.count();
  json["timeout_ms"] = check.timeout.count();
  json["failures"] = check.failures;
  json["successes"] = check.successes;
  json["remove_after_ms"] = check.remove_after.count();
  return json;
}

Json format_json(const client::Instance& instance) {
  Json json;
  json["id"] = instance.id;
  json["address"] = instance.address;
  json["port"] = instance.port;
  json["tags"] = instance.tags;
  json["metadata"] = Json::object();
  for (const auto& [key, value] : instance.metadata) json["metadata"][key] = value;
  json["weight"] = instance.weight;
  json["health"] = name_of(instance.health);
  json["maintenance"] = instance.maintenance;
  json["lease"] = lease_text(instance.lease);
  json["since"] = time_json(instance.since);
  json["ports"] = Json::object();
  for (const auto& [name, port] : instance.ports) json["ports"][name] = port;
  json["zone"] = instance.zone;
  json["version"] = instance.version;
  json["note"] = instance.note;
  json["health_since"] = time_json(instance.health_since);
  json["removed"] = instance.removed;
  json["check"] = check_json(instance.check);
  json["strict_health"] = instance.strict_health;
  json["has_passed"] = instance.has_passed;
  json["unchecked"] = instance.unchecked;
  json["workers"] = instance.workers;
  json["maintenances"] = maintenances_json(instance.maintenances);
  return json;
}

std::string health_cell(const client::Instance& instance) {
  std::string text(name_of(instance.health));
  if (instance.health != client::Health::kPassing && instance.health_since != Moment()) {
    const Moment now = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
    text += " for " + about(std::max(now - instance.health_since, milliseconds(0)));
  }
  if (!instance.has_passed) text += ", never passed";
  if (instance.workers > 1) text += ", " + std::to_string(instance.workers) + " workers";
  if (instance.unchecked) text += ", unchecked";
  return text + (instance.maintenance ? ", in maintenance" : "") + (instance.removed ? ", removed" : "");
}

std::string format_text(const std::string& service, const Instances& instances) {
  if (instances.empty()) return printable(service) + " has no matching instances\n";
  using One = const client::Instance&;
  struct Column {
    const char* title = nullptr;
    std::string (*cell)(One) = nullptr;
    bool is_optional = false;  ///< shown if an instance has something to say there
  };
  std::vector<Column> shown = {
      {"INSTANCE", [](One one) { return one.id; }},
      {"ADDRESS",
       [](One one) {
         return Endpoint{one.address, one.port}.to_string();
       }},
      {"HEALTH", health_cell},
      {"SINCE", [](One one) { return one.since == Moment() ? "" : moment_text(one.since); }},
      {"TAGS", [](One one) { return joined(one.tags, ","); }},
      {"METADATA", [](One one) { return pairs(one.metadata); }},
      {"ZONE", [](One one) { return one.zone; }, true},
      {"VERSION", [](One one) { return one.version; }, true},
      {"PORTS", [](One one) { return pairs(one.ports); }, true},
      {"MAINTENANCE", maintenances_text, true},
      {"NOTE", [](One one) { return one.note; }, true}};
  std::erase_if(shown, [&instances](const Column& column) {
    return column.is_optional && std::ranges::all_of(instances, &std::string::empty, column.cell);
  });
  std::vector<std::string> titles;
  for (const Column& column : shown) titles.emplace_back(column.title);
  Table table(std::move(titles));
  for (One instance : instances) {
    std::vector<std::string> row;
    for (const Column& column : shown) row.push_back(or_dash(column.cell(instance)));
    table.add(std::move(row));
  }
  if (std::ranges::none_of(instances, &client::Instance::unchecked)) return table.text();
  return table.text() + "\nno daemon is checking the unchecked instances; run: holdfast check " +
         printable(service) + "\n";
}

void show(Context& context, const std::string& service, const std::vector<client::Instance>& instances) {
  context.output.show([&] { return format_text(service, instances); },
                      [&] {
                        return Json{{"service", service},
                                    {"instances", list_json(instances, [](const client::Instance& one) {
                                       return format_json(one);
                                     })}};
                      });
}

/// Of the instances that were asked for: all, or with --one or --routable those that get calls and pass its
/// filters.
Instances matching(const ResolveArguments& arguments, Instances instances) {
  if (!arguments.is_routed()) return instances;
  const HealthCount count(instances);
  std::erase_if(instances, [&](const client::Instance& one) {
    return !count.is_in_use(one) || !is_wanted(arguments.options, one) ||
           (!arguments.port.empty() && !one.ports.contains(arguments.port));
  });
  sort_nearest_first(instances, arguments.options.near);
  return instances;
}

int watch_service(Context& context, client::Client& client, const ResolveArguments& arguments) {
  auto watch = client.watch_service(arguments.service, arguments.asked());
  if (!watch) return fail(watch.error());
  std::optional<Instances> shown;
  while (context.output.has_reader()) {
    const auto instances = watch->next(kReaderCheck);
    if (!instances) return fail(instances.error());
    const auto& changed = *instances;
    if (!changed) continue;
    const Instances next = matching(arguments, *changed);
    if (arguments.routable && std::exchange(shown, next) == next) continue;
    show(context, arguments.service, next);
  }
  return kDone;
}

/// By weight, in the nearest zone; one of weight 0 only if all are. Requires: there is one.
client::Instance draw_instance(Instances instances, const std::string& near) {
  const auto has_weight = [](const client::Instance& one) { return one.weight > 0; };
  if (std::ranges::any_of(instances, has_weight)) std::erase_if(instances, std::not_fn(has_weight));
  sort_nearest_first(instances, near);
  std::mt19937_64 random(
      static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch().count()) ^
      (static_cast<std::uint64_t>(::getpid()) << 32U));
  const client::Instance* drawn = &instances.front();
  std::uint64_t total = 0;
  for (const client::Instance& one : instances) {
    if (zone_nearness(near, one.zone) < zone_nearness(near, drawn->zone)) break;
    const std::uint64_t weight = std::max(one.weight, 1U);
    total += weight;
    if (random() % total < weight) drawn = &one;
  }
  return *drawn;
}

int show_one(Context& context, const ResolveArguments& arguments, const Instances& all) {
  const std::string service = printable(arguments.service);
  const Instances candidates = matching(arguments, all);
  if (candidates.empty()) {
    complain(all.empty()
                 ? service + " has no instances"
                 : service + " has no available instance that matches" +
                       (arguments.port.empty() ? "" : ", with a port named " + printable(arguments.port)) +
                       "; holdfast resolve " + service + " lists all instances");
    return kRefused;
  }
  const client::Instance drawn = draw_instance(candidates, arguments.options.near);
  if (is_critical(drawn))
    complain("failing open: no instance of " + service + " is passing, so a critical instance was chosen");
  const std::string endpoint =
      Endpoint{drawn.address, arguments.port.empty() ? drawn.port : drawn.ports.at(arguments.port)}
          .to_string();
  context.output.show(
      [&] { return printable(endpoint) + "\n"; },
      [&] {
        return Json{{"service", arguments.service}, {"endpoint", endpoint}, {"instance", format_json(drawn)}};
      });
  return kDone;
}

/// Returns: `instances`, or the first later list in which enough match. Errors: kWaitTimedOut.
client::Result<Instances> await_instances(client::Client& client, const ResolveArguments& arguments,
                                          std::uint64_t wanted, Instances instances) {
  std::size_t count = matching(arguments, instances).size();
  if (count >= wanted) return instances;
  auto watch = client.watch_service(arguments.service, arguments.asked());
  if (!watch) return tl::unexpected(watch.error());
  const auto begun = std::chrono::steady_clock::now();
  const milliseconds limit = arguments.wait.value_or(milliseconds::max());
  while (count < wanted) {
    const auto waited = std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - begun);
    if (waited >= limit) {
      return tl::unexpected(client::Error{client::Errc::kWaitTimedOut,
                                          printable(arguments.service) + " has " + std::to_string(count) +
                                              " of " + std::to_string(wanted) + " matching instances after " +
                                              duration_text(limit)});
    }
    auto next = watch->next(limit - waited);
    if (!next) return tl::unexpected(next.error());
    if (auto& changed = *next) instances = *std::move(changed);
    count = matching(arguments, instances).size();
  }
  return instances;
}

int resolve(Context& context, const ResolveArguments& arguments) {
  client::Client client = arguments.watch ? context.connect_for_watch() : context.connect();
  if (arguments.watch) return watch_service(context, client, arguments);
  // Also before a wait: the member has then caught up, which the first list of a watch does not ask for.
  auto found = client.resolve(arguments.service, arguments.asked());
  // A service is its instances: one that was never registered has none.
  if (!found && found.error().code == client::Errc::kServiceNotFound) found = Instances();
  if (found && arguments.wait_for) found = await_instances(client, arguments, *arguments.wait_for, *found);
  if (!found) return fail(found.error());
  if (arguments.one) return show_one(context, arguments, *found);
  show(context, arguments.service, matching(arguments, *found));
  return kDone;
}

void add_resolve_filters(CLI::App& command, client::ResolveOptions& options) {
  add_list(command, "--tag", options.tags, "Only instances with this tag (repeatable; all must match)");
  add_pairs(command, "--meta", options.metadata,
            "Only instances with this metadata (repeatable; all must match)");
  command.add_flag("--healthy", options.healthy_only,
                   "Only instances that are passing and not in maintenance");
  const auto read_health = [&options](const std::vector<std::string>& texts) {
    constexpr std::array kAll = {client::Health::kPassing, client::Health::kWarning,
                                 client::Health::kCritical};
    for (const std::string& word : split_list(joined(texts, ","))) {
      const auto* const found =
          std::ranges::find_if(kAll, [&word](auto health) { return name_of(health) == word; });
      if (found == kAll.end()) refuse_word("--health", word, "one of passing, warning, critical");
      options.health.push_back(*found);
    }
  };
  command
      .add_option_function<std::vector<std::string>>(
          "--health", read_health, "Only instances with this health (repeatable; any may match)")
      ->allow_extra_args(false)
      ->type_name("passing|warning|critical");
  command.add_option("--id", options.id, "Only the instance with this ID")
      ->type_name("ID")
      ->check([](const std::string& id) { return std::string(id.empty() ? "the ID is empty" : ""); });
  command.add_option("--zone", options.zone, "Only instances in this zone")->type_name("ZONE");
  command.add_option("--version", options.version, "Only instances with this version")->type_name("VERSION");
  command
      .add_option("--near", options.near,
                  "Prefer this zone, then the zones whose names share the longest prefix with it")
      ->type_name("ZONE");
}

void add_resolve_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<ResolveArguments>();
  CLI::App* command = app.add_subcommand("resolve", "Show the instances of a service");
  command->add_option("SERVICE", arguments->service)->required();
  add_resolve_filters(*command, arguments->options);
  CLI::Option* watch =
      command->add_flag("--watch", arguments->watch, "Print the instances again whenever they change");
  CLI::Option* one =
      command
          ->add_flag("--one", arguments->one,
                     "Print the HOST:PORT of one available instance, chosen at random by weight")
          ->excludes(watch);
  CLI::Option* routable =
      command->add_flag("--routable", arguments->routable, "Only the instances that receive traffic");
  command->add_option("--port", arguments->port, "With --one, print this named port instead of the main port")
      ->type_name("NAME")
      ->needs(one);
  CLI::Option* wait_for =
      add_number(*command, "--wait-for", arguments->wait_for, "Wait until at least this many instances match")
          ->excludes(watch);
  add_duration(*command, "--wait", arguments->wait, Zero::kAllowed,
               "Maximum time for --wait-for; exit with status 1 when it is exceeded")
      ->needs(wait_for);
  command
      ->add_flag("--removed", arguments->options.with_removed,
                 "Include instances that are hidden because they were critical for too long")
      ->excludes(watch, one, routable, wait_for);
  command
      ->add_flag("--serializable", arguments->options.serializable,
                 "Read the member's local state. Works without a quorum, but the result may be stale")
      ->excludes(watch, wait_for);
  choose(command, chosen, arguments, resolve);
}

}  // namespace

void add_registry_commands(CLI::App& app, Chosen& chosen) {
  {
    auto arguments = std::make_shared<MaintenanceArguments>();
    CLI::App* command = app.add_subcommand("maintenance", "Take an instance out of rotation, or put it back");
    command->footer(
        "Maintenance mode persists when the instance registers again. It ends when you set it to 'off', or "
        "when the instance has not been registered for a week.");
    command->add_option("SERVICE", arguments->service)->required();
    command->add_option("ID", arguments->id)->required();
    add_choice(*command, "STATE", arguments->is_on, {{"on", true}, {"off", false}}, "on or off")->required();
    command->add_option("--reason", arguments->reason, "Why the maintenance starts. resolve shows the reason")
        ->type_name("TEXT");
    choose(command, chosen, arguments, set_maintenance);
  }
  {
    auto arguments = std::make_shared<ServicesArguments>();
    CLI::App* command = app.add_subcommand("services", "List the services that have instances");
    command->add_flag("--watch", arguments->watch, "Show a live table with instance counts by health");
    choose(command, chosen, arguments, services);
  }
  add_resolve_command(app, chosen);
}

}  // namespace holdfast::cli
