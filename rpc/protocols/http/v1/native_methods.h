#pragma once

#include <capnp/any.h>
#include <capnp/schema.h>

#include <map>
#include <string>

#include "rpc/protocols/capnp/api_method.h"
#include "rpc/protocols/http/v1/json_layout.h"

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
  /// How a client continues a list that does not fit in one response.
  enum class Paging {
    kNone,
    kCursor,   ///< with a schema::Page
    kKeys,     ///< after the last key of a schema::Config::Range
    kChanges,  ///< after the last change of a schema::Config::ChangeList
  };

  NativeMethod(capnp::InterfaceSchema::Method method_in, Answer answer_in);

  /// The struct of the type `ok` in the results of a successful call.
  capnp::AnyStruct::Reader ok_in(capnp::AnyStruct::Reader results) const;
  bool has_next_page(capnp::AnyStruct::Reader page) const;
  /// Changes the request for `page` into the request for the next page. All pages of keys have one revision.
  /// Returns: false if nothing follows. Requires: has_next_page().
  bool turn_page(capnp::AnyStruct::Reader page, capnp::AnyStruct::Builder params) const;

  capnp::InterfaceSchema::Method method;
  Answer answer;
  const ApiMethod* api;  ///< converts to and from the types of the call layer; null for kStream

  capnp::StructSchema params_type;
  const StructLayout* params_layout;
  const FieldLayout* call;  ///< in the parameters; null if the method has no such field

  const FieldLayout* outcome;  ///< in the results; null if the method has no such field
  capnp::StructSchema ok;      ///< the `ok` of the outcome, or else the results
  const StructLayout* ok_layout;
  const FieldLayout* page_end;  ///< in `ok`; set for Paging::kCursor
  Paging paging = Paging::kNone;
};

/// By path, "config/put", in order. What returns other capabilities than those above is not there.
const std::map<std::string, NativeMethod, std::less<>>& native_methods();

/// {"methods":["POST /v1/config/put",..]}
const std::string& method_list();
/// The text of /v1/openapi.json. Defined in rpc/protocols/http/openapi/document.cc.
const std::string& openapi_document();

}  // namespace holdfast::rpc::http
