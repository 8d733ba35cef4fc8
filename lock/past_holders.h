#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/end_reason.h"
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
  EndReason reason = {};
  friend bool operator==(const PastHolder&, const PastHolder&) = default;
};

/// Who has held the locks of late, for people.
class PastHolders {
 public:
  using Table = std::map<std::uint64_t, PastHolder, std::less<>>;  ///< numbered as they ended
  static constexpr std::size_t kOfOneLock = 20;
  static constexpr std::size_t kInAll = 20'000;

  PastHolders() = default;
  PastHolders(PastHolders&&) = default;  // not copyable: by_lock_ points into holders_
  PastHolders& operator=(PastHolders&&) = default;

  /// Forgets the oldest of its lock, or of all, if there are too many.
  void add(PastHolder holder);
  /// The newest first.
  std::vector<PastHolder> of(const std::string& lock) const;
  /// Whether a release has ended the hold, and no operator had unlocked it.
  bool was_released(const std::string& lock, Token token) const;
  const Table& all() const { return holders_; }
  std::size_t memory_bytes() const { return memory_bytes_; }

  // The checkpoint, as in base/changed_rows.h. Rows never change and their numbers only increase, so the new
  // rows are a range of numbers, and adding a row needs no bookkeeping.
  using Taken = std::pair<std::uint64_t, std::optional<PastHolder>>;
  void load(std::uint64_t number, PastHolder holder);
  void freeze();
  std::vector<Taken> take(std::size_t most);
  std::size_t pending() const { return unsaved_ + removed_.size(); }

 private:
  using ByLock = std::unordered_map<std::string, std::vector<Table::iterator>>;  // each the oldest first
  void forget_oldest(ByLock::iterator lock);

  Table holders_;
  ByLock by_lock_;
  std::size_t memory_bytes_ = 0;

  std::uint64_t frozen_through_ = 0;    // later rows belong to the next checkpoint
  std::uint64_t taken_through_ = 0;     // rows between this and frozen_through_ are still to be taken
  std::size_t unsaved_ = 0;             // the number of rows after frozen_through_
  std::vector<std::uint64_t> removed_;  // for the next checkpoint
  // For the running checkpoint.
  std::vector<std::uint64_t> frozen_removed_;
  std::vector<Taken> put_aside_;
};

}  // namespace holdfast::lock
