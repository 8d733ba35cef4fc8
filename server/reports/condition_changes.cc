#include "server/reports/condition_changes.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string_view>
#include <utility>

namespace holdfast::server {

namespace {

constexpr Duration kMinQuietTime = std::chrono::seconds(3);
constexpr Duration kMaxQuietTime = std::chrono::minutes(15);
constexpr int kQuietTimeFactor = 4;
// A condition that has been absent for this long does not count as flapping.
constexpr Duration kFlapMemory = std::chrono::hours(1);

// Every start or election causes these conditions for a moment.
constexpr std::array<std::string_view, 8> kRoutineConditions = {
    "no_cluster",     "not_a_member", "waits_for_founders", "no_leader", node::kAwaitsUsers,
    node::kMigrating, "behind",       "not_voting"};
constexpr Duration kRoutineTime = std::chrono::seconds(3);
constexpr std::size_t kMaxReportedReasons = 5;

std::string without_digits(std::string text) {
  std::erase_if(text, [](char character) { return character >= '0' && character <= '9'; });
  return text;
}

}  // namespace

void ConditionChanges::observe(const node::Condition& condition, Instant since, Instant now) {
  Tracked& tracked = tracked_[condition.name];
  if (tracked.episodes == 0) {
    tracked.since = since;
    tracked.reported_reasons.clear();
    tracked.longest_observation = {};
  }
  if (!std::exchange(tracked.is_present, true)) {
    ++tracked.episodes;
    // A short pause must not hide a long one, and neither must one cause hide another.
    tracked.has_news = now - since > 2 * tracked.longest_observation;
    if (tracked.has_news) tracked.longest_observation = now - since;
    if (tracked.reported_reasons.size() < kMaxReportedReasons)
      tracked.has_news |= tracked.reported_reasons.insert(without_digits(condition.reason)).second;
  }
  tracked.reason = condition.reason;
  tracked.last_seen = now;
}

std::vector<ConditionChanges::Change> ConditionChanges::take_changes(Instant now) {
  std::vector<Change> changes;
  for (auto& [name, tracked] : tracked_) {
    tracked.is_present = tracked.last_seen == now;
    const Duration absent = now - tracked.last_seen;
    const Duration lasted = tracked.last_seen - tracked.since;
    const bool has_news = std::exchange(tracked.has_news, false);
    if (tracked.episodes == 0) {
      if (absent > kFlapMemory) tracked.quiet_time = {};
    } else if (tracked.is_reported) {
      if (has_news) changes.push_back({true, {name, tracked.reason}, now});
      if (absent < tracked.quiet_time) continue;
      tracked.is_reported = false;
      changes.push_back({false, {name, ""}, tracked.last_seen, lasted, std::exchange(tracked.episodes, 0)});
    } else if (!tracked.is_present) {
      tracked.episodes = 0;
    } else if (lasted >= kRoutineTime || std::ranges::count(kRoutineConditions, name) == 0) {
      tracked.is_reported = true;
      tracked.quiet_time = std::clamp(tracked.quiet_time * kQuietTimeFactor, kMinQuietTime, kMaxQuietTime);
      changes.push_back({true, {name, tracked.reason}, tracked.since});
    }
  }
  return changes;
}

}  // namespace holdfast::server
