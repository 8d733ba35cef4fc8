#pragma once

#include <type_traits>
#include <utility>
#include <variant>

#include "rpc/protocols/capnp/api_method.h"
#include "schema/fields.h"

/// Builds an ApiMethod from the few functions that differ between methods.
namespace holdfast::rpc {

/// The results of a method that returns only a revision.
struct AnsweredWithRevision {
  static void fill(const state::Done& done, schema::Done::Builder ok) {
    ok.setRevision(done.revision.value());
  }
  static state::Done parse(schema::Done::Reader ok) { return {Revision(ok.getRevision())}; }
};

/// The base of a method's translation. `kSchemaMethod` is the generated function that creates the request.
template <auto kSchemaMethod, typename RequestType, typename Answered = AnsweredWithRevision,
          typename Function = decltype(kSchemaMethod)>
struct Translation;
template <auto kSchemaMethod, typename RequestType, typename Answered, typename Client, typename P,
          typename R, typename Size>
struct Translation<kSchemaMethod, RequestType, Answered, capnp::Request<P, R> (Client::*)(Size)> : Answered {
  using Params = P;
  using Results = R;
  using Request = RequestType;
};

/// `M` is a Translation with these functions:
///   read(Params::Reader)                     -> Request, or Result<Request>
///   write(Request, Params::Builder)
///   fill(Answer, Builder), parse(Reader)     of the outcome's ok, or of results without an outcome
///   words(Answer)                            what a large answer takes; optional
/// The fields `serializable`, `page` and `changedRevision` are translated here.
template <typename M>
struct MethodCodec {
  using Params = typename M::Params;
  using Results = typename M::Results;
  using MethodRequest = typename M::Request;
  using Answered = ResponseOf<MethodRequest>;

  static Result<Request> read(capnp::AnyPointer::Reader raw) {
    const auto params = raw.getAs<Params>();
    Result<MethodRequest> asked = M::read(params);
    if (!asked) return fail(std::move(asked.error()));
    if constexpr (requires { params.getSerializable(); }) asked->serializable = params.getSerializable();
    if constexpr (requires { params.getPage(); }) {
      if (params.hasPage())
        asked->page = Page{string_of(params.getPage().getCursor()), params.getPage().getLimit()};
    }
    return Result<Request>(std::in_place, std::in_place_type<MethodRequest>, *std::move(asked));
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
      const auto& answered = std::get<Answered>(*answer);
      auto ok = outcome.initOk();
      M::fill(answered, ok);
      if constexpr (requires { ok.getChangedRevision(); }) ok.setChangedRevision(answered.changed.value());
      if constexpr (requires { ok.initPage(); }) {
        if (answered.page) ok.initPage().setNext(as_text(*answered.page));
      }
    } else {
      if (!answer) kj::throwFatalException(exception_of(answer.error()));
      M::fill(std::get<Answered>(*answer), results);
    }
  }

  static void write(const Request& request, const CallOptions& options, capnp::AnyPointer::Builder raw) {
    auto params = raw.initAs<Params>();
    if constexpr (requires { params.initCall(); }) write_options(options, params.initCall());
    const auto& asked = std::get<MethodRequest>(request);
    M::write(asked, params);
    if constexpr (requires { params.setSerializable(true); }) params.setSerializable(asked.serializable);
    if constexpr (requires { params.initPage(); }) {
      if (!asked.page) return;
      params.initPage().setCursor(as_text(asked.page->cursor));
      params.getPage().setLimit(asked.page->limit);
    }
  }

  static Result<Answer> parse(capnp::AnyPointer::Reader raw) {
    const auto results = raw.getAs<Results>();
    if constexpr (requires { results.getOutcome(); }) {
      const auto outcome = results.getOutcome();
      if (outcome.isError()) return fail(read_error(outcome.getError()));
      const auto ok = outcome.getOk();
      Answered answered = M::parse(ok);
      if constexpr (requires { ok.getChangedRevision(); })
        answered.changed = Revision(ok.getChangedRevision());
      if constexpr (requires { ok.getPage(); }) {
        if (ok.hasPage()) answered.page = string_of(ok.getPage().getNext());
      }
      return Answer(std::in_place_type<Answered>, std::move(answered));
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

}  // namespace holdfast::rpc
