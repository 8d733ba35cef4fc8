#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "node/lifetime.h"
#include "node/node.h"
#include "rpc/loop.h"
#include "rpc/other_members.h"

/// The renewals of a fleet are many and small, so most of their cost is in the messages between members.
/// RenewalTicks lets them start together, and RenewalMerger forwards those of one turn in one request.
/// Ref: docs/internals/design.md#renewals. Thread: the loop's.
namespace holdfast::rpc {

/// A larger renewal is worth its own messages.
constexpr std::size_t kMaxSmallRenewalLeases = 100;

class RenewalTicks {
 public:
  static constexpr Duration kTick = milliseconds(20);
  /// A renewal waits for at most this part of its shortest TTL.
  static constexpr int kTtlDivisor = 200;

  RenewalTicks(Loop& loop, const node::Node& node) : loop_(loop), node_(node) {}

  /// Counts the renewal. Returns: when it should start, or nothing if it should not wait.
  std::optional<Instant> start_of(const KeepAlive& renewal, const CallOptions& options, Instant now);
  /// Runs `start` no later than `when`, together with all others that wait.
  void wait(Instant when, Callback<void()> start);

 private:
  Loop& loop_;
  const node::Node& node_;

  Instant tick_ends_;
  std::size_t in_this_tick_ = 0;
  std::size_t in_previous_tick_ = 0;

  std::vector<Callback<void()>> waiting_;
  Instant due_ = kNever;
  std::unique_ptr<Loop::Timer> timer_;
};

class RenewalMerger final : public OtherMembers {
 public:
  RenewalMerger(Loop& loop, OtherMembers& others) : loop_(loop), others_(others) {}
  ~RenewalMerger() override;

  static bool can_merge(const Request& request);
  /// Requires: can_merge(request). `request` must outlive the result.
  std::unique_ptr<Waiting> call(const Target& to, const Request& request, const CallOptions& options,
                                std::optional<Duration> within, Callback<void(ForwardResult)> done) override;

 private:
  struct Batch;
  class Part;

  void send();

  Loop& loop_;
  OtherMembers& others_;
  std::shared_ptr<Batch> open_;  // not sent yet. Owners: this object until then, and the batch's parts
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
