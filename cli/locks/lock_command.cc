#include <memory>
#include <set>
#include <string>

#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/locks/holding.h"

namespace holdfast::cli {

namespace {

int run_lock(Context& context, const LockArguments& arguments) {
  if (!context.command.empty()) return take_and_hold(context, arguments);
  if (arguments.at_least) return wrong_usage("--at-least needs a COMMAND after --");
  if (!arguments.has_options &&
      std::set<std::string>{"list", "ls", "show", "status", "help"}.contains(arguments.name)) {
    const std::string meant = " a lock called \"" + arguments.name +
                              "\": did you mean holdfast locks? If not, add an option such as --ttl 10s";
    if (is_interactive()) return wrong_usage("this would take" + meant);
    complain("this takes" + meant);
  }
  return take_and_hold(context, arguments);
}

void add_mode_options(CLI::App& command, LockArguments& arguments) {
  CLI::Option* shared =
      command.add_flag("--shared", arguments.shared, "Beside others who share it, in the queue's order");
  const auto read_permits = [&arguments](const std::string& text) {
    arguments.permits = static_cast<std::uint32_t>(parse_number("--permits", text, UINT32_MAX));
    if (arguments.permits == 0) refuse_word("--permits", text, "a number above 0");
  };
  command
      .add_option_function<std::string>("--permits", read_permits,
                                        "So many may hold it; all name the same number")
      ->type_name("NUMBER")
      ->excludes(shared);
  add_list(command, "--also", arguments.also, "Take this lock too: all at once, and none before")
      ->type_name("NAME");
  // A command that was to make the text may have failed. Without it the job would run every time.
  const auto read_once = [&arguments](const std::string& text) {
    if (text.empty()) refuse_word("--once", text, "a name for the run, such as today's date");
    arguments.once = text;
  };
  command
      .add_option_function<std::string>(
          "--once", read_once,
          "Names a run: only the first who asks within 30 days gets the lock, the others are busy")
      ->type_name("TEXT");
}

}  // namespace

void add_lock_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<LockArguments>();
  CLI::App* command =
      app.add_subcommand("lock", "Hold a lock until a signal or the end of input, or while COMMAND runs");
  command->footer(
      "Without COMMAND the lock is held until a signal such as SIGTERM, or the end of standard input. With "
      "/dev/null or nothing as its input, as in the background of a script, only a signal ends it.\n\n"
      "A wait goes on while no member serves. If --timeout is given, an outage that is longer ends it.\n\n"
      "COMMAND has HOLDFAST_LOCK and HOLDFAST_TOKEN in its environment. Signals are passed on to it. "
      "If the lock is lost, or this process is killed, everything that COMMAND has started is ended before "
      "another can hold the lock.");
  command->add_option("NAME", arguments->name)->required();
  add_holding_options(*command, *arguments);
  add_duration(*command, "--at-least", arguments->at_least, Zero::kRefused,
               "It stays locked for this long from the grant, however short COMMAND is");
  add_mode_options(*command, *arguments);
  for (CLI::Option* option : command->get_options([](CLI::Option* one) { return one->nonpositional(); })) {
    option->each([arguments](const std::string&) { arguments->has_options = true; });
  }
  choose(command, chosen, arguments, run_lock);
}

}  // namespace holdfast::cli
