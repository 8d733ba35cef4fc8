#include "server/reports/slowness.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "base/text.h"

namespace holdfast::server {

namespace {

constexpr std::size_t kWindowSamples = 25;
// A container that has used up its CPU quota waits for the rest of a period of 100 ms.
constexpr Duration kLateSample = milliseconds(75);
constexpr std::size_t kMinLateSamples = 8;
constexpr Duration kMinPause = std::chrono::seconds(2);
constexpr Duration kMinLeaderPause = milliseconds(500);
constexpr Duration kSlowLogWrite = milliseconds(100);
constexpr std::uint64_t kMinSlowLogWrites = 3;
constexpr Duration::rep kBusyPercent = 80;

std::string milliseconds_text(Duration time) {
  return std::to_string(std::chrono::round<milliseconds>(time).count()) + " ms";
}

Duration::rep cpu_percent(const Slowness::Sample& first, const Slowness::Sample& last) {
  return 100 * (last.cpu_time - first.cpu_time) / std::max<Duration>(last.time - first.time, Duration(1));
}

node::Condition short_of_cpu(Duration lag, Duration::rep percent) {
  const std::string late = "its event loop runs about " + milliseconds_text(lag) + " late";
  if (percent >= kBusyPercent)
    return {"short_of_cpu", late + ", because it needs more than one core; find the load with holdfast top"};
  return {"short_of_cpu",
          late + ", and it gets only " + (percent > 0 ? "" : std::string("up to ")) +
              std::to_string(std::max<Duration::rep>(percent, 1)) +
              "% of a core; check its CPU limit, the other processes on its machine, and swap"};
}

}  // namespace

std::optional<node::Condition> Slowness::add(const Sample& sample) {
  const Sample previous = window_.empty() ? sample : window_.back();
  // The lag omits the part of the pause before the sample was due, and the last heartbeat is older still.
  const Duration min_pause = previous.election_timeout
                                 ? std::clamp(*previous.election_timeout * 2 / 3, kMinLeaderPause, kMinPause)
                                 : kMinPause;
  // A write to the log that spans a pause says nothing about the disk.
  if (sample.lag >= kMinPause) window_.clear();
  window_.push_back(sample);
  if (window_.size() > kWindowSamples) window_.pop_front();
  if (sample.lag < min_pause) return std::nullopt;
  const std::string length = duration_text(std::chrono::round<std::chrono::seconds>(sample.lag));
  if (cpu_percent(previous, sample) >= kBusyPercent)
    return node::Condition{"paused",
                           "served no requests for " + length + ", because its event loop was busy"};
  return node::Condition{"paused", "did not run for " + length +
                                       "; its process or machine was frozen, swapped out or got no CPU time"};
}

std::vector<node::Condition> Slowness::warnings() const {
  std::size_t late = 0;
  Duration lag{0};
  for (const Sample& sample : window_) {
    if (sample.lag < kLateSample) continue;
    ++late;
    lag += sample.lag;
  }
  // Without CPU time, the writes to the log take long too.
  if (late >= kMinLateSamples)
    return {short_of_cpu(lag / late, cpu_percent(window_.front(), window_.back()))};
  if (window_.size() < kWindowSamples) return {};
  const std::uint64_t writes = window_.back().log_writes - window_[1].log_writes;
  const Duration spent = window_.back().log_write_time - window_[1].log_write_time;
  const bool is_slow = writes >= kMinSlowLogWrites ? spent / writes >= kSlowLogWrite : spent >= kMinPause;
  if (!is_slow || writes == 0 || lag > spent / 4) return {};
  return {{"slow_disk", "a write to its log takes " + milliseconds_text(spent / writes) +
                            " on average; check whether its data disk is throttled or shared"}};
}

}  // namespace holdfast::server
