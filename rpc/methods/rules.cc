#include "rpc/methods/rules.h"

#include <algorithm>

#include "node/node.h"
#include "state/access.h"

namespace holdfast::rpc {

namespace {

std::size_t listed_bytes(const config::KeyRange& scope, const config::Rule& rule) {
  constexpr std::size_t kFixedBytes = 128;
  constexpr std::size_t kBytesPerText = 16;
  std::size_t bytes = kFixedBytes + scope.begin.size() + scope.end.size() + rule.min.size() + rule.max.size();
  for (const std::string& value : rule.allowed) bytes += kBytesPerText + value.size();
  return bytes;
}

}  // namespace

/// A cursor's name is the start of a scope followed by its end, and its number is the length of the start.
Result<RuleList> ListRules::read(const node::Node& node, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const Cursor& start = pager->start();
  const std::size_t split = std::min<std::uint64_t>(start.number, start.name.size());
  const config::RuleScope first{{start.name.substr(0, split), start.name.substr(split)}};
  const config::KeyRange wanted = config::KeyRange::prefix(prefix);
  const state::Tables& tables = node.machine().tables();
  RuleList list;
  for (auto next = tables.rules.all().lower_bound(first); next != tables.rules.all().end(); ++next) {
    const auto& [scope, rule] = *next;
    if (!overlap(scope, wanted) || !state::may_see_scope(tables, user, What::kKeys, scope)) continue;
    if (!pager->take(listed_bytes(scope, rule))) {
      pager->stop_at({.number = scope.begin.size(), .name = scope.begin + scope.end});
      break;
    }
    list.rules.push_back({scope, rule});
  }
  return pager->finish(std::move(list), "the rules");
}

}  // namespace holdfast::rpc
