#include <charconv>
#include <cstdint>
#include <utility>

#include "base/json_string.h"
#include "base/text.h"
#include "rpc/protocols/http/v1/native_json.h"
#include "schema/api.capnp.h"
#include "schema/error.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

constexpr std::size_t kTypicalJsonDepth = 4;

void write_unsigned(std::uint64_t number, std::string& out) {
  if (number < 10) return out.push_back(static_cast<char>('0' + number));
  char digits[20];
  const char* const end = std::to_chars(std::begin(digits), std::end(digits), number).ptr;
  const bool is_quoted = number >= kLeastNumberAsText;
  if (is_quoted) out += '"';
  out.append(digits, end - digits);
  if (is_quoted) out += '"';
}

void write_data(std::string_view bytes, std::string& out) {
  if (write_json_string_if_utf8(bytes, out)) return;
  out += R"({"base64":")";
  write_base64(bytes, out);
  out += "\"}";
}

void write_enumerant(std::uint64_t number, const std::vector<std::string_view>& names, std::string& out) {
  if (number < names.size()) return write_json_string(names[number], out);
  write_unsigned(number, out);  // from a newer member
}

/// Text, bytes and lists are written even if they are empty. A struct or a member of a union is written only
/// if it is set.
bool is_written(capnp::AnyStruct::Reader parent, const StructLayout& layout, const FieldLayout& field) {
  if (field.discriminant && layout.discriminant) {
    if (layout.discriminant->load(parent.getDataSection()) != *field.discriminant) return false;
    return !field.value.is_pointer() || !field.in(parent).isNull();
  }
  return field.value.kind != ValueKind::kStruct || !field.in(parent).isNull();
}

}  // namespace

void write_json(const Error& error, std::string& out) {
  out += "{\"code\":";
  write_json_string(name_of(error.code), out);
  out += ",\"message\":";
  write_json_string(error.message, out);
  if (error.revision) {
    out += ",\"revision\":";
    write_unsigned(error.revision.value(), out);
  }
  if (error.reason != Reason::kNone) {
    out += ",\"reason\":";
    write_json_string(name_of(error.reason), out);
  }
  out += '}';
}

void write_json(capnp::DynamicStruct::Reader value, std::string& out) {
  JsonWriter(value.as<capnp::AnyStruct>(), layout_of(value.getSchema())).write(out);
}

bool JsonWriter::write(std::string& out, std::size_t bytes) {
  const std::size_t before = out.size();
  if (root_layout_ != nullptr) {
    levels_.reserve(kTypicalJsonDepth);
    begin_struct(root_, *std::exchange(root_layout_, nullptr), out);
  } else if (root_field_ != nullptr) {
    begin_value(root_, std::exchange(root_field_, nullptr)->value, out);
  }
  while (!levels_.empty() && out.size() - before < bytes) {
    if (levels_.back().layout != nullptr) {
      next_field(out);
    } else {
      next_element(out);
    }
  }
  return levels_.empty();
}

void JsonWriter::begin_value(capnp::AnyStruct::Reader parent, const ValueLayout& layout, std::string& out) {
  switch (layout.kind) {
    case ValueKind::kBool:
      out += layout.slot.load(parent.getDataSection()) != 0 ? "true" : "false";
      return;
    case ValueKind::kUnsigned:
      return write_unsigned(layout.slot.load(parent.getDataSection()), out);
    case ValueKind::kEnum:
      return write_enumerant(layout.slot.load(parent.getDataSection()), layout.enumerants, out);
    case ValueKind::kText:
      return write_json_string(view_of(layout.pointer_in(parent).getAs<capnp::Text>()), out);
    case ValueKind::kData:
      return write_data(view_of(layout.pointer_in(parent).getAs<capnp::Data>()), out);
    case ValueKind::kStruct:
      return begin_struct(layout.pointer_in(parent).getAs<capnp::AnyStruct>(), *layout.structure, out);
    case ValueKind::kList: {
      const auto list = layout.pointer_in(parent).getAs<capnp::AnyList>();
      out += '[';
      return levels_.push_back(
          {.element = layout.element, .elements = list.as<capnp::List<capnp::AnyStruct>>()});
    }
  }
}

void JsonWriter::begin_struct(capnp::AnyStruct::Reader value, const StructLayout& layout, std::string& out) {
  if (layout.form == StructLayout::Form::kError)
    return write_json(read_error(value.as<schema::Error>()), out);
  out += '{';
  levels_.push_back({.layout = &layout, .fields = value});
}

void JsonWriter::next_field(std::string& out) {
  Level& level = levels_.back();
  while (level.next < level.layout->fields.size()) {
    const FieldLayout& field = level.layout->fields[level.next++];
    if (!is_written(level.fields, *level.layout, field)) continue;
    const bool needs_comma = std::exchange(level.has_written, true);
    out += std::string_view(field.label).substr(needs_comma ? 0 : 1);
    return begin_value(level.fields, field.value, out);
  }
  out += '}';
  levels_.pop_back();
}

void JsonWriter::next_element(std::string& out) {
  Level& level = levels_.back();
  if (level.next == level.elements.size()) {
    out += ']';
    return levels_.pop_back();
  }
  if (level.next > 0) out += ',';
  const capnp::AnyStruct::Reader item = level.elements[level.next++];
  if (level.element->kind == ValueKind::kStruct) return begin_struct(item, *level.element->structure, out);
  begin_value(item, *level.element, out);
}

}  // namespace holdfast::rpc::http
