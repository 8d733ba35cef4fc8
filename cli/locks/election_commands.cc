#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/guard/boot_clock.h"
#include "cli/locks/election_tokens.h"
#include "cli/locks/holding.h"
#include "cli/quoted_text.h"

/// elect, observe, proclaim, resign.
namespace holdfast::cli {

namespace {

struct ElectionArguments {
  std::string name;
  std::string value;
  std::string successor;
  std::uint64_t token = 0;
  bool once = false;
  milliseconds wait = std::chrono::minutes(1);
};

/// As text the value alone, for scripts; an empty line if nobody leads.
void show_leader(Output& output, const std::string& election, const client::Leader& leader) {
  output.show([&] { return printable(leader.value) + "\n"; },
              [&] {
                const Json who = {{"value", leader.value}, {"owner", leader.owner}, {"token", leader.token}};
                return Json{{"election", election}, {"leader", leader ? who : Json()}};
              });
}

int nobody_leads(const std::string& election) {
  complain("there is no leader in election " + election);
  return kRefused;
}

int run_observe(Context& context, const ElectionArguments& arguments) {
  client::Client client = arguments.once ? context.connect() : context.connect_for_watch();
  if (arguments.once) {
    const auto leader = client.leader(arguments.name);
    if (!leader) return fail(leader.error());
    if (!*leader) return nobody_leads(arguments.name);
    show_leader(context.output, arguments.name, *leader);
    return kDone;
  }
  auto watch = client.observe(arguments.name);
  if (!watch) return fail(watch.error());
  while (context.output.has_reader()) {
    const auto next = watch->next(kReaderCheck);
    if (!next) return fail(next.error());
    if (const std::optional<client::Leader>& leader = *next)
      show_leader(context.output, arguments.name, *leader);
  }
  return kDone;
}

int run_proclaim(Context& context, const ElectionArguments& arguments) {
  const std::uint64_t token = arguments.token != 0 ? arguments.token : inherited_token(arguments.name);
  if (token == 0)
    return wrong_usage(
        "proclaim requires the leader's token: run it from the COMMAND of holdfast elect, or pass --token");
  const auto done = context.connect().proclaim(arguments.name, token, arguments.value);
  if (!done) return fail(done.error());
  context.output.show(
      [] { return std::string(); },
      [&] {
        return Json{{"election", arguments.name}, {"value", arguments.value}, {"token", token}};
      });
  return kDone;
}

int run_resign(Context& context, const ElectionArguments& arguments) {
  client::Client client = context.connect();
  auto watch = client.observe(arguments.name);
  if (!watch) return fail(watch.error());
  const auto asked = watch->next();
  if (!asked) return fail(asked.error());
  if (!*asked) return nobody_leads(arguments.name);
  if (const auto done = client.ask_to_resign(arguments.name, asked->token, arguments.successor); !done)
    return fail(done.error());
  const BootClock::time_point end = BootClock::now() + arguments.wait;
  while (true) {
    const auto next = watch->next(end - BootClock::now());
    if (!next) return fail(next.error());
    const std::optional<client::Leader>& leader = *next;
    if (!leader) break;
    if (leader->token == asked->token) continue;
    show_leader(context.output, arguments.name, *leader);
    return kDone;
  }
  complain("'" + asked->owner + "' was asked to resign but is still the leader of " + arguments.name +
           " after " + duration_text(arguments.wait) + "; use holdfast unlock to force it out");
  return kUnavailable;
}

void add_elect(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<LockArguments>();
  CLI::App* command =
      app.add_subcommand("elect", "Campaign in a leader election, and run COMMAND while elected");
  command->footer(
      "Candidates become leader in the order in which they joined, and keep waiting through cluster outages. "
      "An election is a lock, and COMMAND runs as it does under holdfast lock. When COMMAND exits, any "
      "processes that it left running are terminated before the next candidate is elected. When the leader "
      "is asked to resign, COMMAND receives SIGTERM.");
  command->add_option("NAME", arguments->name)->required();
  command
      ->add_option_function<std::string>(
          "VALUE", [arguments](const std::string& value) { arguments->value = value; },
          "Value that observers see while this candidate is the leader, such as its address")
      ->required();
  add_holding_options(*command, *arguments);
  choose(command, chosen, arguments, take_and_hold);
}

}  // namespace

void add_election_commands(CLI::App& app, Chosen& chosen) {
  add_elect(app, chosen);
  auto arguments = std::make_shared<ElectionArguments>();
  const auto add = [&](const char* name, const char* description,
                       int (*run)(Context&, const ElectionArguments&)) {
    CLI::App* command = app.add_subcommand(name, description);
    command->add_option("NAME", arguments->name)->required();
    choose(command, chosen, arguments, run);
    return command;
  };
  add("observe", "Print the value of an election's leader, and again whenever it changes", run_observe)
      ->footer("An empty line means that the election has no leader.")
      ->add_flag("--once", arguments->once,
                 "Print the value once and exit; exit status 1 if there is no leader");
  CLI::App* proclaim =
      add("proclaim", "Update the leader's value, usually from the COMMAND of holdfast elect", run_proclaim);
  proclaim->add_option("VALUE", arguments->value)->required();
  add_number(*proclaim, "--token", arguments->token,
             "The leader's fencing token (default: that of the enclosing holdfast elect, or HOLDFAST_TOKEN)");
  CLI::App* resign =
      add("resign", "Ask an election's leader to resign, and print the next leader's value", run_resign);
  resign
      ->add_option("--to", arguments->successor,
                   "Owner or value of the candidate to elect (default: the next in the queue)")
      ->type_name("CANDIDATE");
  add_duration(*resign, "--wait", arguments->wait, Zero::kAllowed,
               "Exit with status 3 if the leader has not resigned within this time. The request stays in "
               "effect (default: 1m)");
}

}  // namespace holdfast::cli
