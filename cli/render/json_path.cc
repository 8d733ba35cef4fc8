#include "cli/render/json_path.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/unicode.h"
#include "cli/input_file.h"
#include "cli/keys/json_cursor.h"

namespace holdfast::cli {

namespace {

constexpr std::size_t kMaxJsonListItems = 100'000;
constexpr std::string_view kValuePath = "value.";

bool is_json_container(std::string_view json) { return json.starts_with('{') || json.starts_with('['); }

bool holds_json_container(const Field& field) {
  return (field.kind == Field::Kind::kJson || field.is_setting) && is_json_container(field.content());
}

using VisitMember = std::function<void(const std::string& name, std::string_view json)>;

/// Visits the members of an object, or the elements of an array under their indexes.
client::Result<void> for_each_member(std::string_view container, const VisitMember& visit) {
  JsonCursor cursor(container);
  const auto member = [&](const std::string& name) {
    return cursor.skip().map([&](std::string_view json) { visit(name, json); });
  };
  std::size_t index = 0;
  const auto read = cursor.peek() == JsonCursor::Type::kObject
                        ? cursor.read_object(member)
                        : cursor.read_array([&] { return member(std::to_string(index++)); });
  const auto finished = read.and_then([&] { return cursor.finish(); });
  if (!finished) return invalid("reads a value that " + finished.error().message);
  return {};
}

/// Requires: `json` is valid.
Field field_of_json(const char* name, std::string_view json) {
  if (json == "null") return {name};
  if (is_json_container(json)) return {name, Field::Kind::kJson, std::string(json)};
  JsonCursor cursor(json);
  if (cursor.peek() == JsonCursor::Type::kString) return text_field(name, cursor.read_string().value_or(""));
  return {.name = name, .kind = Field::Kind::kNumber, .text = std::string(json), .is_setting = true};
}

client::Result<Field> list_of_members(std::string_view container, bool with_names) {
  std::vector<Scope> items;
  const auto visited = for_each_member(container, [&](const std::string& name, std::string_view json) {
    if (items.size() > kMaxJsonListItems) return;
    Scope& item = items.emplace_back(Scope{field_of_json(".", json)});
    if (with_names) item.insert(item.end(), {text_field("name", name), field_of_json("value", json)});
  });
  if (!visited) return tl::unexpected(visited.error());
  if (items.size() > kMaxJsonListItems)
    return invalid("has more than " + std::to_string(kMaxJsonListItems) + " items; split the JSON value");
  return list_field("", std::move(items));
}

/// Member names can contain dots, so each step takes the longest name that matches.
client::Result<Field> descend(std::string_view json, std::string_view path, std::size_t& work) {
  while (is_json_container(json)) {
    work += json.size();
    if (path == "*") return list_of_members(json, true);
    std::string_view found;
    std::size_t length = 0;
    const auto visited = for_each_member(json, [&](const std::string& name, std::string_view member) {
      const bool matches = path.starts_with(name) && (path.size() == name.size() || path[name.size()] == '.');
      if (!matches || name.size() < length) return;
      found = member;
      length = name.size();
    });
    if (!visited) return tl::unexpected(visited.error());
    if (found.empty()) break;
    if (length == path.size()) return field_of_json("", found);
    json = found;
    path.remove_prefix(length + 1);
  }
  return Field{};
}

/// The value of the innermost section that satisfies `accepts`, or null.
const Field* innermost_value(const Scopes& scopes, bool (*accepts)(const Field&)) {
  for (auto scope = scopes.rbegin(); scope != scopes.rend(); ++scope) {
    const Field* const value = find_field(**scope, ".");
    if (value != nullptr && accepts(*value)) return value;
  }
  return nullptr;
}

}  // namespace

std::optional<Field> sample_of_json_path(const Scopes& scopes, std::string_view name) {
  const auto is_setting = [](const Field& field) { return field.is_setting; };
  const bool has_root = name.starts_with(kValuePath)
                            ? look_up(scopes, "value") != nullptr
                            : name.starts_with('.') && innermost_value(scopes, is_setting) != nullptr;
  if (!has_root) return std::nullopt;
  if (name.ends_with(".*"))
    return list_field("", {{setting_field(".", ""), text_field("name", ""), setting_field("value", "")}});
  // The data decides whether it is printed or repeated as an array, so the sample allows both.
  Field sample = list_field("", {{setting_field(".", "")}});
  sample.kind = Field::Kind::kJson;
  return sample;
}

client::Result<Field> follow_json_path(const Scopes& scopes, std::string_view name, std::size_t& work) {
  const Field* const root =
      name.starts_with(kValuePath) ? look_up(scopes, "value") : innermost_value(scopes, holds_json_container);
  if (root != nullptr && !holds_json_container(*root) && (!root->is_setting || root->text.empty()))
    return Field{};
  if (root == nullptr || !holds_json_container(*root) || !is_utf8(root->text))
    return invalid("reads a value that is not a JSON object or array");
  return descend(root->content(), name.substr(name.find('.') + 1), work);
}

bool is_json_array(const Field& field) {
  return field.kind == Field::Kind::kJson && field.text.starts_with('[');
}

client::Result<Field> json_elements(const Field& array) { return list_of_members(array.text, false); }

}  // namespace holdfast::cli
