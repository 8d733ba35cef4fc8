#pragma once

#include "config/rule_table.h"
#include "state/operations/operation.h"
#include "state/timeline/policy_events.h"

namespace holdfast::state {

struct SetRule {
  config::KeyRange scope;
  config::Rule rule;
};

struct RemoveRule {
  config::KeyRange scope;
};

template <>
struct OperationTraits<SetRule> {
  static std::uint16_t level_of(const SetRule&) { return level::kRules; }
  static Result<void> validate(const SetRule& set) {
    return first_error(config::check_rule_scope(set.scope), config::check_rule(set.rule));
  }
  static void add_uses(const SetRule& set, Uses& uses) { uses.keys(How::kAdminister, set.scope); }

  static void encode(const SetRule& set, auto to) {
    auto out = to.initSetRule();
    out.setBegin(as_data(set.scope.begin));
    out.setEnd(as_data(set.scope.end));
    out.setType(static_cast<std::uint8_t>(set.rule.type));
    out.setMin(as_text(set.rule.min));
    out.setMax(as_text(set.rule.max));
    write_texts(set.rule.allowed, out.initAllowed(static_cast<unsigned>(set.rule.allowed.size())));
    out.setNoDelete(set.rule.no_delete);
  }

  static bool is_in(auto from) { return from.isSetRule(); }

  static Result<SetRule> decode(auto from, const Blob&) {
    const auto in = from.getSetRule();
    if (in.getAllowed().size() > config::Rule::kMaxAllowedValues)
      return fail(Errc::kCorrupt, "a command has a rule with too many allowed values");
    return SetRule{{string_of(in.getBegin()), string_of(in.getEnd())},
                   {static_cast<config::Rule::Type>(in.getType()), string_of(in.getMin()),
                    string_of(in.getMax()), read_texts(in.getAllowed()), in.getNoDelete()}};
  }

  static Reply apply(const SetRule& set, Tables& tables) {
    if (auto valid = validate(set); !valid) return fail(std::move(valid).error());
    if (auto done = tables.rules.set(set.scope, set.rule); !done) return fail(std::move(done).error());
    record_rule_change(tables, set.scope, &set.rule);
    return Done{tables.left_at()};
  }
};

template <>
struct OperationTraits<RemoveRule> {
  static std::uint16_t level_of(const RemoveRule&) { return level::kRules; }
  static Result<void> validate(const RemoveRule& remove) { return config::check_rule_scope(remove.scope); }
  static void add_uses(const RemoveRule& remove, Uses& uses) { uses.keys(How::kAdminister, remove.scope); }

  static void encode(const RemoveRule& remove, auto to) {
    auto out = to.initRemoveRule();
    out.setBegin(as_data(remove.scope.begin));
    out.setEnd(as_data(remove.scope.end));
  }

  static bool is_in(auto from) { return from.isRemoveRule(); }

  static Result<RemoveRule> decode(auto from, const Blob&) {
    const auto in = from.getRemoveRule();
    return RemoveRule{{string_of(in.getBegin()), string_of(in.getEnd())}};
  }

  static Reply apply(const RemoveRule& remove, Tables& tables) {
    if (auto done = tables.rules.remove(remove.scope); !done) return fail(std::move(done).error());
    record_rule_change(tables, remove.scope, nullptr);
    return Done{tables.left_at()};
  }
};

}  // namespace holdfast::state
