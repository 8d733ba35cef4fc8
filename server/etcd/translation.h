#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "server/etcd/flag_table.h"
#include "server/options/options.h"

namespace holdfast::server::etcd_mode {

/// Returns: the Holdfast options that are equivalent to etcd's settings and defaults. The settings that have
/// no effect are added to `ignored`. `restores`: the member starts with --restore.
/// Errors: kInvalidArgument naming the setting that is invalid or unsupported.
Result<OptionSources> translate(const Settings& settings, bool restores, std::vector<std::string>& ignored);

}  // namespace holdfast::server::etcd_mode
