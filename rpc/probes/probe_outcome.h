#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"
#include "registry/catalog/records.h"

namespace holdfast::rpc {

/// The result of one run of an HTTP, TCP or gRPC check.
struct ProbeOutcome {
  enum class Kind : std::uint8_t {
    kCompleted,    ///< the target responded, or the check's definition is invalid
    kUnreachable,  ///< the target was called and did not respond
    kNotAllowed,   ///< the member's address rules forbid calling the target
    kMemberAway,   ///< the only member that can run the check is unreachable
  };

  static ProbeOutcome not_allowed(const std::string& target, const std::string& reason);
  static ProbeOutcome member_away(const std::string& member, milliseconds absence);

  catalog::Health status = catalog::Health::kCritical;
  std::string output = {};
  Kind kind = Kind::kCompleted;

  friend bool operator==(const ProbeOutcome&, const ProbeOutcome&) = default;
};

/// Recovers the kind of a check in the catalog, which has no field for the kind.
ProbeOutcome::Kind infer_outcome_kind(const catalog::Check& stored);

}  // namespace holdfast::rpc
