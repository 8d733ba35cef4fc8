#pragma once

#include <capnp/any.h>
#include <capnp/capability.h>
#include <kj/async.h>
#include <kj/debug.h>

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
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

/// `M` has, for one method:
///   Params, Results                          of the schema
///   Request                                  of the call layer
///   read(Params::Reader)                     -> Request, or Result<Request>
///   write(Request, Params::Builder)
///   fill(Answer, Builder), parse(Reader)     of the outcome's ok, or of results without an outcome
///   words(Answer)                            what a large answer takes; optional
template <typename M>
struct MethodCodec {
  using Params = typename M::Params;
  using Results = typename M::Results;
  using Asked = typename M::Request;
  using Answered = typename RowOf<Asked>::Answer;

  static Result<Request> read(capnp::AnyPointer::Reader params) {
    using Read = decltype(M::read(params.getAs<Params>()));
    if constexpr (std::is_same_v<Read, Result<Asked>>) {
      Read asked = M::read(params.getAs<Params>());
      if (!asked) return fail(std::move(asked.error()));
      return Request(std::in_place_type<Asked>, *std::move(asked));
    } else {
      return Request(std::in_place_type<Asked>, M::read(params.getAs<Params>()));
    }
  }

  static schema::Call::Reader call(capnp::AnyPointer::Reader params) {
    if constexpr (requires(typename Params::Reader typed) { typed.getCall(); }) {
      return params.getAs<Params>().getCall();
    }
    return {};
  }

  static capnp::MessageSize size(const Answer& answer) {
    if constexpr (requires(const Answered& typed) { M::words(typed); }) {
      return {kShortAnswer.wordCount + M::words(std::get<Answered>(answer)), 0};
    }
    return kShortAnswer;
  }

  static void fill(const Result<Answer>& answer, capnp::AnyPointer::Builder raw) {
    auto results = raw.initAs<Results>();
    if constexpr (requires { results.initOutcome(); }) {
      auto outcome = results.initOutcome();
      if (!answer) return write_error(answer.error(), outcome.initError());
      M::fill(std::get<Answered>(*answer), outcome.initOk());
    } else {
      if (!answer) kj::throwFatalException(exception_of(answer.error()));
      M::fill(std::get<Answered>(*answer), results);
    }
  }

  static void write(const Request& request, const CallOptions& options, capnp::AnyPointer::Builder raw) {
    auto params = raw.initAs<Params>();
    if constexpr (requires { params.initCall(); }) write_options(options, params.initCall());
    M::write(std::get<Asked>(request), params);
  }

  static Result<Answer> parse(capnp::AnyPointer::Reader raw) {
    const auto results = raw.getAs<Results>();
    if constexpr (requires { results.getOutcome(); }) {
      const auto outcome = results.getOutcome();
      if (outcome.isError()) return fail(read_error(outcome.getError()));
      return Answer(std::in_place_type<Answered>, M::parse(outcome.getOk()));
    } else {
      return Answer(std::in_place_type<Answered>, M::parse(results));
    }
  }
};

/// `name`: of the method in the schema.
template <typename Interface, typename M>
ApiMethod api_method(kj::StringPtr name) {
  using Codec = MethodCodec<M>;
  ApiMethod method;
  method.interface_id = capnp::typeId<Interface>();
  method.number = schema::method_number<Interface>(name);
  method.read = Codec::read;
  method.read_call = Codec::call;
  method.answer_size = Codec::size;
  method.fill = Codec::fill;
  method.request = Request(std::in_place_type<typename M::Request>).index();
  method.write = Codec::write;
  method.parse = Codec::parse;
  return method;
}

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

/// Returns: null if this version has no such method.
const ApiMethod* find_method(std::uint64_t interface_id, std::uint16_t number);
/// Some requests are for this member alone: a watch, say.
bool may_be_passed_on(const Request& request);
/// Requires: may_be_passed_on().
const ApiMethod& method_for(const Request& request);

}  // namespace holdfast::rpc
