#pragma once

#include <optional>
#include <string>

#include "rpc/call_options.h"
#include "rpc/methods.h"

namespace holdfast::rpc {

class AuditLog;
class Gate;

/// Passes a call to the audit log exactly once, on the member that received the call from the client.
/// `user` is IdentityStage::user().
class AuditStage {
 public:
  /// Does nothing for a forwarded call, or for a call that the member makes itself.
  void open(const CallOptions& options);
  bool is_open() const { return user_name_.has_value(); }

  /// Saves the user's name before an attempt, because the call may remove that user.
  void note_user(const Gate& gate, UserId user, const CallOptions& options, const Request& request);
  /// True if the record needs the user of a token that this member may not have applied yet.
  bool lacks_user(const CallOptions& options, const Request& request) const;
  /// Writes the record. Requires: is_open().
  void close(AuditLog& log, const Gate& gate, WallTime now, UserId user, const CallOptions& options,
             const Request& request, const Result<Answer>& answer);

 private:
  std::optional<std::string> user_name_;  // an empty string while the user is unknown
};

}  // namespace holdfast::rpc
