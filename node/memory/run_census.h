#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "lock/runs.h"

namespace holdfast::node {

/// Finds the longest prefix whose locks have two thirds of all runs. A run has no account, so the prefix
/// stands for the team that leaks runs. If the leak moves to other locks, the prefix gets shorter.
class RunCensus {
 public:
  /// Scans one slice of the table, unless the table has about the same size as at the last scan.
  void advance(const lock::Runs::Table& runs);
  /// True for every lock until the first scan is complete.
  bool is_in_majority(const std::string& lock) const { return (lock + '/').starts_with(prefix_); }

 private:
  std::string prefix_;
  std::size_t table_size_ = 0;  // at the start of the last scan

  // The current scan.
  std::optional<lock::RunKey> next_;
  std::size_t visited_ = 0;
  std::vector<std::string> sample_;  // of evenly spaced runs, the lock's name and a slash
};

}  // namespace holdfast::node
