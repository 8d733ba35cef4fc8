#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace holdfast::server {

/// A part of a file.
struct Extent {
  std::uint64_t offset = 0;
  std::size_t size = 0;
};

/// Returns exactly the bytes of the extent, or an error.
using ReadExtent = std::function<Result<std::string>(Extent)>;

/// A kCorrupt error. Its message follows the name of the file.
std::unexpected<Error> damaged_snapshot(const std::string& reason);

/// Reads a little-endian database of bbolt, etcd's storage engine.
/// Ref: docs/internals/design.md#etcd-import
class BoltReader {
 public:
  /// The views are valid during the visit.
  struct Record {
    std::string_view key;
    std::string_view value;
    Extent extent;  ///< of the value
    bool is_bucket = false;
  };
  using Visit = std::function<Result<void>(const Record&)>;
  enum class Part { kAll, kLastLeaf };

  /// Errors: kCorrupt, and those of `read`.
  static Result<BoltReader> open(ReadExtent read, std::uint64_t size);

  /// The top-level buckets that have not been visited yet.
  std::vector<std::string> unvisited_buckets() const;

  /// Visits the records of a bucket in the order of their keys. A bucket that is missing or was already
  /// visited has no records. Errors: as open(), and those of `visit`.
  Result<void> visit_once(const std::string& bucket, const Visit& visit, Part part = Part::kAll);

 private:
  struct Walk {
    const Visit& visit;
    Part part = Part::kAll;
    std::string previous_key = {};
  };

  BoltReader(ReadExtent read, std::uint64_t size, std::uint64_t page_bytes);
  Result<std::string> read_page(std::uint64_t id);
  Result<void> walk_tree(std::uint64_t id, unsigned depth, Walk& walk);
  static Result<void> walk_leaf(std::string_view page, std::uint64_t offset, Walk& walk);

  ReadExtent read_;
  std::uint64_t page_bytes_;
  std::vector<bool> is_visited_;  // by page
  std::map<std::string, Extent> buckets_;
};

}  // namespace holdfast::server
