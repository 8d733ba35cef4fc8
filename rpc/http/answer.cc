#include "rpc/http/answer.h"

#include <strings.h>

#include <algorithm>
#include <cctype>
#include <utility>

namespace holdfast::rpc::http {

kj::StringPtr reason_phrase(unsigned status) {
  switch (status) {
    case 200:
      return "OK";
    case 302:
      return "Found";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 408:
      return "Request Timeout";
    case 409:
      return "Conflict";
    case 410:
      return "Gone";
    case 413:
      return "Content Too Large";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 504:
      return "Gateway Timeout";
    case 507:
      return "Insufficient Storage";
    default:
      return "Internal Server Error";
  }
}

kj::HttpHeaders inert_headers(const kj::HttpHeaderTable& table, kj::StringPtr content_type) {
  kj::HttpHeaders headers(table);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, content_type);
  headers.add("X-Content-Type-Options", "nosniff");
  headers.add("Content-Security-Policy", "sandbox");
  return headers;
}

kj::Promise<void> send_answer(kj::HttpService::Response& response, const kj::HttpHeaders& headers,
                              unsigned status, std::string body) {
  auto text = kj::heap<std::string>(std::move(body));
  auto out = response.send(status, reason_phrase(status), headers, text->size());
  auto sent = out->write(text->data(), text->size());
  return sent.attach(kj::mv(out), kj::mv(text));
}

kj::Promise<void> send_answer(kj::HttpService::Response& response, const kj::HttpHeaderTable& table,
                              unsigned status, kj::StringPtr type, std::string body) {
  kj::HttpHeaders headers(table);
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, type);
  if (status == 401) {
    // Some clients read only the first challenge, and Python ignores Basic without a realm. A browser caches
    // Basic credentials and adds them to the requests of any page, which refusal_of_page() guards against.
    headers.add("WWW-Authenticate", R"(Basic realm="holdfast", charset="UTF-8")");
    headers.add("WWW-Authenticate", "Bearer");
  }
  return send_answer(response, headers, status, std::move(body));
}

bool says(const kj::HttpHeaders& headers, kj::HttpHeaderId header, std::string_view word) {
  KJ_IF_MAYBE (value, headers.get(header)) {
    std::string text(value->begin(), value->size());
    std::transform(text.begin(), text.end(), text.begin(),
                   [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    return text.find(word) != std::string::npos;
  }
  return false;
}

std::optional<std::string_view> find_header(const kj::HttpHeaders& headers, kj::HttpHeaderId header) {
  KJ_IF_MAYBE (value, headers.get(header)) return std::string_view(value->begin(), value->size());
  return std::nullopt;
}

std::optional<std::string_view> find_header(const kj::HttpHeaders& headers, kj::StringPtr name) {
  std::optional<std::string_view> found;
  headers.forEach([&](kj::StringPtr key, kj::StringPtr value) {
    if (key.size() == name.size() && strcasecmp(key.cStr(), name.cStr()) == 0)
      found.emplace(value.begin(), value.size());
  });
  return found;
}

}  // namespace holdfast::rpc::http
