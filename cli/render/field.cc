#include "cli/render/field.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text.h"
#include "base/unicode.h"

namespace holdfast::cli {

namespace {

bool is_false_or_zero(std::string_view text) {
  const auto lower = [](unsigned char letter) { return std::tolower(letter); };
  return text == "0" || std::ranges::equal(text, std::string_view("false"), {}, lower);
}

}  // namespace

bool Field::is_set(bool is_printed) const {
  if (kind == Kind::kList) return !items.empty();
  if (kind == Kind::kJson) return !trimmed(std::string_view(text).substr(1, text.size() - 2)).empty();
  const bool can_be_false = is_setting ? !is_printed : kind == Kind::kNumber;
  return !text.empty() && !(can_be_false && is_false_or_zero(content()));
}

std::string_view Field::content() const { return trimmed(without_byte_order_mark(text)); }

Field text_field(const char* name, std::string text) { return {name, Field::Kind::kText, std::move(text)}; }

Field setting_field(const char* name, std::string text) {
  return {.name = name, .kind = Field::Kind::kText, .text = std::move(text), .is_setting = true};
}

Field number_field(const char* name, std::uint64_t number) {
  return {name, Field::Kind::kNumber, std::to_string(number)};
}

Field flag_field(const char* name, bool is_set) {
  return {name, Field::Kind::kNumber, is_set ? "true" : "false"};
}

Field list_field(const char* name, std::vector<Scope> items) {
  for (std::size_t index = 0; index < items.size(); ++index) {
    items[index].push_back(number_field("index", index));
    items[index].push_back(flag_field("first", index == 0));
    items[index].push_back(flag_field("last", index + 1 == items.size()));
  }
  return {name, Field::Kind::kList, "", std::move(items)};
}

const Field& missing_field() {
  static const Field missing;
  return missing;
}

Scope scope_of_value(const Field& value) {
  Scope scope{value};
  scope.front().name = ".";
  return scope;
}

const Field* find_field(const Scope& scope, std::string_view name) {
  const std::size_t dot = name.find('.');
  for (const Field& field : scope) {
    if (field.name == name) return &field;
    if (field.kind != Field::Kind::kList || dot == std::string_view::npos ||
        field.name != name.substr(0, dot))
      continue;
    for (const Scope& item : field.items) {
      if (item[0].text == name.substr(dot + 1)) return &item[1];
    }
    return &missing_field();
  }
  return nullptr;
}

const Field* look_up(const Scopes& scopes, std::string_view name) {
  for (auto scope = scopes.rbegin(); scope != scopes.rend(); ++scope) {
    if (const Field* const field = find_field(**scope, name)) return field;
  }
  return nullptr;
}

std::size_t memory_of(const Field& field) {
  std::size_t bytes = field.text.size();
  for (const Scope& item : field.items) {
    bytes += sizeof(Scope) + item.capacity() * sizeof(Field);
    for (const Field& child : item) bytes += memory_of(child);
  }
  return bytes;
}

}  // namespace holdfast::cli
