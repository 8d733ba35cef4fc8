#include "node/wall_clock.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "auth/auth_table.h"
#include "base/seeded_bug.h"

namespace holdfast::node {
namespace {

using auth::kMaxClockSkew;

// A reading is accurate to half of its round trip.
constexpr Duration kMaxClockRoundTrip = std::chrono::seconds(1);
constexpr Duration kMaxSampleAge = 3 * WallClock::kInterval;
// Two leaders that each agree with a majority can differ by twice the allowed skew.
constexpr milliseconds kMinCorrection = 2 * kMaxClockSkew + std::chrono::seconds(1);
// Far beyond any real clock, and safe to calculate with.
constexpr std::uint64_t kMaxWallMs = std::uint64_t{1} << 50;

milliseconds monotonic_ms(Instant now) { return std::chrono::floor<milliseconds>(now.time_since_epoch()); }
bool clocks_agree(milliseconds a, milliseconds b) { return std::chrono::abs(a - b) <= kMaxClockSkew; }

}  // namespace

WallClock::WallClock(const Options& options, const state::Machine& machine, LogSink& logging, Members members,
                     Send send)
    : options_(options),
      machine_(machine),
      logging_(logging),
      members_(std::move(members)),
      send_(std::move(send)) {}

WallTime WallClock::at(Instant now) const {
  if (!options_.wall_clock) return WallTime(0);
  const WallTime own = options_.wall_clock();
  if (!trusted_ || HOLDFAST_SEEDED_BUG(leader_trusts_its_own_clock)) return own;
  const WallTime agreed = monotonic_ms(now) + *trusted_;
  return clocks_agree(own, agreed) ? own : agreed;
}

std::optional<WallTime> WallClock::take_correction(Instant now) {
  if (!std::exchange(may_correct_, false)) return std::nullopt;
  const WallTime right = at(now);
  if (right < options_.earliest_wall_time || machine_.wall_time() - right <= kMinCorrection ||
      HOLDFAST_SEEDED_BUG(wrong_wall_time_stays))
    return std::nullopt;
  logging_.write(LogLevel::kWarn, "wall_time_corrected",
                 {{"ahead_ms", (machine_.wall_time() - right).count()}});
  return right;
}

void WallClock::peer_connected(MemberId member, Instant now) {
  peer_lost(member);
  if (!options_.wall_clock) return;
  peers_.emplace(member, std::nullopt);
  newly_connected_.insert(member);
  ask(member, now);
}

void WallClock::ask(MemberId member, Instant now) {
  send_(member, {static_cast<std::uint64_t>(monotonic_ms(now).count()), 0});
}

void WallClock::receive(MemberId from, const raft::ClockReading& reading, Instant now) {
  if (!options_.wall_clock) return;
  const auto peer = peers_.find(from);
  if (reading.wall_ms == 0) {
    // That member may have received the first request before it was able to reply.
    if (newly_connected_.erase(from) > 0) ask(from, now);
    const WallTime own = std::max(options_.wall_clock(), WallTime(1));
    return send_(from, {reading.asked_at, static_cast<std::uint64_t>(own.count())});
  }
  if (peer == peers_.end() || std::max(reading.wall_ms, reading.asked_at) > kMaxWallMs) return;
  const milliseconds round_trip = monotonic_ms(now) - milliseconds(reading.asked_at);
  if (round_trip < milliseconds(0) || round_trip > kMaxClockRoundTrip) return;
  peer->second = Sample{WallTime(reading.wall_ms) + round_trip / 2 - monotonic_ms(now), now};
  compare(now);
}

void WallClock::run(Instant now) {
  if (now < due()) return;
  next_round_ = now + kInterval;
  for (const auto& [member, sample] : peers_) ask(member, now);
  compare(now);
}

void WallClock::compare(Instant now) {
  const std::vector<raft::Member>& voters = members_().voters;
  const Offset own = options_.wall_clock() - monotonic_ms(now);
  std::vector<Offset> offsets;
  for (const raft::Member& voter : voters) {
    if (voter.id == options_.raft.self) offsets.push_back(own);
    const auto peer = peers_.find(voter.id);
    if (peer != peers_.end() && peer->second && now - peer->second->taken <= kMaxSampleAge)
      offsets.push_back(peer->second->offset);
  }
  std::sort(offsets.begin(), offsets.end());

  const Offset median = offsets.empty() ? own : offsets[offsets.size() / 2];
  const auto agreeing = std::count_if(offsets.begin(), offsets.end(),
                                      [median](Offset each) { return clocks_agree(each, median); });
  may_correct_ = agreeing > std::ssize(voters) / 2;
  if (voters.size() == 1 && voters.front().id == options_.raft.self) {
    trusted_.reset();
    was_agreed_ = false;
  } else if (may_correct_) {
    trusted_ = median;
    was_agreed_ = true;
  } else if (!was_agreed_) {
    // A time that is ahead does lasting harm, so the best guess is the earliest clock that the log allows.
    const auto earliest = std::lower_bound(offsets.begin(), offsets.end(),
                                           machine_.wall_time() - kMaxClockSkew - monotonic_ms(now));
    trusted_ = earliest == offsets.end() ? std::nullopt : std::optional(*earliest);
  }
  set_skew(own - trusted_.value_or(own));
}

void WallClock::set_skew(milliseconds skew) {
  const bool agrees = clocks_agree(skew, {});
  if (clocks_agree(std::exchange(skew_, skew), {}) == agrees) return;
  logging_.write(agrees ? LogLevel::kInfo : LogLevel::kWarn, agrees ? "clock_agrees" : "clock_skew",
                 {{"ahead_ms", skew.count()}});
}

}  // namespace holdfast::node
