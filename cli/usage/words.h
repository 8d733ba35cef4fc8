#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <utility>
#include <vector>

/// Which word of a command line is what. CLI11 has the definitions and reads the values; left to itself it
/// takes "-hunter2" for -h, a key for a command, and names mistakes in reverse order.
namespace holdfast::cli {

struct Words {
  CLI::App* command = nullptr;  ///< the innermost that was named
  /// Commands, and options with their values: for CLI::App::parse().
  std::vector<std::string> named;
  std::vector<std::pair<CLI::Option*, std::string>> positionals;
  std::vector<std::string> wrapped;  ///< COMMAND, after "--"
  bool wants_help = false;
  std::string mistake;                   ///< the first from the left; empty: none
  const CLI::Option* awaited = nullptr;  ///< what another word would be the value of
};

Words sort_words(CLI::App& app, const std::vector<std::string>& words);

/// "holdfast lease grant".
std::string full_name(const CLI::App& command);
/// It takes "-- COMMAND".
bool wraps_command(const CLI::App& command);
/// False for a command without subcommands, and for a command that also has arguments of its own.
bool needs_subcommand(const CLI::App& command);
/// It takes any number of words.
bool is_list(const CLI::Option& option);
std::vector<const CLI::App*> commands_of(const CLI::App& command);
std::vector<std::string> command_names(const CLI::App& command);
/// The long ones, also those that every command has.
std::vector<std::string> option_names(const CLI::App& command);

}  // namespace holdfast::cli
