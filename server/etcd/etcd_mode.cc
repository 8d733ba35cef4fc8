#include "server/etcd/etcd_mode.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/help_layout.h"
#include "base/letter_case.h"
#include "base/text.h"
#include "server/etcd/config_file.h"
#include "server/etcd/flag_table.h"
#include "server/etcd/translation.h"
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
         help_row("--print-config", "Print the equivalent file for \"holdfastd --config\" and exit",
                  kColumn) +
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

/// Only etcd's flags decide on addresses, TLS and members. Otherwise a variable such as HOLDFAST_TLS, which
/// may be meant for a client, could admit clients that etcd rejects.
bool is_replaced(const std::string& option) {
  constexpr std::array<std::string_view, 9> kOptions{
      "listen",  "plaintext-listen", "advertise", "peer-listen", "peer-advertise",
      "cluster", "cluster-token",    "join",      "join-peers"};
  for (const OptionGroup& group : option_groups()) {
    if (group.title != "TLS" && group.title != "Discovery" && group.title != "Membership") continue;
    if (std::ranges::count(group.options, option, &OptionValue::name) > 0) return true;
  }
  return find_flag(option) != nullptr || std::ranges::count(kOptions, std::string_view(option)) > 0;
}

/// Reads the arguments as Go's flag package does: one or two dashes, and a boolean's value only after "=".
Result<CommandLine> read_arguments(const std::vector<std::string>& arguments) {
  CommandLine line;
  for (auto word = arguments.begin(); word != arguments.end(); ++word) {
    if (*word == "--" && std::next(word) == arguments.end()) break;
    if (!word->starts_with('-')) {
      return fail(Errc::kInvalidArgument, "unexpected argument \"" + abbreviated(*word) +
                                              "\"; etcd's subcommands are not supported, and a boolean flag "
                                              "needs an equals sign, as in --flag=true");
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
    if (flag == nullptr && option == nullptr)
      return fail(Errc::kInvalidArgument, "unknown flag " + source.name + "; see holdfastd etcd --help");
    if (flag == nullptr && is_replaced(name)) {
      return fail(Errc::kInvalidArgument, source.name + " cannot be combined with etcd's flags; use etcd's " +
                                              "flag, or convert the flags with --print-config");
    }
    if (equals != std::string::npos) {
      source.text = word->substr(equals + 1);
    } else if (flag != nullptr ? flag->type != Flag::Type::kBoolean : !option->placeholder.empty()) {
      if (++word == arguments.end()) return fail(Errc::kInvalidArgument, source.name + " needs a value");
      source.text = *word;
    }
    if (flag == nullptr) {
      line.own_options[name] = std::move(source);
    } else if (auto good = set_flag(*flag, std::move(source), line.flags); !good) {
      return fail(good.error());
    }
  }
  return line;
}

/// Applies etcd's precedence: a file replaces flags and variables, and a flag must not shadow a variable.
Result<Settings> choose_settings(Settings flags, const Variables& variables,
                                 std::vector<std::string>& ignored) {
  const std::vector<std::string> names = server_variables(variables);
  const auto file_flag = flags.find("config-file");
  const auto file_variable = variables.find("ETCD_CONFIG_FILE");
  std::string file = file_variable != variables.end() ? file_variable->second : "";
  if (file_flag != flags.end()) file = file_flag->second.text;
  if (!file.empty()) {
    flags.erase("config-file");
    for (const auto& [name, source] : flags) ignored.push_back(source.name);
    ignored.insert(ignored.end(), names.begin(), names.end());
    std::erase(ignored, "ETCD_CONFIG_FILE");
    return read_config_file(file, ignored);
  }
  Settings settings = flags;
  for (const std::string& variable : names) {
    const Flag* const flag = find_flag(name_in_variable(variable, "ETCD_"));
    if (const auto shadow = flags.find(flag->name); shadow != flags.end()) {
      return fail(Errc::kInvalidArgument,
                  variable + " and " + shadow->second.name + " are both set; remove one of them");
    }
    if (auto good = set_flag(*flag, {variable, variables.at(variable)}, settings); !good)
      return fail(good.error());
  }
  return settings;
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

std::string config_text(const OptionSources& options, const std::vector<std::string>& ignored) {
  std::string text;
  for (const OptionValue& option : option_values()) {
    const auto found = options.find(option.name);
    if (found == options.end()) continue;
    const std::string& value = found->second.text;
    text += option.name + " = " + (option.placeholder.empty() ? value : toml_string(value)) + "\n";
  }
  for (const std::string& setting : ignored) text += "# Ignored: " + toml_string(setting) + "\n";
  return text;
}

}  // namespace

Result<Parsed> parse(const std::vector<std::string>& arguments, const Variables& variables) {
  auto line = read_arguments(arguments);
  if (!line) return fail(line.error());
  Parsed parsed;
  parsed.options.is_etcd_mode = true;
  parsed.print = line->print;
  if (!parsed.print.empty()) return parsed;

  OptionSources options = std::move(line->own_options);
  for (const auto& [variable, text] : variables) {
    const std::string name = name_in_variable(variable, "HOLDFAST_");
    if (text.empty() || find_own_option(name) == nullptr) continue;
    if (is_replaced(name)) {
      parsed.ignored_settings.push_back(variable);
    } else {
      options.try_emplace(name, OptionSource{variable, text});
    }
  }
  const auto settings = choose_settings(std::move(line->flags), variables, parsed.ignored_settings);
  if (!settings) return fail(settings.error());
  auto translated = translate(*settings, options.contains("restore"), parsed.ignored_settings);
  if (!translated) return fail(translated.error());
  options.merge(*translated);  // Holdfast's own options take precedence.
  if (auto good = apply_options(options, parsed); !good) return fail(good.error());
  if (line->prints_config) parsed.print = config_text(options, parsed.ignored_settings);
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
