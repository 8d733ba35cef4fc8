#pragma once

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "rpc/auth/audit_line.h"
#include "state/uses.h"

namespace holdfast::rpc {

enum class AuditCategory : std::uint8_t { kLogin, kAdmin, kWrite, kRenewal, kRead };

/// The part of an audit line that depends on the method: the resource, and then the details. A method selects
/// each detail explicitly, so that no value or secret can reach the log.
class AuditRecord {
 public:
  AuditRecord(AuditLine& line, std::vector<state::Use> uses, std::string_view user, bool succeeded)
      : line_(line), uses_(std::move(uses)), user_(user), succeeded_(succeeded) {}

  // For a request whose uses do not name the resource. The first resource counts.
  AuditLine& resource(std::string_view text);
  void resource(LeaseId lease);
  void own_user();

  /// Writes the uses as the resources, unless the line has a resource.
  AuditLine& details();
  // Both omit zero.
  void lease(LeaseId id);
  void fencing_token(Token token);

  bool succeeded() const { return succeeded_; }

 private:
  AuditLine& line_;
  std::vector<state::Use> uses_;
  const std::string_view user_;
  const bool succeeded_;
  bool has_resource_ = false;
};

}  // namespace holdfast::rpc
