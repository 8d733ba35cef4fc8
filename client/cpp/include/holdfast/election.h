#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "holdfast/lock.h"
#include "holdfast/lock_report.h"
#include "holdfast/result.h"

/// An election is a lock whose claims have a value. Its holder is the leader.
namespace holdfast::client {

/// To lead is to hold the election's lock, with all that Lock says of it. release() and the destructor
/// resign: for the successor that the leader was asked to resign for, or else for the next candidate.
class [[nodiscard]] Leadership : public Lock {
 public:
  /// Changes the value that observers see. Errors: kNotHolder, kLimitExceeded.
  Result<void> proclaim(std::string value);
  /// Resigns, and in the same step elects the waiting candidate with that owner or value; the next one if
  /// there is no such candidate. Errors: as release().
  Result<void> hand_to(std::string successor);

 private:
  friend class Client;
  friend struct detail::LockAccess;
  explicit Leadership(Lock lock) : Lock(std::move(lock)) {}
};

struct Leader {
  std::uint64_t token = 0;  ///< zero: nobody leads
  std::string value = {};
  std::string owner = {};
  explicit operator bool() const { return token != 0; }
  friend bool operator==(const Leader&, const Leader&) = default;
};

/// Who leads, whenever that or its value changes. A leader of a moment may be left out; the newest never is.
class [[nodiscard]] LeaderWatch {
 public:
  /// The first call returns the leader as it is. Errors: as LockWatch::next().
  Result<Leader> next();
  /// Returns: nullopt if nothing has changed within `limit`.
  Result<std::optional<Leader>> next(milliseconds limit);

 private:
  friend class CallbackClient;
  friend class Client;
  explicit LeaderWatch(LockWatch watch) : watch_(std::move(watch)) {}

  LockWatch watch_;
};

}  // namespace holdfast::client
