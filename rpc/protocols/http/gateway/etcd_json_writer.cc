#include <google/protobuf/descriptor.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/json_string.h"
#include "base/text.h"
#include "rpc/protocols/http/gateway/etcd_json.h"

namespace holdfast::rpc::http {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

constexpr int kSingle = -1;  // instead of a place in a list

template <typename Number>
void write_quoted(Number number, std::string& out) {
  out += '"';
  out += std::to_string(number);
  out += '"';
}

void write_bytes(std::string_view bytes, std::string& out) {
  out += '"';
  write_base64(bytes, out);
  out += '"';
}

void write_enum(const FieldDescriptor& field, int number, std::string& out) {
  const auto* const value = field.enum_type()->FindValueByNumber(number);
  if (!value) return out.append(std::to_string(number)), void();
  write_json_string(value->name(), out);
}

void write_value(const Message& message, const FieldDescriptor& field, int at, std::string& out) {
  const auto& fields = *message.GetReflection();
  const auto read = [&](auto single, auto repeated) -> decltype(auto) {
    return at == kSingle ? (fields.*single)(message, &field) : (fields.*repeated)(message, &field, at);
  };
  using google::protobuf::Reflection;
  std::string scratch;
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return out.append(std::to_string(read(&Reflection::GetInt32, &Reflection::GetRepeatedInt32))), void();
    case FieldDescriptor::CPPTYPE_UINT32:
      return out.append(std::to_string(read(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32))), void();
    case FieldDescriptor::CPPTYPE_INT64:
      return write_quoted(read(&Reflection::GetInt64, &Reflection::GetRepeatedInt64), out);
    case FieldDescriptor::CPPTYPE_UINT64:
      return write_quoted(read(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64), out);
    case FieldDescriptor::CPPTYPE_FLOAT:
    case FieldDescriptor::CPPTYPE_DOUBLE:
      return out.append("null"), void();  // etcd's API has none
    case FieldDescriptor::CPPTYPE_BOOL:
      return out.append(read(&Reflection::GetBool, &Reflection::GetRepeatedBool) ? "true" : "false"), void();
    case FieldDescriptor::CPPTYPE_ENUM:
      return write_enum(field, read(&Reflection::GetEnumValue, &Reflection::GetRepeatedEnumValue), out);
    case FieldDescriptor::CPPTYPE_STRING: {
      const std::string& text = at == kSingle
                                    ? fields.GetStringReference(message, &field, &scratch)
                                    : fields.GetRepeatedStringReference(message, &field, at, &scratch);
      return field.type() == FieldDescriptor::TYPE_BYTES ? write_bytes(text, out)
                                                         : write_json_string(text, out);
    }
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return write_json(
          at == kSingle ? fields.GetMessage(message, &field) : fields.GetRepeatedMessage(message, &field, at),
          out);
  }
}

}  // namespace

void write_json(const Message& message, std::string& out) {
  const auto& fields = *message.GetReflection();
  std::vector<const FieldDescriptor*> given;
  fields.ListFields(message, &given);
  char before = '{';
  for (const FieldDescriptor* const field : given) {
    out += std::exchange(before, ',');
    out += '"';
    out += field->name();
    out += "\":";
    if (!field->is_repeated()) {
      write_value(message, *field, kSingle, out);
      continue;
    }
    out += '[';
    for (int i = 0; i < fields.FieldSize(message, field); ++i) {
      if (i > 0) out += ',';
      write_value(message, *field, i, out);
    }
    out += ']';
  }
  if (before == '{') out += '{';
  out += '}';
}

void write_json(const config::KeyValue& key, bool keys_only, std::string& out) {
  out += R"({"key":)";
  write_bytes(key.key(), out);
  const auto number = [&](std::string_view name, std::uint64_t value) {
    if (value == 0) return;
    out += ",\"";
    out += name;
    out += "\":";
    write_quoted(static_cast<std::int64_t>(value), out);
  };
  number("create_revision", key.create_revision().value());
  number("mod_revision", key.mod_revision().value());
  number("version", key.version());
  if (!keys_only && !key.value().empty()) {
    out += R"(,"value":)";
    write_bytes(key.value(), out);
  }
  number("lease", key.lease().value());
  out += '}';
}

void write_json_event(const config::Change& change, std::string& out) {
  out += change.is_put() ? R"({"kv":)" : R"({"type":"DELETE","kv":)";
  write_json(change, false, out);
  if (change.before) {
    out += R"(,"prev_kv":)";
    write_json(change.before, false, out);
  }
  out += '}';
}

}  // namespace holdfast::rpc::http
