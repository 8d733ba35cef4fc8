#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// Passwords wait here to be hashed, one at a time. Hosts take turns, and a user whose password was wrong at
/// a host waits longer there, and nowhere else. Thread: the loop's.
class PasswordQueue {
 public:
  struct Source {
    std::string host;
    std::string user;
    friend auto operator<=>(const Source&, const Source&) = default;
  };
  enum class Outcome { kRight, kWrong, kNone };

  explicit PasswordQueue(Loop& loop) : loop_(loop) {}

  /// Errors: kOverloaded.
  Result<void> check_room(const Source& source) const;
  /// `work` runs in its turn, and returns whether it has begun something. If so, done() must follow later.
  void add(Source source, Callback<bool()> work);
  void done(Outcome outcome);
  /// In a row, of late.
  std::uint64_t failures(const Source& source) const;

 private:
  struct Waiting {
    Source source;
    Callback<bool()> work;
  };
  struct Failures {
    std::uint64_t count = 0;
    Instant last;
  };

  void run_next();
  Instant due(const Source& source) const;

  Loop& loop_;
  std::list<Waiting> waiting_;
  bool is_busy_ = false;
  Source running_;
  std::map<Source, Failures> failures_;  // bounded: each took a hash, and is forgotten after a while
  Instant forgot_;
  std::unique_ptr<Loop::Timer> timer_;
};

}  // namespace holdfast::rpc
