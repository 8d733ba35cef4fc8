#include "server/import/bolt_reader.h"

#include <bit>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "server/import/bolt_format.h"

namespace holdfast::server {

namespace {

// No real database comes near these bounds.
constexpr unsigned kMaxTreeDepth = 32;
constexpr std::size_t kMaxNodeBytes = 256 * limits::kMiB;
constexpr std::size_t kMaxBuckets = 1024;

struct BoltMeta {
  std::uint64_t page_bytes = 0;
  std::uint64_t root = 0;
  std::uint64_t transaction = 0;
};

std::optional<BoltMeta> parse_meta(std::string_view page) {
  const std::string_view meta = page.substr(kPageHeaderBytes);
  const BoltMeta found{little_endian(meta, 8, 4), little_endian(meta, 16, 8), little_endian(meta, 48, 8)};
  const bool is_valid = little_endian(meta, 0, 4) == kBoltMagic &&
                        little_endian(meta, 4, 4) == kBoltVersion &&
                        little_endian(meta, kMetaChecksumOffset, 8) == meta_checksum(meta) &&
                        std::has_single_bit(found.page_bytes) && found.page_bytes >= kMetaPageBytes &&
                        found.page_bytes <= limits::kMiB;
  return is_valid ? std::optional(found) : std::nullopt;
}

/// The first two pages are meta pages, of which the later transaction counts.
Result<BoltMeta> read_meta(const ReadExtent& read, std::uint64_t size) {
  std::optional<BoltMeta> newest;
  for (int page = 0; page < 2; ++page) {
    const std::uint64_t offset = newest ? newest->page_bytes : 0;
    if (size < offset + kMetaPageBytes) return damaged_snapshot("it is too short");
    const auto bytes = read({offset, kMetaPageBytes});
    if (!bytes) return fail(bytes.error());
    const std::optional<BoltMeta> meta = parse_meta(*bytes);
    if (!meta) return damaged_snapshot("it has an invalid meta page");
    if (!newest || meta->transaction > newest->transaction) newest = meta;
  }
  return *newest;
}

std::uint64_t page_type(std::string_view page) { return little_endian(page, 8, 2); }

/// Requires: the page has a header.
Result<std::size_t> element_count(std::string_view page) {
  const std::size_t count = little_endian(page, 10, 2);
  if (kPageHeaderBytes + count * kElementBytes > page.size())
    return damaged_snapshot("a page has too many elements");
  return count;
}

}  // namespace

std::unexpected<Error> damaged_snapshot(const std::string& reason) {
  return fail(Errc::kCorrupt,
              "is damaged: " + reason + "; save another snapshot, from another member if necessary");
}

BoltReader::BoltReader(ReadExtent read, std::uint64_t size, std::uint64_t page_bytes)
    : read_(std::move(read)), page_bytes_(page_bytes), is_visited_(size / page_bytes) {}

Result<BoltReader> BoltReader::open(ReadExtent read, std::uint64_t size) {
  const auto meta = read_meta(read, size);
  if (!meta) return fail(meta.error());
  BoltReader reader(std::move(read), size, meta->page_bytes);
  const Visit add_bucket = [&reader](const Record& record) -> Result<void> {
    if (!record.is_bucket || record.value.size() < kBucketHeaderBytes ||
        reader.buckets_.size() == kMaxBuckets)
      return damaged_snapshot("its list of buckets is invalid");
    reader.buckets_.emplace(record.key, record.extent);
    return {};
  };
  Walk walk{add_bucket};
  if (auto walked = reader.walk_tree(meta->root, 0, walk); !walked) return fail(walked.error());
  return reader;
}

std::vector<std::string> BoltReader::unvisited_buckets() const {
  std::vector<std::string> names;
  names.reserve(buckets_.size());
  for (const auto& bucket : buckets_) names.push_back(bucket.first);
  return names;
}

Result<void> BoltReader::visit_once(const std::string& bucket, const Visit& visit, Part part) {
  const auto found = buckets_.extract(bucket);
  if (found.empty()) return {};
  const auto header = read_(found.mapped());
  if (!header) return fail(header.error());
  Walk walk{visit, part};
  if (const std::uint64_t root = little_endian(*header, 0, 8)) return walk_tree(root, 0, walk);
  // A small bucket has its only leaf after its header.
  return walk_leaf(std::string_view(*header).substr(kBucketHeaderBytes),
                   found.mapped().offset + kBucketHeaderBytes, walk);
}

/// Includes the overflow pages. Rejecting a second visit keeps the work linear in the size of the file.
Result<std::string> BoltReader::read_page(std::uint64_t id) {
  if (id < 2 || id >= is_visited_.size()) return damaged_snapshot("it refers to a missing page");
  auto first = read_({id * page_bytes_, page_bytes_});
  if (!first) return first;
  const std::uint64_t pages = 1 + little_endian(*first, 12, 4);
  if (little_endian(*first, 0, 8) != id || pages > is_visited_.size() - id ||
      pages * page_bytes_ > kMaxNodeBytes)
    return damaged_snapshot("page " + std::to_string(id) + " has an invalid header");
  for (std::uint64_t page = id; page < id + pages; ++page) {
    if (is_visited_[page]) return damaged_snapshot("page " + std::to_string(page) + " is used twice");
    is_visited_[page] = true;
  }
  if (pages == 1) return first;
  return read_({id * page_bytes_, pages * page_bytes_});
}

Result<void> BoltReader::walk_tree(std::uint64_t id, unsigned depth, Walk& walk) {
  if (depth > kMaxTreeDepth) return damaged_snapshot("a tree is too deep");
  std::vector<std::uint64_t> children;
  {
    const auto page = read_page(id);
    if (!page) return fail(page.error());
    if (page_type(*page) != kBranchPage) return walk_leaf(*page, id * page_bytes_, walk);
    const auto count = element_count(*page);
    if (!count) return fail(count.error());
    for (std::size_t i = walk.part == Part::kLastLeaf && *count > 0 ? *count - 1 : 0; i < *count; ++i)
      children.push_back(little_endian(*page, kPageHeaderBytes + i * kElementBytes + 8, 8));
  }
  for (const std::uint64_t child : children) {
    if (auto walked = walk_tree(child, depth + 1, walk); !walked) return walked;
  }
  return {};
}

Result<void> BoltReader::walk_leaf(std::string_view page, std::uint64_t offset, Walk& walk) {
  if (page.size() < kPageHeaderBytes || page_type(page) != kLeafPage)
    return damaged_snapshot("a page has an unknown type");
  const auto count = element_count(page);
  if (!count) return fail(count.error());
  std::size_t end = kPageHeaderBytes + *count * kElementBytes;
  for (std::size_t i = 0; i < *count; ++i) {
    const std::size_t element = kPageHeaderBytes + i * kElementBytes;
    const std::size_t key_offset = element + little_endian(page, element + 4, 4);
    const std::size_t value_offset = key_offset + little_endian(page, element + 8, 4);
    const std::size_t value_size = little_endian(page, element + 12, 4);
    if (key_offset < end || value_offset + value_size > page.size())
      return damaged_snapshot("a record overlaps another record or the end of its page");
    end = value_offset + value_size;
    const Record record{page.substr(key_offset, value_offset - key_offset),
                        page.substr(value_offset, value_size),
                        {offset + value_offset, value_size},
                        (little_endian(page, element, 4) & 1) != 0};
    if (record.key <= walk.previous_key) return damaged_snapshot("its records are out of order");
    walk.previous_key = record.key;
    if (auto visited = walk.visit(record); !visited) return visited;
  }
  return {};
}

}  // namespace holdfast::server
