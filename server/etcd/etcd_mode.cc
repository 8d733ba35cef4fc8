#include "server/etcd/etcd_mode.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string_view>
#include <utility>

#include "base/help_layout.h"
#include "base/letter_case.h"
#include "base/text.h"
#include "server/etcd/config_file.h"
#include "server/etcd/flag_table.h"
#include "server/etcd/translation.h"
#include "server/logging.h"
#include "server/options/option_values.h"
#include "server/version.h"

namespace holdfast::server::etcd_mode {

namespace {

struct CommandLine {
  Settings flags;
  OptionSources own_options;
  std::string print;  // the output of --help or --version
  bool prints_config = false;
};

std::string mode_help() {
  constexpr std::size_t kColumn = 24;
  return help_paragraph(
             "Run one member of a Holdfast cluster with the flags, ETCD_* variables or "
             "configuration file of etcd 3.4 to 3.7.") +
         "\nUsage: holdfastd etcd [FLAGS]\n\nOptions:\n" +
         help_row("--config-file FILE", "Read etcd's YAML file, and ignore etcd's flags and variables",
                  kColumn) +
         help_row("--restore FILE", "Bootstrap a new cluster from a snapshot of etcd or from a backup",
                  kColumn) +
         help_row("--print-config",
                  "Check the flags, print the equivalent file for \"holdfastd --config\" and exit", kColumn) +
         help_row("--version", "Print the version and exit", kColumn) +
         help_row("-h, --help", "Print this help and exit", kColumn) + "\nNotes:\n" +
         help_paragraph(
             "The options in \"holdfastd --help\" and their HOLDFAST_* variables also work, except "
             "for those that etcd's flags replace: addresses, TLS and the initial members. The "
             "manual lists all flags in docs/compatibility/etcd-migration.md#etcds-flags.");
}

/// Returns: "data-dir" for "ETCD_DATA_DIR" and "ETCD_", and an empty string for another prefix.
std::string name_in_variable(std::string_view variable, std::string_view prefix) {
  std::string name = variable.starts_with(prefix) ? lower_case(variable.substr(prefix.size())) : "";
  std::ranges::replace(name, '_', '-');
  return name;
}

const OptionValue* find_own_option(std::string_view name) {
  const auto found = std::ranges::find(option_values(), name, &OptionValue::name);
  return found == option_values().end() ? nullptr : &*found;
}

/// Whether the option completes etcd's discovery flags, which have no equivalent for it.
bool completes_discovery(std::string_view option) {
  return option == "discovery-size" || option == "discovery-dns-server" ||
         option == "discovery-password-file";
}

/// Only etcd's flags decide on addresses, TLS and members. Otherwise a variable such as HOLDFAST_TLS, which
/// may be meant for a client, could admit clients that etcd rejects.
bool is_replaced(const std::string& option) {
  if (completes_discovery(option)) return false;
  constexpr std::array<std::string_view, 10> kOptions{
      "listen",  "plaintext-listen", "advertise", "peer-listen", "peer-advertise",
      "cluster", "cluster-token",    "join",      "join-peers",  "pages-tls-listen"};
  for (const OptionGroup& group : option_groups()) {
    if (group.title != "TLS" && group.title != "Discovery" && group.title != "Membership") continue;
    if (std::ranges::count(group.options, option, &OptionValue::name) > 0) return true;
  }
  return find_flag(option) != nullptr || std::ranges::count(kOptions, std::string_view(option)) > 0;
}

/// Reads the arguments as Go's flag package does: one or two dashes, and a boolean's value only after "=".
CommandLine read_arguments(const std::vector<std::string>& arguments, Findings& findings) {
  CommandLine line;
  for (auto word = arguments.begin(); word != arguments.end(); ++word) {
    const bool is_last = std::next(word) == arguments.end();
    if (*word == "--" && is_last) break;
    if (!word->starts_with('-')) {
      findings.problems.push_back("unexpected argument \"" + abbreviated(*word) +
                                  "\"; etcd's subcommands are not supported, and a boolean flag needs an "
                                  "equals sign, as in --flag=true");
      continue;
    }
    const std::size_t equals = word->find('=');
    const std::string name = word->substr(0, equals).substr(word->starts_with("--") ? 2 : 1);
    if (name == "h" || name == "help") return line.print = mode_help(), line;
    if (name == "version") return line.print = version_text() + "\n", line;
    if (name == "print-config") {
      line.prints_config = true;
      continue;
    }
    const Flag* const flag = find_flag(name);
    const OptionValue* const option = find_own_option(name);
    OptionSource source{"--" + abbreviated(name), "true"};
    if (flag == nullptr && option == nullptr) {
      findings.problems.push_back("unknown flag " + source.name + "; see holdfastd etcd --help");
      if (equals == std::string::npos && !is_last && !std::next(word)->starts_with('-')) ++word;  // its value
      continue;
    }
    if (equals != std::string::npos) {
      source.text = word->substr(equals + 1);
    } else if (flag != nullptr ? flag->type != Flag::Type::kBoolean : !option->placeholder.empty()) {
      if (is_last) return findings.problems.push_back(source.name + " needs a value"), line;
      source.text = *++word;
    }
    if (flag != nullptr) {
      findings.check(set_flag(*flag, std::move(source), line.flags));
    } else if (is_replaced(name)) {
      findings.problems.push_back(source.name + " cannot be combined with etcd's flags; use etcd's flag, " +
                                  "or convert the flags with --print-config");
    } else {
      line.own_options[name] = std::move(source);
    }
  }
  return line;
}

/// Applies etcd's precedence: a file replaces flags and variables, and a flag must not shadow a variable.
Settings choose_settings(Settings flags, const Variables& variables, Findings& findings) {
  const std::vector<std::string> names = server_variables(variables);
  const auto file_flag = flags.find("config-file");
  const auto file_variable = variables.find("ETCD_CONFIG_FILE");
  std::string file = file_variable != variables.end() ? file_variable->second : "";
  if (file_flag != flags.end()) file = file_flag->second.text;
  if (!file.empty()) {
    flags.erase("config-file");
    for (const auto& [name, source] : flags) findings.ignored.push_back(source.name);
    findings.ignored.insert(findings.ignored.end(), names.begin(), names.end());
    std::erase(findings.ignored, "ETCD_CONFIG_FILE");
    auto settings = read_config_file(file, findings);
    if (!settings) findings.problems.push_back(settings.error().message);
    return std::move(settings).value_or(Settings());
  }
  Settings settings = flags;
  for (const std::string& variable : names) {
    const Flag* const flag = find_flag(name_in_variable(variable, "ETCD_"));
    if (const auto shadow = flags.find(flag->name); shadow != flags.end()) {
      findings.problems.push_back(variable + " and " + shadow->second.name +
                                  " are both set; remove one of them");
    } else {
      findings.check(set_flag(*flag, {variable, variables.at(variable)}, settings));
    }
  }
  return settings;
}

/// Moves the options that complete etcd's discovery flags from `options` to `discovery`, if that is in use.
void complete_discovery(OptionSources& options, Result<OptionSources>& discovery, Findings& findings) {
  for (const auto& [name, source] : options) {
    if (!completes_discovery(name) || !discovery) continue;
    if (discovery->empty()) {
      findings.ignored.push_back(source.name);
    } else {
      (*discovery)[name] = source;
    }
  }
  std::erase_if(options, [](const auto& option) { return completes_discovery(option.first); });
}

/// Leaves `parsed` unchanged if the options are invalid. Requires: all other options are valid.
Result<void> apply_discovery(const OptionSources& discovery, Parsed& parsed) {
  Parsed changed = parsed;
  if (const auto problems = apply_options(discovery, changed); !problems.empty())
    return fail(Errc::kInvalidArgument, problems.front());
  if (auto complete = complete_options(changed); !complete) return complete;
  parsed = std::move(changed);
  return {};
}

std::unexpected<Error> report_problems(std::vector<std::string> problems) {
  for (std::string& problem : problems) problem = quoted_unless_printable(problem);
  return fail(Errc::kInvalidArgument, joined(problems, "\n"));
}

std::string toml_string(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    const auto code = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += code < 0x20 || code == 0x7F ? "\\u" + hex(code, 4) : std::string(1, c);
  }
  return quoted + '"';
}

std::string config_text(const OptionSources& options, const Findings& findings) {
  std::string text;
  for (const OptionValue& option : option_values()) {
    const auto found = options.find(option.name);
    if (found == options.end()) continue;
    const std::string& value = found->second.text;
    text += option.name + " = " + (option.placeholder.empty() ? value : toml_string(value)) + "\n";
  }
  for (const std::string& setting : findings.ignored) text += "# Ignored: " + toml_string(setting) + "\n";
  for (const std::string& warning : findings.warnings) text += "# Warning: " + toml_string(warning) + "\n";
  return text;
}

}  // namespace

Result<Parsed> parse(const std::vector<std::string>& arguments, const Variables& variables) {
  Findings findings;
  CommandLine line = read_arguments(arguments, findings);
  Parsed parsed;
  parsed.options.is_etcd_mode = true;
  parsed.print = line.print;
  if (!parsed.print.empty())
    return findings.problems.empty() ? Result<Parsed>(parsed) : report_problems(findings.problems);

  OptionSources options = std::move(line.own_options);
  for (const auto& [variable, text] : variables) {
    const std::string name = name_in_variable(variable, "HOLDFAST_");
    if (text.empty() || find_own_option(name) == nullptr) continue;
    if (is_replaced(name)) {
      findings.ignored.push_back(variable);
    } else {
      options.try_emplace(name, OptionSource{variable, text});
    }
  }
  const Settings settings = choose_settings(std::move(line.flags), variables, findings);
  if (const auto wal = settings.find("wal-dir"); wal != settings.end())
    parsed.options.etcd_wal_dir = wal->second.text;
  auto [translated, discovery] = translate(settings, options, findings);
  complete_discovery(options, discovery, findings);
  options.merge(translated);  // Holdfast's own options take precedence.
  std::ranges::move(apply_options(options, parsed), std::back_inserter(findings.problems));
  // After a problem, options are missing, so their combination would be reported falsely.
  if (findings.problems.empty()) findings.check(complete_options(parsed));
  if (findings.problems.empty() && discovery && !discovery->empty()) {
    if (auto applied = apply_discovery(*discovery, parsed); !applied) discovery = fail(applied.error());
  }
  if (!discovery) {
    parsed.options.discovery.obstacle =
        discovery.error().message +
        "; for the first start, you can list all members in --initial-cluster instead";
    // The printed file would bootstrap a single-member cluster.
    if (line.prints_config) findings.problems.push_back(parsed.options.discovery.obstacle);
  }
  if (!findings.problems.empty()) return report_problems(findings.problems);
  if (line.prints_config) {
    options.merge(*discovery);
    parsed.print = config_text(options, findings);
  }
  parsed.ignored_settings = std::move(findings.ignored);
  parsed.warnings = std::move(findings.warnings);
  return parsed;
}

std::vector<std::string> server_variables(const Variables& variables) {
  std::vector<std::string> names;
  for (const auto& [variable, text] : variables) {
    if (!text.empty() && find_flag(name_in_variable(variable, "ETCD_")) != nullptr) names.push_back(variable);
  }
  return names;
}

}  // namespace holdfast::server::etcd_mode
