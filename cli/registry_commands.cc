#include <memory>
#include <string>
#include <vector>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/moment.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// deregister, maintenance, services, resolve. register is a file of its own.
namespace holdfast::cli {

namespace {

std::string pairs(const std::map<std::string, std::string>& metadata) {
  std::vector<std::string> parts;
  for (const auto& [key, value] : metadata) parts.push_back(key + "=" + value);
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

struct DeregisterArguments {
  std::string service;
  std::string id;
};

int deregister(Context& context, const DeregisterArguments& arguments) {
  client::Client client = context.connect();
  const auto done = client.deregister(arguments.service, arguments.id);
  if (!done) return fail(done.error());
  context.output.show([&] { return printable(arguments.service + "/" + arguments.id) + " deregistered\n"; },
                      [&] {
                        return Json{{"service", arguments.service}, {"id", arguments.id}};
                      });
  return kDone;
}

struct MaintenanceArguments {
  std::string service;
  std::string id;
  bool is_on = false;
};

int set_maintenance(Context& context, const MaintenanceArguments& arguments) {
  client::Client client = context.connect();
  const bool maintenance = arguments.is_on;
  const auto done = client.set_maintenance(arguments.service, arguments.id, maintenance);
  if (!done) return fail(done.error());
  context.output.show(
      [&] {
        return printable(arguments.service + "/" + arguments.id) +
               (maintenance ? " in maintenance\n" : " in rotation\n");
      },
      [&] {
        return Json{{"service", arguments.service}, {"id", arguments.id}, {"maintenance", maintenance}};
      });
  return kDone;
}

int services(Context& context, const NoArguments&) {
  client::Client client = context.connect();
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
};

Json to_json(const client::Instance& instance) {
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
  return json;
}

std::string to_text(const std::string& service, const std::vector<client::Instance>& instances) {
  if (instances.empty()) return printable(service) + " has no instance that matches\n";
  Table table({"INSTANCE", "ADDRESS", "HEALTH", "SINCE", "TAGS", "METADATA"});
  for (const client::Instance& instance : instances) {
    table.add({instance.id, Endpoint{instance.address, instance.port}.to_string(),
               std::string(name_of(instance.health)) + (instance.maintenance ? ", in maintenance" : ""),
               instance.since == Moment() ? "-" : moment_text(instance.since),
               or_dash(joined(instance.tags, ",")), or_dash(pairs(instance.metadata))});
  }
  return table.text();
}

void show(Context& context, const std::string& service, const std::vector<client::Instance>& instances) {
  context.output.show(
      [&] { return to_text(service, instances); },
      [&] {
        return Json{
            {"service", service},
            {"instances", list_json(instances, [](const client::Instance& one) { return to_json(one); })}};
      });
}

int watch_service(Context& context, client::Client& client, const ResolveArguments& arguments) {
  auto watch = client.watch_service(arguments.service, arguments.options);
  if (!watch) return fail(watch.error());
  while (context.output.has_reader()) {
    const auto instances = watch->next(kReaderCheck);
    if (!instances) return fail(instances.error());
    if (*instances) show(context, arguments.service, **instances);
  }
  return kDone;
}

int resolve(Context& context, const ResolveArguments& arguments) {
  client::Client client = context.connect();
  if (arguments.watch) return watch_service(context, client, arguments);
  const auto found = client.resolve(arguments.service, arguments.options);
  // A service is its instances: one that was never registered has none.
  const bool none = !found && found.error().code == client::Errc::kServiceNotFound;
  if (!found && !none) return fail(found.error());
  show(context, arguments.service, none ? std::vector<client::Instance>() : *found);
  return kDone;
}

}  // namespace

void add_registry_commands(CLI::App& app, Chosen& chosen) {
  {
    auto arguments = std::make_shared<DeregisterArguments>();
    CLI::App* command =
        app.add_subcommand("deregister", "Remove an instance for good, whoever registered it");
    command->add_option("SERVICE", arguments->service)->required();
    command->add_option("ID", arguments->id)->required();
    choose(command, chosen, arguments, deregister);
  }
  {
    auto arguments = std::make_shared<MaintenanceArguments>();
    CLI::App* command = app.add_subcommand("maintenance", "Take an instance out of rotation, or put it back");
    command->footer(
        "It stays out when its process registers again, until 'off', or until it was away for a week.");
    command->add_option("SERVICE", arguments->service)->required();
    command->add_option("ID", arguments->id)->required();
    add_choice(*command, "STATE", arguments->is_on, {{"on", true}, {"off", false}}, "on or off")->required();
    choose(command, chosen, arguments, set_maintenance);
  }
  choose(app.add_subcommand("services", "List the services that have instances"), chosen,
         std::make_shared<NoArguments>(), services);
  {
    auto arguments = std::make_shared<ResolveArguments>();
    CLI::App* command = app.add_subcommand("resolve", "Show the instances of a service");
    command->add_option("SERVICE", arguments->service)->required();
    add_list(*command, "--tag", arguments->options.tags,
             "Only those with this tag; several: with all of them");
    command->add_flag("--healthy", arguments->options.healthy_only,
                      "Only those that are passing and not in maintenance");
    CLI::Option* watch =
        command->add_flag("--watch", arguments->watch, "Print them again whenever they change");
    command
        ->add_flag("--serializable", arguments->options.serializable,
                   "From any member's own state: works without a quorum, may lag")
        ->excludes(watch);
    choose(command, chosen, arguments, resolve);
  }
}

}  // namespace holdfast::cli
