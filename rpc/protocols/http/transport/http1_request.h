#pragma once

#include <kj/compat/http.h>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include "rpc/protocols/http/transport/io_stream.h"
#include "rpc/protocols/http/transport/request.h"
#include "rpc/protocols/http/transport/request_framing.h"

namespace holdfast::rpc::http {

/// An HTTP/1.1 request. The connection outlives the request.
class Http1Request final : public HttpRequest {
 public:
  struct Rejection {
    unsigned status;
    std::string message;
  };

  /// Takes the first `head_bytes` of the connection's input.
  Http1Request(IoStream& stream, std::size_t head_bytes, kj::Timer& timer);

  /// Parses the head. After a rejection, the start of the next request is unknown.
  std::optional<Rejection> parse(const Service& service);

  /// Also available after a rejection.
  std::string_view target() const { return target_; }

  /// Such a client supports neither chunks nor status 100, and sends only one request.
  bool is_http_1_0() const { return is_http_1_0_; }
  /// False if the client wants the connection closed, or if it is unknown whether the client will send the
  /// body.
  bool allows_next_request() const { return !is_last_ && !expects_continue(); }
  /// The handler is waiting for the rest of the body, so the request has had no effect.
  bool is_reading_body() const { return is_reading_body_; }
  /// The state of the part of the body that is still in the connection's input.
  const BodyFraming& framing() const { return framing_; }

  /// Resumes a read that waits for input.
  void input_changed();

 private:
  void send_continue() override {
    if (!is_http_1_0_) stream_.write_now({"HTTP/1.1 100 Continue\r\n\r\n"});
  }
  /// Errors: FAILED if the body is malformed, and DISCONNECTED if the input ends inside the body.
  kj::Promise<std::size_t> read_content(void* buffer, std::size_t least, std::size_t most) override {
    return continue_read(static_cast<char*>(buffer), least, most, 0);
  }
  kj::Maybe<std::uint64_t> tryGetLength() override;

  void take_small_body();
  /// Returns: the number of bytes copied.
  std::size_t copy_body(char* buffer, std::size_t most);
  kj::Promise<std::size_t> continue_read(char* buffer, std::size_t least, std::size_t most,
                                         std::size_t copied);

  IoStream& stream_;
  std::string head_;  // `target_` and `headers` point into it
  std::string_view target_;

  BodyFraming framing_;
  std::string_view unread_;  // of `complete_body`
  kj::Own<kj::PromiseFulfiller<void>> reader_;

  bool is_http_1_0_ = false;
  bool is_last_ = false;
  bool is_reading_body_ = false;
};

}  // namespace holdfast::rpc::http
