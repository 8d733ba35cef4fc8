#include "rpc/methods/page.h"

#include "base/limits.h"
#include "base/text.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

// A cursor is base64 of the section, the number in big-endian order, and the name.
constexpr std::size_t kCursorNameAt = 9;

}  // namespace

Result<Pager> Pager::open(const std::optional<Page>& page) {
  Pager pager;
  if (!page) return pager;
  pager.is_paged_ = true;
  pager.max_items_ = page->limit == 0 ? limits::kMaxListPageItems : page->limit;
  if (page->cursor.empty()) return pager;
  std::string bytes;
  if (!read_base64(page->cursor, bytes) || bytes.size() < kCursorNameAt) {
    return fail(
        Errc::kInvalidArgument,
        "the page cursor is malformed; use \"next\" of the previous page, or no cursor for the first page");
  }
  pager.start_.section = static_cast<std::uint8_t>(bytes[0]);
  for (std::size_t i = 1; i < kCursorNameAt; ++i) {
    pager.start_.number = pager.start_.number << 8U | static_cast<std::uint8_t>(bytes[i]);
  }
  pager.start_.name = bytes.substr(kCursorNameAt);
  return pager;
}

bool Pager::take(std::size_t bytes) {
  if (!is_paged_) return (bytes_ += bytes) <= kMaxAnswerBytes;
  const bool is_full = items_ == max_items_ || examined_ == limits::kMaxListPageItems ||
                       (items_ > 0 && bytes_ + bytes > limits::kMaxListPageBytes);
  if (is_full) return false;
  ++examined_;
  if (bytes > 0) ++items_;
  bytes_ += bytes;
  return true;
}

void Pager::stop_at(const Cursor& next) {
  std::string bytes(1, static_cast<char>(next.section));
  for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(next.number >> shift);
  write_base64(bytes + next.name, next_);
}

Error Pager::too_large(const std::string& what) {
  return {Errc::kLimitExceeded, what + " exceed the response limit of " + std::to_string(kMaxAnswerBytes) +
                                    " bytes; request them in pages"};
}

}  // namespace holdfast::rpc
