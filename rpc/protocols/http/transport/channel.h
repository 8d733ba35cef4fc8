#pragma once

#include <kj/async.h>
#include <kj/timer.h>

#include <utility>

#include "base/result.h"
#include "net/socket.h"

namespace holdfast::rpc::http {

class IoStream;

/// How long a request continues after its client has closed the channel. A client that has closed only its
/// sending side, as `nc -N` does, still reads the response.
constexpr kj::Duration kTimeAfterClose = 5 * kj::SECONDS;

/// Carries one request at a time. A channel is an HTTP/1.1 connection or a stream of an HTTP/2 connection.
/// Thread: the loop's.
class Channel {
 public:
  /// Resolves when the client closes the channel or the server starts to stop.
  kj::Promise<void> when_closing() {
    if (is_closing_) return kj::READY_NOW;
    if (!closing_fulfiller_) {
      auto pair = kj::newPromiseAndFulfiller<void>();
      closing_fulfiller_ = kj::mv(pair.fulfiller);
      closing_ = pair.promise.fork();
    }
    return closing_.addBranch();
  }
  bool is_stopping() const { return is_stopping_; }

  /// HTTP/2: fails with kOverloaded if the connection has reached its limit on waiting requests.
  virtual Result<void> check_wait_limit() const { return {}; }
  /// HTTP/2: gives the turn of a request that waits for an event to another request. Idempotent.
  virtual void start_waiting() {}
  /// HTTP/1.1: closes the connection after the response.
  virtual void close_after_response() {}
  /// Destroys `token` when the output so far has been sent, or when the channel ends. An HTTP/2 stream ends
  /// with its response.
  virtual void keep_until_sent(kj::Own<void> token) { until_sent_ = kj::mv(token); }
  /// Null in HTTP/2.
  virtual IoStream* http1_stream() { return nullptr; }
  bool is_http1() { return http1_stream() != nullptr; }

  kj::Timer& timer;
  const net::BufferAccounts accounts;  ///< of the connection
  /// Set by a request that only waits for a change. Such a request is cancelled early on disconnect.
  bool is_polling = false;

 protected:
  Channel(kj::Timer& timer_in, net::BufferAccounts accounts_in)
      : timer(timer_in), accounts(std::move(accounts_in)) {}
  ~Channel() = default;

  void notify_closing() {
    is_closing_ = true;
    if (closing_fulfiller_) closing_fulfiller_->fulfill();
  }
  void notify_stopping() {
    is_stopping_ = true;
    notify_closing();
  }

 private:
  bool is_stopping_ = false;
  bool is_closing_ = false;
  kj::Own<void> until_sent_;
  // These two take 1 KiB, so they are created only when needed.
  kj::Own<kj::PromiseFulfiller<void>> closing_fulfiller_;
  kj::ForkedPromise<void> closing_ = nullptr;
};

}  // namespace holdfast::rpc::http
