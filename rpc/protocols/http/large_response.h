#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "rpc/events/paced_output.h"
#include "rpc/protocols/http/client.h"

namespace holdfast::rpc::http {

/// A response body that may take too long to encode in one turn of the loop.
struct LargeBody {
  /// The part of the body that is already encoded.
  std::string start = {};
  /// Generates the rest, if there is any. It is destroyed after its last slice, so it should own its source.
  SliceGenerator rest = {};
  /// The memory that `rest` keeps alive, which is charged to the response budget.
  std::size_t source_bytes = 0;
  /// If true, the complete body is encoded before it is sent, so that the response has a Content-Length. If
  /// false, the body is encoded at the rate at which the client reads.
  bool is_buffered = false;
  /// The Content-Length of a body that is not buffered. Without a length, such a body is chunked.
  kj::Maybe<std::uint64_t> length = nullptr;
};

/// Sends status 200 and the body, whose slices are generated in the connection's turns in the fair queue. An
/// exception of the generator rejects the promise. The texts that `headers` refers to must outlive the
/// promise.
kj::Promise<void> send_large_response(Client& client, Response& response, kj::HttpHeaders headers,
                                      LargeBody body);

}  // namespace holdfast::rpc::http
