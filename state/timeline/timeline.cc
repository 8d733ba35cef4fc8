#include "state/timeline/timeline.h"

#include <algorithm>

namespace holdfast::timeline {

namespace {

// By Group, in sixteenths of the size limit.
constexpr std::array<std::uint64_t, 4> kShares = {12, 2, 1, 1};
// Adding an event drops at most this many others for each reason, so that no command takes long.
constexpr int kMaxDrops = 16;
// An event's row and its entries in the indexes.
constexpr std::size_t kEventBytes = 512;

std::size_t bytes_of(const Event& event) {
  return kEventBytes + 2 * (event.subject.size() + event.id.size()) + event.detail.size() + event.user.size();
}

bool is_loss(const Event& event) {
  return event.type == Type::kInstanceExpired || event.type == Type::kInstanceUnlisted;
}

bool is_maintenance(const Event& event) {
  return event.type == Type::kMaintenanceStarted || event.type == Type::kMaintenanceEnded;
}

/// Cuts the text between two characters.
void shorten(std::string& text) {
  if (text.size() <= Timeline::kMaxTextBytes) return;
  std::size_t size = Timeline::kMaxTextBytes;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0U) == 0x80) --size;
  text = text.substr(0, size);
}

auto rank_of(const auto& subject) {
  const std::set<std::uint64_t>& numbers = subject.second.numbers;
  return std::tuple(numbers.size(), ~*numbers.begin(), std::string_view(subject.first));
}

}  // namespace

void Timeline::start(WallTime now) {
  if (!rows_.members.all().empty()) return;
  for (const Group group : {Group::kServices, Group::kLocks, Group::kKeyLocks, Group::kCluster}) {
    if (rows_.gaps.find(Subject(group, "")) == nullptr) rows_.gaps.put({group, ""}, now);
  }
}

void Timeline::add(Event event) {
  shorten(event.detail);
  shorten(event.user);
  // A restore raises the revision far above the lost cluster's. The numbers follow the revision, so that new
  // events come after every position that a reader has from the lost cluster.
  const std::uint64_t number = std::max(last_number() + 1, event.revision.value());
  rows_.events.put(number, std::move(event));
  const Event& added = *rows_.events.find(number);
  index(number, added);

  GroupIndex& group = index_of(added);
  if (const auto& same_id = group.subjects.at(added.subject).by_id.at(added.id);
      same_id.size() > kMaxEventsPerId)
    drop(same_id.front());
  for (int drops = 0; drops < kMaxDrops; ++drops) {
    const auto& [oldest, old] = *rows_.events.all().begin();
    if (added.recorded - old.recorded <= kMaxAge) break;
    drop(oldest);
  }
  const std::uint64_t most = max_bytes_ / 16 * kShares.at(static_cast<std::size_t>(group_of(added.type)));
  for (int drops = 0; drops < kMaxDrops && group.bytes > most; ++drops) {
    const std::uint64_t oldest = ~std::get<1>(*group.by_size.rbegin());
    if (oldest == number) break;
    drop(oldest);
  }
}

void Timeline::index(std::uint64_t number, const Event& event) {
  GroupIndex& group = index_of(event);
  const auto [subject, is_new] = group.subjects.try_emplace(event.subject);
  if (!is_new) group.by_size.erase(rank_of(*subject));
  subject->second.numbers.insert(subject->second.numbers.end(), number);
  group.by_size.insert(rank_of(*subject));
  group.bytes += bytes_of(event);

  std::vector<std::uint64_t>& same_id = subject->second.by_id[event.id];
  // Maintenance does not bring a lost instance back.
  if (!is_maintenance(event)) {
    const auto previous = std::find_if(same_id.rbegin(), same_id.rend(), [this](std::uint64_t earlier) {
      return !is_maintenance(*rows_.events.find(earlier));
    });
    if (previous != same_id.rend()) lost_.erase({event.subject, *previous});
  }
  if (is_loss(event)) lost_.emplace(event.subject, number);
  same_id.push_back(number);
}

void Timeline::drop(std::uint64_t number) {
  const Event event = *rows_.events.find(number);
  rows_.events.erase(number);
  lost_.erase({event.subject, number});
  GroupIndex& group = index_of(event);
  group.bytes -= bytes_of(event);
  const auto subject = group.subjects.find(event.subject);
  group.by_size.erase(rank_of(*subject));
  subject->second.numbers.erase(number);
  const auto same_id = subject->second.by_id.find(event.id);
  same_id->second.erase(same_id->second.begin());
  if (same_id->second.empty()) subject->second.by_id.erase(same_id);

  const Subject own(group_of(event.type), event.subject);
  widen_gap(own, event.time);
  if (!subject->second.numbers.empty()) {
    group.by_size.insert(rank_of(*subject));
    return;
  }
  // A subject without events has no row, so that the gaps are bounded too.
  group.subjects.erase(subject);
  if (own.second.empty()) return;
  widen_gap({own.first, ""}, *rows_.gaps.find(own));
  rows_.gaps.erase(own);
}

void Timeline::widen_gap(const Subject& subject, WallTime time) {
  const WallTime* const known = rows_.gaps.find(subject);
  if (known == nullptr || *known < time) rows_.gaps.put(subject, time);
}

void Timeline::rebuild() {
  for (const auto& [number, event] : rows_.events.all()) index(number, event);
}

}  // namespace holdfast::timeline
