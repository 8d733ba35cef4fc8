#pragma once

#include "cli/command.h"

namespace holdfast::cli {

/// Adds `can-stop` to the command `member`.
void add_can_stop_command(CLI::App& members, Chosen& chosen);

}  // namespace holdfast::cli
