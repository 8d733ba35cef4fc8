#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace holdfast::rpc::consul {

/// The first half is the lease's ID, and the second half is a checksum of it.
std::string session_uuid(LeaseId lease);
/// Returns: none if the text is not a UUID; zero if it is a UUID that no session has.
std::optional<LeaseId> parse_session_uuid(std::string_view text);
/// A stable UUID for the node with this name.
std::string node_uuid(std::string_view name);

}  // namespace holdfast::rpc::consul
