#pragma once

#include <kj/compat/http.h>

#include <optional>
#include <string>
#include <string_view>

namespace holdfast::rpc::http {

/// What stands beside a status: "Not Found".
kj::StringPtr reason_phrase(unsigned status);

constexpr const char* kPlainTextType = "text/plain; charset=utf-8";

/// Headers that keep a browser from running a response that contains users' data as a page or a script.
kj::HttpHeaders inert_headers(const kj::HttpHeaderTable& table, kj::StringPtr content_type);

/// Sends a whole answer. `headers`: beside its length.
kj::Promise<void> send_answer(kj::HttpService::Response& response, const kj::HttpHeaders& headers,
                              unsigned status, std::string body);
kj::Promise<void> send_answer(kj::HttpService::Response& response, const kj::HttpHeaderTable& table,
                              unsigned status, kj::StringPtr type, std::string body);

/// Is the word in the header's value? `word`: in lower case.
bool says(const kj::HttpHeaders& headers, kj::HttpHeaderId header, std::string_view word);

std::optional<std::string_view> find_header(const kj::HttpHeaders& headers, kj::HttpHeaderId header);
/// The value of the last header with this name, for headers that have no ID in the header table.
std::optional<std::string_view> find_header(const kj::HttpHeaders& headers, kj::StringPtr name);

}  // namespace holdfast::rpc::http
