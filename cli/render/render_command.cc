#include "cli/render/render_command.h"

#include <sys/wait.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <optional>
#include <set>

#include "base/text.h"
#include "cli/arguments.h"
#include "cli/guard/child_process.h"
#include "cli/input_file.h"
#include "cli/quoted_text.h"
#include "cli/render/followed_sources.h"
#include "cli/render/rendered_file.h"
#include "cli/render/template.h"

namespace holdfast::cli {

namespace {

using Time = BootClock::time_point;
using std::chrono::seconds;

struct RenderArguments {
  std::vector<std::string> pairs = {};
  std::string reload = {};
  std::string check = {};
  std::optional<Syntax> syntax = {};
  std::string cache_dir = {};
  bool no_cache = false;
  bool once = false;
  milliseconds quiet_time{200};
  milliseconds max_delay = seconds(2);
  milliseconds command_timeout = seconds(30);
};

constexpr InputLimit kTemplateLimit{std::size_t{16} << 20U,
                                    "the limit for a template; split it into several"};

/// One TEMPLATE:FILE.
struct RenderTarget {
  std::string template_path = {};
  std::string file = {};
  Template parsed = {};
  Syntax syntax = Syntax::kShell;
  std::string said = {};   ///< why the file is not up to date; empty: it is
  Warnings warnings = {};  ///< of the last rendering
};

client::Result<RenderTarget> read_target(const std::string& pair, const RenderArguments& arguments) {
  const std::size_t colon = pair.find(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == pair.size())
    return invalid(pair + " is not TEMPLATE:FILE");
  RenderTarget target{pair.substr(0, colon), pair.substr(colon + 1)};
  const auto text = read_text(target.template_path, kTemplateLimit);
  if (!text) return tl::unexpected(text.error());
  // What a failed copy leaves must not take the place of a proxy's configuration.
  if (trimmed(*text).empty()) return invalid("the template " + target.template_path + " is empty");
  auto parsed = Template::parse(*text);
  if (!parsed) return invalid(target.template_path + ", " + parsed.error().message);
  target.parsed = *std::move(parsed);
  std::optional<Syntax> syntax = arguments.syntax ? arguments.syntax : syntax_of_path(target.file);
  if (!syntax) syntax = syntax_of_path(target.template_path);
  // --syntax shell is for a file that systemd may read as well, if the file's name suggests that.
  if (syntax == Syntax::kShell && syntax_of_path(target.file) == Syntax::kEnv) syntax = Syntax::kEnv;
  if (!syntax && target.parsed.needs_syntax())
    return invalid("cannot infer the escaping syntax from the file names in " + pair +
                   ": add --syntax nginx|haproxy|shell|env|json");
  target.syntax = syntax.value_or(target.syntax);
  return target;
}

client::Result<std::vector<RenderTarget>> read_targets(const RenderArguments& arguments) {
  std::vector<RenderTarget> targets;
  std::set<std::filesystem::path> taken;
  for (const std::string& pair : arguments.pairs) {
    auto target = read_target(pair, arguments);
    if (!target) return tl::unexpected(target.error());
    if (const auto path = file_behind(target->template_path)) taken.insert(*path);
    targets.push_back(*std::move(target));
  }
  for (const RenderTarget& target : targets) {
    if (target.file == kStandardOutput) {
      if (arguments.once && targets.size() == 1 && arguments.check.empty() && arguments.reload.empty()) break;
      return invalid(
          "- as FILE requires --once, and cannot be combined with another FILE, --check or --reload");
    }
    const auto path = file_behind(target.file);
    if (!path) return invalid(target.file + " cannot be written: " + path.error().message);
    if (!taken.insert(*path).second)
      return invalid(target.file + " is already used as a TEMPLATE or as another FILE");
  }
  return targets;
}

std::filesystem::path cache_directory(const RenderArguments& arguments, const RenderTarget& first) {
  if (arguments.no_cache) return {};
  if (!arguments.cache_dir.empty()) return arguments.cache_dir;
  return first.file == kStandardOutput ? std::filesystem::path() : hidden_sibling(first.file, ".cache");
}

/// When to try again what has failed: after 1 s, then twice as late each time, up to 30 s.
class Retry {
 public:
  bool is_pending() const { return at_ != Time::max(); }
  bool is_due() const { return BootClock::now() >= at_; }
  void schedule_now() { at_ = BootClock::now(); }
  /// Returns: the pause.
  milliseconds schedule() {
    pause_ = std::clamp<milliseconds>(pause_ * 2, seconds(1), seconds(30));
    at_ = BootClock::now() + pause_;
    return pause_;
  }

 private:
  Time at_ = Time::max();
  milliseconds pause_{0};
};

/// What no waiting mends, such as a missing right, ends the command.
bool may_pass(client::Errc code) {
  using enum client::Errc;
  return std::set{kUnavailable, kOverloaded,     kUnknown,       kInternal,
                  kCompacted,   kHistoryChanged, kFutureRevision}
      .contains(code);
}

class Renderer {
 public:
  Renderer(Context& context, const RenderArguments& arguments, std::vector<RenderTarget> targets)
      : context_(context), arguments_(arguments), targets_(std::move(targets)) {
    if (!arguments_.reload.empty() && std::ranges::any_of(targets_, has_reload_marker, &RenderTarget::file))
      reload_retry_.schedule_now();  // an earlier run replaced a file and did not reload it
  }

  int run_once() {
    const auto answers = read_sources();
    if (!answers) return fail(answers.error());
    if (targets_.front().file == kStandardOutput) return print(targets_.front(), *answers);
    const bool wrote = write_files(*answers);
    if ((wrote || reload_retry_.is_pending()) && !reload()) return kUnavailable;
    const bool is_complete = std::ranges::all_of(targets_, &std::string::empty, &RenderTarget::said);
    return is_complete ? kDone : wrote ? kUnavailable : exceeded_limit_ ? kUsage : kRefused;
  }

  int run() {
    constexpr milliseconds kPoll{25};  // a Watch has no descriptor to wait for
    Time due = BootClock::now();
    Time latest = due;
    while (!is_told_to_end()) {
      const Time now = BootClock::now();
      if (sources_.take_change()) {
        latest = std::min(latest, now + arguments_.max_delay);
        due = std::min(latest, now + arguments_.quiet_time);
      }
      if (now >= due || (due == Time::max() && write_retry_.is_due())) {
        due = latest = Time::max();
        const auto done = update();
        if (!done && !outlasts(done.error())) return fail(done.error());
        if (!done) due = latest = BootClock::now() + seconds(1);
      }
      if (reload_retry_.is_due()) reload();
      wait_readable(std::array{signals_.descriptor()}, kPoll);
    }
    if (end_signal_ == SIGHUP)
      complain(
          "exiting on SIGHUP; templates are read only at startup, so start render again to apply changes");
    if (reload_retry_.is_pending())
      complain("the files were written, but the reload has not succeeded; the next run retries it");
    return kDone;
  }

 private:
  client::Result<Answers> read_sources() {
    return sources_.read([this](const Answers& answers) {
      Queries all;
      for (const RenderTarget& target : targets_) all.merge(target.parsed.queries(answers));
      return all;
    });
  }

  /// Credentials that are rejected from the start are a mistake, not a rotation.
  bool outlasts(const client::Error& error) const {
    return may_pass(error.code) || (was_accepted_ && context_.awaits_rotation(error));
  }

  bool is_told_to_end() {
    if (const auto signal = signals_.take()) end_signal_ = signal->number;
    return end_signal_ != 0;
  }

  /// Errors: a source's.
  client::Result<void> update() {
    const auto answers = read_sources();
    const bool was_answered = std::exchange(is_answered_, answers.has_value());
    if (!answers) {
      if (was_answered && outlasts(answers.error()))
        complain(answers.error().message + "; no files are written until the " +
                 (may_pass(answers.error().code) ? "cluster is available" : "credentials are accepted"));
      return tl::unexpected(answers.error());
    }
    was_accepted_ = true;
    if (!was_answered) complain("the cluster is available");
    if (write_files(*answers)) reload();
    return {};
  }

  static client::Result<std::string> content_of(RenderTarget& target, const Answers& answers) {
    Warnings warnings;
    auto content = target.parsed.render(answers, target.syntax, warnings);
    for (const std::string& warning : warnings) {
      if (!target.warnings.contains(warning)) complain("warning: " + target.template_path + ", " + warning);
    }
    target.warnings = std::move(warnings);
    if (!content) content.error().message.insert(0, target.template_path + ", ");
    return content;
  }

  static bool is_too_large(const client::Result<std::string>& content) {
    return !content && content.error().code == client::Errc::kLimitExceeded;
  }

  int print(RenderTarget& target, const Answers& answers) {
    const auto content = content_of(target, answers);
    if (is_too_large(content)) return wrong_usage(content.error().message);
    if (!content) return fail(content.error());
    const bool is_safe = !context_.output.is_terminal() || is_plain_text(*content);
    context_.output.write(is_safe ? *content : in_quotes(*content) + "\n");
    return kDone;
  }

  /// Returns: whether one was replaced.
  bool write_files(const Answers& answers) {
    bool wrote = false;
    bool is_worth_retry = false;  // a full disk or a failed check may pass; a value stays what it is
    for (RenderTarget& target : targets_) {
      const auto content = content_of(target, answers);
      exceeded_limit_ = exceeded_limit_ || is_too_large(content);
      const auto replaced = content.and_then([&](const std::string& text) {
        return update_file(target.file, text,
                           [&](const std::string& candidate) { return approve(target.file, candidate); });
      });
      const std::string trouble = replaced ? "" : replaced.error().message;
      if (std::exchange(target.said, trouble) != trouble)
        complain(target.file + (replaced ? " is up to date again" : " was not updated: " + trouble));
      is_worth_retry = is_worth_retry || (content && !replaced);
      if (!replaced || !*replaced) continue;
      wrote = true;
      context_.output.show([&] { return "wrote " + printable(target.file) + "\n"; },
                           [&] {
                             Json json{{"event", "wrote"}};
                             set_bytes(json, "file", target.file);
                             return json;
                           });
    }
    if (!is_worth_retry) write_retry_ = {};
    if (is_worth_retry) write_retry_.schedule();
    return wrote;
  }

  /// The last step before `candidate` replaces `file`.
  client::Result<void> approve(const std::string& file, const std::string& candidate) {
    auto checked =
        run_shell("--check", arguments_.check, {{"HOLDFAST_CANDIDATE", candidate}, {"HOLDFAST_FILE", file}});
    return checked && !arguments_.reload.empty() ? set_reload_marker(file) : checked;
  }

  /// Returns: whether it succeeded.
  bool reload() {
    if (arguments_.reload.empty()) return true;
    const auto done = run_shell("--reload", arguments_.reload, {});
    if (!done) {
      const milliseconds pause = reload_retry_.schedule();
      const bool ends = arguments_.once || end_signal_ != 0;
      complain(done.error().message + (ends ? "" : "; retrying in " + duration_text(pause)));
      return false;
    }
    reload_retry_ = {};
    for (const RenderTarget& target : targets_) clear_reload_marker(target.file);
    context_.output.show([] { return "reloaded\n"; }, [] { return Json{{"event", "reloaded"}}; });
    return true;
  }

  /// What a command that ends by itself leaves running, such as the proxy, is left alone.
  client::Result<void> run_shell(const std::string& option, const std::string& command,
                                 const std::vector<std::pair<std::string, std::string>>& variables) {
    if (command.empty()) return {};
    Launch launch{{"/bin/sh", "-c", "exec </dev/null >&2; " + command}, context_.exports()};
    launch.exports.insert(launch.exports.end(), variables.begin(), variables.end());
    launch.mask = signals_.original_mask();
    launch.has_own_group = true;
    const auto shell = spawn(std::move(launch));
    if (!shell) return invalid(option + " could not be started");
    const std::optional<int> status = await_status(*shell, arguments_.command_timeout);
    if (status == 0) return {};
    if (status) return invalid(option + " failed with exit status " + std::to_string(*status));
    kill(-*shell, SIGTERM);
    await_status(*shell, seconds(1));
    kill(-*shell, SIGKILL);
    if (end_signal_ != 0) return invalid(option + " was terminated");
    return invalid(option + " was terminated after " + duration_text(arguments_.command_timeout) +
                   " (--command-timeout)");
  }

  /// Returns: nullopt if it runs for longer than `limit`, or than 2 s after a signal.
  std::optional<int> await_status(pid_t process, milliseconds limit) {
    for (Time deadline = BootClock::now() + limit; BootClock::now() < deadline;) {
      signals_.take_child();
      int how = 0;
      // Any: also one that was killed earlier.
      for (pid_t ended = 0; (ended = waitpid(-1, &how, WNOHANG)) > 0;) {
        if (ended == process) return exit_status_of(how);
      }
      if (is_told_to_end()) deadline = std::min(deadline, BootClock::now() + seconds(2));
      wait_readable(std::array{signals_.descriptor(), signals_.child_descriptor()},
                    deadline - BootClock::now());
    }
    return std::nullopt;
  }

  Context& context_;
  const RenderArguments& arguments_;
  std::vector<RenderTarget> targets_;
  Signals signals_{Signals::Heeded::kEnd};  // before the client, whose thread inherits the mask
  client::Client client_ = context_.connect();
  FollowedSources sources_{client_, InstanceCache(cache_directory(arguments_, targets_.front())),
                           context_.options.timeout};
  Retry write_retry_;
  Retry reload_retry_;
  bool exceeded_limit_ = false;  // in any template
  bool was_accepted_ = false;    ///< the sources were read at least once
  bool is_answered_ = true;
  int end_signal_ = 0;
};

int render_files(Context& context, const RenderArguments& arguments) {
  auto targets = read_targets(arguments);
  if (!targets) return wrong_usage(targets.error().message);
  Renderer renderer(context, arguments, *std::move(targets));
  return arguments.once ? renderer.run_once() : renderer.run();
}

}  // namespace

void add_render_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<RenderArguments>();
  CLI::App* command =
      app.add_subcommand("render", "Render files from templates whenever services or keys change");
  command->footer(
      "TEMPLATE is a Mustache template: {{#service web}}server {{endpoint}};{{/service web}}, {{key "
      "app/color}}, {{#keys app/}}{{name}}={{value}}{{/keys app/}}. {{x}} is escaped for the file's syntax, "
      "and {{{x}}} is not escaped.\n\n"
      "The --check and --reload commands run in /bin/sh. The --check command finds the path of the new file "
      "in $HOLDFAST_CANDIDATE. While it runs, FILE still has the old content.");
  command
      ->add_option("TARGET", arguments->pairs,
                   "TEMPLATE:FILE. Renders TEMPLATE into FILE. With --once, a FILE of - is standard output")
      ->required();
  command->add_option("--reload", arguments->reload, "Command to run after files are replaced")
      ->type_name("COMMAND");
  command->add_option("--check", arguments->check, "Command that must succeed before a file is replaced")
      ->type_name("COMMAND");
  add_choice<std::optional<Syntax>>(
      *command, "--syntax", arguments->syntax,
      {{"nginx", Syntax::kNginx},
       {"haproxy", Syntax::kHaproxy},
       {"shell", Syntax::kShell},
       {"env", Syntax::kEnv},
       {"json", Syntax::kJson}},
      "How to escape values (default: inferred from the names of FILE and TEMPLATE)");
  command->add_flag("--once", arguments->once, "Write the files once and exit");
  CLI::Option* const cache_dir =
      command
          ->add_option("--cache-dir", arguments->cache_dir,
                       "Directory for the last known instances (default: .FILE.cache next to the first FILE)")
          ->type_name("DIR");
  command->add_flag("--no-cache", arguments->no_cache, "Do not keep the last known instances across restarts")
      ->excludes(cache_dir);
  add_duration(*command, "--quiet-time", arguments->quiet_time, Zero::kAllowed,
               "Write the files once nothing has changed for this long (default: 200ms)");
  add_duration(*command, "--max-delay", arguments->max_delay, Zero::kAllowed,
               "Maximum delay between a change and the write (default: 2s)");
  add_duration(*command, "--command-timeout", arguments->command_timeout, Zero::kRefused,
               "Timeout for the --check and --reload commands (default: 30s)");
  choose(command, chosen, arguments, render_files);
}

}  // namespace holdfast::cli
