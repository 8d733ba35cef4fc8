#pragma once

#include <kj/async-io.h>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/callback.h"
#include "net/buffer_budget.h"
#include "net/byte_stream.h"
#include "rpc/protocols/http/transport/arrived_bytes.h"
#include "rpc/protocols/http/transport/websocket_framing.h"

namespace holdfast::rpc::http {

/// The input and output buffers of an HTTP/1.1 connection, both bounded. Reads ahead, so that a disconnect is
/// noticed during a request, and combines small writes. KJ's stream interface is for WebSockets. Outlives the
/// promises that it returns. Thread: the loop's.
class IoStream final : public kj::AsyncIoStream, private net::ByteStream::Handler {
 public:
  /// Neither function may destroy the stream.
  class Reader {
   public:
    virtual void input_changed() = 0;
    /// The client has closed its sending side. With an error, the connection is lost or was refused.
    virtual void input_ended(const std::optional<Error>& why) = 0;

   protected:
    ~Reader() = default;
  };

  IoStream(net::Socket socket, Reader& reader);
  KJ_DISALLOW_COPY(IoStream);

  /// Valid until the next call of consume(), or until more input arrives.
  std::string_view input() const { return incoming_.peek(); }
  void consume(std::size_t bytes) { incoming_.skip(bytes); }
  /// Frees the input buffer, which no budget covers while it is empty. Requires: input() is empty.
  void free_input() { incoming_.discard(); }
  /// Reads once more even if the input buffer is full.
  void read_more() { stream_.set_reading(true); }
  bool has_input_ended() const { return incoming_.has_ended(); }

  /// These functions append to the output even if the buffer is full.
  void write_now(std::initializer_list<std::string_view> texts);
  void write_between(std::string_view prefix, kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces,
                     std::string_view suffix);
  bool has_room() const;
  /// Errors: DISCONNECTED if the connection is lost.
  kj::Promise<void> when_room();
  /// Destroys `token` when the output so far has been sent, or with the stream.
  void keep_until_sent(kj::Own<void> token) { until_filled_ = kj::mv(token); }

  /// Discards the input and ends the output. After `done`, the stream can be destroyed without losing output.
  /// `done` itself must not destroy the stream.
  void finish(Callback<void()> done);
  void hurry_close() { stream_.hurry_close(); }

  /// The bytes read so far are charged as a partly received request until this is called.
  void release_request();

  /// False if the client has sent anything after the current request.
  bool can_upgrade() const { return input().empty(); }
  /// Treats all further input as WebSocket frames. Each later write must consist of complete frames, because
  /// pongs are inserted between writes.
  void upgrade_to_websocket(std::size_t max_message_bytes);
  /// The invalid frame that ended the input, if any. Requires: upgrade_to_websocket() was called.
  const std::optional<WebSocketClose>& websocket_violation() const { return websocket_->violation(); }

  bool was_refused() const { return stream_.was_refused(); }
  std::uint64_t reads() const { return reads_; }  ///< that brought something
  std::size_t unsent() const { return outgoing_.size() + stream_.unsent(); }

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override;
  kj::Promise<void> write(const void* buffer, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;
  /// The owner cancels the request when input_ended() reports an error.
  kj::Promise<void> whenWriteDisconnected() override { return kj::NEVER_DONE; }
  void shutdownWrite() override {}  // finish() does

 private:
  void received(std::string_view bytes) override;
  void fill(std::string& out) override;
  void ended(const std::optional<Error>& why) override;

  void update_request_charge();

  Reader& reader_;
  std::unique_ptr<WebSocketFraming> websocket_;  // set after an upgrade
  ArrivedBytes incoming_;
  std::size_t request_bytes_ = 0;  // read since release_request()
  net::BufferCharge request_charge_;
  bool is_lost_ = false;
  std::uint64_t reads_ = 0;

  std::string outgoing_;
  net::BufferCharge outgoing_charge_;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> room_;  // for the write that waits
  kj::Own<void> until_filled_;                           // belongs to outgoing_
  kj::Own<void> until_written_;                          // belongs to the output of the last fill()
  Callback<void()> finished_;
  net::ByteStream stream_;  // the last: it calls the others
};

}  // namespace holdfast::rpc::http
