#pragma once

#include <capnp/dynamic.h>
#include <capnp/schema.h>

#include <map>
#include <string>

namespace holdfast::rpc::http {

/// One method of the HTTP API. The methods are derived from schema/api.capnp and schema/streams.capnp, so a
/// new method needs no code here.
struct NativeMethod {
  enum class Answer {
    kResults,  ///< one JSON object
    kEvents,   ///< the calls that the schema's watcher gets, as server-sent events
    kFile,     ///< the bytes of a schema::Cluster::File
    kStream,   ///< a method of schema/streams.capnp: the calls on its `events`, as server-sent events
  };

  capnp::InterfaceSchema::Method service;  ///< returns the method's interface; unset for kStream
  capnp::InterfaceSchema::Method method;
  Answer answer = Answer::kResults;
  capnp::StructSchema ok;  ///< what it answers with, if it has an outcome: its `ok`; else its results
};

/// By path, "config/put", in order. What returns other capabilities than those above is not there.
const std::map<std::string, NativeMethod, std::less<>>& native_methods();

/// {"methods":["POST /v1/config/put",..]}
const std::string& method_list();
/// The text of /v1/openapi.json. Defined in rpc/http/openapi/document.cc.
const std::string& openapi_document();

/// Lists that come in pages: one answer may not have all that was asked for.
bool comes_in_pages(capnp::StructSchema answer);
bool has_next_page(capnp::DynamicStruct::Reader answer);

/// Makes the request that was answered the one for what follows. All pages of keys are of one revision.
/// Returns: false if nothing follows. Requires: has_next_page().
bool turn_page(capnp::DynamicStruct::Reader answer, capnp::DynamicStruct::Builder request);

}  // namespace holdfast::rpc::http
