#pragma once

#include <string>

namespace holdfast::cli {

/// Predicts whether execvp() can start `program`, with the same search of PATH. The interpreter of a script
/// is checked too. Returns: the errno that execvp() would fail with, or 0.
int exec_error(const std::string& program);

}  // namespace holdfast::cli
