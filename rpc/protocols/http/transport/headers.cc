#include "rpc/protocols/http/transport/headers.h"

#include <strings.h>

#include <algorithm>
#include <iterator>

#include "base/letter_case.h"
#include "base/text.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::size_t kMaxJoinedBytes = std::size_t{256} << 10U;
constexpr std::size_t kShortestHeaderBytes = 4;  // "TE:\n"

struct HeaderIds {
  kj::Own<kj::HttpHeaderTable> table;
  kj::HttpHeaderId expect;
  kj::HttpHeaderId origin;
};

const HeaderIds& header_ids() {
  static const HeaderIds ids = [] {
    kj::HttpHeaderTable::Builder builder;
    const kj::HttpHeaderId expect = builder.add("Expect");
    const kj::HttpHeaderId origin = builder.add("Origin");
    return HeaderIds{builder.build(), expect, origin};
  }();
  return ids;
}

// The names in the header table.
#define HOLDFAST_HEADER_NAME(id, name) name,
constexpr std::string_view kJoinedHeaders[] = {KJ_HTTP_FOR_EACH_BUILTIN_HEADER(HOLDFAST_HEADER_NAME) "Expect",
                                               "Origin"};
#undef HOLDFAST_HEADER_NAME

/// `word` is in lower case.
bool header_contains(const kj::HttpHeaders& headers, kj::HttpHeaderId header, std::string_view word) {
  const auto value = find_header(headers, header);
  return value && lower_case(*value).find(word) != std::string::npos;
}

}  // namespace

const kj::HttpHeaderTable& header_table() { return *header_ids().table; }

kj::HttpHeaders content_headers(kj::StringPtr content_type) {
  kj::HttpHeaders headers(header_table());
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, content_type);
  return headers;
}

kj::HttpHeaders inert_headers(kj::StringPtr content_type) {
  kj::HttpHeaders headers = content_headers(content_type);
  headers.add("X-Content-Type-Options", "nosniff");
  headers.add("Content-Security-Policy", "sandbox");
  return headers;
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

std::optional<std::string_view> find_origin_header(const kj::HttpHeaders& headers) {
  return find_header(headers, header_ids().origin);
}

bool has_expect_continue(const kj::HttpHeaders& headers) {
  return header_contains(headers, header_ids().expect, "100-continue");
}

bool has_connection_close(const kj::HttpHeaders& headers) {
  return header_contains(headers, kj::HttpHeaderId::CONNECTION, "close");
}

bool HeaderBudget::allows(std::string_view head) {
  if (head.size() / kShortestHeaderBytes * head.size() <= kMaxJoinedBytes) return true;
  HeaderBudget budget;
  while (!head.empty()) {
    // KJ also ends a line at a lone carriage return.
    const std::string_view line(head.begin(),
                                std::ranges::find_if(head, [](char c) { return c == '\r' || c == '\n'; }));
    if (!budget.add(trimmed(line.substr(0, line.find(':'))), line.size() + 1)) return false;
    head.remove_prefix(std::min(head.size(), line.size() + 1));
  }
  return true;
}

bool HeaderBudget::add(std::string_view name, std::size_t bytes) {
  header_bytes_ += bytes;
  const auto* const found = std::ranges::find_if(
      kJoinedHeaders, [name](std::string_view joined) { return equals_ignoring_case(name, joined); });
  if (found != std::end(kJoinedHeaders)) {
    const std::uint64_t bit = std::uint64_t{1} << (found - std::begin(kJoinedHeaders));
    if ((seen_ & bit) != 0) ++repetitions_;
    seen_ |= bit;
  }
  return repetitions_ * header_bytes_ <= kMaxJoinedBytes;
}

}  // namespace holdfast::rpc::http
