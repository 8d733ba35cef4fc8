#pragma once

#include "cli/command.h"

namespace holdfast::cli {

/// mark and check.
void add_check_commands(CLI::App& app, Chosen& chosen);

/// passing, warning or critical.
CLI::Option* add_health_choice(CLI::App& app, const std::string& name, client::Health& target,
                               const std::string& description);

}  // namespace holdfast::cli
