#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "cli/output.h"

namespace holdfast::cli {

/// What --help prints. packaging/manuals.py makes the man pages of it.
std::string help_text(const CLI::App& command, const Output& output);

}  // namespace holdfast::cli
