#pragma once

#include "schema/auth.h"
#include "schema/fields.h"

/// The fields of Config.Rule apart from its range. The record is the table's or the library's.
namespace holdfast {

void write_rule(const auto& rule, auto out) {
  out.setType(static_cast<decltype(out.getType())>(rule.type));
  out.setMin(as_text(rule.min));
  out.setMax(as_text(rule.max));
  write_texts(rule.allowed, out.initAllowed(static_cast<unsigned>(rule.allowed.size())));
  out.setNoDelete(rule.no_delete);
}

template <typename Record>
Record read_rule(auto in) {
  Record rule;
  rule.type = read_enum<typename Record::Type>(in.getType());
  rule.min = string_of(in.getMin());
  rule.max = string_of(in.getMax());
  rule.allowed = read_texts(in.getAllowed());
  rule.no_delete = in.getNoDelete();
  return rule;
}

}  // namespace holdfast
