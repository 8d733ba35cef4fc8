// The methods for the rules of keys.

#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "schema/rule.h"
#include "schema/sharing.h"

namespace holdfast::rpc {

namespace {

state::SetRule read_scoped_rule(schema::Config::Rule::Reader in) {
  return {read_range(in.getRange()), read_rule<config::Rule>(in)};
}

void write_scoped_rule(const state::SetRule& set, schema::Config::Rule::Builder out) {
  write_range(set.scope, out.initRange());
  write_rule(set.rule, out);
}

struct SetRuleMethod : Translation<&schema::Config::Client::setRuleRequest, state::SetRule> {
  static Result<state::SetRule> read(Params::Reader in) {
    if (auto few = state::check_count("the rule", in.getRule().getAllowed().size(), "allowed values",
                                      config::Rule::kMaxAllowedValues);
        !few)
      return fail(few.error());
    return read_scoped_rule(in.getRule());
  }
  static void write(const state::SetRule& request, Params::Builder out) {
    write_scoped_rule(request, out.initRule());
  }
};

struct RemoveRuleMethod : Translation<&schema::Config::Client::removeRuleRequest, state::RemoveRule> {
  static state::RemoveRule read(Params::Reader in) { return {read_range(in.getRange())}; }
  static void write(const state::RemoveRule& request, Params::Builder out) {
    write_range(request.scope, out.initRange());
  }
};

struct RulesMethod : Translation<&schema::Config::Client::rulesRequest, ListRules> {
  static ListRules read(Params::Reader in) { return {string_of(in.getPrefix())}; }
  static void write(const ListRules& request, Params::Builder out) { out.setPrefix(as_data(request.prefix)); }
  static void fill(const RuleList& list, schema::Config::RuleList::Builder ok) {
    write_each(list.rules, ok.initRules(size_of_list(list.rules)), write_scoped_rule);
  }
  static RuleList parse(schema::Config::RuleList::Reader ok) {
    RuleList list;
    for (const auto rule : ok.getRules()) list.rules.push_back(read_scoped_rule(rule));
    return list;
  }
};

}  // namespace

std::vector<ApiMethod> rule_methods() {
  return {api_method<schema::Config, SetRuleMethod>("setRule"),
          api_method<schema::Config, RemoveRuleMethod>("removeRule"),
          api_method<schema::Config, RulesMethod>("rules")};
}

}  // namespace holdfast::rpc
