#pragma once

#include <string>

namespace holdfast::node {

/// The users that a new or restored cluster gets before it serves clients.
struct InitialUsers {
  std::string root_hash;           ///< of root's password
  std::string operator_name = {};  ///< of a user and a role that administer the cluster; may be empty
  std::string operator_hash = {};
  bool restores_passwords = false;  ///< the hashes replace those in a backup
};

}  // namespace holdfast::node
