#include <memory>
#include <string>
#include <vector>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/command.h"
#include "cli/quoted_text.h"
#include "cli/table.h"

/// runs, runs forget.
namespace holdfast::cli {

namespace {

struct RunsArguments {
  std::string prefix;
  milliseconds older_than{0};
  bool yes = false;
};

std::string run_table(const std::vector<client::RunInfo>& runs) {
  Table table({"LOCK", "RUN", "OWNER", "AGE", "LEFT"});
  for (const client::RunInfo& run : runs)
    table.add({run.lock, run.once, or_dash(run.owner), about(run.age), about(run.remaining)});
  return table.text();
}

Json run_json(const client::RunInfo& run) {
  return {{"lock", run.lock},
          {"once", run.once},
          {"owner", run.owner},
          {"age_ms", run.age.count()},
          {"remaining_ms", run.remaining.count()}};
}

int list_runs(Context& context, const RunsArguments& arguments) {
  const auto runs = context.connect().runs(arguments.prefix);
  if (!runs) return fail(runs.error());
  context.output.show([&] { return run_table(*runs); },
                      [&] {
                        return Json{{"runs", list_json(*runs, run_json)}};
                      });
  return kDone;
}

int forget_runs(Context& context, const RunsArguments& arguments) {
  const std::string warning = "forgotten runs can run again";
  const bool prompts = !arguments.yes && is_interactive();
  const std::string locks =
      arguments.prefix.empty() ? "all locks" : "the locks that start with " + in_quotes(arguments.prefix);
  if (prompts && !confirm(warning + "; forget the runs of " + locks + "?"))
    return fail({client::Errc::kCancelled, "no runs were forgotten"});
  const auto forgotten = context.connect().forget_runs(arguments.prefix, arguments.older_than);
  if (!forgotten) return fail(forgotten.error());
  if (!prompts && *forgotten > 0) complain(warning);
  context.output.show([&] { return quantity_text(*forgotten, "run") + " forgotten\n"; },
                      [&] {
                        return Json{{"forgotten", *forgotten}};
                      });
  return kDone;
}

}  // namespace

void add_runs_commands(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<RunsArguments>();
  CLI::App* const runs = app.add_subcommand("runs", "List the runs that lock --once has recorded");
  runs->add_option("PREFIX", arguments->prefix, "Only the runs of locks whose names start with this");
  choose(runs, chosen, arguments, list_runs);

  CLI::App* const forget =
      runs->add_subcommand("forget", "Remove the records of runs, which allows these runs to run again");
  forget->add_option("PREFIX", arguments->prefix, "Forget the runs of locks whose names start with this")
      ->required();
  add_duration(*forget, "--older-than", arguments->older_than, Zero::kAllowed,
               "Forget only runs that started at least this long ago")
      ->check([](const std::string& text) {
        // Taking 7 for seconds instead of days would let the jobs run again.
        const bool lacks_unit = text != "0" && !parse_duration(text) && parse_duration_or_seconds(text);
        return lacks_unit ? "the duration needs a unit, as in 7d" : "";
      });
  forget->add_flag("--yes", arguments->yes, "Skip the confirmation prompt that a terminal shows");
  choose(forget, chosen, arguments, forget_runs);
}

}  // namespace holdfast::cli
