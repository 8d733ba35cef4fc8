#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

/// Queries over key names, for clients that show the keys as a tree. Both return only the keys that the user
/// may read. Each page shows the newest revision.
namespace holdfast::rpc {

/// A key without its value, or a folder of keys.
struct ListedKey {
  std::string key;  ///< the complete key, or the folder's prefix including the separator
  bool is_folder = false;
  // Zero for a folder.
  std::uint64_t value_bytes = 0;
  Revision mod_revision = {};
  LeaseId lease = {};
};

struct KeyListing {
  std::vector<ListedKey> entries;  ///< in ascending order
  Revision revision;
  PageEnd page = {};
  Revision changed = {};  ///< the revision at which the result last changed, or a later one
};

/// Lists one level below a prefix. Keys that contain the separator after the prefix are grouped into folders.
/// Cost: O(log n) for each entry, whatever the size of the folders.
struct BrowseKeys {
  std::string prefix;
  std::string separator = {};  ///< empty: "/"
  bool serializable = false;
  std::optional<Page> page = {};

  using Declaration =
      Declare<"browse_keys", KeyListing, Limits::kValidated, Filter::kInRead, Has::kWaitsFor, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
  node::Subject waits_for(SubjectStorage& storage) const {
    return storage.keys(config::KeyRange::prefix(prefix));
  }
  std::size_t cost() const { return kCostOfPage; }
  Result<void> validate() const;
  Result<KeyListing> read(const node::Node& node, const Gate& gate, UserId user) const;
};

/// Finds the keys below a prefix that contain `text`. One call examines a bounded number of keys, so a page
/// can be empty and still have a cursor.
/// Errors: kLimitExceeded, if the request has no Page and one call cannot examine all keys.
struct SearchKeys {
  std::string prefix;
  std::string text = {};
  bool ignore_case = false;  ///< of ASCII letters in `text`
  bool serializable = false;
  std::optional<Page> page = {};

  using Declaration =
      Declare<"search_keys", KeyListing, Limits::kValidated, Filter::kInRead, Has::kWaitsFor, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.login(); }
  node::Subject waits_for(SubjectStorage& storage) const {
    return storage.keys(config::KeyRange::prefix(prefix));
  }
  std::size_t cost() const { return kCostOfPage; }
  Result<void> validate() const;
  Result<KeyListing> read(const node::Node& node, const Gate& gate, UserId user) const;
};

}  // namespace holdfast::rpc
