#pragma once

#include <capnp/schema.h>

#include <map>
#include <string>

/// The doc comments of the API's schemas. schema/api.capnp explains their conventions.
namespace holdfast::rpc::http {

struct FieldComment {
  std::string text;  ///< without the prefix "Required."
  bool is_required = false;
  bool is_optional = false;  ///< the text starts with "Optional.": a response can omit the field
};

/// By the name of the field, enumerant or parameter.
using FieldComments = std::map<std::string, FieldComment>;

/// The comment of a declaration and those of its members, each as a single line.
struct Comments {
  std::string text;
  FieldComments fields;
};

/// The comments of a struct and its fields, of an enum and its enumerants, or of an interface alone.
Comments comments_of(capnp::Schema type);

/// The comments of a method and its parameters and results.
Comments comments_of(capnp::InterfaceSchema::Method method);

}  // namespace holdfast::rpc::http
