#pragma once

#include <capnp/schema.h>

#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "rpc/protocols/http/openapi/schema_comments.h"

namespace holdfast::rpc::http {

using Document = nlohmann::ordered_json;

/// A request may omit most fields, but a response contains all fields except unset structs.
enum class Direction { kRequest, kResponse };

/// A reference to a named schema of the document.
Document reference(const std::string& name);

/// A set that later versions can extend. A generated client tries the known members first, and accepts any
/// other member as `unknown`. The document uses `anyOf` only here, which console/check.mjs relies on.
Document open_set(const Document& known, const Document& unknown);

/// "Config.Put", for the type "api.capnp:Config.Put".
std::string component_name(capnp::Schema type);

/// Describes Cap'n Proto types as OpenAPI schemas, following the rules of
/// rpc/protocols/http/v1/native_json.h, and collects the named schemas to which those descriptions refer.
class Components {
 public:
  Components();

  /// Announces a type that responses contain. If requests contain the type too, they get a separate schema
  /// with the suffix "Input". Requires: all calls precede the first describe_fields().
  void add_response_type(capnp::Type type);

  /// Returns an object schema with the struct's fields.
  Document describe_fields(capnp::StructSchema type, const FieldComments& comments, Direction direction);

  /// Returns a schema for a value of the type, which is a reference for a named type.
  Document describe(capnp::Type type, Direction direction);

  /// Adds a named schema and returns a reference to it.
  Document add(const std::string& name, Document schema);

  const Document& schemas() const { return schemas_; }

 private:
  Document describe_field(capnp::Type type, const std::string& comment, Direction direction);
  Document describe_struct(capnp::StructSchema type, Direction direction);
  Document describe_enum(capnp::EnumSchema type);

  std::set<std::uint64_t> response_types_;
  Document schemas_ = Document::object();
};

}  // namespace holdfast::rpc::http
