#pragma once

#include <kj/compat/http.h>
#include <cstddef>
#include <cstdint>
#include <optional>
#include "rpc/protocols/http/transport/http1_request.h"
#include "rpc/protocols/http/transport/io_stream.h"

namespace holdfast::rpc::http {

/// Writes an HTTP/1.1 response into the output buffer of a connection. A body without a length is chunked,
/// except for an HTTP/1.0 client, whose body ends with the connection. Outlives the handler's promise.
class Http1Response final : public Response, private kj::AsyncOutputStream {
 public:
  Http1Response(IoStream& stream, const Http1Request& request, const Service& service)
      : stream_(stream), request_(request), service_(service) {}
  KJ_DISALLOW_COPY(Http1Response);

  /// Makes this the last response of the connection.
  void close_connection() { is_last_ = true; }
  /// Ends the body after the handler has succeeded. Returns: whether another response can follow.
  bool finish();

  bool has_started() const { return has_started_; }
  /// The response has started, and has no length.
  bool is_streaming() const { return !remaining_bytes_; }

  kj::Own<kj::AsyncOutputStream> send(unsigned status, kj::StringPtr reason, const kj::HttpHeaders& headers,
                                      kj::Maybe<std::uint64_t> length) override;
  /// Requires: the request is a valid handshake.
  kj::Own<kj::WebSocket> acceptWebSocket(const kj::HttpHeaders& headers) override;

 private:
  bool is_chunked() const { return is_streaming() && !request_.is_http_1_0(); }
  void start_head(unsigned status, kj::StringPtr reason);
  void end_head(const kj::HttpHeaders& headers);

  kj::Promise<void> write(const void* buffer, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;
  kj::Promise<void> whenWriteDisconnected() override { return stream_.whenWriteDisconnected(); }

  IoStream& stream_;
  const Http1Request& request_;
  const Service& service_;
  std::optional<std::uint64_t> remaining_bytes_ = 0;  // unset for a body without a length
  bool has_started_ = false;
  bool has_body_ = false;
  bool is_last_ = false;
  bool is_writing_ = false;  // stays set if the handler cancels the write
};

}  // namespace holdfast::rpc::http
