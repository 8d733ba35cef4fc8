#pragma once

#include <kj/async.h>

#include <cstdint>

#include "tests/client/fake_service.h"

namespace holdfast::fake {

inline void write_error(schema::Error::Builder built, const Error& error) {
  built.setCode(static_cast<std::uint16_t>(error.code));
  built.setMessage(error.message);
  built.setRevision(error.revision.value());
}

template <typename Context>
void refuse(Context& context, const Error& error) {
  write_error(context.getResults().initOutcome().initError(), error);
}

/// Runs a call whose results have an outcome.
template <typename Context, typename Serve>
kj::Promise<void> run(const Service::Visit& visit, const char* method, Context context, Serve serve) {
  return visit.run(
      method, [context, serve]() mutable -> kj::Promise<void> { return serve(context); },
      [context](Errc code) mutable { refuse(context, Error{code, "as the test wants it", {}}); });
}

/// Responds with an empty result, and changes nothing.
template <typename Context>
kj::Promise<void> acknowledge(const Service::Visit& visit, const char* method, Context context) {
  return run(visit, method, context, [](Context& c) -> kj::Promise<void> {
    c.getResults().initOutcome().initOk();
    return kj::READY_NOW;
  });
}

}  // namespace holdfast::fake
