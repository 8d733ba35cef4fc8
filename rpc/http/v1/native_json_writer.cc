#include <capnp/schema.h>

#include <charconv>
#include <cmath>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text.h"
#include "rpc/http/v1/native_json.h"
#include "schema/api.capnp.h"
#include "schema/error.h"
#include "schema/fields.h"
#include "state/operations/checks.h"

namespace holdfast::rpc::http {

namespace {

using capnp::DynamicValue;

template <typename Number>
void write_number(Number number, std::string& out) {
  char digits[32];
  const auto end = std::to_chars(std::begin(digits), std::end(digits), number).ptr;
  out.append(std::begin(digits), end);
}

void write_unsigned(std::uint64_t number, std::string& out) {
  const bool as_text = number >= kLeastNumberAsText;
  if (as_text) out += '"';
  write_number(number, out);
  if (as_text) out += '"';
}

void write_signed(std::int64_t number, std::string& out) {
  if (number < 0) out += '-';
  write_unsigned(number < 0 ? 0 - static_cast<std::uint64_t>(number) : static_cast<std::uint64_t>(number),
                 out);
}

void write_float(double number, std::string& out) {
  if (!std::isfinite(number)) return out.append("null"), void();
  write_number(number, out);
}

void write_data(capnp::Data::Reader data, std::string& out) {
  if (is_utf8(view_of(data))) return write_json_text(view_of(data), out);
  out += R"({"base64":")";
  write_base64(view_of(data), out);
  out += "\"}";
}

void write_enum(capnp::DynamicEnum value, std::string& out) {
  KJ_IF_MAYBE (enumerant, value.getEnumerant()) {
    write_json_text(enumerant->getProto().getName().cStr(), out);
  } else {
    write_unsigned(value.getRaw(), out);  // of a newer member
  }
}

void write_plain_value(const DynamicValue::Reader& value, std::string& out) {
  switch (value.getType()) {
    case DynamicValue::BOOL:
      return out.append(value.as<bool>() ? "true" : "false"), void();
    case DynamicValue::INT:
      return write_signed(value.as<std::int64_t>(), out);
    case DynamicValue::UINT:
      return write_unsigned(value.as<std::uint64_t>(), out);
    case DynamicValue::FLOAT:
      return write_float(value.as<double>(), out);
    case DynamicValue::TEXT:
      return write_json_text({value.as<capnp::Text>().begin(), value.as<capnp::Text>().size()}, out);
    case DynamicValue::DATA:
      return write_data(value.as<capnp::Data>(), out);
    case DynamicValue::ENUM:
      return write_enum(value.as<capnp::DynamicEnum>(), out);
    case DynamicValue::LIST:
    case DynamicValue::STRUCT:
    case DynamicValue::VOID:
    case DynamicValue::CAPABILITY:
    case DynamicValue::ANY_POINTER:
    case DynamicValue::UNKNOWN:
      return out.append("null"), void();
  }
}

/// Text, bytes and lists are there even if they are empty. Of a union only the member that is set is; and no
/// struct that is not, which would be one of zeros.
bool is_written(const capnp::DynamicStruct::Reader& value, capnp::StructSchema::Field field) {
  const auto type = field.getType();
  if (type.isInterface() || type.isAnyPointer()) return false;
  if (type.isStruct() || field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT) {
    return value.has(field);
  }
  return true;
}

}  // namespace

void write_json_text(std::string_view text, std::string& out) {
  if (!is_utf8(text)) {
    out += nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    return;
  }
  out += '"';
  std::size_t written = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(text, written, i - written);
    written = i + 1;
    if (byte >= 0x20) {
      out += {'\\', text[i]};
    } else if (byte == '\n') {
      out += "\\n";
    } else {
      constexpr std::string_view kDigits = "0123456789abcdef";
      out += {'\\', 'u', '0', '0', kDigits[byte >> 4U], kDigits[byte & 0xfU]};
    }
  }
  out.append(text, written);
  out += '"';
}

void write_json(const Error& error, std::string& out) {
  out += "{\"code\":";
  write_json_text(name_of(error.code), out);
  out += ",\"message\":";
  write_json_text(error.message, out);
  if (error.revision) {
    out += ",\"revision\":";
    write_unsigned(error.revision.value(), out);
  }
  if (error.reason != Reason::kNone) {
    out += ",\"reason\":";
    write_json_text(name_of(error.reason), out);
  }
  out += '}';
}

void write_json(capnp::DynamicStruct::Reader value, std::string& out) { JsonWriter(value).write(out); }

bool JsonWriter::write(std::string& out, std::size_t bytes) {
  const std::size_t before = out.size();
  if (!std::exchange(has_begun_, true)) begin(root_, out);
  while (!levels_.empty() && out.size() - before < bytes) {
    if (const auto& fields = levels_.back().fields) {
      next_field(*fields, out);
    } else {
      next_element(out);
    }
  }
  return levels_.empty();
}

void JsonWriter::begin(const DynamicValue::Reader& value, std::string& out) {
  if (value.getType() == DynamicValue::LIST) {
    out += '[';
    return levels_.push_back({.elements = value.as<capnp::DynamicList>()});
  }
  if (value.getType() != DynamicValue::STRUCT) return write_plain_value(value, out);
  const auto fields = value.as<capnp::DynamicStruct>();
  if (fields.getSchema() == capnp::Schema::from<schema::Error>()) {
    return write_json(read_error(fields.as<schema::Error>()), out);
  }
  out += '{';
  levels_.push_back({.fields = fields});
}

void JsonWriter::next_field(capnp::DynamicStruct::Reader value, std::string& out) {
  Level& level = levels_.back();
  for (const auto fields = value.getSchema().getFields(); level.next < fields.size();) {
    const auto field = fields[level.next++];
    if (!is_written(value, field)) continue;
    if (std::exchange(level.has_written, true)) out += ',';
    out += '"';
    out += field.getProto().getName().cStr();
    out += "\":";
    return begin(value.get(field), out);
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
  begin(level.elements[level.next++], out);
}

}  // namespace holdfast::rpc::http
