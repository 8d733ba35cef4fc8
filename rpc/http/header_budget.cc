#include "rpc/http/header_budget.h"

#include <kj/compat/http.h>
#include <algorithm>
#include <iterator>
#include "base/text.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::size_t kMaxJoinedBytes = std::size_t{256} << 10U;
constexpr std::size_t kShortestHeaderBytes = 4;  // "TE:\n"

// The names in Routes::headers().
#define HOLDFAST_HEADER_NAME(id, name) name,
constexpr std::string_view kJoinedHeaders[] = {KJ_HTTP_FOR_EACH_BUILTIN_HEADER(HOLDFAST_HEADER_NAME) "Expect",
                                               "Origin"};
#undef HOLDFAST_HEADER_NAME

}  // namespace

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
