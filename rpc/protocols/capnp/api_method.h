#pragma once

#include <capnp/any.h>
#include <capnp/capability.h>
#include <kj/async.h>
#include <kj/debug.h>

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rpc/methods.h"
#include "schema/api.capnp.h"
#include "schema/error.h"
#include "schema/method.h"

/// How the methods of schema/api.capnp become requests of the call layer, and their answers results. The same
/// code is used on the side that passes a call on to another member, the other way round.
namespace holdfast::rpc {

struct ClientConnection;
using RawContext = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

/// What the library is told to expect of an answer with a few numbers in it. Untold, it takes, clears and
/// frees 8 KiB for each, which is a tenth of what a write costs.
constexpr capnp::MessageSize kShortAnswer{24, 0};

/// Answers a method that has an outcome with an error.
template <typename Results>
void refuse(RawContext context, const Error& error) {
  write_error(error, context.getResults(kShortAnswer).initAs<Results>().initOutcome().initError());
}

/// For results that have no place for an error. From a member that stops, the client goes to another one.
kj::Exception exception_of(const Error& error);

CallOptions read_options(schema::Call::Reader call);
/// With the caller, and the token that it shows.
CallOptions options_of(const ClientConnection& connection, schema::Call::Reader call);
void write_options(const CallOptions& options, schema::Call::Builder call);

struct ApiMethod {
  std::uint64_t interface_id = 0;
  std::uint16_t number = 0;

  /// Of what hands out a capability, and so only makes sense on a connection; the others are null then.
  kj::Promise<void> (*local)(ClientConnection& connection, RawContext context) = nullptr;

  // Of the side that is called.
  Result<Request> (*read)(capnp::AnyPointer::Reader params) = nullptr;
  schema::Call::Reader (*read_call)(capnp::AnyPointer::Reader params) = nullptr;
  capnp::MessageSize (*answer_size)(const Answer& answer) = nullptr;
  /// Throws the error if the method's results have no place for one.
  void (*fill)(const Result<Answer>& answer, capnp::AnyPointer::Builder results) = nullptr;

  // Of the side that calls.
  std::size_t request = 0;  ///< its place in Request
  void (*write)(const Request& request, const CallOptions& options,
                capnp::AnyPointer::Builder params) = nullptr;
  Result<Answer> (*parse)(capnp::AnyPointer::Reader results) = nullptr;
};

template <typename Interface>
ApiMethod local_method(kj::StringPtr name, kj::Promise<void> (*answer)(ClientConnection&, RawContext)) {
  ApiMethod method;
  method.interface_id = capnp::typeId<Interface>();
  method.number = schema::method_number<Interface>(name);
  method.local = answer;
  return method;
}

/// One list for each interface: *_methods.cc
std::vector<ApiMethod> config_methods();
std::vector<ApiMethod> lease_methods();
std::vector<ApiMethod> lock_methods();
std::vector<ApiMethod> registry_methods();
std::vector<ApiMethod> cluster_methods();
std::vector<ApiMethod> auth_methods();
std::vector<ApiMethod> event_methods();
std::vector<ApiMethod> watcher_methods();
std::vector<ApiMethod> sharing_methods();
std::vector<ApiMethod> rule_methods();
/// Only members call these methods: schema/member_call.capnp.
std::vector<ApiMethod> internal_methods();

/// Returns: null if this version has no such method.
const ApiMethod* find_method(std::uint64_t interface_id, std::uint16_t number);
/// Some requests are for this member alone: a watch, say.
bool may_be_passed_on(const Request& request);
/// Requires: may_be_passed_on().
const ApiMethod& method_for(const Request& request);

}  // namespace holdfast::rpc
