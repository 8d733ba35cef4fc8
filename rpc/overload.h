#pragma once

#include <chrono>
#include <cstddef>
#include <functional>

#include "base/counters.h"
#include "base/result.h"
#include "base/time.h"

namespace holdfast::rpc {

/// Decides what an overloaded member gives up so that existing leases stay alive. The server supplies the
/// measurements. Without them, the member is never overloaded. Thread: the loop's.
///
/// The last tenth of the connection limit is a reserve for short requests, such as renewals and probes:
///
///     0 ------------- 90 % ---------------------- 95 % ------------------------------- limit
///                      no new waiting requests     connections close after a response
///
/// With a single threshold, streams would gradually replace the connections that carry renewals.
class Overload {
 public:
  // --- Measurements

  void set_connections(std::function<std::size_t()> count, std::size_t limit);
  /// Records that the event loop has run the sampling task, whose lateness is the loop's lag.
  void record_sample(Instant now, Instant next_due);
  /// Records that a connection, which may have carried a renewal, was closed unread.
  void record_dropped_connection(Instant now);
  void add_stream() { ++streams_; }
  void remove_stream() { --streams_; }

  // --- Decisions

  /// For a request that occupies a connection while it waits. Errors: kOverloaded.
  Result<void> admit_waiting_request();
  /// For a new stream of watches, whose first state is expensive. Errors: kOverloaded.
  Result<void> admit_watches(Instant now);
  /// When a client whose stream was just rejected should try again. Grows with the number of rejected
  /// streams, so that retries do not arrive faster than this member can open them.
  std::chrono::seconds retry_after(Instant now) const;
  bool allows_idle_connections() const;
  /// Renewals that were sent in time may be unread until the returned instant.
  Instant busy_until(Instant now) const;
  /// Like busy_until(), but only if clients are the likely cause. Clients leave a follower that has stalled
  /// for another reason, and such a follower should not delay the expiry of all leases.
  Instant crowded_until() const { return crowded_until_; }
  /// The interval for a stream whose client asks for `requested` and accepts up to `longest`.
  milliseconds heartbeat_interval(milliseconds requested, milliseconds longest) const;

  // --- Metrics

  std::size_t connections() const { return count_connections_ ? count_connections_() : 0; }
  std::size_t connection_limit() const { return connection_limit_; }
  const Counter& rejected_for_connections() const { return rejected_for_connections_; }
  const Counter& rejected_for_lag() const { return rejected_for_lag_; }

 private:
  Duration lag(Instant now) const { return now > sample_due_ ? now - sample_due_ : Duration(0); }

  std::function<std::size_t()> count_connections_;
  std::size_t connection_limit_ = 0;
  std::size_t streams_ = 0;

  Instant sample_due_ = kNever;
  std::size_t streams_per_sample_ = 0;    // the current budget for new streams of watches
  std::size_t streams_since_sample_ = 0;  // including rejected streams
  Instant backlog_end_ = Instant::min();  // when the rejected streams could all be open
  Instant busy_until_ = Instant::min();
  Instant crowded_until_ = Instant::min();

  Counter rejected_for_connections_;
  Counter rejected_for_lag_;
};

}  // namespace holdfast::rpc
