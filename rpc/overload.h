#pragma once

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
  bool allows_idle_connections() const;
  /// Renewals that were sent in time may be unread until the returned instant.
  Instant busy_until(Instant now) const;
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
  Duration sampled_lag_{0};
  std::size_t admitted_since_sample_ = 0;
  Instant busy_until_ = Instant::min();

  Counter rejected_for_connections_;
  Counter rejected_for_lag_;
};

}  // namespace holdfast::rpc
