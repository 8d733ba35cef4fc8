#include "rpc/http/answer.h"

#include <strings.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include "base/text.h"
#include "rpc/http/v1/native_json.h"

namespace holdfast::rpc::http {
namespace {

/// Returns: the letter, digit or mark that `text` begins with the escape of; else 0.
char needlessly_escaped(std::string_view text) {
  if (text.size() < 3 || text.front() != '%') return 0;
  unsigned char escaped = 0;
  const char* const end = text.data() + 3;
  if (std::from_chars(text.data() + 1, end, escaped, 16).ptr != end) return 0;
  const char c = static_cast<char>(escaped);
  return std::isalnum(escaped) || std::string_view("-._~").find(c) != std::string_view::npos ? c : '\0';
}

}  // namespace

kj::StringPtr reason_phrase(unsigned status) {
  switch (status) {
    case 200:
      return "OK";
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

kj::Promise<void> send_refusal(kj::HttpService::Response& response, const kj::HttpHeaderTable& table,
                               unsigned status, std::string_view text) {
  std::string body = R"({"error":)";
  write_json_text(text, body);
  return send_answer(response, table, status, "application/json", body + "}\n");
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

std::string normal_address(std::string_view address) {
  if (!address.starts_with('/')) {
    const std::size_t scheme = address.find("://");
    if (scheme != std::string_view::npos) {
      address.remove_prefix(std::min(address.size(), address.find_first_of("/?", scheme + 3)));
    }
  }
  std::string normal(address.empty() || address.front() == '?' ? "/" : "");
  while (!address.empty()) {
    const char unescaped = needlessly_escaped(address);
    normal += unescaped ? unescaped : address.front();
    address.remove_prefix(unescaped ? 3 : 1);
  }
  return normal;
}

std::string_view path_of(kj::StringPtr url) {
  const std::string_view text(url.begin(), url.size());
  return text.substr(0, text.find('?'));
}

std::vector<std::string_view> parameters(kj::StringPtr url, std::string_view name) {
  std::vector<std::string_view> values;
  std::string_view rest(url.begin(), url.size());
  rest.remove_prefix(std::min(rest.size(), path_of(url).size() + 1));
  while (!rest.empty()) {
    const std::string_view parameter = rest.substr(0, rest.find('&'));
    rest.remove_prefix(std::min(rest.size(), parameter.size() + 1));
    const std::size_t equals = std::min(parameter.size(), parameter.find('='));
    if (parameter.substr(0, equals) != name) continue;
    values.push_back(parameter.substr(std::min(parameter.size(), equals + 1)));
  }
  return values;
}

Authorization::Authorization(const kj::HttpHeaders& headers) {
  headers.forEach([this](kj::StringPtr name, kj::StringPtr value) {
    if (strcasecmp(name.cStr(), "Authorization") != 0) return;
    const std::string_view whole = trimmed(value.cStr());
    text = whole.substr(whole.rfind(' ') + 1);
    is_basic = strncasecmp(value.cStr(), "Basic ", 6) == 0;
    if (is_basic && !read_base64(std::exchange(text, {}), text)) text.clear();
  });
}

}  // namespace holdfast::rpc::http
