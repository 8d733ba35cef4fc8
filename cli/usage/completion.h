#pragma once

#include <string>
#include <vector>

#include "cli/command.h"

/// Completion in shells. Their scripts know nothing of the commands: they ask "holdfast __complete WORD...".
namespace holdfast::cli {

void add_completion_command(CLI::App& app, Chosen& chosen);

/// What the last of the words could become, a line each. Nothing: the shell offers files.
std::string completions(CLI::App& app, std::vector<std::string> words);

}  // namespace holdfast::cli
