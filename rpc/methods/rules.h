#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

template <>
struct Write<state::SetRule>
    : DeclareWrite<"set_rule", state::SetRule, state::Done, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const { record.details().text("rule", rule_text(request.rule)); }
};

template <>
struct Write<state::RemoveRule>
    : DeclareWrite<"remove_rule", state::RemoveRule, state::Done, Limits::kOperation> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
};

struct RuleList {
  std::vector<state::SetRule> rules;
  PageEnd page = {};
};

struct ListRules {
  std::string prefix = {};
  std::optional<Page> page = {};
  bool serializable = false;

  using Declaration = Declare<"list_rules", RuleList, Limits::kMessageSize, Filter::kNone, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }  // read() skips the rules that do not concern the user
  std::size_t cost() const { return kCostOfPage; }
  Result<RuleList> read(const node::Node& node, UserId user) const;
};

}  // namespace holdfast::rpc
