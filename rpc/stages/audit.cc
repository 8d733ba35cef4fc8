#include "rpc/stages/audit.h"

#include <string_view>
#include <utility>

#include "rpc/auth/audit_log.h"

namespace holdfast::rpc {

void AuditStage::open(const CallOptions& options) {
  if (options.caller && options.protocol != Protocol::kPeer) user_name_.emplace();
}

void AuditStage::note_user(const Gate& gate, UserId user, const CallOptions& options,
                           const Request& request) {
  if (!is_open()) return;
  const std::string_view name = audited_user(gate, *options.caller, user, request);
  if (!name.empty()) user_name_ = name;
}

bool AuditStage::lacks_user(const CallOptions& options, const Request& request) const {
  return user_name_ == "" && !options.caller->token_hash.empty() &&
         credentials_of(request) != Credentials::kExpiredToken && password_user(request) == nullptr;
}

void AuditStage::close(AuditLog& log, const Gate& gate, WallTime now, UserId user, const CallOptions& options,
                       const Request& request, const Result<Answer>& answer) {
  if (user_name_ == "") note_user(gate, user, options, request);
  const std::string name = std::exchange(user_name_, std::nullopt).value_or("");
  log.record(now, {*options.caller, options.protocol, name}, request, answer);
}

}  // namespace holdfast::rpc
