#include <memory>
#include <string>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

struct DeregisterArguments {
  std::string service;
  std::string id;
  std::string prefix;
  bool dry_run = false;
};

void show_deregistered(Context& context, const std::string& service, const std::string& id, bool dry_run) {
  const char* const outcome = dry_run ? " would be deregistered\n" : " deregistered\n";
  context.output.show([&] { return printable(service + "/" + id) + outcome; },
                      [&] {
                        return Json{{"service", service}, {"id", id}};
                      });
}

/// An instance with a lease has a running owner, or expires by itself.
int deregister_by_prefix(Context& context, const DeregisterArguments& arguments) {
  client::Client client = context.connect();
  const auto services = client.services();
  if (!services) return fail(services.error());
  for (const client::ServiceInfo& service : *services) {
    if (!service.name.starts_with(arguments.prefix)) continue;
    const auto instances = client.resolve(service.name, {.with_removed = true});
    if (!instances) return fail(instances.error());
    for (const client::Instance& instance : *instances) {
      if (instance.lease || instance.workers > 0) continue;
      const auto done =
          arguments.dry_run ? client::Result<void>() : client.deregister(service.name, instance.id);
      if (!done && done.error().code != client::Errc::kInstanceNotFound) return fail(done.error());
      show_deregistered(context, service.name, instance.id, arguments.dry_run);
    }
  }
  return kDone;
}

int deregister(Context& context, const DeregisterArguments& arguments) {
  if (!arguments.prefix.empty()) return deregister_by_prefix(context, arguments);
  if (arguments.service.empty() || arguments.id.empty())
    return wrong_usage("SERVICE and ID, or --prefix, are required; see holdfast deregister --help");
  const auto done = context.connect().deregister(arguments.service, arguments.id);
  if (!done) return fail(done.error());
  show_deregistered(context, arguments.service, arguments.id, false);
  return kDone;
}

}  // namespace

void add_deregister_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<DeregisterArguments>();
  CLI::App* const command = app.add_subcommand(
      "deregister", "Permanently remove an instance, no matter which client registered it");
  CLI::Option* const service = command->add_option("SERVICE", arguments->service);
  command->add_option("ID", arguments->id);
  CLI::Option* const prefix = add_filter(*command, "--prefix", arguments->prefix,
                                         "Remove all instances without a lease, including those of Consul's "
                                         "API, from the services that start with this")
                                  ->excludes(service);
  command->add_flag("--dry-run", arguments->dry_run, "With --prefix, only list the instances")->needs(prefix);
  choose(command, chosen, arguments, deregister);
}

}  // namespace holdfast::cli
