#include <google/protobuf/descriptor.h>

#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "rpc/protocols/http/gateway/etcd_json.h"
#include "rpc/protocols/http/json_text.h"

namespace holdfast::rpc::http {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using nlohmann::json;

constexpr double kExactIntegers = 9007199254740992.0;  // 2^53

/// A number, or a text that is one. None: it does not fit.
template <typename T>
std::optional<T> whole_number(const json& value) {
  const auto fitting = [](auto number) {
    return std::in_range<T>(number) ? std::optional<T>(static_cast<T>(number)) : std::nullopt;
  };
  if (value.is_number_unsigned()) return fitting(value.get<std::uint64_t>());
  if (value.is_number_integer()) return fitting(value.get<std::int64_t>());
  if (value.is_number_float()) {
    const double number = value.get<double>();
    if (std::abs(number) > kExactIntegers || number != std::trunc(number)) return std::nullopt;
    return fitting(static_cast<std::int64_t>(number));
  }
  if (!value.is_string()) return std::nullopt;
  const std::string& text = value.get_ref<const std::string&>();
  T number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number;
}

class Reader {
 public:
  bool read(const json& value, Message& out);
  /// Why it failed, with the field.
  std::string error() const { return path_.empty() ? why_ : path_ + ": " + why_; }

 private:
  bool refuse(std::string why) {
    why_ = std::move(why);
    return false;
  }
  bool read_field(const json& value, const FieldDescriptor& field, Message& out);
  /// Sets the field, or adds to it if it is a list.
  bool read_value(const json& value, const FieldDescriptor& field, Message& out);
  bool read_text(const json& value, const FieldDescriptor& field, Message& out);
  bool read_enum(const json& value, const FieldDescriptor& field, Message& out);
  template <typename T, typename Set, typename Add>
  bool read_number(const json& value, const FieldDescriptor& field, Message& out, Set set, Add add);

  std::string path_;  // of what is being read; where it failed
  std::string why_;
  int depth_ = 0;
};

/// "range_end" and "rangeEnd" are the same.
const FieldDescriptor* find_field(const Message& message, const std::string& name) {
  const auto* const type = message.GetDescriptor();
  if (const FieldDescriptor* const field = type->FindFieldByName(name)) return field;
  for (int i = 0; i < type->field_count(); ++i) {
    if (type->field(i)->json_name() == name) return type->field(i);
  }
  return nullptr;
}

bool Reader::read(const json& value, Message& out) {
  if (!value.is_object()) return refuse("must be an object");
  if (++depth_ > limits::kMaxNesting) return refuse("nested too deeply");
  for (const auto& [name, member] : value.items()) {
    const FieldDescriptor* const field = find_field(out, name);
    if (!field || member.is_null()) continue;
    const std::size_t here = path_.size();
    path_ += (here == 0 ? "" : ".") + name;
    if (!read_field(member, *field, out)) return false;
    path_.resize(here);
  }
  --depth_;
  return true;
}

bool Reader::read_field(const json& value, const FieldDescriptor& field, Message& out) {
  if (!field.is_repeated()) return read_value(value, field, out);
  if (!value.is_array()) return refuse("must be a list");
  const std::size_t here = path_.size();
  for (std::size_t i = 0; i < value.size(); ++i) {
    path_ += "[" + std::to_string(i) + "]";
    if (!read_value(value[i], field, out)) return false;
    path_.resize(here);
  }
  return true;
}

template <typename T, typename Set, typename Add>
bool Reader::read_number(const json& value, const FieldDescriptor& field, Message& out, Set set, Add add) {
  const std::optional<T> number = whole_number<T>(value);
  if (!number) return refuse("must be a whole number of " + std::to_string(8 * sizeof(T)) + " bits");
  const auto& fields = *out.GetReflection();
  field.is_repeated() ? (fields.*add)(&out, &field, *number) : (fields.*set)(&out, &field, *number);
  return true;
}

bool Reader::read_value(const json& value, const FieldDescriptor& field, Message& out) {
  using google::protobuf::Reflection;
  const Reflection& fields = *out.GetReflection();
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT32:
      return read_number<std::int32_t>(value, field, out, &Reflection::SetInt32, &Reflection::AddInt32);
    case FieldDescriptor::CPPTYPE_INT64:
      return read_number<std::int64_t>(value, field, out, &Reflection::SetInt64, &Reflection::AddInt64);
    case FieldDescriptor::CPPTYPE_UINT32:
      return read_number<std::uint32_t>(value, field, out, &Reflection::SetUInt32, &Reflection::AddUInt32);
    case FieldDescriptor::CPPTYPE_UINT64:
      return read_number<std::uint64_t>(value, field, out, &Reflection::SetUInt64, &Reflection::AddUInt64);
    case FieldDescriptor::CPPTYPE_BOOL: {
      if (!value.is_boolean() && value != "true" && value != "false") return refuse("must be true or false");
      const bool is_true = value == true || value == "true";
      field.is_repeated() ? fields.AddBool(&out, &field, is_true) : fields.SetBool(&out, &field, is_true);
      return true;
    }
    case FieldDescriptor::CPPTYPE_ENUM:
      return read_enum(value, field, out);
    case FieldDescriptor::CPPTYPE_STRING:
      return read_text(value, field, out);
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return read(value, field.is_repeated() ? *fields.AddMessage(&out, &field)
                                             : *fields.MutableMessage(&out, &field));
    case FieldDescriptor::CPPTYPE_FLOAT:
    case FieldDescriptor::CPPTYPE_DOUBLE:
      break;  // etcd's API has none
  }
  return refuse("cannot be given as JSON");
}

bool Reader::read_text(const json& value, const FieldDescriptor& field, Message& out) {
  const bool is_bytes = field.type() == FieldDescriptor::TYPE_BYTES;
  if (!value.is_string()) return refuse(is_bytes ? "must be a string in base64" : "must be a string");
  const std::string& text = value.get_ref<const std::string&>();
  std::string bytes;
  if (is_bytes && !read_base64(text, bytes)) return refuse("must be a string in base64");
  if (!is_bytes) bytes = text;
  const auto& fields = *out.GetReflection();
  field.is_repeated() ? fields.AddString(&out, &field, std::move(bytes))
                      : fields.SetString(&out, &field, std::move(bytes));
  return true;
}

bool Reader::read_enum(const json& value, const FieldDescriptor& field, Message& out) {
  const auto* const found =
      value.is_string() ? field.enum_type()->FindValueByName(value.get_ref<const std::string&>()) : nullptr;
  const std::optional<int> number = found ? found->number() : whole_number<int>(value);
  if (!number) {
    std::string names;
    for (int i = 0; i < field.enum_type()->value_count(); ++i) {
      names.append(i == 0 ? "" : ", ").append(field.enum_type()->value(i)->name());
    }
    return refuse("must be one of " + names);
  }
  const auto& fields = *out.GetReflection();
  field.is_repeated() ? fields.AddEnumValue(&out, &field, *number)
                      : fields.SetEnumValue(&out, &field, *number);
  return true;
}

}  // namespace

etcd::Outcome<void> read_json(std::string_view text, Message& out) {
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return {};
  const auto invalid = [](const std::string& why) {
    return etcd::refuse(etcd::Status{etcd::Code::kInvalidArgument, "invalid JSON: " + why});
  };
  const auto value = parse_json(text);
  if (!value) return invalid(value.error().message);
  Reader reader;
  if (!reader.read(*value, out)) return invalid(reader.error());
  return {};
}

void JsonObjects::add(std::string_view piece) { text_ += piece; }

bool JsonObjects::next(std::string& object) {
  for (; seen_ < text_.size(); ++seen_) {
    const char c = text_[seen_];
    if (in_string_) {
      in_string_ = is_escaped_ || c != '"';
      is_escaped_ = !is_escaped_ && c == '\\';
      continue;
    }
    if (c == '"') in_string_ = true;
    if (c == '{' || c == '[') ++depth_;
    const bool ends_other_text = c == '\n' && depth_ == 0 && seen_ > taken_ && text_[seen_ - 1] > ' ';
    if (!ends_other_text && ((c != '}' && c != ']') || --depth_ > 0)) continue;
    depth_ = 0;
    ++seen_;
    object.assign(text_, taken_, seen_ - taken_);
    taken_ = seen_;
    return true;
  }
  if (taken_ > 0) {
    text_.erase(0, taken_);
    text_.shrink_to_fit();  // an idle stream must not keep the memory of its largest object
    seen_ -= std::exchange(taken_, 0);
  }
  return false;
}

std::string JsonObjects::rest() const {
  const std::size_t begin = text_.find_first_not_of(" \t\r\n", taken_);
  return begin == std::string::npos ? "" : text_.substr(begin);
}

}  // namespace holdfast::rpc::http
