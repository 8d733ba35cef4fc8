#pragma once

#include <kj/compat/http.h>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include "rpc/http/io_stream.h"
#include "rpc/http/request_framing.h"

namespace holdfast::rpc::http {

/// An HTTP/1.1 request: its parsed head, and its body as a stream. The connection outlives the request.
class Http1Request final : public kj::AsyncInputStream {
 public:
  struct Rejection {
    unsigned status;
    std::string message;
  };

  /// Takes the first `head_bytes` of the connection's input.
  Http1Request(IoStream& stream, std::size_t head_bytes);
  KJ_DISALLOW_COPY(Http1Request);

  /// Parses the head. After a rejection, the start of the next request is unknown.
  std::optional<Rejection> parse();

  /// Also available after a rejection.
  std::string_view target() const { return target_; }
  kj::HttpMethod verb() const { return line_.method; }
  kj::StringPtr url() const { return line_.url; }
  const kj::HttpHeaders& headers() const { return headers_; }
  /// Set for a small body that arrived together with the head.
  const std::optional<std::string>& complete_body() const { return complete_body_; }

  /// False if the client wants the connection closed, or if it is unknown whether the client will send the
  /// body.
  bool allows_next_request() const { return !is_last_ && !expects_continue_; }
  /// The handler is waiting for the rest of the body, so the request has had no effect.
  bool is_reading_body() const { return is_reading_body_; }
  /// The state of the part of the body that is still in the connection's input.
  const BodyFraming& framing() const { return framing_; }

  /// Resumes a read that waits for input.
  void input_changed();

  /// Errors: FAILED if the body is malformed, and DISCONNECTED if the input ends inside the body.
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override;
  kj::Maybe<std::uint64_t> tryGetLength() override;

 private:
  void take_small_body();
  /// Returns: the number of bytes copied.
  std::size_t copy_body(char* buffer, std::size_t most);
  kj::Promise<std::size_t> continue_read(char* buffer, std::size_t least, std::size_t most,
                                         std::size_t copied);

  IoStream& stream_;
  std::string head_;  // the next three fields point into it
  std::string_view target_;
  kj::HttpHeaders::Request line_{kj::HttpMethod::GET, ""};
  kj::HttpHeaders headers_;

  BodyFraming framing_;
  std::optional<std::string> complete_body_;
  std::string_view unread_;  // of complete_body_
  kj::Own<kj::PromiseFulfiller<void>> reader_;

  bool is_last_ = false;
  bool expects_continue_ = false;
  bool is_message_stream_ = false;  // the handler charges an incomplete message itself
  bool is_reading_body_ = false;
};

}  // namespace holdfast::rpc::http
