#pragma once

#include "node/node.h"
#include "rpc/call_options.h"
#include "rpc/counters.h"
#include "rpc/methods.h"
#include "rpc/stages/slow_calls.h"

namespace holdfast::rpc {

/// Times the steps of a call, counts its outcome, and logs the call if it was slow.
class MetricsStage {
 public:
  void start(Instant now) { times_.begun = now; }
  Instant started() const { return times_.begun; }

  // Each attempt starts with one of these two, which discard the times of the previous attempt.
  void mark_executing(Instant now);
  void mark_forwarded(Instant now, MemberId leader, const Route& route);

  // The steps of a write.
  void mark_proposed(Instant now) { times_.proposed = now; }
  void mark_applied() { times_.is_applied = true; }
  // The steps of a read in the fair queue.
  void mark_enqueued(Instant now) { times_.confirmed = now; }
  void mark_dequeued(Instant now) { times_.answering = now; }
  /// The call waits by design, for example for a lock. Its duration is not recorded, and it is never slow.
  void mark_waiting() { times_.waits = true; }

  void finish(Counters& counters, SlowCalls& slow_calls, const node::Node& node, Instant now,
              const CallOptions& options, const Request& request, bool is_read,
              const Result<Answer>& answer) const;
  /// Describes a read that has finished at `now`. The trace is empty if the read has waited by design.
  ReadTrace trace(Instant now, const CallOptions& options, const Request& request) const;

 private:
  void log_slow_call(SlowCalls& slow_calls, const node::Node& node, Instant now, const CallOptions& options,
                     const Request& request, const Result<Answer>& answer) const;
  void trace_read(Instant now, const CallOptions& options, const Request& request) const;

  CallTimes times_;
  MemberId forwarded_to_;  // zero: the last attempt ran on this member
};

}  // namespace holdfast::rpc
