#pragma once

#include "cli/command.h"

namespace holdfast::cli {

void add_render_command(CLI::App& app, Chosen& chosen);

}  // namespace holdfast::cli
