#pragma once

#include <string>
#include <vector>

#include "config/rule_table.h"
#include "holdfast/client.h"

/// Evaluates the cluster's rules in the command, with the server's code, to report all violations at once.
namespace holdfast::cli {

config::Rule table_rule(const client::Rule& rule);

struct Violation {
  std::string key;
  std::string message;  ///< names the key and the rule, but not the value
};

/// Checks the stored keys of `scope` against `rules`.
client::Result<std::vector<Violation>> find_stored_violations(client::Client& client,
                                                              const config::KeyRange& scope,
                                                              const std::vector<client::Rule>& rules);

/// Prints the first violations to stderr.
void print_violations(const std::vector<Violation>& violations);

/// A prefix that all keys of the scope have.
std::string prefix_of_scope(const config::KeyRange& scope);

}  // namespace holdfast::cli
