#pragma once

#include <kj/compat/http.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "rpc/protocols/http/transport/response.h"

/// Error responses.
namespace holdfast::rpc::http {

enum class ErrorFormat {
  kText,   ///< {"error":MESSAGE}
  kCoded,  ///< {"error":{"code":..,"message":..}}
  kEtcd,   ///< {"error":MESSAGE,"message":..,"code":NUMBER,"details":[]}
  kPlain,  ///< MESSAGE, as plain text
};

/// The body for a request that the HTTP layer rejects with `status`. The code is derived from the status.
std::string rejection_body(ErrorFormat format, unsigned status, std::string_view message);
kj::HttpHeaders rejection_headers(ErrorFormat format);
kj::Promise<void> send_rejection(Response& response, ErrorFormat format, unsigned status,
                                 std::string_view message);

/// The HTTP status for an error code. After 4xx, 503 and 507, the request had no effect. After 504, the
/// request may have taken effect.
unsigned status_of(Errc code);

/// Sends {"error":{"code":..,"message":..}}. `status`: 0 selects the status by the error's code.
kj::Promise<void> send_error(Response& response, const Error& error, unsigned status = 0);

/// The error for a body that has more than `most` bytes.
Error body_too_large(std::size_t most);

/// The error of a call that threw `exception`.
Error error_of(const kj::Exception& exception);

}  // namespace holdfast::rpc::http
