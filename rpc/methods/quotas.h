#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

template <>
struct Write<state::SetQuota>
    : DeclareWrite<"set_quota", state::SetQuota, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const;
};

template <>
struct Write<state::RemoveQuota>
    : DeclareWrite<"remove_quota", state::RemoveQuota, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.resource("quota:" + request.name); }
};

struct ListedQuota {
  std::string name;
  std::vector<Right> scopes;
  std::uint64_t bytes = 0;
  bool warns_only = false;
  std::uint64_t used_bytes = 0;
};

struct QuotaList {
  std::vector<ListedQuota> quotas;
  PageEnd page = {};
};

struct ListQuotas {
  std::optional<Page> page = {};
  bool serializable = false;

  using Declaration = Declare<"list_quotas", QuotaList, Limits::kMessageSize, Filter::kNone, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }  // read() skips the quotas that do not concern the user
  std::size_t cost() const { return kCostOfPage; }
  Result<QuotaList> read(const node::Node& node, UserId user) const;
};

}  // namespace holdfast::rpc
