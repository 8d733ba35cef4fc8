#pragma once

#include <kj/compat/http.h>
#include <kj/timer.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "net/input_deadline.h"
#include "rpc/protocols/http/transport/headers.h"
#include "rpc/protocols/http/transport/service.h"

namespace holdfast::rpc::http {

/// A request in either version of HTTP. A subclass parses the head and supplies the bytes of the body.
class HttpRequest : private kj::AsyncInputStream {
 public:
  KJ_DISALLOW_COPY(HttpRequest);

  /// The response status if the service fails with `exception`.
  unsigned failure_status(const kj::Exception& exception) const;

  kj::HttpMethod verb = kj::HttpMethod::GET;
  std::string_view path;   ///< see normal_address()
  std::string_view query;  ///< the text after the question mark; see parse_query()
  kj::HttpHeaders headers{header_table()};
  /// A read fails if the body has not arrived within 60 s, unless the body is a stream of messages.
  kj::AsyncInputStream& body = *this;
  /// The content of a small body that arrived with the head. If set, `body` need not be read.
  std::optional<std::string> complete_body;

 protected:
  explicit HttpRequest(kj::Timer& timer) : timer_(timer) {}
  ~HttpRequest() = default;

  /// Sets the path and the query. Requires: `headers` is complete.
  void finish_head(std::string_view target, const Service& service);
  /// The client waits for status 100 before sending the body.
  bool expects_continue() const { return expects_continue_; }
  bool is_message_stream() const { return is_message_stream_; }

 private:
  virtual void send_continue() = 0;
  /// Like tryRead(), but without a time limit.
  virtual kj::Promise<std::size_t> read_content(void* buffer, std::size_t least, std::size_t most) = 0;

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) final;

  kj::Timer& timer_;
  std::string address_;                         // `path` and `query` point into it
  std::optional<net::InputDeadline> deadline_;  // set by the first read
  bool expects_continue_ = false;
  bool is_message_stream_ = false;
  bool is_late_ = false;
};

constexpr std::size_t kBodyPieceBytes = std::size_t{16} << 10U;

/// Appends the rest of a request's body to `out`. Resolves to false if there is more than `most`.
kj::Promise<bool> read_body(kj::AsyncInputStream& in, std::string& out, std::size_t most);

}  // namespace holdfast::rpc::http
