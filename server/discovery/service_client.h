#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/result.h"
#include "net/encryption.h"
#include "net/event_loop.h"
#include "server/options/options.h"

namespace holdfast::server {

class BlockingClient;

/// Reads and writes the key of one token at the discovery service. Each call runs the loop until it is done.
///
/// Errors of all calls: kUnavailable if a retry may succeed, in which case the retry uses the next endpoint.
/// Any other code means that the service rejected the credentials or the request.
class DiscoveryServiceClient {
 public:
  struct Stored {
    std::string value;
    std::uint64_t revision = 0;  ///< 0: the key does not exist
  };

  /// `options` must outlive the client. Errors: kInvalidArgument if a certificate or password is unusable.
  static Result<std::unique_ptr<DiscoveryServiceClient>> create(const DiscoveryOptions& options,
                                                                net::EventLoop& loop);
  ~DiscoveryServiceClient() noexcept(false);

  /// Asks every endpoint for its cluster ID, and skips the endpoints that fail.
  /// Errors: kInvalidArgument if two endpoints belong to different clusters.
  Result<void> check_one_service();

  /// The read is linearizable.
  Result<Stored> read();
  /// Returns: false if the key's revision is not `expected`. After kUnavailable, the write may have happened.
  Result<bool> compare_and_swap(std::uint64_t expected, const std::string& value);

 private:
  DiscoveryServiceClient(const DiscoveryOptions& options, net::EventLoop& loop);

  /// Connects and logs in if necessary, and then runs `request` on the connection.
  template <typename T, typename Request>
  Result<T> call(Request request);
  /// Closes the connection, and classifies the error.
  Error on_failure(const Error& error);

  const DiscoveryOptions& options_;
  net::EventLoop& loop_;
  const std::string key_;
  net::Encryption encryption_;
  std::string password_;
  std::size_t endpoint_index_ = 0;
  kj::Own<BlockingClient> connection_;
};

}  // namespace holdfast::server
