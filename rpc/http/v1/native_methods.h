#pragma once

#include <capnp/dynamic.h>
#include <capnp/schema.h>

#include <map>
#include <string>

namespace holdfast::rpc::http {

/// One method of schema/api.capnp, as it is called over HTTP. Made from the schema: a new method is there
/// without a line here.
struct NativeMethod {
  enum class Answer {
    kResults,  ///< one JSON object
    kEvents,   ///< the calls that the schema's watcher gets, as server-sent events
    kFile,     ///< the bytes of a schema::Cluster::File
  };

  capnp::InterfaceSchema::Method service;  ///< of schema::Holdfast, whose result is what has the method
  capnp::InterfaceSchema::Method method;
  Answer answer = Answer::kResults;
  capnp::StructSchema ok;  ///< what it answers with, if it has an outcome: its `ok`; else its results
};

/// By path, "config/put", in order. What returns other capabilities than those above is not there.
const std::map<std::string, NativeMethod, std::less<>>& native_methods();

/// {"methods":["POST /v1/config/put",..]}, and the same with all types.
const std::string& method_list();
const std::string& openapi_document();

/// Lists that come in pages: one answer may not have all that was asked for.
bool comes_in_pages(capnp::StructSchema answer);
bool has_next_page(capnp::DynamicStruct::Reader answer);

/// Makes the request that was answered the one for what follows. All pages of keys are of one revision.
/// Returns: false if nothing follows. Requires: has_next_page().
bool turn_page(capnp::DynamicStruct::Reader answer, capnp::DynamicStruct::Builder request);

}  // namespace holdfast::rpc::http
