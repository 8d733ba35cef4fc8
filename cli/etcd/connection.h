#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

#include "base/endpoint.h"
#include "holdfast/result.h"
#include "tls/credentials.h"
#include "tls/session.h"

namespace holdfast::cli::etcd {

/// A blocking TCP connection for HTTP/2, with or without TLS. Every error is kUnavailable, and its message is
/// the end of a sentence. `timeout` limits how long the server may be silent.
class Connection {
 public:
  Connection() = default;
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// `credentials` is null for plaintext, and outlives the connection.
  client::Result<void> open(const Endpoint& server, tls::Credentials* credentials,
                            std::chrono::milliseconds timeout);
  client::Result<void> write(std::string_view bytes, std::chrono::milliseconds timeout);
  /// Returns: the number of bytes, which is at least 1.
  client::Result<std::size_t> read(std::span<char> space, std::chrono::milliseconds timeout);

 private:
  client::Result<void> connect(const Endpoint& server, std::chrono::milliseconds timeout);

  int socket_ = -1;
  std::unique_ptr<tls::Session> tls_;
};

}  // namespace holdfast::cli::etcd
