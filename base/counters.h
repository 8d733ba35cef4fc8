#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "base/time.h"

/// What a part counts of its own work, for monitoring (rpc/protocols/http/metrics/metrics). One thread adds,
/// any thread reads; adding costs what it costs for a plain number.
namespace holdfast {

class Counter {
 public:
  void add(std::uint64_t more = 1) {
    // A locked instruction would only be needed for several writers.
    value_.store(value_.load(std::memory_order_relaxed) + more, std::memory_order_relaxed);
  }
  std::uint64_t value() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<std::uint64_t> value_ = 0;
};

/// How long things took, in buckets: up to 2^kFirst microseconds, up to 2^kStep times as long, and so on. The
/// last one takes all that lasted longer than 2^kLast microseconds.
template <unsigned kFirst, unsigned kLast, unsigned kStep = 1>
class Distribution {
 public:
  static_assert((kLast - kFirst) % kStep == 0);
  static constexpr std::size_t kBounds = (kLast - kFirst) / kStep + 1;

  void add(Duration took) {
    const auto micros = static_cast<std::uint64_t>(std::max<Duration::rep>(took.count(), 0));
    const unsigned power = micros <= 1 ? 0 : static_cast<unsigned>(std::bit_width(micros - 1));
    const std::size_t bucket = power <= kFirst ? 0 : (power - kFirst + kStep - 1) / kStep;
    counts_[std::min(bucket, kBounds)].add();
    micros_.add(micros);
  }

  /// Inclusive. Requires: bucket < kBounds.
  static constexpr Duration bound(std::size_t bucket) {
    return Duration(Duration::rep{1} << (kFirst + bucket * kStep));
  }
  /// Requires: bucket <= kBounds.
  std::uint64_t count(std::size_t bucket) const { return counts_[bucket].value(); }
  /// Of all.
  Duration sum() const { return Duration(static_cast<Duration::rep>(micros_.value())); }

 private:
  std::array<Counter, kBounds + 1> counts_;
  Counter micros_;
};

/// From 32 us to 17 s: calls, and what they wait for.
using Durations = Distribution<5, 24>;
/// From 1 ms to 19 hours: what people and programs keep.
using LongDurations = Distribution<10, 36, 2>;

/// The bytes that a connection has carried, without those that encryption adds. Thread: the connection's.
struct ByteCounts {
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
};

}  // namespace holdfast
