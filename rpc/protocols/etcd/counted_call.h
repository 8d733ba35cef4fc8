#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "rpc/protocols/etcd/method.h"

namespace holdfast::rpc::etcd {

/// Counts one call over gRPC for /metrics. What carries the call owns this from the request on, and says what
/// happens. A call that is dropped before its end was ended by its caller.
class CountedCall {
 public:
  /// `timeout`: the caller's.
  CountedCall(ProtocolContext& context, const Method& method, std::optional<Duration> timeout = {})
      : context_(context),
        counters_(context.counters.grpc[&method]),
        begun_(context.loop.recent()),
        // It ends a stream, or a wait for others, when it likes: that is no failure.
        patience_(method.lasts() ? Duration::max() : timeout.value_or(Duration::max())) {
    counters_.started.add();
  }
  ~CountedCall() { dropped(); }
  CountedCall(const CountedCall&) = delete;
  CountedCall& operator=(const CountedCall&) = delete;

  /// A whole message. `bytes`: with the five that precede it.
  void received(std::size_t bytes) {
    counters_.messages_received.add();
    context_.counters.grpc_bytes_received.add(bytes);
  }
  void sent(std::size_t bytes) {
    counters_.messages_sent.add();
    context_.counters.grpc_bytes_sent.add(bytes);
  }
  /// What follows is not counted as time that the call takes.
  void joined_queue() {
    if (queued_ == kNever) queued_ = context_.loop.recent();
  }
  /// Counts once.
  void ended(Code code) {
    if (std::exchange(is_ended_, true)) return;
    counters_.handled[static_cast<std::size_t>(code)].add();
    counters_.durations.add(std::min(context_.loop.recent(), queued_) - begun_);
  }
  /// By its caller.
  void dropped() {
    // Its clock began a little earlier than this one.
    const bool is_late = context_.loop.recent() - begun_ >= patience_ - patience_ / 10;
    ended(is_late ? Code::kDeadlineExceeded : Code::kCancelled);
  }

 private:
  ProtocolContext& context_;
  GrpcCounters& counters_;
  const Instant begun_;
  const Duration patience_;
  Instant queued_ = kNever;
  bool is_ended_ = false;
};

}  // namespace holdfast::rpc::etcd
