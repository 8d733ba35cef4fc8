#include "rpc/traffic_history.h"

#include <algorithm>
#include <numeric>
#include <string_view>

#include "rpc/methods.h"

namespace holdfast::rpc {

namespace {

/// These would make an idle cluster look busy, and some of them wait by design.
constexpr std::array<std::string_view, 7> kMonitoringMethods = {
    "await_endpoints", "check_health", "list_members", "own_status",
    "read_metrics",    "show_status",  "show_usage"};

}  // namespace

void TrafficHistory::sample(Instant now, const Counters& counters, std::uint64_t commit) {
  if (last_ && now - last_->at < kInterval) return;
  Totals totals{now, commit};
  for (std::size_t method = 0; method < Methods::kNames.size(); ++method) {
    if (std::ranges::count(kMonitoringMethods, Methods::kNames[method]) > 0) continue;
    const CallCounters& calls = counters.calls[method];
    const std::uint64_t errors = calls.failed.value() + calls.unknown.value();
    totals.errors += errors;
    totals.requests += errors + calls.succeeded.value();
    for (std::size_t bucket = 0; bucket < totals.durations.size(); ++bucket)
      totals.durations[bucket] += calls.durations.count(bucket);
  }
  if (last_) {
    const double elapsed = std::chrono::duration<double>(now - last_->at).count();
    const auto rate = [&](std::uint64_t Totals::*count) {
      return static_cast<double>(totals.*count - std::min(totals.*count, (*last_).*count)) / elapsed;
    };
    points_.push_back({now, rate(&Totals::requests), rate(&Totals::errors), rate(&Totals::commit),
                       percentile_ms(last_->durations, totals.durations, 0.5),
                       percentile_ms(last_->durations, totals.durations, 0.99)});
    while (now - points_.front().at > kKept) points_.pop_front();
  }
  last_ = totals;
}

/// Interpolates within a bucket, like Prometheus's histogram_quantile.
std::optional<double> TrafficHistory::percentile_ms(const Buckets& before, const Buckets& after,
                                                    double fraction) {
  const auto sum = [](const Buckets& buckets) {
    return std::accumulate(buckets.begin(), buckets.end(), std::uint64_t{0});
  };
  double rank = fraction * static_cast<double>(sum(after) - sum(before));
  if (rank <= 0) return std::nullopt;
  double lower = 0;
  for (std::size_t bucket = 0; bucket < Durations::kBounds; ++bucket) {
    const auto count = static_cast<double>(after[bucket] - before[bucket]);
    const double upper = std::chrono::duration<double, std::milli>(Durations::bound(bucket)).count();
    if (count >= rank) return lower + rank / count * (upper - lower);
    rank -= count;
    lower = upper;
  }
  return lower;
}

}  // namespace holdfast::rpc
