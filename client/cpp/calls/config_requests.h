#pragma once

#include <kj/async.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/link/engine.h"
#include "holdfast/types.h"
#include "schema/api.capnp.h"

/// The configuration's calls. Thread: the I/O thread.
namespace holdfast::sdk {

/// A read of a prefix, page by page. The first page counts the keys and fixes the revision of the others.
class RangeCursor {
 public:
  /// `from`: see Client::scan().
  RangeCursor(std::string_view prefix, client::GetOptions options, std::string_view from = {});

  /// Each page has the revision and the count of the first. Requires: the cursor outlives the promise.
  kj::Promise<Result<client::GetResult>> next(Engine& engine, Instant deadline);
  bool is_at_end() const { return is_at_end_; }
  std::uint64_t epoch() const { return epoch_; }

 private:
  struct Page {
    client::GetResult result;
    std::uint64_t epoch = 0;
  };
  void fill(schema::Config::Get::Builder get) const;
  client::GetResult advance(Page page);

  std::string what_;
  client::GetOptions options_;
  KeyRange rest_;
  std::uint64_t read_ = 0;  ///< keys so far
  bool is_at_end_ = false;
  // Of the first page.
  std::uint64_t revision_ = 0;
  std::uint64_t epoch_ = 0;  ///< in which that revision was made
  std::uint64_t count_ = 0;
};

kj::Promise<Result<std::uint64_t>> put(Engine& engine, std::string key, std::string value,
                                       client::PutOptions options);
/// A range that is larger than one answer comes in pages, all of one revision.
kj::Promise<Result<client::GetResult>> get(Engine& engine, std::string key, client::GetOptions options);
kj::Promise<Result<client::DeleteResult>> remove(Engine& engine, std::string key,
                                                 client::DeleteOptions options);
/// Returns: the revision with which the history begins.
kj::Promise<Result<std::uint64_t>> compact(Engine& engine, std::uint64_t first);

void fill_get(schema::Config::Get::Builder get, const KeyRange& range, const client::GetOptions& options);
client::GetResult read_found(schema::Config::Range::Reader range);
client::KeyValue read_key_value(schema::Config::KeyValue::Reader entry);
/// With what was replaced, if the member says so.
client::WatchEvent read_event(schema::Config::Change::Reader change);

/// The newest change first, page by page.
kj::Promise<Result<std::vector<client::WatchEvent>>> history(Engine& engine, std::string key,
                                                             client::HistoryOptions options);
kj::Promise<Result<std::uint64_t>> revision_at(Engine& engine, WallTime time);

}  // namespace holdfast::sdk
