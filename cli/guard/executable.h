#pragma once

#include <expected>
#include <string>

/// Predicts whether a program can be started, without starting it.
namespace holdfast::cli {

/// Searches PATH as execvp() does, and checks the file and the interpreter in its "#!" line.
/// Returns: the file's path. Errors: the errno with which execvp() would fail.
std::expected<std::string, int> find_executable(const std::string& program);

/// Returns: NAME for a script that starts with "#!/usr/bin/env NAME". Otherwise empty, also if env has
/// options.
std::string env_interpreter_of(const std::string& script);

}  // namespace holdfast::cli
