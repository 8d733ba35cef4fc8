#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"

/// Paging, as every list except the keys does it. Keys have their own pages, which all show one revision.
namespace holdfast::rpc {

/// A request without a Page gets the complete list or an error, never a part of the list.
struct Page {
  std::string cursor = {};  ///< empty: the first page
  std::uint32_t limit = 0;  ///< zero: the default
};
/// Set exactly if the request had a Page. Contains the next page's cursor, or "" on the last page.
using PageEnd = std::optional<std::string>;

/// What one page costs in the fair queue, in reads of one key.
constexpr std::size_t kCostOfPage = 64;
/// The cost up to which the tasks of one connection run together.
constexpr std::size_t kCostPerTurn = 32;

/// The item at which a page starts. Each list decides what the fields mean. All zero is the first item.
struct Cursor {
  std::uint8_t section = 0;
  std::uint64_t number = 0;
  std::string name = {};
};

/// Decides where a response ends.
class Pager {
 public:
  /// Errors: kInvalidArgument, if the cursor is malformed.
  static Result<Pager> open(const std::optional<Page>& page);

  const Cursor& start() const { return start_; }
  /// Counts an item of that size. Returns false if it does not fit, and then stop_at() must follow. An item
  /// that was examined but is not returned counts with zero bytes, which bounds the work for one page.
  bool take(std::size_t bytes);
  void stop_at(const Cursor& next);
  bool has_more() const { return !next_.empty(); }
  PageEnd end() const { return is_paged_ ? PageEnd(next_) : std::nullopt; }
  /// Sets the response's `page`. `what`: "the services".
  /// Errors: kLimitExceeded, if the list did not fit and the request had no Page.
  template <typename Response>
  Result<Response> finish(Response response, const char* what) const {
    if (!is_paged_ && has_more()) return fail(too_large(what));
    response.page = end();
    return response;
  }

 private:
  Pager() = default;
  static Error too_large(const std::string& what);

  Cursor start_;
  bool is_paged_ = false;
  std::size_t max_items_ = 0;
  std::size_t items_ = 0;
  std::size_t examined_ = 0;
  std::size_t bytes_ = 0;
  std::string next_;
};

}  // namespace holdfast::rpc
