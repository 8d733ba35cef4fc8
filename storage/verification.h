#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "base/logging.h"
#include "base/result.h"
#include "node/ports/storage_use.h"
#include "storage/sqlite/failure.h"

namespace holdfast::storage {

/// Paces the passes in which a store reads its file again to find damage, and reports their results.
/// Thread: the store's.
class Verification {
 public:
  static constexpr std::size_t kSliceBytes = 512 << 10;
  static constexpr Duration kBetweenSlices = milliseconds(900);
  static constexpr Duration kBetweenPasses = std::chrono::minutes(1);

  /// Without a `clock`, no slice is ever due. `logging` may be null.
  Verification(Clock clock, LogSink* logging, node::WriteCounters& counters);

  bool is_due() const { return clock_ && clock_() >= next_slice_; }
  /// Runs `slice`, which returns true at the end of the file and throws StorageFailure if it finds damage.
  /// Returns: the result of the pass, if the pass is over.
  std::optional<Result<void>> run(const std::function<bool()>& slice);
  /// Also for damage that an ordinary read has found.
  void report(const Result<void>& result);

 private:
  void pause(Duration time);

  const Clock clock_;
  LogSink* const logging_;
  node::WriteCounters& counters_;
  Instant next_slice_;
};

}  // namespace holdfast::storage
