#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "net/buffer_budget.h"
#include "net/http2/connection.h"
#include "rpc/protocols/http/transport/arrived_bytes.h"
#include "rpc/protocols/http/transport/channel.h"
#include "rpc/protocols/http/transport/request.h"

namespace holdfast::rpc::http {

/// Limits how many requests of one connection are processed at a time, which bounds the memory of responses
/// that the client does not read. Further requests are queued in order. A request that waits for an event
/// gives up its turn and counts toward a separate limit. Thread: the loop's.
class AnswerTurns {
 public:
  /// Of a request, until it is destroyed.
  class Turn {
   public:
    explicit Turn(AnswerTurns& turns) : turns_(turns) { ++turns_.taken_; }
    ~Turn() noexcept(false) { turns_.ended(); }
    KJ_DISALLOW_COPY(Turn);

   private:
    AnswerTurns& turns_;
  };

  /// Counts a request as waiting until it is destroyed.
  class Wait {
   public:
    Wait(AnswerTurns& turns, std::size_t body_bytes);
    ~Wait();
    KJ_DISALLOW_COPY(Wait);

   private:
    AnswerTurns& turns_;
    const std::size_t body_bytes_;
  };

  /// The turns do not outlive this.
  kj::Promise<kj::Own<Turn>> next();
  Result<void> check_wait_limit() const;

 private:
  void ended();

  std::size_t taken_ = 0;
  std::deque<kj::Own<kj::PromiseFulfiller<kj::Own<Turn>>>> queue_;
  std::size_t waiting_requests_ = 0;
  std::size_t waiting_bytes_ = 0;  // of their bodies
};

/// A stream of an HTTP/2 connection, with the request and the response. Thread: the loop's.
class Http2Request final : private Channel,
                           private HttpRequest,
                           private Response,
                           private kj::AsyncOutputStream {
 public:
  /// Starts to serve the request. `service` and `turns` outlive this object.
  Http2Request(Service& service, kj::Timer& timer_in, const net::BufferAccounts& accounts_in,
               AnswerTurns& turns, net::Http2Stream& stream, const net::HttpHead& head);

  // --- For the stream: see net::Http2Exchange
  void received(std::string_view bytes);
  void request_ended();
  std::size_t fill(std::span<char> room, bool& ended);
  void refuse();
  void stop() { notify_stopping(); }
  bool is_streaming() const { return is_streaming_; }
  /// Called when the stream has closed. Returns: the remaining work, or null if the request is cancelled.
  kj::Maybe<kj::Promise<void>> leave();

 private:
  // --- HttpRequest
  void send_continue() override {
    if (stream_ && !is_whole_) stream_->send_continue();
  }
  kj::Promise<std::size_t> read_content(void* buffer, std::size_t least, std::size_t most) override {
    return content_.read(buffer, least, most);
  }
  kj::Maybe<std::uint64_t> tryGetLength() override { return length_; }

  // --- Response and its body
  kj::Own<kj::AsyncOutputStream> send(unsigned status, kj::StringPtr text,
                                      const kj::HttpHeaders& response_headers,
                                      kj::Maybe<std::uint64_t> length) override;
  kj::Own<kj::WebSocket> acceptWebSocket(const kj::HttpHeaders&) override;
  kj::Promise<void> write(const void* buffer, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;
  kj::Promise<void> whenWriteDisconnected() override { return kj::NEVER_DONE; }

  // --- Channel
  Result<void> check_wait_limit() const override { return turns_.check_wait_limit(); }
  void start_waiting() override;

  kj::Promise<void> reject(unsigned status, std::string_view why);
  kj::Promise<void> run(const net::HttpHead& head);
  kj::Promise<void> serve_in_turn();
  kj::Promise<void> fail(const kj::Exception& why);
  void end();
  /// The service has read this many bytes of the body.
  void taken(std::size_t bytes);
  kj::Promise<void> when_room();

  Service& service_;
  AnswerTurns& turns_;
  net::Http2Stream* stream_;  // null: it has closed

  const std::string target_;
  ArrivedBytes content_;
  kj::Maybe<std::uint64_t> length_;  // of the body, if that was said
  std::size_t held_ = 0;             // bytes of it
  bool is_whole_ = false;

  bool is_head_ = false;               // only the answer's head is wanted
  bool has_answered_ = false;          // or begun with it
  bool is_streaming_ = false;          // the answer has no length
  bool has_ended_ = false;             // the service is done
  bool breaks_off_ = false;            // the response is incomplete
  std::optional<std::uint64_t> left_;  // bytes of the answer that are still to be written
  std::string outgoing_;
  net::BufferCharge outgoing_charge_{accounts.responses};
  std::size_t sent_ = 0;                                 // bytes of it
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> room_;  // for the write that waits

  kj::Maybe<kj::Own<AnswerTurns::Turn>> turn_;
  std::optional<AnswerTurns::Wait> wait_;
  kj::Promise<void> patience_ = nullptr;
  kj::Promise<void> running_ = nullptr;  // goes first: it uses the others
};

}  // namespace holdfast::rpc::http
