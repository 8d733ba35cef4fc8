#pragma once

#include <kj/compat/http.h>

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::rpc::http {

/// What stands beside a status: "Not Found".
kj::StringPtr reason_phrase(unsigned status);

/// Sends a whole answer. `headers`: beside its length.
kj::Promise<void> send_answer(kj::HttpService::Response& response, const kj::HttpHeaders& headers,
                              unsigned status, std::string body);
kj::Promise<void> send_answer(kj::HttpService::Response& response, const kj::HttpHeaderTable& table,
                              unsigned status, kj::StringPtr type, std::string body);
/// {"error":TEXT}
kj::Promise<void> send_refusal(kj::HttpService::Response& response, const kj::HttpHeaderTable& table,
                               unsigned status, std::string_view text);

/// Is the word in the header's value? `word`: in lower case.
bool says(const kj::HttpHeaders& headers, kj::HttpHeaderId header, std::string_view word);

/// A request's address as paths are compared: without the scheme and host that one to a proxy has, and with
/// characters that need no escape as they are.
/// Ref: RFC 3986, 6.2.2.2; RFC 9112, 3.2.2
std::string normal_address(std::string_view address);
/// Of a request's address, without what follows the question mark.
std::string_view path_of(kj::StringPtr url);
/// The values that it gives a name: {"A", "B"} for "exclude" in "/health?exclude=A&exclude=B"; an empty one
/// for "verbose" in "/readyz?verbose".
std::vector<std::string_view> parameters(kj::StringPtr url, std::string_view name);

/// What a request's header Authorization says.
struct Authorization {
  explicit Authorization(const kj::HttpHeaders& headers);

  bool is_basic = false;
  std::string text;  ///< of Basic: "USER:PASSWORD"; else a token, with or without "Bearer" before it
};

}  // namespace holdfast::rpc::http
