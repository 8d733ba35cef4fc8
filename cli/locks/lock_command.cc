#include <memory>
#include <set>
#include <string>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/locks/holding.h"

namespace holdfast::cli {

namespace {

int run_lock(Context& context, const LockArguments& arguments) {
  if (arguments.at_most > milliseconds(0) && arguments.at_most < arguments.at_least)
    return wrong_usage("--at-most cannot be shorter than --at-least");
  if (!context.command.empty()) return take_and_hold(context, arguments);
  if (arguments.at_least > milliseconds(0)) return wrong_usage("--at-least needs a COMMAND after --");
  if (!arguments.has_options &&
      std::set<std::string>{"list", "ls", "show", "status", "help"}.contains(arguments.name)) {
    const std::string meant = " a lock named \"" + arguments.name +
                              "\": did you mean holdfast locks? If not, add an option such as --ttl 10s";
    if (is_interactive()) return wrong_usage("this would acquire" + meant);
    complain("this acquires" + meant);
  }
  return take_and_hold(context, arguments);
}

void add_mode_options(CLI::App& command, LockArguments& arguments) {
  CLI::Option* shared = command.add_flag(
      "--shared", arguments.shared,
      "Acquire a shared (read) lock. Shared and exclusive requests are granted in queue order");
  const auto read_permits = [&arguments](const std::string& text) {
    arguments.permits = static_cast<std::uint32_t>(parse_number("--permits", text, UINT32_MAX));
    if (arguments.permits == 0) refuse_word("--permits", text, "a number greater than 0");
  };
  command
      .add_option_function<std::string>("--permits", read_permits,
                                        "Use the lock as a semaphore with this many holders. If clients "
                                        "differ, the smallest number applies")
      ->type_name("NUMBER")
      ->excludes(shared);
  add_list(command, "--also", arguments.also,
           "Also acquire this lock. All locks are acquired atomically, and none is held while waiting")
      ->type_name("NAME");
  // A command that was to make the text may have failed. Without it the job would run every time.
  const auto read_once = [&arguments](const std::string& text) {
    if (text.empty()) refuse_word("--once", text, "a name for the run, such as today's date");
    arguments.once = text;
  };
  CLI::Option* once =
      command
          .add_option_function<std::string>(
              "--once", read_once,
              "Run at most once under this run name. For 30 days, later attempts exit with the busy status")
          ->type_name("TEXT");
  add_duration(command, "--keep", arguments.keep, Zero::kRefused,
               "Remember the run of --once for this long, from 1s to 30d (default: 30d)")
      ->needs(once);
}

}  // namespace

void add_lock_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<LockArguments>();
  CLI::App* command = app.add_subcommand(
      "lock", "Acquire a distributed lock, and hold it while COMMAND runs or until interrupted");
  command->footer(
      "Without COMMAND, the lock is held until this process receives a signal such as SIGTERM, or until "
      "standard input is closed. If standard input is /dev/null or absent, as in a script's background job, "
      "only a signal releases the lock.\n\n"
      "The wait for the lock continues through cluster outages. If --timeout is set, an outage longer than "
      "the timeout ends the wait.\n\n"
      "COMMAND's environment contains HOLDFAST_LOCK and the fencing token in HOLDFAST_TOKEN. Signals are "
      "forwarded to COMMAND. If the lock is lost or this process is killed, COMMAND and every process that "
      "it started are terminated before another client can acquire the lock.");
  command->add_option("NAME", arguments->name)->required();
  add_holding_options(*command, *arguments);
  add_duration(
      *command, "--at-least", arguments->at_least, Zero::kRefused,
      "Keep the lock taken for this long after the grant, even if COMMAND exits or is killed earlier");
  add_duration(*command, "--at-most", arguments->at_most, Zero::kRefused,
               "Give up the lock this long after the grant, and terminate COMMAND (see --lost-status)");
  add_mode_options(*command, *arguments);
  for (CLI::Option* option : command->get_options([](CLI::Option* one) { return one->nonpositional(); })) {
    option->each([arguments](const std::string&) { arguments->has_options = true; });
  }
  choose(command, chosen, arguments, run_lock);
}

}  // namespace holdfast::cli
