#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/result.h"
#include "rpc/methods.h"
#include "state/machine.h"

/// An older leader ignores the fields that it does not know, and reports success. Every request is therefore
/// checked against the leader's feature level before it is forwarded.
namespace holdfast::rpc {

/// The lowest feature level at which a member understands all fields that the request sets. A write has the
/// level of its operation. A read declares its level in request_level.cc.
std::uint16_t required_level(const Request& request);

/// Errors: kNotEnabled for a write. kUnavailable for a read, which this member can serve once it has caught
/// up.
Result<void> check_leader_level(const state::Machine& machine, MemberId leader, const Request& request);

}  // namespace holdfast::rpc
