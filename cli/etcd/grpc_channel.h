#pragma once

#include <nghttp2/nghttp2.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cli/etcd/connection.h"
#include "holdfast/result.h"

namespace holdfast::cli::etcd {

/// The gRPC status codes that the commands distinguish.
enum GrpcCode : int {
  kGrpcOk = 0,
  kGrpcDeadlineExceeded = 4,
  kGrpcUnavailable = 14,
  kGrpcUnauthenticated = 16,
};

constexpr std::size_t kMaxGrpcResponseBytes = std::size_t{32} << 20;

struct GrpcResponse {
  int code = kGrpcOk;
  std::string error;      ///< the server's message, unless the code is kGrpcOk
  std::size_t bytes = 0;  ///< the size of the response
  std::string message;    ///< empty if `bytes` exceeds kMaxGrpcResponseBytes
};

/// Makes unary gRPC calls on one connection, one call at a time.
class GrpcChannel {
 public:
  /// `connection` outlives the channel. `authority` is the server's HOST:PORT.
  GrpcChannel(Connection& connection, std::string authority, bool uses_tls);
  GrpcChannel(const GrpcChannel&) = delete;
  GrpcChannel& operator=(const GrpcChannel&) = delete;

  /// `token` is etcd's login token, or empty.
  /// Errors: kUnavailable, the end of a sentence. The channel cannot be used after an error.
  client::Result<GrpcResponse> call(std::string_view path, std::string_view request, std::string_view token,
                                    std::chrono::milliseconds timeout);

 private:
  struct Callbacks;
  struct Call {
    std::string request;  // with gRPC's prefix
    std::size_t sent = 0;
    std::optional<int> code;
    GrpcResponse response;  // with gRPC's prefix
    bool is_closed = false;
  };

  client::Result<void> exchange(std::chrono::milliseconds timeout);

  Connection& connection_;
  const std::string authority_;
  const bool uses_tls_;
  Call call_;
  std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr, nghttp2_session_del};
};

}  // namespace holdfast::cli::etcd
