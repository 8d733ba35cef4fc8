#pragma once

#include <kj/compat/http.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace holdfast::rpc::http {

/// The table of all kj::HttpHeaders: KJ's own headers, Expect and Origin.
const kj::HttpHeaderTable& header_table();

// --- Responses

constexpr const char* kPlainTextType = "text/plain; charset=utf-8";

kj::HttpHeaders content_headers(kj::StringPtr content_type);
/// Also keeps a browser from running a response that contains users' data as a page or a script.
kj::HttpHeaders inert_headers(kj::StringPtr content_type);

// --- Requests

std::optional<std::string_view> find_header(const kj::HttpHeaders& headers, kj::HttpHeaderId header);
/// The value of the last header with this name, for headers that have no ID in the header table.
std::optional<std::string_view> find_header(const kj::HttpHeaders& headers, kj::StringPtr name);
std::optional<std::string_view> find_origin_header(const kj::HttpHeaders& headers);
bool has_expect_continue(const kj::HttpHeaders& headers);
bool has_connection_close(const kj::HttpHeaders& headers);

/// The status and the message for a request whose headers exceed a limit.
constexpr unsigned kLargeHeaders = 431;
constexpr std::string_view kHeadersTooLarge = "the request's headers are too large";

/// Bounds the memory for a request's repeated headers. KJ joins the values of a header that is in its header
/// table, and keeps every intermediate string, so the memory would be quadratic in the size of the request.
class HeaderBudget {
 public:
  /// Checks an HTTP/1.1 head before KJ parses the head.
  static bool allows(std::string_view head);

  /// Counts a header that takes `bytes`. Returns: false if the request must be rejected.
  bool add(std::string_view name, std::size_t bytes);

 private:
  std::uint64_t seen_ = 0;  // one bit per header of the table
  std::size_t header_bytes_ = 0;
  std::size_t repetitions_ = 0;
};

}  // namespace holdfast::rpc::http
