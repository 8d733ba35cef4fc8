#pragma once

#include <kj/async.h>

#include "rpc/protocols/http/v1/event_stream.h"
#include "schema/streams.capnp.h"

namespace holdfast::rpc::http {

/// The state that the sources of one stream share. It outlives their promises.
struct StreamRequest {
  Client& client;
  EventStream& stream;
  schema::Call::Reader call;  ///< with the caller's token

  /// `lasts`: the reads that are made with the options continue after the token has expired, as watches do.
  CallOptions options(bool lasts) const;
};

/// Errors: kInvalidArgument, kLimitExceeded.
Result<void> validate_watches(capnp::List<schema::Streams::Watch>::Reader watches);

// Each of the following functions runs sources of the stream for as long as its promise exists. The readers
// must outlive the promise.

/// One source for each watch. The promise never resolves, but an exception rejects it.
kj::Promise<void> run_watches(const StreamRequest& request,
                              capnp::List<schema::Streams::Watch>::Reader watches);
/// One source.
kj::Promise<void> run_acquire(const StreamRequest& request, const AcquireLock& acquire);

}  // namespace holdfast::rpc::http
