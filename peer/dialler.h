#pragma once

#include <optional>

#include "net/alarm.h"
#include "net/connect.h"
#include "net/framed_stream.h"
#include "peer/context.h"

namespace holdfast::peer {

/// Connects to a peer port, sends a Hello, proves the shared secret, and owns the resulting connection.
class Dialler {
 public:
  using Done = Callback<void(Result<Decoded> response)>;

  Dialler(Context& context, net::FramedStreamOptions options) : context_(context), options_(options) {}

  /// Replaces the connection. `hello` runs once connected, so that the Hello is current. `done` runs once,
  /// never inside this call, and may close or destroy the dialler. A wrong secret results in a Refusal.
  /// Errors: kUnknown if the process accepted the connection but did not respond, or else kUnavailable.
  void dial(const Endpoint& endpoint, Callback<Hello()> hello, Done done);
  /// Also cancels dial(), as the destructor does.
  void close();
  /// Requires: `done` has received a response, and the connection has not been closed or replaced since.
  net::FramedStream& stream() { return *stream_; }
  /// The member's next frame after the handshake, or nothing if no complete frame has arrived.
  std::optional<Result<Decoded>> decode_next(MemberId member);

 private:
  void greet(net::Socket socket, Hello hello);
  void exchange(Frame frame);
  void on_response();
  void finish(Result<Decoded> response);

  Context& context_;
  const net::FramedStreamOptions options_;
  SecretCheck secret_{context_.secret};
  Done done_;
  // Destroying these members cancels their callbacks, which can therefore capture `this`.
  net::Alarm deadline_{context_.loop};
  std::optional<net::Connector> connector_;
  std::optional<net::FramedStream> stream_;
};

}  // namespace holdfast::peer
