#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/changed_rows.h"
#include "base/ids.h"
#include "base/time.h"
#include "lock/claim.h"

namespace holdfast::lock {

/// How a hold came to its end. Stored and sent: DO NOT CHANGE THE NUMBERS.
enum class Ending : std::uint8_t {
  kReleased = 0,
  kLost = 1,   ///< with its lease
  kFreed = 2,  ///< by an operator, at once
};

struct PastHolder {
  std::string lock;
  Token token;
  Mode mode = Mode::kExclusive;
  std::string owner;
  milliseconds waited{0};
  milliseconds held{0};
  WallTime ended{0};
  Ending ending = Ending::kReleased;
  Eviction eviction = {};
  std::string once = {};  ///< the name of its run
  friend bool operator==(const PastHolder&, const PastHolder&) = default;
};

/// Who has held the locks of late, for people.
class PastHolders {
 public:
  using Table = std::map<std::uint64_t, PastHolder, std::less<>>;  ///< numbered as they ended
  static constexpr std::size_t kOfOneLock = 20;
  static constexpr std::size_t kInAll = 20'000;

  /// Forgets the oldest of its lock, or of all, if there are too many.
  void add(PastHolder holder);
  /// The newest first.
  std::vector<PastHolder> of(const std::string& lock) const;
  const Table& all() const { return holders_; }
  std::size_t memory_bytes() const { return memory_bytes_; }

  // The checkpoint: see base/changed_rows.h.
  void load(std::uint64_t number, PastHolder holder);
  ChangedRows<std::uint64_t, PastHolder>& changes() { return changes_; }
  std::size_t pending() const { return changes_.pending(); }

 private:
  using ByLock = std::map<std::string, std::vector<std::uint64_t>, std::less<>>;  // ascending
  void forget_oldest(ByLock::iterator lock);

  Table holders_;
  ByLock by_lock_;
  ChangedRows<std::uint64_t, PastHolder> changes_;
  std::size_t memory_bytes_ = 0;
};

}  // namespace holdfast::lock
