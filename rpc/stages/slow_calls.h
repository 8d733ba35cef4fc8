#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/logging.h"
#include "base/time.h"
#include "node/counters.h"
#include "rpc/call_options.h"

namespace holdfast::rpc {

class Gate;

/// Where a call's time went: when its last attempt reached which point. kNever: it did not.
struct CallTimes {
  Instant begun = kNever;
  Instant sent = kNever;       ///< to be carried out, here or by another member
  Instant proposed = kNever;   ///< a write
  Instant confirmed = kNever;  ///< a read may look at the state
  Instant answering = kNever;  ///< it was the read's turn
  bool is_applied = false;     ///< by the entry that is being applied
  bool waits = false;          ///< in any attempt, by its nature: in a lock's queue

  void sent_at(Instant now) { *this = {.begun = begun, .sent = now, .waits = waits}; }
};

/// A read whose response is still being sent. A large response can take much longer to send than to read.
struct ReadTrace {
  std::string_view method = {};
  std::string name = {};
  std::shared_ptr<const Caller> caller = {};  ///< owners: see CallOptions
  Instant begun = kNever;                     ///< of the request's first read
  Instant ended = kNever;                     ///< of its last read; kNever: the request is not timed
};

/// One that is to be told of.
struct SlowCall {
  std::string_view method;
  std::string_view name;  ///< of the key, lock or service; empty: none
  std::string_view outcome;
  CallTimes times;
  Instant ended;
  std::string passed_to = {};      ///< the member that carried it out; empty: this one
  node::LogTimes::Times log = {};  ///< of a write that was applied here
  const Caller* caller = nullptr;
};

/// Writes a line to the log for a call that took long: event=slow. When many do, some lines stand for all.
/// Thread: the loop's.
class SlowCalls {
 public:
  /// `users`: for the names in the lines; null: the lines name no user.
  explicit SlowCalls(const Gate* users = nullptr) : users_(users) {}

  /// Until this is called nothing counts as slow. `from`: how long a call takes at least; zero: none is slow.
  void log_to(LogSink& logging, Duration from);
  bool is_slow(Duration took) const { return took >= from_; }
  /// Requires: is_slow().
  void write(const SlowCall& call);
  /// Logs the read if it was slow together with its response, unless the read alone was slow and is logged
  /// already.
  void response_sent(const ReadTrace& read, Instant now);

 private:
  /// Returns: false if the line is held back.
  bool take_line(Instant now);
  std::string user_name(const Caller* caller) const;

  const Gate* const users_;
  LogSink* logging_ = nullptr;
  Duration from_ = Duration::max();
  Instant period_ = {};  // when it began
  int lines_ = 0;        // in it
  std::uint64_t held_back_ = 0;
};

/// A user's text for one word of a line: at most 64 bytes, and what is not printable as "\x00".
std::string shortened(std::string_view text);

}  // namespace holdfast::rpc
