#include <algorithm>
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
#include "cli/check_commands.h"
#include "cli/command.h"
#include "cli/guard/child_process.h"
#include "cli/own_address.h"
#include "cli/quoted_text.h"

/// register: keeps an instance registered until a signal, or as long as COMMAND runs; or registers one
/// without a lease. It never reads standard input.
namespace holdfast::cli {

namespace {

struct RegisterArguments {
  std::string service;
  client::Instance instance;
  Endpoint address;
  bool no_wait = false;
  milliseconds drain{0};
  std::optional<milliseconds> ttl = {};
  bool no_lease = false;
  std::string check_command = {};
  milliseconds check_ttl{0};
  bool signal_command_only = false;

  milliseconds lease_ttl() const { return ttl.value_or(client::RegisterOptions().ttl); }
};

std::string shown_name(const RegisterArguments& arguments) {
  return arguments.service + "/" + arguments.instance.id;
}

void show_registered(Output& output, const RegisterArguments& arguments, client::LeaseId lease) {
  output.show(
      [&] {
        return printable(shown_name(arguments)) + " registered " +
               (arguments.no_lease ? "without a lease" : "under lease " + lease_text(lease)) + "\n";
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
      return "; restart this command to register it again";
    case client::Errc::kNotHolder:
      return "; it will be registered again when the other process exits";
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

client::Instance described_instance(const Context& context, const RegisterArguments& arguments) {
  client::Instance instance = arguments.instance;
  instance.address =
      arguments.address.host == "auto" ? own_address(context.options.endpoints) : arguments.address.host;
  instance.port = arguments.address.port;
  if (instance.check.kind == client::HealthCheck::Kind::kTtl) instance.check.interval = arguments.check_ttl;
  return instance;
}

client::Result<client::Registration> begin_registration(Context& context, client::Client& client,
                                                        const RegisterArguments& arguments) {
  client::RegisterOptions options;
  options.ttl = arguments.lease_ttl();
  options.check_command = arguments.check_command;
  options.on_lost = [](const client::Error& error) {
    complain(error.message + std::string(outlook(error.code)));
  };
  options.on_event = reporter(context, arguments);
  if (!context.command.empty()) {
    options.outlast_outages = true;
    if (!arguments.no_wait) options.warm_up = kWarmUp;
  }
  return client.register_instance(arguments.service, described_instance(context, arguments),
                                  std::move(options));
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
      registration.set_end_reason({client::EndReason::Kind::kFinished, "stopped on request"});
      if (status_of(registration.deregister(kDeregisterLimit)) != kDone) {
        complain(shown_name(arguments) + " stays registered until its lease expires, within " +
                 duration_text(arguments.lease_ttl()));
      }
      held_back = signal;
      drained = BootClock::now() + arguments.drain;
    }
    if (status) {
      registration.set_end_reason(command.end_reason());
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
  launch.signal_command_only = arguments.signal_command_only;
  launch.exports.insert(launch.exports.end(), {{"HOLDFAST_SERVICE", arguments.service},
                                               {"HOLDFAST_INSTANCE", arguments.instance.id},
                                               {"HOLDFAST_LEASE", lease_text(lease)}});
  // What came while it registered was not meant for COMMAND.
  while (const auto signal = signals.take()) {
    if (tells_to_end(signal->number)) return 128 + signal->number;
  }
  auto command = ChildProcess::start(std::move(launch), ChildProcess::Rest::kGroup);
  if (!command) registration->mark_failed("the command could not be started");
  return command ? serve(arguments, signals, *command, *registration) : command.error();
}

int register_without_lease(Context& context, const RegisterArguments& arguments) {
  const auto done =
      context.connect().register_without_lease(arguments.service, described_instance(context, arguments));
  if (!done) return fail(done.error());
  show_registered(context.output, arguments, {});
  return kDone;
}

/// Returns: why the options do not go together; empty: they do.
std::string contradiction(const Context& context, const RegisterArguments& arguments) {
  using Kind = client::HealthCheck::Kind;
  const client::HealthCheck& check = arguments.instance.check;
  if (arguments.no_lease && !context.command.empty()) {
    return "--no-lease registers the instance and exits, so it cannot run a COMMAND; remove one of them";
  }
  if (arguments.no_lease && arguments.ttl) {
    return "--ttl sets the lease TTL, so it cannot be used with --no-lease; remove it, or use --check "
           "ttl=DURATION";
  }
  if (arguments.no_lease && !arguments.check_command.empty()) {
    return "--no-lease: the registry does not store check commands; use --check exec, and run holdfast "
           "check " +
           arguments.service + " --exec COMMAND";
  }
  if (!arguments.no_lease && check.kind == Kind::kExec && arguments.check_command.empty()) {
    return "--check exec needs a command: use --check exec=COMMAND";
  }
  if (check.kind == Kind::kTtl &&
      check != client::HealthCheck{.kind = Kind::kTtl, .remove_after = check.remove_after}) {
    return "--check ttl=DURATION does not run a probe; remove the --check-... options";
  }
  if (!check.port.empty() && !arguments.instance.ports.contains(check.port)) {
    return "--check-port " + check.port + " is not a named port; add --port " + check.port + "=NUMBER";
  }
  if (arguments.drain > milliseconds(0) && context.command.empty()) return "--drain needs a COMMAND after --";
  if (arguments.signal_command_only && context.command.empty())
    return "--signal-command-only needs a COMMAND after --";
  return "";
}

int run_register(Context& context, const RegisterArguments& arguments) {
  if (arguments.address.is_wildcard()) {
    return wrong_usage("--address: clients cannot connect to the wildcard address " +
                       arguments.address.to_string() +
                       "; use an address of this machine, or auto:" + std::to_string(arguments.address.port));
  }
  if (const std::string why = contradiction(context, arguments); !why.empty()) return wrong_usage(why);
  if (arguments.no_lease) return register_without_lease(context, arguments);
  if (!context.command.empty()) {
    Signals signals(Signals::Heeded::kAll);
    return signals.end_like_command(register_with_command(context, arguments, signals));
  }
  Signals signals(Signals::Heeded::kEnd);
  client::Client client = context.connect();
  auto registration = begin_registration(context, client, arguments);
  if (!registration) return fail(registration.error());
  show_registered(context.output, arguments, registration->lease());
  while (context.output.is_complete() && !signals.take())
    wait_readable(std::array{signals.descriptor()}, kLongestWait);
  return status_of(registration->deregister());
}

void read_check(const std::string& text, RegisterArguments& arguments) {
  using Kind = client::HealthCheck::Kind;
  client::HealthCheck& check = arguments.instance.check;
  const std::string value = text.substr(text.find('=') + 1);
  if (text == "tcp") {
    check.kind = Kind::kTcp;
  } else if (text.starts_with("http=")) {
    const auto is_visible = [](char each) { return each > ' ' && each < 0x7f; };
    if (!value.starts_with('/') || !std::all_of(value.begin(), value.end(), is_visible)) {
      refuse_word("--check", value, "a path such as /health, in ASCII without spaces");
    }
    check.kind = Kind::kHttp;
    check.path = value;
  } else if (text == "exec" || text.starts_with("exec=")) {
    check.kind = Kind::kExec;
    if (text != "exec") arguments.check_command = trimmed(value).empty() ? "" : value;
  } else if (text.starts_with("ttl=")) {
    check.kind = Kind::kTtl;
    arguments.check_ttl = parse_duration_or_seconds(value).value_or(milliseconds(0));
    if (arguments.check_ttl == milliseconds(0)) refuse_word("--check", value, "a duration such as 30s");
  } else {
    refuse_word("--check", text, "one of tcp, http=PATH, exec=COMMAND, ttl=DURATION");
  }
}

std::uint64_t read_positive(const std::string& name, const std::string& text, std::uint64_t most) {
  const std::uint64_t number = parse_number(name, text);
  if (number == 0 || number > most) refuse_word(name, text, "a number from 1 to " + std::to_string(most));
  return number;
}

/// Returns: --check.
CLI::Option* add_check_options(CLI::App& command, RegisterArguments& arguments) {
  client::HealthCheck& check = arguments.instance.check;
  CLI::Option* const kind =
      command
          .add_option_function<std::string>(
              "--check", [&arguments](const std::string& text) { read_check(text, arguments); },
              "Health check: tcp, http=PATH, exec=COMMAND, or ttl=DURATION for an instance that reports its "
              "own health with holdfast mark")
          ->type_name("KIND");
  const auto add_count = [&command](const std::string& name, std::uint32_t& count, const char* description) {
    const auto read = [name, &count](const std::string& text) {
      count = static_cast<std::uint32_t>(read_positive(name, text, 100));
    };
    return command.add_option_function<std::string>(name, read, description)->type_name("NUMBER");
  };
  for (CLI::Option* const option :
       {add_duration(command, "--check-interval", check.interval, Zero::kRefused,
                     "Interval between checks (default: 5s)"),
        add_duration(command, "--check-timeout", check.timeout, Zero::kRefused,
                     "Timeout for each check (default: 2s)"),
        add_count("--check-failures", check.failures,
                  "Consecutive failures before the instance becomes critical (default: 3)"),
        add_count("--check-successes", check.successes,
                  "Consecutive successes before the instance is passing (default: 2)"),
        command
            .add_option("--check-port", check.port, "Check this named port instead of the port in --address")
            ->type_name("NAME"),
        add_duration(command, "--remove-after", check.remove_after, Zero::kRefused,
                     "Hide the instance once it has been critical for this long, until it recovers (default: "
                     "never)")}) {
    option->needs(kind);
  }
  return kind;
}

void add_detail_options(CLI::App& command, client::Instance& instance) {
  const auto read_ports = [&instance](const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      const std::size_t equals = text.find('=');
      if (equals == std::string::npos || equals == 0) {
        refuse_word("--port", text, "NAME=NUMBER; set the instance's main port with --address");
      }
      instance.ports[text.substr(0, equals)] =
          static_cast<std::uint16_t>(read_positive("--port", text.substr(equals + 1), 65535));
    }
  };
  command
      .add_option_function<std::vector<std::string>>(
          "--port", read_ports, "Additional named port, such as metrics=9100 (repeatable)")
      ->allow_extra_args(false)
      ->type_name("NAME=NUMBER");
  command.add_option("--zone", instance.zone, "Zone of the instance, such as eu-west-1a")->type_name("TEXT");
  command.add_option("--version", instance.version, "Software version of the instance")->type_name("TEXT");
  command.add_flag("--strict-health", instance.strict_health,
                   "Never send traffic to the instance while it is critical, even if no other instance is "
                   "available. Use it with a check that only a primary passes");
  command.add_flag("--maintenance", instance.maintenance,
                   "Register the instance in maintenance mode (out of rotation)");
}

}  // namespace

void add_register_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<RegisterArguments>();
  CLI::App* command =
      app.add_subcommand("register", "Register a service instance while this process or COMMAND runs");
  command->footer(
      "With --check, the instance is critical until the check passes. With COMMAND but no check, it is "
      "critical until its address accepts connections, for at most 30 s. Signals are forwarded to COMMAND. "
      "The instance is deregistered before SIGTERM, SIGINT or SIGQUIT is forwarded.\n\n"
      "COMMAND starts and keeps running even if the cluster is unreachable. The instance is registered once "
      "the cluster is reachable, under a different lease than HOLDFAST_LEASE. If another client deregisters "
      "the instance, COMMAND keeps running and the instance is not registered again. If this process is "
      "killed, COMMAND keeps running and the instance is removed when its lease expires.");
  command->add_option("SERVICE", arguments->service)->required();
  command->add_option("--id", arguments->instance.id, "Instance ID, unique within the service")->required();
  add_host_port(*command, "--address", arguments->address,
                "Address that clients connect to; auto:PORT uses this machine's address")
      ->required();
  add_list(*command, "--tag", arguments->instance.tags, "Tag for the instance (repeatable)");
  add_pairs(*command, "--meta", arguments->instance.metadata, "Metadata for the instance (repeatable)");
  const auto read_weight = [arguments](const std::string& text) {
    arguments->instance.weight =
        static_cast<std::uint32_t>(parse_number("--weight", text, std::numeric_limits<std::uint32_t>::max()));
  };
  command
      ->add_option_function<std::string>("--weight", read_weight,
                                         "Load-balancing weight, for clients that support it (default: 1)")
      ->type_name("NUMBER");
  add_detail_options(*command, arguments->instance);
  CLI::Option* const check = add_check_options(*command, *arguments);
  add_health_choice(*command, "--health", arguments->instance.health,
                    "Initial health; resolve --healthy lists only passing instances (default: passing)")
      ->excludes(check);
  command->add_flag("--no-wait", arguments->no_wait, "Do not wait for COMMAND to accept connections")
      ->excludes(check);
  command->add_flag("--no-lease", arguments->no_lease,
                    "Register the instance and exit. It stays registered until it is deregistered. Use "
                    "holdfast check to run its health check");
  add_duration(*command, "--drain", arguments->drain, Zero::kAllowed,
               "Time to wait between deregistering the instance and forwarding the signal to COMMAND. A "
               "second signal ends the wait (default: 0)");
  command->add_flag("--signal-command-only", arguments->signal_command_only,
                    "Forward signals to COMMAND's main process only, not to its process group");
  add_duration(*command, "--ttl", arguments->ttl, Zero::kRefused,
               "Lease TTL: how long the instance stays registered if this process dies (default: 10s)");
  choose(command, chosen, arguments, run_register);
}

}  // namespace holdfast::cli
