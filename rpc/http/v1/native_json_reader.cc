#include <capnp/schema.h>

#include <charconv>
#include <cstdint>
#include <limits>
#include <optional>

#include "base/text.h"
#include "config/config_table.h"
#include "rpc/http/json_text.h"
#include "rpc/http/v1/native_json.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

using capnp::DynamicStruct;
using capnp::DynamicValue;
using capnp::StructSchema;
using capnp::Type;
using Json = nlohmann::json;
using Which = capnp::schema::Type::Which;

/// Leaves the functions below, and is caught by read_json().
struct Invalid {
  std::string message;
};

/// Where in the request a value is. Written out only for an error. The one that it is in outlives it.
class Place {
 public:
  Place() = default;
  Place field(std::string_view name) const { return {this, name, 0}; }
  Place element(std::size_t number) const { return {this, {}, number}; }

  std::string text() const {
    if (!parent_) return "";
    if (name_.empty()) return parent_->text() + "[" + std::to_string(number_) + "]";
    return parent_->parent_ ? parent_->text() + "." + std::string(name_) : std::string(name_);
  }
  [[noreturn]] void refuse(const std::string& why) const {
    throw Invalid{parent_ ? "the request's \"" + text() + "\" " + why : "the request " + why};
  }

 private:
  Place(const Place* parent, std::string_view name, std::size_t number)
      : parent_(parent), name_(name), number_(number) {}

  const Place* parent_ = nullptr;
  std::string_view name_;
  std::size_t number_ = 0;
};

/// What a message shows of a value: its beginning, on one line.
std::string shown(const Json& value) {
  return value.is_structured() ? value.type_name() : abbreviated(value.dump(), 40);
}

struct Bounds {
  std::int64_t least = 0;
  std::uint64_t most = 0;
};

template <typename Number>
constexpr Bounds bounds_of() {
  return {std::numeric_limits<Number>::min(), std::numeric_limits<Number>::max()};
}

/// Returns: nullopt if the type is not one of whole numbers.
std::optional<Bounds> bounds_of(Which type) {
  switch (type) {
    case Which::UINT8:
      return bounds_of<std::uint8_t>();
    case Which::UINT16:
      return bounds_of<std::uint16_t>();
    case Which::UINT32:
      return bounds_of<std::uint32_t>();
    case Which::UINT64:
      return bounds_of<std::uint64_t>();
    case Which::INT8:
      return bounds_of<std::int8_t>();
    case Which::INT16:
      return bounds_of<std::int16_t>();
    case Which::INT32:
      return bounds_of<std::int32_t>();
    case Which::INT64:
      return bounds_of<std::int64_t>();
    default:
      return std::nullopt;
  }
}

template <typename Number>
std::optional<Number> parse_whole(const std::string& text) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return number;
}

DynamicValue::Reader read_whole(const Json& value, const Bounds& bounds, const Place& place) {
  std::optional<std::uint64_t> positive;
  std::optional<std::int64_t> negative;
  if (value.is_number_unsigned()) {
    positive = value.get<std::uint64_t>();
  } else if (value.is_number_integer()) {
    negative = value.get<std::int64_t>();
  } else if (value.is_string()) {
    positive = parse_whole<std::uint64_t>(value.get_ref<const std::string&>());
    if (!positive) negative = parse_whole<std::int64_t>(value.get_ref<const std::string&>());
  }
  if (positive && *positive <= bounds.most) return *positive;
  if (negative && *negative >= bounds.least) return *negative;
  place.refuse("is " + shown(value) + ", not a whole number from " + std::to_string(bounds.least) + " to " +
               std::to_string(bounds.most));
}

DynamicValue::Reader read_enum(const Json& value, capnp::EnumSchema type, const Place& place) {
  if (value.is_string()) {
    KJ_IF_MAYBE (found, type.findEnumerantByName(value.get_ref<const std::string&>().c_str())) {
      return capnp::DynamicEnum(*found);
    }
  }
  std::string names;
  for (const auto enumerant : type.getEnumerants()) {
    names += (names.empty() ? "\"" : ", \"") + std::string(enumerant.getProto().getName().cStr()) + "\"";
  }
  place.refuse("is " + shown(value) + ", not one of " + names);
}

/// A string, or {"base64": ".."}.
std::string read_bytes(const Json& value, const Place& place) {
  if (value.is_string()) return value.get<std::string>();
  const auto encoded = value.is_object() ? value.find("base64") : value.end();
  if (encoded == value.end() || !encoded->is_string() || value.size() != 1) {
    place.refuse("is " + shown(value) + R"(, not a string or {"base64": ".."})");
  }
  std::string bytes;
  if (!read_base64(encoded->get_ref<const std::string&>(), bytes)) place.refuse("is not base64");
  return bytes;
}

bool is_key_range(StructSchema type) { return type == capnp::Schema::from<schema::Config::Range0>(); }

constexpr const char* kRangeForms = R"({"key": ".."}, {"prefix": ".."} or {"begin": "..", "end": ".."})";

/// All keys are asked for in so many words: who forgets the end of a range does not delete what comes after.
void read_key_range(const Json& value, DynamicStruct::Builder out, const Place& place) {
  const auto bytes = [&](const char* name) { return read_bytes(value.at(name), place.field(name)); };
  config::KeyRange range;
  if (value.size() == 1 && value.contains("key")) {
    range = config::KeyRange::one(bytes("key"));
  } else if (value.size() == 1 && value.contains("prefix")) {
    range = config::KeyRange::prefix(bytes("prefix"));
  } else if (value.size() == 2 && value.contains("begin") && value.contains("end")) {
    range = {bytes("begin"), bytes("end")};
  } else {
    place.refuse(std::string("must be ") + kRangeForms);
  }
  auto typed = out.as<schema::Config::Range0>();
  typed.setBegin(as_data(range.begin));
  typed.setEnd(as_data(range.end));
}

/// A struct that was left out is one of defaults, unless it would have a range of keys.
void check_left_out(StructSchema type, const Place& place) {
  if (is_key_range(type)) place.refuse(std::string("is missing: ") + kRangeForms);
  for (const auto field : type.getNonUnionFields()) {
    if (field.getType().isStruct()) {
      check_left_out(field.getType().asStruct(), place.field(field.getProto().getName().cStr()));
    }
  }
}

void read_struct(const Json& value, DynamicStruct::Builder out, const Place& place);

/// `set` is called with a value that is no struct and no list.
template <typename Set>
void read_scalar(const Json& value, Type type, const Place& place, Set set) {
  if (const auto bounds = bounds_of(type.which())) return set(read_whole(value, *bounds, place));
  switch (type.which()) {
    case Which::BOOL:
      if (!value.is_boolean()) place.refuse("is " + shown(value) + ", not true or false");
      return set(value.get<bool>());
    case Which::FLOAT32:
    case Which::FLOAT64:
      if (!value.is_number()) place.refuse("is " + shown(value) + ", not a number");
      return set(value.get<double>());
    case Which::TEXT:
      if (!value.is_string()) place.refuse("is " + shown(value) + ", not a string");
      return set(as_text(value.get_ref<const std::string&>()));
    case Which::DATA: {
      const std::string bytes = read_bytes(value, place);
      return set(as_data(bytes));
    }
    case Which::ENUM:
      return set(read_enum(value, type.asEnum(), place));
    default:
      place.refuse("cannot be given in JSON");
  }
}

/// Requires: `out` has as many elements as `value`.
void read_list(const Json& value, capnp::DynamicList::Builder out, const Place& place) {
  const Type type = out.getSchema().getElementType();
  for (unsigned i = 0; i < out.size(); ++i) {
    const Place element = place.element(i);
    if (type.isStruct()) {
      read_struct(value[i], out[i].as<DynamicStruct>(), element);
    } else if (type.isList()) {
      if (!value[i].is_array()) element.refuse("is " + shown(value[i]) + ", not a list");
      read_list(value[i], out.init(i, static_cast<unsigned>(value[i].size())).as<capnp::DynamicList>(),
                element);
    } else {
      read_scalar(value[i], type, element, [&](const DynamicValue::Reader& read) { out.set(i, read); });
    }
  }
}

void read_field(const Json& value, DynamicStruct::Builder out, StructSchema::Field field,
                const Place& place) {
  const Type type = field.getType();
  if (type.isStruct()) return read_struct(value, out.init(field).as<DynamicStruct>(), place);
  if (type.isList()) {
    if (!value.is_array()) place.refuse("is " + shown(value) + ", not a list");
    const auto size = static_cast<unsigned>(value.size());
    return read_list(value, out.init(field, size).as<capnp::DynamicList>(), place);
  }
  read_scalar(value, type, place, [&](const DynamicValue::Reader& read) { out.set(field, read); });
}

template <typename Fields>
std::string names_of(const Fields& fields) {
  std::string names;
  for (const auto field : fields) {
    if (field.getType().isInterface()) continue;
    names += (names.empty() ? "\"" : ", \"") + std::string(field.getProto().getName().cStr()) + "\"";
  }
  return names.empty() ? "none" : names;
}

bool is_in_union(StructSchema::Field field) {
  return field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
}

/// A field that is left out is zero, but for these.
void set_defaults(DynamicStruct::Builder out) {
  if (out.getSchema() == capnp::Schema::from<schema::Registry::Instance>()) out.set("weight", 1);
}

/// Some values count only if a flag is set, because Cap'n Proto cannot tell 0 from an absent number. JSON
/// can, so such a value sets its flag unless the request contains the flag too.
void set_implied_flag(const Json& object, DynamicStruct::Builder out) {
  const auto has = [&](const char* name) { return object.contains(name) && !object.at(name).is_null(); };
  const auto imply = [&](StructSchema type, const char* value, const char* flag) {
    if (out.getSchema() == type && has(value) && !has(flag)) out.set(flag, true);
  };
  imply(capnp::Schema::from<schema::Config::Put>(), "expected", "conditional");
  imply(capnp::Schema::from<schema::Config::Delete>(), "expected", "conditional");
  imply(capnp::Schema::from<schema::Locks::Acquire>(), "waitMs", "bounded");
}

void read_struct(const Json& value, DynamicStruct::Builder out, const Place& place) {
  const StructSchema type = out.getSchema();
  if (!value.is_object()) place.refuse("is " + shown(value) + ", not an object");
  if (is_key_range(type)) return read_key_range(value, out, place);
  set_defaults(out);
  set_implied_flag(value, out);
  std::size_t chosen = 0;
  for (const auto& [name, content] : value.items()) {
    const auto found = type.findFieldByName(name.c_str());
    KJ_IF_MAYBE (field, found) {
      if (!field->getType().isInterface()) {
        if (content.is_null()) continue;  // as if it were left out
        chosen += is_in_union(*field);
        read_field(content, out, *field, place.field(name));
        continue;
      }
    }
    place.refuse("has an unknown field \"" + abbreviated(name) +
                 "\"; valid fields: " + names_of(type.getFields()));
  }
  if (type.getUnionFields().size() > 0 && chosen != 1) {
    place.refuse("needs exactly one of " + names_of(type.getUnionFields()));
  }
  for (const auto field : type.getNonUnionFields()) {
    if (field.getType().isStruct() && !out.has(field)) {
      check_left_out(field.getType().asStruct(), place.field(field.getProto().getName().cStr()));
    }
  }
}

Json parse(std::string_view text) {
  auto parsed = parse_json(text);
  if (!parsed) throw Invalid{"the request is not JSON: " + parsed.error().message};
  return *std::move(parsed);
}

}  // namespace

Result<void> read_json(std::string_view text, DynamicStruct::Builder out) {
  const bool is_empty = text.find_first_not_of(" \t\r\n") == std::string_view::npos;
  try {
    read_struct(is_empty ? Json::object() : parse(text), out, Place());
    return {};
  } catch (const Invalid& invalid) {
    return fail(Errc::kInvalidArgument, invalid.message);
  }
}

}  // namespace holdfast::rpc::http
