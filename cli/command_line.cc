#include "cli/command_line.h"

#include <fcntl.h>
#include <toml++/toml.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <initializer_list>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/read_file.h"
#include "base/text.h"
#include "cli/arguments.h"
#include "cli/check_commands.h"
#include "cli/command.h"
#include "cli/etcd/etcd_commands.h"
#include "cli/input_file.h"
#include "cli/render/render_command.h"
#include "cli/tls_options.h"
#include "cli/usage/completion.h"
#include "cli/usage/help.h"
#include "cli/usage/words.h"
#include "cli/users/credentials.h"

namespace holdfast::cli {

namespace {

/// As on a command line. Returns: nullopt for what no option takes.
std::optional<std::string> format_text(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* boolean = node.as_boolean()) return std::string(boolean->get() ? "true" : "false");
  const auto* const array = node.as_array();
  if (array == nullptr) return std::nullopt;
  std::string joined;
  for (const toml::node& element : *array) {
    const auto* const text = element.as_string();
    if (text == nullptr) return std::nullopt;
    joined += (joined.empty() ? "" : ",") + text->get();
  }
  return joined;
}

CLI::Option* find_option(CLI::App& app, const toml::key& key, const std::string& file_option) {
  std::string name = "--" + std::string(key.str());
  std::replace(name.begin(), name.end(), '_', '-');
  return name == file_option ? nullptr : app.get_option_no_throw(name);
}

/// Gives the options of `app` what a TOML file says, except those that the command line or a variable has
/// set. A key is written like its option, with '-' or '_' between words; a list may also be an array.
/// Requires: runs as the callback of the option that names the file, `option`.
/// Errors: a CLI::ValidationError that names the file and the key or line.
void read_options_file(CLI::App& app, const std::string& option, const std::string& path) {
  const auto refuse = [&](const std::string& why) { throw CLI::ValidationError(option, path + why); };
  const auto content =
      read_bytes(path, {kMaxConfigFileBytes, "the limit for a configuration file; check the path"})
          .and_then(normalize_text);
  if (!content) refuse(" " + content.error().message);
  if (const auto checked = check_toml_nesting(*content); !checked) refuse(" " + checked.error().message);
  toml::table table;
  try {
    table = toml::parse(*content, path);
  } catch (const toml::parse_error& error) {
    refuse(", line " + std::to_string(error.source().begin.line) + ": " +
           abbreviated(error.description(), 256));
  }
  for (const auto& [key, value] : table) {
    const std::string name(key.str());
    CLI::Option* const target = find_option(app, key, option);
    if (target == nullptr) refuse(": unknown option '" + abbreviated(name) + "'; see holdfast --help");
    const auto text = format_text(value);
    if (!text) refuse(": " + name + " must be a quoted string, an integer, a boolean or an array of strings");
    if (target->count() > 0) continue;
    try {
      target->add_result(*text);
      target->run_callback();
    } catch (const CLI::ParseError& error) {
      refuse(": " + abbreviated(error.what(), 512));
    }
  }
}

/// A program started with a standard descriptor closed would get it again as a socket, and print into it.
void open_standard_descriptors() {
  int descriptor = open("/dev/null", O_RDWR);
  while (descriptor >= 0 && descriptor <= STDERR_FILENO) descriptor = dup(descriptor);
  if (descriptor > STDERR_FILENO) close(descriptor);
}

void add_options(CLI::App& app, Options& options) {
  app.add_option_function<std::string>(
         "--config", [&app](const std::string& path) { read_options_file(app, "--config", path); },
         "TOML file that sets these options. The command line and environment variables take precedence")
      ->envname("HOLDFAST_CLI_CONFIG")
      ->type_name("FILE");
  add_endpoints(app, "--endpoints,--endpoint", options.endpoints,
                "Addresses of one or more cluster members (default: 127.0.0.1:2379)")
      ->envname("HOLDFAST_ENDPOINTS");
  app.add_flag("--no-discovery", options.no_discovery,
               "Connect only to --endpoints and never to other members, for use behind a load balancer")
      ->envname("HOLDFAST_NO_DISCOVERY");
  add_duration(app, "--timeout", options.timeout, Zero::kRefused,
               "Timeout for connecting and for each request (default: 5s)")
      ->envname("HOLDFAST_TIMEOUT");
  add_choice(app, "-o,--output", options.format, {{"text", Format::kText}, {"json", Format::kJson}},
             "Output format (default: text)");
  add_credential_options(app, options);
  add_tls_options(app, options.tls);
}

int show_version(Context& context, const NoArguments&) {
  context.output.show([] { return "holdfast " HOLDFAST_VERSION "\n"; },
                      [] {
                        return Json{{"version", HOLDFAST_VERSION}};
                      });
  return kDone;
}

void add_version_command(CLI::App& app, Chosen& chosen) {
  choose(app.add_subcommand("version", "Print the version of this program"), chosen,
         std::make_shared<NoArguments>(), show_version);
}

void add_commands(CLI::App& app, Chosen& chosen) {
  const auto group = [&](const char* title, std::initializer_list<void (*)(CLI::App&, Chosen&)> adders) {
    app.group(title);  // commands inherit it
    for (const auto add : adders) add(app, chosen);
  };
  group("Keys", {add_config_commands, add_rule_commands, add_lease_commands});
  group("Locks", {add_lock_command, add_locks_commands, add_runs_commands, add_election_commands});
  group("Services", {add_register_command, add_deregister_command, add_registry_commands, add_check_commands,
                     add_render_command});
  group("Cluster", {add_status_command, add_health_command, add_events_command, add_top_command,
                    add_watchers_command, add_usage_command, add_quota_commands, add_member_commands,
                    add_leader_commands, add_snapshot_commands, add_etcd_commands, add_cert_commands});
  group("Users", {add_user_commands, add_issuer_commands, add_login_commands});
  group("Other", {add_version_command, add_completion_command});
  app.footer(
      "Run holdfast help COMMAND for the options and examples of a command.\n\n"
      "Exit status: 0 success; 1 request rejected or not found; 2 usage error; 3 the cluster is unavailable, "
      "or the outcome is unknown.");
}

/// What CLI11 has found, with the variable that the option came from.
std::string describe(const CLI::ParseError& error, const CLI::App& app, const Words& words) {
  std::string message = error.what();
  // Only switches are left to its conversions: "Could not convert: --auto-tls = perhaps".
  if (dynamic_cast<const CLI::ConversionError*>(&error) != nullptr)
    message = message.substr(message.find(": ") + 2) + " is not true or false";
  for (const CLI::Option* option : app.get_options()) {
    const auto names_it = [option](const std::string& word) {
      return option->check_name(word.substr(0, word.find('=')));
    };
    if (message.substr(0, message.find_first_of(": ")) == option->get_name() &&
        std::none_of(words.named.begin(), words.named.end(), names_it)) {
      message += " (" + option->get_name() + " is set by " + option->get_envname() + ")";
    }
  }
  return message + "; see " + full_name(*words.command) + " --help";
}

/// Not those that find their own, ask no member, or ask only what everybody may.
bool needs_credentials(const CLI::App& command) {
  for (const std::string name : {"login", "logout", "health", "version", "completion", "cert",
                                 "snapshot show", "snapshot list", "member can-stop"}) {
    if (full_name(command).starts_with("holdfast " + name)) return false;
  }
  return true;
}

/// A command's own --user selects what to show, and must not affect the credentials.
std::vector<std::string> without_user_filter(const Words& words) {
  std::vector<std::string> named = words.named;
  const CLI::Option* const filter = words.command->get_option_no_throw("--user");
  if (filter != nullptr && filter->count() > 0) named.erase(std::ranges::find(named, "--user"));
  return named;
}

/// COMMAND gets them in its environment, and may be built with a library that reads no URL.
void make_endpoints_plain(Options& options) {
  for (std::string& endpoint : options.endpoints) {
    const PastedEndpoint pasted(endpoint);
    if (pasted.is_https) options.tls.use = client::TlsOptions::Use::kRequired;
    endpoint = pasted.address;
  }
}

/// Equal for HOLDFAST_ENDPOINTS, HOLDFAST_ENDPOINT and HOLDFAST_END_POINTS. A looser match would include the
/// variables of holdfastd, of Kubernetes and of COMMAND, such as HOLDFAST_TOKEN.
std::string variable_stem(std::string name) {
  std::erase(name, '_');
  if (name.ends_with('S')) name.pop_back();
  return name;
}

/// Warns only if the option is not set in another way, because a script may pass its own variable to it.
void warn_of_misspelled_variables(const CLI::App& app) {
  const std::vector<const CLI::Option*> options = app.get_options();
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::string name(text.substr(0, text.find('=')));
    if (!name.starts_with("HOLDFAST_") || std::ranges::count(options, name, &CLI::Option::get_envname) > 0)
      continue;
    for (const CLI::Option* option : options) {
      if (option->count() == 0 && variable_stem(option->get_envname()) == variable_stem(name))
        complain("warning: the variable " + name + " is ignored: did you mean " + option->get_envname() +
                 "?");
    }
  }
}

/// Runs on any thread, and must not allocate. Part of a write may have taken effect.
[[noreturn]] void exit_out_of_memory() {
  std::fputs("holdfast: out of memory; give the command more memory, or use a smaller file or prefix\n",
             stderr);
  _exit(kUnavailable);
}

}  // namespace

int run(int argc, char** argv) {
  std::set_new_handler(exit_out_of_memory);
  open_standard_descriptors();
  Options options;
  Chosen chosen;
  CLI::App app("Command-line client for Holdfast: service discovery, distributed locks and configuration.",
               "holdfast");
  app.set_help_flag();
  app.require_subcommand(1);
  app.fallthrough();
  add_options(app, options);
  add_commands(app, chosen);

  Output text(Format::kText);
  if (argc > 1 && std::string(argv[1]) == "__complete")
    return text.write(completions(app, {argv + 2, argv + argc})) ? kDone : kRefused;
  Words words = sort_words(app, {argv + 1, argv + argc});
  if (!words.mistake.empty()) return wrong_usage(words.mistake);
  if (words.wants_help) return text.write(help_text(*words.command, text)) ? kDone : kRefused;
  try {
    for (const auto& [place, word] : words.positionals) place->add_result(word);
    app.parse(std::vector(words.named.rbegin(), words.named.rend()));  // CLI11 takes them from the end
  } catch (const CLI::ParseError& error) {
    return wrong_usage(describe(error, app, words));
  }
  warn_of_misspelled_variables(app);
  options.has_timeout = app.get_option("--timeout")->count() > 0;
  make_endpoints_plain(options);
  if (needs_credentials(*words.command)) {
    if (const auto found = find_credentials(options, without_user_filter(words)); !found)
      return wrong_usage(found.error().message);
  }
  Context context{options, Output(options.format), std::move(words.wrapped)};
  const int status = chosen(context);
  if (context.output.is_complete()) return status;
  complain("cannot write to standard output");
  return status == kDone ? static_cast<int>(kRefused) : status;
}

}  // namespace holdfast::cli
