#pragma once

#include <optional>
#include <string>

#include "server/options/options.h"

/// Advice that depends on how a member is configured. Pure.
namespace holdfast::server {

/// Storage and peers do not know this member's options, and advise --join, which etcd's mode and automatic
/// membership reject. Returns: the message with advice that works with `options`.
std::string fit_advice(const Options& options, std::string message);

/// For a member that has peers. Returns: a warning if it would bootstrap a cluster alone after a wipe.
std::optional<std::string> lone_bootstrap_warning(const Options& options);

}  // namespace holdfast::server
