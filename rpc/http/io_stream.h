#pragma once

#include <kj/async-io.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"
#include "net/buffer_budget.h"
#include "net/byte_stream.h"
#include "rpc/http/arrived_bytes.h"
#include "rpc/http/request_framing.h"
#include "rpc/http/websocket_framing.h"

namespace holdfast::rpc::http {

/// A connection as KJ's HTTP server reads and writes it. It reads ahead, so that the end of the other side is
/// noticed while a request is being answered, and gathers small writes. What waits in either direction is
/// bounded. It outlives the promises that it gives. Thread: the loop's.
class IoStream final : public kj::AsyncIoStream, private net::ByteStream::Handler {
 public:
  /// `ended`: the other side sends nothing more; or, with an error, the connection is lost. Must not destroy
  /// this.
  IoStream(net::Socket socket, Callback<void(const std::optional<Error>&)> ended);
  KJ_DISALLOW_COPY(IoStream);

  /// What follows is not read any more, as if the other side had ended.
  void end_reading();
  /// Nothing more is written. `done`, which must not destroy this: from then on it may be destroyed, and what
  /// was written still arrives.
  void finish(Callback<void()> done);
  /// Without waiting for room.
  void write_now(std::string_view text);

  /// The bytes read so far are charged as a partly received request until this is called.
  void release_request();

  /// See RequestFraming.
  std::string_view oldest_target() const { return framing_.oldest_target(); }
  std::string_view oldest_request_line() const { return framing_.oldest_request_line(); }
  void finish_request() { framing_.finish_request(); }

  /// False if the client has sent anything after the current request.
  bool can_upgrade() const { return framing_.is_after_only_request(); }
  /// Treats all further input as WebSocket frames. Each later write must consist of complete frames, because
  /// pongs are inserted between writes.
  void upgrade_to_websocket(std::size_t max_message_bytes);
  /// The invalid frame that ended the input, if any. Requires: upgrade_to_websocket() was called.
  const std::optional<WebSocketClose>& websocket_violation() const { return websocket_->violation(); }

  const net::BufferAccounts& accounts() const { return stream_.accounts(); }
  bool was_refused() const { return stream_.was_refused(); }
  const Endpoint& remote() const { return stream_.remote(); }
  std::uint64_t reads() const { return reads_; }  ///< that brought something
  std::size_t unsent() const { return outgoing_.size() + stream_.unsent(); }
  /// The first request is of HTTP/1.0, whose clients wait for the end of the connection.
  bool is_http_1_0() const { return first_line_end_.ends_with("HTTP/1.0"); }

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override;
  kj::Promise<void> write(const void* buffer, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;
  /// The owner cancels the request when `ended` reports an error.
  kj::Promise<void> whenWriteDisconnected() override { return kj::NEVER_DONE; }
  void shutdownWrite() override {}  // finish() does

 private:
  void received(std::string_view bytes) override;
  void fill(std::string& out) override;
  void ended(const std::optional<Error>& why) override;

  void note_first_line(std::string_view bytes);
  void update_request_charge();
  kj::Promise<void> when_room();

  Callback<void(const std::optional<Error>&)> ended_;
  RequestFraming framing_;
  std::unique_ptr<WebSocketFraming> websocket_;  // replaces framing_ after an upgrade
  ArrivedBytes incoming_;
  std::size_t request_bytes_ = 0;  // read since release_request()
  net::BufferCharge request_charge_;
  bool is_lost_ = false;
  std::uint64_t reads_ = 0;
  std::string first_line_end_;  // the last bytes of it
  bool has_first_line_ = false;

  std::string outgoing_;
  net::BufferCharge outgoing_charge_;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> room_;  // for the write that waits
  Callback<void()> finished_;
  net::ByteStream stream_;  // the last: it calls the others
};

}  // namespace holdfast::rpc::http
