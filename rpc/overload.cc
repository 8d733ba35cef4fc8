#include "rpc/overload.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace holdfast::rpc {

namespace {

constexpr Duration kOverloadLag = milliseconds(250);
// With fewer connections, lag has another cause than new streams, so rejecting them would not help.
constexpr std::size_t kStormConnections = 2'000;
// The budget for new streams halves at this lag, well before clients reach their timeouts.
constexpr Duration kThrottleLag = milliseconds(150);
// A member that lags permanently must still accept its clients eventually.
constexpr std::size_t kMinStreamsPerSample = 48;
constexpr std::size_t kInitialStreamsPerSample = 256;
// The budget of 10 s.
constexpr std::size_t kMaxQueuedSamples = 50;
constexpr Duration kBacklogPerStream = milliseconds(2);
constexpr std::chrono::seconds kMinRetryAfter{2};
constexpr std::chrono::seconds kMaxRetryAfter{5};

// A client whose renewal has failed needs this long to back off and reconnect.
constexpr Duration kRenewalRetryTime = milliseconds(2'000);
constexpr Duration kMaxRecoveryTime = milliseconds(5'000);

// 2,000 heartbeats per second. The interval changes in steps, because each change is announced.
constexpr milliseconds kHeartbeatStep{500};
constexpr std::size_t kStreamsPerHeartbeatStep = 1'000;

}  // namespace

void Overload::set_connections(std::function<std::size_t()> count, std::size_t limit) {
  count_connections_ = std::move(count);
  connection_limit_ = limit;
  streams_per_sample_ = kInitialStreamsPerSample;
}

void Overload::record_sample(Instant now, Instant next_due) {
  busy_until_ = busy_until(now);
  if (connections() >= kStormConnections) crowded_until_ = busy_until_;
  const bool is_exhausted = std::exchange(streams_since_sample_, 0) > streams_per_sample_ || !queued_.empty();
  if (lag(now) >= kThrottleLag) {
    streams_per_sample_ = std::max(streams_per_sample_ / 2, kMinStreamsPerSample);
  } else if (is_exhausted && connections() >= kStormConnections) {
    streams_per_sample_ += streams_per_sample_ / 2;
  } else {
    streams_per_sample_ = std::min(streams_per_sample_ + streams_per_sample_ / 2, kInitialStreamsPerSample);
  }
  sample_due_ = next_due;
  for (; !queued_.empty() && streams_since_sample_ < streams_per_sample_; queued_.pop_front()) {
    if (queued_.front()()) ++streams_since_sample_;
  }
}

void Overload::record_dropped_connection(Instant now) {
  busy_until_ = std::max(busy_until_, now + kRenewalRetryTime);
  crowded_until_ = busy_until_;
}

Result<void> Overload::admit_waiting_request(std::size_t account) {
  if (connections() <= connection_limit_ - connection_limit_ / (is_spared(account) ? 25 : 10)) return {};
  rejected_for_connections_.add();
  return fail(Errc::kOverloaded, "this member is near its limit of " + std::to_string(connection_limit_) +
                                     " connections and accepts no new streams or waiting requests; use "
                                     "another member, or try again later");
}

Result<Overload::Turn> Overload::admit_watches(Instant now, bool can_wait) {
  if (++streams_since_sample_ <= streams_per_sample_ || connections() < kStormConnections) return Turn::kNow;
  if (can_wait && queued_.size() < kMaxQueuedSamples * streams_per_sample_) return Turn::kLater;
  backlog_end_ = std::min<Instant>(std::max(backlog_end_, now) + kBacklogPerStream, now + kMaxRetryAfter);
  rejected_for_lag_.add();
  return fail(Errc::kOverloaded,
              "this member is too busy to open a new stream; use another member, or try again later");
}

std::chrono::seconds Overload::retry_after(Instant now) const {
  if (backlog_end_ <= now) return kMinRetryAfter;
  return std::max(std::chrono::ceil<std::chrono::seconds>(backlog_end_ - now), kMinRetryAfter);
}

bool Overload::allows_idle_connections(std::size_t account) const {
  return connections() <= connection_limit_ - connection_limit_ / (is_spared(account) ? 50 : 20);
}

bool Overload::may_keep(const ConnectionRecord* connection) const {
  const ClientRecord* const client = connection != nullptr ? connection->client() : nullptr;
  return allows_idle_connections(client != nullptr ? client->account->held.connections : SIZE_MAX);
}

std::size_t Overload::excess_connections() const {
  return connections() - std::min(connections(), connection_limit_ - connection_limit_ * 15 / 100);
}

/// An overdue sample counts too, because after a stall the leader may check its leases before the sample
/// runs.
Instant Overload::busy_until(Instant now) const {
  const Duration late = lag(now);
  if (late < kOverloadLag) return busy_until_;
  const Duration shortest = connections() >= kStormConnections ? kRenewalRetryTime : kOverloadLag;
  return std::max(busy_until_, now + std::clamp(late, shortest, kMaxRecoveryTime));
}

milliseconds Overload::heartbeat_interval(milliseconds requested, milliseconds longest) const {
  if (streams_ <= kStreamsPerHeartbeatStep) return requested;
  const auto steps = static_cast<std::int64_t>((streams_ - 1) / kStreamsPerHeartbeatStep + 1);
  return std::max(requested, std::min<milliseconds>(steps * kHeartbeatStep, longest));
}

}  // namespace holdfast::rpc
