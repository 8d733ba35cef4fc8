#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/child_process.h"
#include "cli/own_address.h"
#include "cli/quoted_text.h"

/// register: keeps an instance registered until a signal, or as long as COMMAND runs. It never reads standard
/// input.
namespace holdfast::cli {

namespace {

struct RegisterArguments {
  std::string service;
  client::Instance instance;
  Endpoint address;
  bool no_wait = false;
  milliseconds drain{0};
  milliseconds ttl = std::chrono::seconds(10);
};

std::string shown_name(const RegisterArguments& arguments) {
  return arguments.service + "/" + arguments.instance.id;
}

void show_registered(Output& output, const RegisterArguments& arguments, client::LeaseId lease) {
  output.show(
      [&] {
        return printable(shown_name(arguments)) + " registered under lease " + lease_text(lease) + "\n";
      },
      [&] {
        return Json{
            {"service", arguments.service}, {"id", arguments.instance.id}, {"lease", lease_text(lease)}};
      });
}

/// How long a service that is told to end waits until it is off the list.
constexpr milliseconds kDeregisterLimit{1000};
constexpr std::chrono::seconds kWarmUp{30};

/// Returns: the exit status; what somebody else has removed already is no failure.
int status_of(const client::Result<void>& deregistered) {
  if (deregistered) return kDone;
  switch (deregistered.error().code) {
    case client::Errc::kServiceNotFound:
    case client::Errc::kInstanceNotFound:
    case client::Errc::kNotHolder:
    case client::Errc::kLeaseNotFound:
      return kDone;
    default:
      return fail(deregistered.error());
  }
}

/// How it goes on after `code` ended a registration.
std::string_view outlook(client::Errc code) {
  switch (code) {
    case client::Errc::kInstanceNotFound:
    case client::Errc::kInvalidArgument:
    case client::Errc::kPermissionDenied:
      return "; start it again to register it";
    case client::Errc::kNotHolder:
      return "; registering again when that one has gone";
    default:
      return "; registering again";
  }
}

/// On the client's thread.
std::function<void(const client::RegistrationEvent&)> reporter(const Context& context,
                                                               const RegisterArguments& arguments) {
  using Type = client::RegistrationEvent::Type;
  struct Told {
    bool listed = false;
    bool outage = false;
  };
  const auto told = std::make_shared<Told>();  // owners: the copies of the function
  return [told, format = context.output.format(), &arguments](const client::RegistrationEvent& event) {
    told->outage = told->outage || event.type == Type::kOutage;
    if (event.type != Type::kListed) return complain(event.message);
    if (std::exchange(told->listed, true)) return complain(event.message + " again");
    if (!told->outage) return;
    Output output(format);
    format == Format::kJson ? show_registered(output, arguments, event.lease) : complain(event.message);
  };
}

client::Result<client::Registration> begin_registration(Context& context, client::Client& client,
                                                        const RegisterArguments& arguments) {
  client::Instance instance = arguments.instance;
  instance.address =
      arguments.address.host == "auto" ? own_address(context.options.endpoints) : arguments.address.host;
  instance.port = arguments.address.port;
  client::RegisterOptions options;
  options.ttl = arguments.ttl;
  options.on_lost = [](const client::Error& error) {
    complain(error.message + std::string(outlook(error.code)));
  };
  options.on_event = reporter(context, arguments);
  if (!context.command.empty()) {
    options.outlast_outages = true;
    if (!arguments.no_wait) options.warm_up = kWarmUp;
  }
  return client.register_instance(arguments.service, std::move(instance), std::move(options));
}

/// As long as COMMAND runs, with or without a registry. It is off the list before it is told to end: callers
/// must not be sent to a service that is closing. Returns: its exit status.
int serve(const RegisterArguments& arguments, Signals& signals, ChildProcess& command,
          client::Registration& registration) {
  bool is_registered = true;
  std::optional<Signal> held_back;  // while callers drain
  BootClock::time_point drained;
  while (true) {
    signals.take_child();
    const std::optional<int> status = command.collect();
    while (const auto signal = signals.take()) {
      // Many a service reads its configuration again at a SIGHUP. What Ctrl-C means is up to COMMAND.
      const bool ends = tells_to_end(signal->number) && signal->number != SIGHUP && !signal->is_from_terminal;
      if (!ends || !std::exchange(is_registered, false)) {
        if (ends) held_back.reset();
        command.pass_on(*signal);
        continue;
      }
      if (status_of(registration.deregister(kDeregisterLimit)) != kDone) {
        complain(shown_name(arguments) + " is listed until its lease has ended, within " +
                 duration_text(arguments.ttl));
      }
      held_back = signal;
      drained = BootClock::now() + arguments.drain;
    }
    if (status) {
      if (is_registered) status_of(registration.deregister());
      return *status;
    }
    if (held_back && BootClock::now() >= drained) command.pass_on(*std::exchange(held_back, std::nullopt));
    wait_readable(std::array{signals.descriptor(), signals.child_descriptor()},
                  held_back ? drained - BootClock::now() : kLongestWait);
  }
}

int register_with_command(Context& context, const RegisterArguments& arguments, Signals& signals) {
  client::Client client = context.connect();
  auto registration = begin_registration(context, client, arguments);
  if (!registration) return fail(registration.error());
  const client::LeaseId lease = registration->lease();
  Output output(context.output.format());  // if it is closed, the exit status is COMMAND's all the same
  if (lease && output.format() == Format::kJson) show_registered(output, arguments, lease);
  Launch launch{context.command, context.exports(), signals.original_mask()};
  launch.exports.insert(launch.exports.end(), {{"HOLDFAST_SERVICE", arguments.service},
                                               {"HOLDFAST_INSTANCE", arguments.instance.id},
                                               {"HOLDFAST_LEASE", lease_text(lease)}});
  // What came while it registered was not meant for COMMAND.
  while (const auto signal = signals.take()) {
    if (tells_to_end(signal->number)) return 128 + signal->number;
  }
  auto command = ChildProcess::start(std::move(launch), ChildProcess::Rest::kGroup);
  return command ? serve(arguments, signals, *command, *registration) : command.error();
}

int run_register(Context& context, const RegisterArguments& arguments) {
  if (arguments.address.is_wildcard()) {
    return wrong_usage(
        "--address: nobody can call " + arguments.address.to_string() +
        "; write an address of this machine, or auto:" + std::to_string(arguments.address.port));
  }
  if (!context.command.empty()) {
    Signals signals(Signals::Heeded::kAll);
    return signals.end_like_command(register_with_command(context, arguments, signals));
  }
  if (arguments.drain > milliseconds(0)) return wrong_usage("--drain needs a COMMAND after --");
  Signals signals(Signals::Heeded::kEnd);
  client::Client client = context.connect();
  auto registration = begin_registration(context, client, arguments);
  if (!registration) return fail(registration.error());
  show_registered(context.output, arguments, registration->lease());
  while (context.output.is_complete() && !signals.take())
    wait_readable(std::array{signals.descriptor()}, kLongestWait);
  return status_of(registration->deregister());
}

}  // namespace

void add_register_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<RegisterArguments>();
  CLI::App* command = app.add_subcommand(
      "register", "Register an instance of a service for as long as this, or COMMAND, runs");
  command->footer(
      "With COMMAND the instance is critical until its address accepts connections, for 30 s at most. "
      "Signals are passed on; before SIGTERM, SIGINT and SIGQUIT the instance is deregistered.\n\n"
      "COMMAND starts and runs on when the cluster cannot be reached, and is listed when it can, under "
      "another lease than HOLDFAST_LEASE. It also runs on when somebody deregisters it, and is not "
      "registered again then, and when this process is killed; its registration then ends with its lease.");
  command->add_option("SERVICE", arguments->service)->required();
  command->add_option("--id", arguments->instance.id, "The instance's name within its service")->required();
  add_host_port(*command, "--address", arguments->address,
                "Where it is reached; auto:PORT is this machine's own address")
      ->required();
  add_list(*command, "--tag", arguments->instance.tags, "May be given several times");
  add_pairs(*command, "--meta", arguments->instance.metadata, "May be given several times");
  const auto read_weight = [arguments](const std::string& text) {
    arguments->instance.weight =
        static_cast<std::uint32_t>(parse_number("--weight", text, std::numeric_limits<std::uint32_t>::max()));
  };
  command
      ->add_option_function<std::string>("--weight", read_weight,
                                         "Its share of the calls, for clients that heed it (1)")
      ->type_name("NUMBER");
  add_choice(*command, "--health", arguments->instance.health,
             {{"passing", client::Health::kPassing},
              {"warning", client::Health::kWarning},
              {"critical", client::Health::kCritical}},
             "resolve --healthy lists those that pass (passing)");
  command->add_flag("--no-wait", arguments->no_wait, "Do not wait for COMMAND to accept connections");
  add_duration(*command, "--drain", arguments->drain, Zero::kAllowed,
               "Wait this long between the deregistration and the signal to COMMAND; a second signal ends "
               "the wait (0)");
  add_duration(*command, "--ttl", arguments->ttl, Zero::kRefused,
               "How long it stays after this process died (10s)");
  choose(command, chosen, arguments, run_register);
}

}  // namespace holdfast::cli
