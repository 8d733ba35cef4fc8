#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "server/etcd/flag_table.h"

namespace holdfast::server::etcd_mode {

/// Reads etcd's YAML file. The keys that etcd would ignore are added to `ignored`.
/// Errors: kInvalidArgument naming the file, and the key or line.
Result<Settings> read_config_file(const std::string& path, std::vector<std::string>& ignored);

}  // namespace holdfast::server::etcd_mode
