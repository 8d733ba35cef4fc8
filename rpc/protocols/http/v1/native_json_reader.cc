#include <simdjson.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <charconv>
#include <cstdint>
#include <optional>

#include "base/limits.h"
#include "base/text.h"
#include "config/config_table.h"
#include "rpc/protocols/http/json_text.h"
#include "rpc/protocols/http/v1/native_json.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

using JsonValue = simdjson::dom::element;
using JsonObject = simdjson::dom::object;

/// Thrown by the functions below, and caught by read_json().
struct Invalid {
  std::string message;
};

/// The position of a value in the request. It is formatted only for an error, and refers to its parent.
class FieldPath {
 public:
  FieldPath() = default;
  FieldPath field(std::string_view name) const { return {this, name, 0}; }
  FieldPath element(std::size_t number) const { return {this, {}, number}; }

  std::string text() const {
    if (!parent_) return "";
    if (name_.empty()) return parent_->text() + "[" + std::to_string(number_) + "]";
    return parent_->parent_ ? parent_->text() + "." + std::string(name_) : std::string(name_);
  }
  [[noreturn]] void reject(const std::string& why) const {
    throw Invalid{parent_ ? "the request's \"" + text() + "\" " + why : "the request " + why};
  }

 private:
  FieldPath(const FieldPath* parent, std::string_view name, std::size_t number)
      : parent_(parent), name_(name), number_(number) {}

  const FieldPath* parent_ = nullptr;
  std::string_view name_;
  std::size_t number_ = 0;
};

/// Returns: false if the value has another type than `out`.
template <typename T>
bool extract(JsonValue value, T& out) {
  return value.get(out) == simdjson::SUCCESS;
}

/// A short form of the value for an error message.
std::string excerpt_of(JsonValue value) {
  if (std::string_view text; extract(value, text)) return abbreviated(nlohmann::json(text).dump(), 40);
  if (std::uint64_t number = 0; extract(value, number)) return std::to_string(number);
  if (std::int64_t number = 0; extract(value, number)) return std::to_string(number);
  if (double number = 0; extract(value, number)) return nlohmann::json(number).dump();
  if (bool flag = false; extract(value, flag)) return flag ? "true" : "false";
  if (value.is_null()) return "null";
  return value.is_array() ? "array" : "object";
}

[[noreturn]] void reject_value(JsonValue value, std::string_view expected, const FieldPath& path) {
  path.reject("is " + excerpt_of(value) + ", not " + std::string(expected));
}

template <typename T>
T value_as(JsonValue value, std::string_view expected, const FieldPath& path) {
  T typed{};
  if (!extract(value, typed)) reject_value(value, expected, path);
  return typed;
}

void add_quoted_name(std::string_view name, std::string& list) {
  list.append(list.empty() ? "\"" : ", \"").append(name).append("\"");
}

std::string field_names(const StructLayout& layout, bool only_union) {
  std::string names;
  for (const FieldLayout& field : layout.fields) {
    if (!only_union || field.discriminant) add_quoted_name(field.name, names);
  }
  return names.empty() ? "none" : names;
}

/// Accepts a number or a string of digits. In both forms, -0 is zero.
std::uint64_t read_unsigned(JsonValue value, unsigned bits, const FieldPath& path) {
  const std::uint64_t max = UINT64_MAX >> (64 - bits);
  std::uint64_t number = 0;
  if (extract(value, number) && number <= max) return number;
  if (std::string_view text; extract(value, text)) {
    const bool is_negative = text.starts_with('-');
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data() + (is_negative ? 1 : 0), end, number);
    if (parsed.ec == std::errc() && parsed.ptr == end && number <= (is_negative ? 0 : max)) return number;
  }
  reject_value(value, "a whole number from 0 to " + std::to_string(max), path);
}

std::uint64_t read_enumerant(JsonValue value, const std::vector<std::string_view>& names,
                             const FieldPath& path) {
  if (const char* name = nullptr; extract(value, name)) {
    const auto found = std::ranges::find(names, std::string_view(name));
    if (found != names.end()) return found - names.begin();
  }
  std::string list;
  for (const std::string_view name : names) add_quoted_name(name, list);
  reject_value(value, "one of " + list, path);
}

/// The values of the named members. Returns: nullopt unless the object has exactly these names.
template <std::size_t kCount>
std::optional<std::array<JsonValue, kCount>> exact_members(JsonObject object,
                                                           const std::string_view (&names)[kCount]) {
  std::array<JsonValue, kCount> values;
  std::bitset<kCount> found;
  for (const auto member : object) {
    const std::size_t index = std::ranges::find(names, member.key) - names;
    if (index >= kCount) return std::nullopt;
    values[index] = member.value;
    found[index] = true;
  }
  return found.all() ? std::optional(values) : std::nullopt;
}

/// Reads a string or {"base64": ".."}. Returns: a view of the parsed text or of `decoded`.
std::string_view read_data(JsonValue value, std::string& decoded, const FieldPath& path) {
  constexpr std::string_view kForms = R"(a string or {"base64": ".."})";
  std::string_view text;
  if (extract(value, text)) return text;
  const auto encoded = exact_members(value_as<JsonObject>(value, kForms, path), {"base64"});
  if (!encoded || !extract(encoded->front(), text)) reject_value(value, kForms, path);
  if (!read_base64(text, decoded)) path.reject("is not base64");
  return decoded;
}

constexpr const char* kRangeForms = R"({"key": ".."}, {"prefix": ".."} or {"begin": "..", "end": ".."})";

/// A range has no defaults, so that a client that forgets the end does not delete all following keys.
void read_key_range(JsonObject object, schema::Config::Range0::Builder out, const FieldPath& path) {
  const auto bytes = [&](JsonValue value, std::string_view name) {
    std::string decoded;
    return std::string(read_data(value, decoded, path.field(name)));
  };
  config::KeyRange range;
  if (const auto key = exact_members(object, {"key"})) {
    range = config::KeyRange::one(bytes(key->front(), "key"));
  } else if (const auto prefix = exact_members(object, {"prefix"})) {
    range = config::KeyRange::prefix(bytes(prefix->front(), "prefix"));
  } else if (const auto bounds = exact_members(object, {"begin", "end"})) {
    range.begin = bytes(bounds->front(), "begin");
    range.end = bytes(bounds->back(), "end");
  } else {
    path.reject(std::string("must be ") + kRangeForms);
  }
  out.setBegin(as_data(range.begin));
  out.setEnd(as_data(range.end));
}

using FieldSet = std::bitset<StructLayout::kMaxFields>;

/// A request may omit a struct unless the struct contains a key range.
void check_omitted_structs(const StructLayout& layout, FieldSet present, const FieldPath& path) {
  if (layout.form == StructLayout::Form::kKeyRange) path.reject(std::string("is missing: ") + kRangeForms);
  for (std::size_t index = 0; index < layout.fields.size(); ++index) {
    const FieldLayout& field = layout.fields[index];
    if (field.value.kind != ValueKind::kStruct || field.discriminant || present[index]) continue;
    check_omitted_structs(*field.value.structure, {}, path.field(field.name));
  }
}

void read_struct(JsonValue value, const StructLayout& layout, capnp::AnyStruct::Builder out,
                 const FieldPath& path);
void read_list(JsonValue value, const ValueLayout& element, capnp::AnyPointer::Builder out,
               const FieldPath& path);

void read_into(JsonValue value, const ValueLayout& layout, capnp::AnyStruct::Builder parent,
               const FieldPath& path) {
  const auto store = [&](std::uint64_t number) { layout.slot.store(parent.getDataSection(), number); };
  switch (layout.kind) {
    case ValueKind::kBool:
      return store(value_as<bool>(value, "true or false", path) ? 1 : 0);
    case ValueKind::kUnsigned:
      return store(read_unsigned(value, layout.slot.bits, path));
    case ValueKind::kEnum:
      return store(read_enumerant(value, layout.enumerants, path));
    case ValueKind::kText: {
      const auto text =
          value_as<std::string_view>(value, "a string", path);  // simdjson terminates it with NUL
      return layout.pointer_in(parent).setAs<capnp::Text>(capnp::Text::Reader(text.data(), text.size()));
    }
    case ValueKind::kData: {
      std::string decoded;
      return layout.pointer_in(parent).setAs<capnp::Data>(as_data(read_data(value, decoded, path)));
    }
    case ValueKind::kStruct:
      return read_struct(value, *layout.structure, layout.structure->init(layout.pointer_in(parent)), path);
    case ValueKind::kList:
      return read_list(value, *layout.element, layout.pointer_in(parent), path);
  }
}

capnp::List<capnp::AnyStruct>::Builder init_list(const ValueLayout& element, unsigned size,
                                                 capnp::AnyPointer::Builder out) {
  if (element.kind == ValueKind::kStruct) {
    return out.initAsListOfAnyStruct(element.structure->data_words, element.structure->pointer_count, size);
  }
  auto width = capnp::ElementSize::POINTER;
  if (element.slot.bits == 16) width = capnp::ElementSize::TWO_BYTES;
  if (element.slot.bits == 32) width = capnp::ElementSize::FOUR_BYTES;
  if (element.slot.bits == 64) width = capnp::ElementSize::EIGHT_BYTES;
  return out.initAsAnyList(width, size).as<capnp::List<capnp::AnyStruct>>();
}

void read_list(JsonValue value, const ValueLayout& element, capnp::AnyPointer::Builder out,
               const FieldPath& path) {
  const auto items = value_as<simdjson::dom::array>(value, "a list", path);
  auto list = init_list(element, static_cast<unsigned>(items.size()), out);
  unsigned index = 0;
  for (const JsonValue item : items) {
    if (element.kind == ValueKind::kStruct) {
      read_struct(item, *element.structure, list[index], path.element(index));
    } else {
      read_into(item, element, list[index], path.element(index));
    }
    ++index;
  }
}

/// The members of an object, by the index of their field. If a name is repeated, the last value counts. A
/// null counts as omitted.
struct ObjectMembers {
  ObjectMembers(JsonObject object, const StructLayout& layout) {
    for (auto member = object.begin(); member != object.end(); ++member) {
      if (const FieldLayout* const field = layout.find(member.key_c_str())) {
        const std::size_t index = field - layout.fields.data();
        values[index] = member.value();
        present[index] = !member.value().is_null();
      } else if (!first_unknown || member.key() < *first_unknown) {
        first_unknown = member.key();
      }
    }
  }

  std::array<JsonValue, StructLayout::kMaxFields> values;
  FieldSet present;
  std::optional<std::string_view> first_unknown;  // in alphabetical order
};

void read_struct(JsonValue value, const StructLayout& layout, capnp::AnyStruct::Builder out,
                 const FieldPath& path) {
  const auto object = value_as<JsonObject>(value, "an object", path);
  if (layout.form == StructLayout::Form::kKeyRange) {
    return read_key_range(object, out.as<schema::Config::Range0>(), path);
  }
  const ObjectMembers members(object, layout);
  std::size_t union_members = 0;
  // With alphabetical order, the reported error does not depend on how a client orders the members.
  for (const std::size_t index : layout.alphabetical) {
    const FieldLayout& field = layout.fields[index];
    if (members.first_unknown && *members.first_unknown < field.name) break;
    if (members.present[index]) {
      read_into(members.values[index], field.value, out, path.field(field.name));
      if (layout.discriminant && field.discriminant) {
        layout.discriminant->store(out.getDataSection(), *field.discriminant);
        ++union_members;
      }
    } else if (field.value_if_omitted) {
      field.value.slot.store(out.getDataSection(), *field.value_if_omitted);
    } else if (field.implied_by && members.present[*field.implied_by]) {
      field.value.slot.store(out.getDataSection(), 1);
    }
  }
  if (members.first_unknown) {
    path.reject("has an unknown field \"" + abbreviated(*members.first_unknown) +
                "\"; valid fields: " + field_names(layout, /*only_union=*/false));
  }
  if (layout.discriminant && union_members != 1) {
    path.reject("needs exactly one of " + field_names(layout, /*only_union=*/true));
  }
  check_omitted_structs(layout, members.present, path);
}

bool try_parse(simdjson::dom::parser& parser, std::string_view text, JsonValue& root) {
  return parser.parse(text.data(), text.size()).get(root) == simdjson::SUCCESS;
}

/// Parses a small and shallow text, which cannot exceed the limits of check_json_limits(), with a parser that
/// is reused. `root` is valid until the next call on this thread.
bool try_parse_small(std::string_view text, JsonValue& root) {
  constexpr std::size_t kSmallBytes = 32 * limits::kKiB;  // the parser retains about 15 times as much
  constexpr std::size_t kShallowDepth = 32;
  thread_local simdjson::dom::parser parser;
  if (text.size() > kSmallBytes) return false;
  if (parser.capacity() == 0 && parser.allocate(kSmallBytes, kShallowDepth) != simdjson::SUCCESS)
    return false;
  return try_parse(parser, text, root);
}

/// Returns: a value that is valid as long as `parser`.
Result<JsonValue> parse_with_limits(simdjson::dom::parser& parser, std::string_view text) {
  if (auto checked = check_json_limits(text); !checked) return fail(checked.error());
  JsonValue root;
  if (try_parse(parser, text, root)) return root;
  // simdjson does not report the position of a syntax error. It also rejects some texts that the other
  // endpoints accept, such as those with a byte order mark or with an integer of more than 64 bits.
  const auto tree = parse_json(text);
  if (!tree) return fail(tree.error());
  if (try_parse(parser, tree->dump(), root)) return root;
  return fail(Errc::kInvalidArgument, "too large to parse");
}

}  // namespace

Result<void> read_json(std::string_view text, const StructLayout& layout, capnp::AnyStruct::Builder out) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) text = "{}";
  simdjson::dom::parser own_parser;  // allocates only if it is used
  JsonValue root;
  if (!try_parse_small(text, root)) {
    const Result<JsonValue> parsed = parse_with_limits(own_parser, text);
    if (!parsed) return fail(Errc::kInvalidArgument, "the request is not JSON: " + parsed.error().message);
    root = *parsed;
  }
  try {
    read_struct(root, layout, out, FieldPath());
    return {};
  } catch (const Invalid& invalid) {
    return fail(Errc::kInvalidArgument, invalid.message);
  }
}

Result<void> read_json(std::string_view text, capnp::DynamicStruct::Builder out) {
  return read_json(text, layout_of(out.getSchema()), out.as<capnp::AnyStruct>());
}

}  // namespace holdfast::rpc::http
