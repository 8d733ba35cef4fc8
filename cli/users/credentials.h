#pragma once

#include <string>
#include <vector>

#include "cli/command.h"

/// Who the command is. No password or token is ever an argument or a variable.
namespace holdfast::cli {

void add_credential_options(CLI::App& app, Options& options);
/// Fills in `credentials`: from a password's file, a token's, a saved login, or by asking. `typed`: the
/// options of the command line. Errors: kInvalidArgument.
client::Result<void> find_credentials(Options& options, const std::vector<std::string>& typed);

/// From `file`, or, if that is empty, from the terminal, where it is not shown. Errors: kInvalidArgument.
client::Result<std::string> read_password(const std::string& file, const std::string& prompt);

}  // namespace holdfast::cli
