#include "rpc/protocols/http/openapi/components.h"

#include <kj/debug.h>

#include <map>
#include <string_view>
#include <utility>

#include "rpc/protocols/http/openapi/error_codes.h"
#include "schema/api.capnp.h"

namespace holdfast::rpc::http {

namespace {

/// The types whose JSON form does not follow from the schema.
constexpr std::string_view kSpecialTypes = R"({
  "Number": {
    "description": "A 64-bit integer. Responses use a string for values of 2^53 and above.",
    "oneOf": [{"type": "integer", "minimum": 0}, {"type": "string", "pattern": "^[0-9]+$"}]
  },
  "Bytes": {
    "description": "Arbitrary bytes. Responses use a string if the bytes are valid UTF-8.",
    "oneOf": [
      {"type": "string"},
      {"type": "object", "required": ["base64"], "properties": {
        "base64": {"description": "The bytes in base64.", "type": "string", "format": "byte"}}}
    ]
  }
})";

/// OpenAPI 3.0 ignores the siblings of a reference, so a reference with a description needs a wrapper.
Document with_description(Document schema, const std::string& text) {
  if (schema.contains("$ref")) schema = {{"allOf", Document::array({schema})}};
  schema["description"] = text;
  return schema;
}

/// A later version can add values to any enumeration of a response.
Document open_enum(const Document& known) { return open_set(known, {{"type", "string"}}); }

Document key_range_schema() {
  const auto form = [](const std::map<std::string, std::string>& fields) {
    Document schema = {{"type", "object"}, {"additionalProperties", false}};
    for (const auto& [name, text] : fields) {
      schema["required"].push_back(name);
      schema["properties"][name] = with_description(reference("Bytes"), text);
    }
    return schema;
  };
  Comments range = comments_of(capnp::Schema::from<schema::Config::Range0>());
  return {{"description", range.text},
          {"oneOf",
           {form({{"key", "The only key of the range."}}),
            form({{"prefix", "The prefix of all keys in the range. Empty selects all keys."}}),
            form({{"begin", range.fields["begin"].text}, {"end", range.fields["end"].text}})}}};
}

Document error_schema() {
  Comments error = comments_of(capnp::Schema::from<schema::Error>());
  Document result = {{"description", error.text}, {"type", "object"}, {"required", {"code", "message"}}};
  const auto add = [&](const char* name, Document type) {
    result["properties"][name] = with_description(std::move(type), error.fields[name].text);
  };
  add("code", open_enum(reference("ErrorCode")));
  add("message", {{"type", "string"}});
  add("revision", reference("Number"));
  add("reason", {{"type", "string"}});
  return result;
}

Document unsigned_schema(std::uint32_t maximum) {
  return {{"type", "integer"}, {"minimum", 0}, {"maximum", maximum}};
}

bool is_error(capnp::Type type) { return type == capnp::Type::from<schema::Error>(); }

}  // namespace

Document reference(const std::string& name) { return {{"$ref", "#/components/schemas/" + name}}; }

Document open_set(const Document& known, const Document& unknown) {
  return {{"anyOf", Document::array({known, unknown})}};
}

std::string component_name(capnp::Schema type) {
  const std::string_view name = type.getProto().getDisplayName().cStr();
  return std::string(name.substr(name.find(':') + 1));
}

Components::Components() : schemas_(Document::parse(kSpecialTypes)) {
  add("KeyRange", key_range_schema());
  add("ErrorCode", error_code_schema());
  add("Error", error_schema());
}

void Components::add_response_type(capnp::Type type) {
  if (type.isList()) return add_response_type(type.asList().getElementType());
  if (!type.isStruct() || !response_types_.insert(type.asStruct().getProto().getId()).second) return;
  for (const auto field : type.asStruct().getFields()) add_response_type(field.getType());
}

Document Components::add(const std::string& name, Document schema) {
  schemas_[name] = std::move(schema);
  return reference(name);
}

Document Components::describe(capnp::Type type, Direction direction) {
  using Kind = capnp::schema::Type;
  switch (type.which()) {
    case Kind::BOOL:
      return {{"type", "boolean"}};
    case Kind::UINT16:
      return unsigned_schema(UINT16_MAX);
    case Kind::UINT32:
      return unsigned_schema(UINT32_MAX);
    case Kind::UINT64:
      return reference("Number");
    case Kind::TEXT:
      return {{"type", "string"}};
    case Kind::DATA:
      return reference("Bytes");
    case Kind::ENUM: {
      const Document known = describe_enum(type.asEnum());
      return direction == Direction::kResponse ? open_enum(known) : known;
    }
    case Kind::LIST:
      return {{"type", "array"}, {"items", describe(type.asList().getElementType(), direction)}};
    case Kind::STRUCT:
      return describe_struct(type.asStruct(), direction);
    default:
      KJ_FAIL_REQUIRE("this type has no OpenAPI description");
  }
}

Document Components::describe_fields(capnp::StructSchema type, const FieldComments& comments,
                                     Direction direction) {
  Document object = {{"type", "object"}, {"properties", Document::object()}};
  for (const auto field : type.getFields()) {
    const capnp::Type field_type = field.getType();
    if (field_type.isInterface()) continue;
    const std::string name = field.getProto().getName().cStr();
    const FieldComment comment = comments.contains(name) ? comments.at(name) : FieldComment{};
    const Document property = describe_field(field_type, comment.text, direction);
    if (field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT) {
      object["oneOf"].push_back(
          {{"type", "object"}, {"required", {name}}, {"properties", {{name, property}}}});
      continue;
    }
    object["properties"][name] = property;
    const bool is_always_set =
        direction == Direction::kResponse && (!field_type.isStruct() || is_error(field_type));
    if (comment.is_required || (is_always_set && !comment.is_optional)) object["required"].push_back(name);
  }
  if (object.contains("oneOf") && object["properties"].empty()) return {{"oneOf", object["oneOf"]}};
  return object;
}

/// A field without a comment, such as `call`, gets the comment of its struct.
Document Components::describe_field(capnp::Type type, const std::string& comment, Direction direction) {
  const bool inherits = comment.empty() && type.isStruct();
  return with_description(describe(type, direction), inherits ? comments_of(type.asStruct()).text : comment);
}

Document Components::describe_struct(capnp::StructSchema type, Direction direction) {
  if (type == capnp::Schema::from<schema::Config::Range0>()) return reference("KeyRange");
  const bool is_input = direction == Direction::kRequest && response_types_.contains(type.getProto().getId());
  const std::string name = component_name(type) + (is_input ? "Input" : "");
  if (schemas_.contains(name)) return reference(name);
  add(name, nullptr);  // ends the recursion for a struct that contains itself
  const Comments comments = comments_of(type);
  return add(name, with_description(describe_fields(type, comments.fields, direction), comments.text));
}

Document Components::describe_enum(capnp::EnumSchema type) {
  Comments comments = comments_of(type);
  Document result = {{"description", ""}, {"type", "string"}};
  comments.text += "\n";
  for (const auto enumerant : type.getEnumerants()) {
    const std::string name = enumerant.getProto().getName().cStr();
    result["enum"].push_back(name);
    result["x-enum-descriptions"].push_back(comments.fields[name].text);
    comments.text += "\n- `" + name + "`: " + comments.fields[name].text;
  }
  return add(component_name(type), with_description(std::move(result), comments.text));
}

}  // namespace holdfast::rpc::http
