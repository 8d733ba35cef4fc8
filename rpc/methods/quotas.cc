#include "rpc/methods/quotas.h"

#include <algorithm>

#include "node/node.h"
#include "state/access.h"

namespace holdfast::rpc {

namespace {

constexpr std::size_t kListedQuotaBytes = 64;

bool may_see_quota(const state::Tables& tables, UserId user, const state::Quota& quota) {
  return std::ranges::any_of(quota.scopes, [&](const Right& scope) {
    return state::may_see_scope(tables, user, static_cast<What>(scope.kind), {scope.begin, scope.end});
  });
}

}  // namespace

void Write<state::SetQuota>::audit(AuditRecord& record) const {
  AuditLine& line = record.resource("quota:" + request.name);
  line.list("scopes", request.quota.scopes,
            [](const Right& scope) { return scope_text(scope.kind, scope.begin, scope.end); });
  line.number("bytes", request.quota.bytes);
  line.boolean("warn", request.quota.warns_only);
}

Result<QuotaList> ListQuotas::read(const node::Node& node, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const state::Tables& tables = node.machine().tables();
  QuotaList list;
  for (auto next = tables.quotas.all().lower_bound(pager->start().name); next != tables.quotas.all().end();
       ++next) {
    const auto& [name, quota] = *next;
    if (!may_see_quota(tables, user, quota)) continue;
    std::size_t bytes = kListedQuotaBytes + name.size();
    for (const Right& scope : quota.scopes)
      bytes += kListedQuotaBytes + scope.begin.size() + scope.end.size();
    if (!pager->take(bytes)) {
      pager->stop_at({.name = name});
      break;
    }
    list.quotas.push_back(
        {name, quota.scopes, quota.bytes, quota.warns_only, state::used_bytes(tables, quota)});
  }
  return pager->finish(std::move(list), "the quotas");
}

}  // namespace holdfast::rpc
