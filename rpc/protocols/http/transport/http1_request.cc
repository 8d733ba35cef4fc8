#include "rpc/protocols/http/transport/http1_request.h"

#include <kj/debug.h>
#include <utility>
#include "base/text.h"
#include "net/buffer_budget.h"

namespace holdfast::rpc::http {

Http1Request::Http1Request(IoStream& stream, std::size_t head_bytes, kj::Timer& timer)
    : HttpRequest(timer),
      stream_(stream),
      head_(stream.input().substr(0, head_bytes)),
      target_(request_target(head_)) {
  stream_.consume(head_bytes);
  stream_.release_request();
}

std::optional<Http1Request::Rejection> Http1Request::parse(const Service& service) {
  if (!HeaderBudget::allows(head_)) {
    return Rejection{kLargeHeaders, std::string(kHeadersTooLarge)};
  }
  const std::string_view head = head_;
  if (const Result<void> valid = check_head(head); !valid) return Rejection{400, valid.error().message};
  std::string_view version = head.substr(0, head.find('\n'));
  version = trimmed(version.substr(target_.end() - head.begin()));
  is_http_1_0_ = version == "HTTP/1.0" || version.empty();
  // KJ ignores the rest of the line, so "DELETE /v1/kv/my key" would delete the key "my".
  const bool is_version = version.empty() || (version.size() == 8 && version.starts_with("HTTP/1."));
  const std::size_t empty_line_bytes = head.ends_with("\r\n") ? 2 : 1;
  const auto parsed = headers.tryParseRequest({head_.data(), head_.size() - empty_line_bytes});
  if (parsed.is<kj::HttpHeaders::ProtocolError>()) {
    const auto& error = parsed.get<kj::HttpHeaders::ProtocolError>();
    return Rejection{error.statusCode, error.description.cStr()};
  }
  if (!is_version) {
    return Rejection{400, version.starts_with("HTTP/") ? "the request line must end with HTTP/1.1 or HTTP/1.0"
                                                       : "the URL contains a space; write it as %20"};
  }
  const auto& line = parsed.get<kj::HttpHeaders::Request>();
  verb = line.method;
  const Result<BodyFraming> framing =
      BodyFraming::from_headers(find_header(headers, kj::HttpHeaderId::CONTENT_LENGTH),
                                find_header(headers, kj::HttpHeaderId::TRANSFER_ENCODING));
  if (!framing) return Rejection{400, framing.error().message};
  framing_ = *framing;
  if (is_http_1_0_ && !framing_.remaining_bytes())
    return Rejection{400, "HTTP/1.0 has no Transfer-Encoding; send Content-Length, or use HTTP/1.1"};
  is_last_ = is_http_1_0_ || has_connection_close(headers);
  finish_head({line.url.begin(), line.url.size()}, service);
  if (!expects_continue()) take_small_body();
  return std::nullopt;
}

/// The copy is not charged to the budget, so it must be small.
void Http1Request::take_small_body() {
  std::string_view input = stream_.input();
  const std::optional<std::uint64_t> bytes = framing_.remaining_bytes();
  if (!bytes || *bytes > input.size() || *bytes >= net::BufferCharge::kUnitBytes) return;
  unread_ = complete_body.emplace(framing_.take(input, *bytes));
  stream_.consume(*bytes);
  stream_.release_request();
}

void Http1Request::input_changed() {
  if (reader_) std::exchange(reader_, {})->fulfill();
}

kj::Maybe<std::uint64_t> Http1Request::tryGetLength() {
  if (const auto bytes = framing_.remaining_bytes()) return *bytes + unread_.size();
  return nullptr;
}

kj::Promise<std::size_t> Http1Request::continue_read(char* buffer, std::size_t least, std::size_t most,
                                                     std::size_t copied) {
  copied += copy_body(buffer + copied, most - copied);
  is_reading_body_ = !framing_.is_complete() && !is_message_stream();
  if (!is_reading_body_) stream_.release_request();
  if (copied >= least || framing_.is_complete()) return copied;
  if (framing_.is_malformed()) return KJ_EXCEPTION(FAILED, "the chunked encoding of the body is malformed");
  if (stream_.has_input_ended()) return KJ_EXCEPTION(DISCONNECTED, "the connection ended inside the body");
  auto input = kj::newPromiseAndFulfiller<void>();
  reader_ = kj::mv(input.fulfiller);
  return input.promise.then(
      [this, buffer, least, most, copied] { return continue_read(buffer, least, most, copied); });
}

std::size_t Http1Request::copy_body(char* buffer, std::size_t most) {
  std::size_t copied = unread_.copy(buffer, most);
  unread_.remove_prefix(copied);
  std::string_view input = stream_.input();
  while (const std::size_t bytes = framing_.take(input, most - copied).copy(buffer + copied, most - copied)) {
    copied += bytes;
  }
  stream_.consume(stream_.input().size() - input.size());
  return copied;
}

}  // namespace holdfast::rpc::http
