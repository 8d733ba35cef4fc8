#pragma once

#include <capnp/capability.h>
#include <kj/async.h>

#include <optional>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "client/cpp/calls/wire.h"
#include "net/capnp/compatibility.h"
#include "net/capnp/direct_client.h"

namespace holdfast::sdk {

/// A request to a member, not sent yet, and what its answer means.
template <typename T>
struct Exchange {
  using Read = Callback<Result<T>(capnp::AnyPointer::Reader results)>;

  kj::Own<capnp::RequestHook> request;
  std::size_t bytes = 0;  ///< of its parameters
  Read read;

  /// `look` makes the result of what the answer was first taken for.
  template <typename Look>
  Exchange<T> then(Look look) && {
    return {std::move(request), bytes,
            [first = std::move(read), look = std::move(look)](capnp::AnyPointer::Reader results) mutable {
              return look(first(results));
            }};
  }
};

/// `read` makes the result of the method's results.
template <typename T, typename Params, typename Results, typename Read>
Exchange<T> ask(capnp::Request<Params, Results>&& request, Read read) {
  const std::size_t bytes = request.asReader().totalSize().wordCount * sizeof(capnp::word);
  return {capnp::RequestHook::from(kj::mv(request)), bytes,
          [read = std::move(read)](capnp::AnyPointer::Reader results) mutable -> Result<T> {
            return read(results.getAs<Results>());
          }};
}

/// For a method that returns an outcome: `read` makes the result of its ok.
/// Errors: what the service answered.
template <typename T, typename Params, typename Results, typename Read>
Exchange<T> ask_for_outcome(capnp::Request<Params, Results>&& request, Read read) {
  return ask<T>(kj::mv(request),
                [read = std::move(read)](typename Results::Reader results) mutable -> Result<T> {
                  const auto outcome = results.getOutcome();
                  if (outcome.isError()) return fail(read_error(outcome.getError()));
                  return read(outcome.getOk());
                });
}

/// An exchange under way, as an adapter of KJ's.
template <typename T>
class PromisedExchange final : private net::DirectQuestion::Listener {
 public:
  PromisedExchange(kj::PromiseFulfiller<Result<T>>& fulfiller, Exchange<T> exchange)
      : fulfiller_(fulfiller), read_(std::move(exchange.read)) {
    question_.emplace(kj::mv(exchange.request), static_cast<Listener&>(*this));
  }

 private:
  void answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader results) override {
    KJ_IF_MAYBE (exception, failure) {
      return fulfiller_.reject(kj::mv(*exception));
    }
    fulfiller_.rejectIfThrows([&] { fulfiller_.fulfill(read_(results)); });
  }

  kj::PromiseFulfiller<Result<T>>& fulfiller_;
  typename Exchange<T>::Read read_;
  std::optional<net::DirectQuestion> question_;
};

/// Sends the request, once. Network failures are thrown as kj exceptions.
template <typename T>
kj::Promise<Result<T>> send(Exchange<T> exchange) {
  return kj::evalNow(
      [&] { return net::new_adapted_promise<Result<T>, PromisedExchange<T>>(std::move(exchange)); });
}

}  // namespace holdfast::sdk
