#include "rpc/auth/audit_record.h"

#include <algorithm>
#include <span>
#include <string>
#include <tuple>

#include "base/text.h"

namespace holdfast::rpc {

using state::Use;

namespace {

std::string lease_text(LeaseId lease) { return hex(lease.value(), 16); }

/// Keys, services and locks have the syntax of a permission's scope.
std::string resource_text(const Use& use) {
  if (use.is_partial && use.how == Use::How::kWrite) return {};
  switch (use.what) {
    case Use::What::kKeys:
    case Use::What::kServices:
    case Use::What::kLocks:
    case Use::What::kCluster:
      return scope_text(static_cast<Right::Kind>(use.what), use.range.begin, use.range.end);
    case Use::What::kLeases:
    case Use::What::kRenewal:
    case Use::What::kSession:
      return "lease:" + lease_text(use.lease);
    case Use::What::kUser:
      return "user:" + use.range.begin;
    case Use::What::kRole:
      return "role:" + use.range.begin;
    case Use::What::kLogin:
      break;
  }
  return {};
}

/// Writes "resource". For a request that uses several, also writes them all, by the type of access.
void add_resources(AuditLine& line, std::vector<Use> uses) {
  if (uses.empty()) return line.text("resource", "");
  // A lease that a key, an instance or a lock is attached to is a detail of that resource.
  if (uses.front().what < Use::What::kCluster)
    std::erase_if(uses, [](const Use& use) { return use.what == Use::What::kLeases; });
  const auto changes = [](const Use& use) { return use.how != Use::How::kRead; };
  const auto first_change = std::find_if(uses.begin(), uses.end(), changes);
  line.text("resource", resource_text(first_change != uses.end() ? *first_change : uses.front()));
  if (uses.size() == 1) return;

  std::sort(uses.begin(), uses.end(), [](const Use& a, const Use& b) {
    return std::tie(b.how, a.what, a.range.begin, a.range.end, a.lease) <
           std::tie(a.how, b.what, b.range.begin, b.range.end, b.lease);
  });
  uses.erase(std::unique(uses.begin(), uses.end()), uses.end());
  const auto first_read = std::partition_point(uses.begin(), uses.end(), changes);
  line.list("writes", std::span(uses.begin(), first_read), resource_text);
  line.list("reads", std::span(first_read, uses.end()), resource_text);
}

}  // namespace

AuditLine& AuditRecord::resource(std::string_view text) {
  if (!std::exchange(has_resource_, true)) line_.text("resource", text);
  return line_;
}

void AuditRecord::resource(LeaseId lease) {
  if (lease) resource("lease:" + lease_text(lease));
}

void AuditRecord::own_user() { resource("user:" + std::string(user_.empty() ? "(unknown)" : user_)); }

AuditLine& AuditRecord::details() {
  if (!std::exchange(has_resource_, true)) add_resources(line_, std::move(uses_));
  return line_;
}

void AuditRecord::lease(LeaseId id) {
  if (id) details().text("lease", lease_text(id));
}

void AuditRecord::fencing_token(Token token) {
  if (token) details().number("fencing_token", token.value());
}

}  // namespace holdfast::rpc
