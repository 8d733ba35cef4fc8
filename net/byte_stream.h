#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/callback.h"
#include "base/result.h"
#include "net/socket.h"

namespace holdfast::net {

/// Bytes over a socket, for protocols that find their messages in them: HTTP. What is to be written is asked
/// for when there is room for it, so that a peer that takes nothing holds up what makes it, and no memory.
/// Thread: the loop's.
class ByteStream {
 public:
  /// What reads and writes. Called on the loop, never inside a call to the stream; each may destroy it.
  class Handler {
   public:
    /// What has arrived. Valid during the call.
    virtual void received(std::string_view bytes) = 0;
    /// Appends what is to be written next to `out`, which is empty: some ten KiB at a time. Called at the end
    /// of the loop turn in which write_soon() was, and again when that has left, until it adds nothing.
    virtual void fill(std::string& out) = 0;
    /// The peer has ended its side, and nothing more will arrive; or, with `why`, the connection is lost.
    virtual void ended(const std::optional<Error>& why) = 0;

   protected:
    ~Handler() = default;
  };

  /// Reads from the beginning. `handler` outlives it.
  ByteStream(Socket socket, Handler& handler);
  /// After end(): what is left to write still arrives. Else closes the connection at once.
  ~ByteStream();
  ByteStream(const ByteStream&) = delete;
  ByteStream& operator=(const ByteStream&) = delete;

  void write_soon();
  /// false pauses reading, true resumes it. A read that is already in flight still delivers its bytes.
  /// Handlers may call it.
  void set_reading(bool reads);
  /// Bytes that fill() has added and the kernel has not taken.
  std::size_t unsent() const;
  /// Once fill() has nothing more to write, the peer is told that nothing more comes.
  void end();
  /// After end() and the destructor, the socket stays open only briefly for a peer that does not close it.
  void hurry_close();

  /// Socket::was_refused()
  bool was_refused() const;
  const BufferAccounts& accounts() const;
  const Endpoint& local() const;
  const Endpoint& remote() const;

 private:
  class State;
  // Owners: this stream, and each asio operation in flight until its handler has run.
  std::shared_ptr<State> state_;
};

}  // namespace holdfast::net
