#include "rpc/protocols/http/transport/http1_response.h"

#include <kj/debug.h>

#include <string>
#include <string_view>
#include <utility>
#include "base/text.h"
#include "net/http_date.h"
#include "tls/sha256.h"

namespace holdfast::rpc::http {
namespace {

std::string_view characters_of(kj::StringPtr text) { return {text.begin(), text.size()}; }

/// Ref: RFC 6455, 4.2.2
std::string websocket_accept_value(std::string_view key) {
  std::string value;
  write_base64(tls::sha1(std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"), value);
  return value;
}

}  // namespace

void Http1Response::start_head(unsigned status, kj::StringPtr reason) {
  KJ_REQUIRE(!std::exchange(has_started_, true), "a request has only one response");
  stream_.write_now({"HTTP/1.1 ", std::to_string(status), " ", characters_of(reason),
                     "\r\nDate: ", net::http_date(), "\r\n"});
}

void Http1Response::end_head(const kj::HttpHeaders& headers) {
  headers.forEach([this](kj::StringPtr name, kj::StringPtr value) {
    stream_.write_now({characters_of(name), ": ", characters_of(value), "\r\n"});
  });
  stream_.write_now({"\r\n"});
}

kj::Own<kj::AsyncOutputStream> Http1Response::send(unsigned status, kj::StringPtr reason,
                                                   const kj::HttpHeaders& headers,
                                                   kj::Maybe<std::uint64_t> length) {
  start_head(status, reason);
  if (status == 413 || !request_.allows_next_request() || !service_.allows_keep_alive()) is_last_ = true;
  if (is_last_) stream_.write_now({"Connection: close\r\n"});
  if (status != 204 && status != 304) {
    has_body_ = request_.verb != kj::HttpMethod::HEAD;
    KJ_IF_MAYBE (bytes, length) {
      remaining_bytes_ = *bytes;
      if (has_body_ || *bytes > 0) stream_.write_now({"Content-Length: ", std::to_string(*bytes), "\r\n"});
    } else {
      remaining_bytes_.reset();
      if (!request_.is_http_1_0()) stream_.write_now({"Transfer-Encoding: chunked\r\n"});
    }
  }
  end_head(headers);
  return {static_cast<kj::AsyncOutputStream*>(this), kj::NullDisposer::instance};
}

kj::Own<kj::WebSocket> Http1Response::acceptWebSocket(const kj::HttpHeaders& headers) {
  const auto key = find_header(request_.headers, kj::HttpHeaderId::SEC_WEBSOCKET_KEY);
  start_head(101, "Switching Protocols");
  stream_.write_now({"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ",
                     websocket_accept_value(key.value_or("")), "\r\n"});
  end_head(headers);
  is_last_ = true;
  return kj::newWebSocket(kj::Own<kj::AsyncIoStream>(&stream_, kj::NullDisposer::instance), nullptr);
}

kj::Promise<void> Http1Response::write(const void* buffer, std::size_t size) {
  const auto piece = kj::arrayPtr(static_cast<const kj::byte*>(buffer), size);
  return write(kj::arrayPtr(&piece, 1));
}

kj::Promise<void> Http1Response::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  std::size_t bytes = 0;
  for (const auto piece : pieces) bytes += piece.size();
  if (!has_body_ || bytes == 0) return kj::READY_NOW;
  if (remaining_bytes_) {
    KJ_REQUIRE(bytes <= *remaining_bytes_, "the response is longer than its Content-Length");
    *remaining_bytes_ -= bytes;
  }
  if (is_chunked()) {
    stream_.write_between(hex(bytes) + "\r\n", pieces, "\r\n");
  } else {
    stream_.write_between("", pieces, "");
  }
  // After the last byte, the handler can free its copy of the response. The connection waits for the client.
  if (stream_.has_room() || remaining_bytes_ == 0) return kj::READY_NOW;
  is_writing_ = true;
  return stream_.when_room().then([this] { is_writing_ = false; });
}

bool Http1Response::finish() {
  if (has_body_) {
    // A truncated body must not look complete.
    if (is_writing_ || remaining_bytes_ > 0) return false;
    if (is_chunked()) stream_.write_now({"0\r\n\r\n"});
  }
  return !is_last_;
}

}  // namespace holdfast::rpc::http
