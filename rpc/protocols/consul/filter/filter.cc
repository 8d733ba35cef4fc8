#include "rpc/protocols/consul/filter/filter.h"

#include <re2/re2.h>

#include <algorithm>
#include <cstring>

#include "rpc/protocols/consul/filter/expression.h"

namespace holdfast::rpc::consul {

namespace filtering {
namespace {

/// The work of reading a field, apart from its bytes.
constexpr std::size_t kWorkPerRead = 16;

bool test_text(const Comparison& comparison, std::string_view text, std::size_t& work) {
  const std::string& wanted = comparison.text;
  if (comparison.op == Operator::kMatches) {
    work += text.size() * comparison.pattern->ProgramSize();
    return RE2::PartialMatch({text.data(), text.size()}, *comparison.pattern);
  }
  if (comparison.op == Operator::kEquals) {
    work += std::min(text.size(), wanted.size());
    return text == wanted;
  }
  work += text.size();
  // string_view::find takes quadratic time on repetitive text.
  return wanted.empty() ||
         (!text.empty() && memmem(text.data(), text.size(), wanted.data(), wanted.size()) != nullptr);
}

bool test_item(const Comparison& comparison, const FilterSubject& subject, std::size_t& work) {
  const Field& field = *comparison.selector.field;
  Lookup lookup{subject, field.type == Type::kSet ? comparison.text : comparison.selector.key, work};
  work += kWorkPerRead + lookup.key.size();
  const Value value = field.read != nullptr ? field.read(lookup) : Value();
  // In Consul, a missing key satisfies both `matches` and `not matches`.
  if (value.is_missing) return comparison.is_negated || comparison.op == Operator::kMatches;
  if (comparison.op == Operator::kIsEmpty) return (value.number == 0) != comparison.is_negated;
  if (field.type == Type::kText) {
    const bool has_alias = !value.alias.empty() && value.alias != value.text;
    return (test_text(comparison, value.text, work) ||
            (has_alias && test_text(comparison, value.alias, work))) != comparison.is_negated;
  }
  return (field.type == Type::kSet ? value.has_key : value.number == comparison.number) !=
         comparison.is_negated;
}

bool test_comparison(const Comparison& comparison, const FilterSubject& subject, std::size_t& work) {
  const Scope scope = comparison.selector.field->scope;
  if (scope == Scope::kSubject) return test_item(comparison, subject, work);
  ++work;
  if (scope == Scope::kNone) return false;
  const auto test_checks = [&](auto checks, const catalog::Service* service) {
    for (const auto& check : checks) {
      if (test_item(comparison, {subject.datacenter, subject.node, service, check.get()}, work)) return true;
      if (scope == Scope::kFirstChecks) break;
    }
    return false;
  };
  return test_checks(subject.node_checks, nullptr) || test_checks(subject.service_checks, subject.service);
}

bool evaluate(const Expression& expression, const FilterSubject& subject, std::size_t& work) {
  using Kind = Expression::Kind;
  if (expression.kind == Kind::kComparison) return test_comparison(expression.comparison, subject, work);
  ++work;
  const auto is_true = [&](const Expression& operand) { return evaluate(operand, subject, work); };
  const std::vector<Expression>& operands = expression.operands;
  if (expression.kind == Kind::kNot) return !is_true(operands.front());
  return expression.kind == Kind::kAnd ? std::all_of(operands.begin(), operands.end(), is_true)
                                       : std::any_of(operands.begin(), operands.end(), is_true);
}

}  // namespace
}  // namespace filtering

Result<Filter> Filter::parse(std::string_view text, FilterShape shape) {
  Filter filter;
  if (text.empty()) return filter;
  auto root = filtering::parse_expression(text, shape);
  if (!root) return fail(root.error());
  filter.root_ = std::make_shared<const filtering::Expression>(std::move(*root));
  return filter;
}

bool Filter::matches(const FilterSubject& subject, std::size_t& work) const {
  return is_empty() || filtering::evaluate(*root_, subject, work);
}

}  // namespace holdfast::rpc::consul
