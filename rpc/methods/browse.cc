#include "rpc/methods/browse.h"

#include <algorithm>
#include <cstring>
#include <string_view>
#include <utility>

#include "base/letter_case.h"
#include "base/limits.h"
#include "rpc/auth/gate.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

constexpr std::string_view kDefaultSeparator = "/";
constexpr std::size_t kListedKeyBytes = 40;  // in a message, without the key
// One search examines at most this many bytes of keys, and at most limits::kMaxListPageItems keys.
constexpr std::size_t kMaxSearchedBytes = limits::kMiB;

/// Iterates over the keys below a prefix that a user may read. A range of hidden keys is skipped in one step.
class ReadableKeys {
 public:
  /// Starts at the first key that is not less than `start`. Borrows `prefix`.
  ReadableKeys(const node::Node& node, const Gate& gate, UserId user, std::string_view prefix,
               std::string_view start)
      : rows_(node.machine().config().all()),
        readable_(gate.readable(user, Right::Kind::kKeys)),
        prefix_(prefix) {
    move_to(rows_.lower_bound(std::max(prefix, start)));
  }

  bool is_done() const { return row_ == rows_.end() || !row_->first.starts_with(prefix_); }
  const config::KeyValue& current() const { return row_->second.now; }
  void next() { move_to(std::next(row_)); }
  void skip_folder(std::string_view folder) {
    const std::string end = config::KeyRange::prefix(folder).end;
    move_to(end.empty() ? rows_.end() : rows_.lower_bound(end));
  }

 private:
  void move_to(config::Rows::const_iterator row) { row_ = readable_.seek(rows_, row); }

  const config::Rows& rows_;
  const auth::NameRanges readable_;
  const std::string_view prefix_;
  config::Rows::const_iterator row_;
};

/// Returns the position of `part` in `text`, or npos. Unlike std::string_view::find(), it takes linear time.
std::size_t find_substring(std::string_view text, std::string_view part) {
  if (part.empty()) return 0;
  const auto* const found =
      static_cast<const char*>(memmem(text.data(), text.size(), part.data(), part.size()));
  return found == nullptr ? std::string_view::npos : static_cast<std::size_t>(found - text.data());
}

ListedKey listed_key(const config::KeyValue& key) {
  return {std::string(key.key()), false, key.value().size(), key.mod_revision(), key.lease()};
}

/// Returns the folder that contains the key, or the key itself if no separator follows the prefix.
ListedKey key_or_folder(const config::KeyValue& key, std::size_t prefix_bytes, std::string_view separator) {
  const std::size_t position = find_substring(key.key().substr(prefix_bytes), separator);
  if (position == std::string_view::npos) return listed_key(key);
  return {std::string(key.key().substr(0, prefix_bytes + position + separator.size())), true};
}

Result<void> check_fits_in_key(const std::string& field, const std::string& value) {
  if (value.size() <= limits::kMaxKeyBytes) return {};
  return fail(Errc::kLimitExceeded, "the " + field + " has " + std::to_string(value.size()) +
                                        " bytes, but a key has at most " +
                                        std::to_string(limits::kMaxKeyBytes) + "; use a shorter " + field);
}

Result<KeyListing> finish_listing(const Pager& pager, KeyListing listing) {
  listing.page = pager.end();
  if (listing.page || !pager.has_more()) return listing;
  return fail(Errc::kLimitExceeded,
              "the prefix contains too many keys for one call; set \"page\" in the request, and pass "
              "\"page.next\" of each response as \"page.cursor\" until it is empty");
}

}  // namespace

Result<void> BrowseKeys::validate() const {
  if (auto fits = check_fits_in_key("prefix", prefix); !fits) return fits;
  return check_fits_in_key("separator", separator);
}

Result<KeyListing> BrowseKeys::read(const node::Node& node, const Gate& gate, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const std::string_view delimiter = separator.empty() ? kDefaultSeparator : separator;
  KeyListing listing{{}, node.machine().revision()};
  for (ReadableKeys keys(node, gate, user, prefix, pager->start().name); !keys.is_done();) {
    ListedKey entry = key_or_folder(keys.current(), prefix.size(), delimiter);
    if (!pager->take(kListedKeyBytes + wire_bytes(entry.key))) {
      pager->stop_at({.name = entry.key});
      break;
    }
    entry.is_folder ? keys.skip_folder(entry.key) : keys.next();
    listing.entries.push_back(std::move(entry));
  }
  return finish_listing(*pager, std::move(listing));
}

Result<void> SearchKeys::validate() const {
  if (auto fits = check_fits_in_key("prefix", prefix); !fits) return fits;
  return check_fits_in_key("text", text);
}

Result<KeyListing> SearchKeys::read(const node::Node& node, const Gate& gate, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const std::string wanted = ignore_case ? lower_case(text) : text;
  const auto matches = [&](std::string_view name) {
    const std::size_t position =
        ignore_case ? find_substring(lower_case(name), wanted) : find_substring(name, wanted);
    return position != std::string_view::npos;
  };
  KeyListing listing{{}, node.machine().revision()};
  std::size_t searched_keys = 0;
  std::size_t searched_bytes = 0;
  for (ReadableKeys keys(node, gate, user, prefix, pager->start().name); !keys.is_done(); keys.next()) {
    const std::string_view name = keys.current().key();
    // The pager bounds the work only if the request has a Page, and does not count the examined bytes.
    const bool has_budget = searched_keys < limits::kMaxListPageItems && searched_bytes < kMaxSearchedBytes;
    const bool is_match = has_budget && matches(name);
    if (!has_budget || !pager->take(is_match ? kListedKeyBytes + wire_bytes(std::string(name)) : 0)) {
      pager->stop_at({.name = std::string(name)});
      break;
    }
    ++searched_keys;
    searched_bytes += name.size();
    if (is_match) listing.entries.push_back(listed_key(keys.current()));
  }
  return finish_listing(*pager, std::move(listing));
}

}  // namespace holdfast::rpc
