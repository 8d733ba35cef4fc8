#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "rpc/catalog/query.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// Keeps the views of the last second, so that queries that wake together share one. Thread: the loop's.
class ViewCache {
 public:
  /// The kind, the name, the separator and the user.
  using Key = std::tuple<QueryCatalog::Kind, std::string, std::string, UserId>;

  struct Entry {
    catalog::Shared<CatalogView> view;  ///< null: nothing is cached
    Revision index;
    Revision revision;  ///< the newest at which `index` was confirmed
    std::uint64_t check_changes = 0;
    std::uint64_t auth_revision = 0;
  };

  explicit ViewCache(Loop& loop) : loop_(loop) {}

  /// Valid until the next call.
  Entry& operator[](const Key& key) {
    if (entries_.size() >= kMaxEntries && !entries_.contains(key)) entries_.clear();
    if (entries_.empty()) expiry_ = loop_.after(kLifetime, [this] { entries_.clear(); });
    return entries_[key];
  }

  /// The total size of the views' encodings, which the protocol keeps up to date.
  /// Owners: the cache and the encodings, which can outlive the cache.
  const std::shared_ptr<std::size_t>& encoded_bytes() const { return encoded_bytes_; }

 private:
  static constexpr std::size_t kMaxEntries = 4096;
  static constexpr milliseconds kLifetime{1000};

  Loop& loop_;
  const std::shared_ptr<std::size_t> encoded_bytes_ = std::make_shared<std::size_t>(0);
  std::map<Key, Entry> entries_;
  std::unique_ptr<Loop::Timer> expiry_;
};

}  // namespace holdfast::rpc
