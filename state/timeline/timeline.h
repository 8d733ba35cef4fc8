#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/tracked_table.h"
#include "state/timeline/event.h"

namespace holdfast::timeline {

/// The replicated table of events. It is bounded in age and size, and a subject with many events displaces
/// only its own. All members must drop the same events: DO NOT CHANGE THE LIMITS OR THE SIZE OF AN EVENT.
class Timeline {
 public:
  using Subject = std::pair<Group, std::string>;

  static constexpr milliseconds kMaxAge = std::chrono::days(7);
  static constexpr std::uint64_t kMaxBytes = 32 << 20;
  static constexpr std::size_t kMaxEventsPerId = 200;
  static constexpr std::size_t kMaxTextBytes = 512;  ///< of the detail and of the user; the rest is cut off

  struct Rows {
    TrackedTable<std::uint64_t, Event> events;  ///< numbered in the order in which they happened
    /// The time up to which events may be missing. The empty name applies to all subjects of the group.
    TrackedTable<Subject, WallTime> gaps;
    TrackedTable<MemberId, Member> members;
  };

  void add(Event event);
  /// Nothing is known of the time before the first call.
  void start(WallTime now);
  /// A lower limit takes effect as events are added.
  void set_max_bytes(std::uint64_t bytes) { max_bytes_ = bytes; }
  std::uint64_t max_bytes() const { return max_bytes_; }
  /// Zero if there was no event. The newest event is never dropped.
  std::uint64_t last_number() const {
    return rows_.events.all().empty() ? 0 : rows_.events.all().rbegin()->first;
  }
  /// The instances whose newest event is an expiry or an unlisting: the service, and the event's number.
  const std::set<std::pair<std::string, std::uint64_t>>& lost() const { return lost_; }

  const Rows& rows() const { return rows_; }
  /// For the members and the checkpoint. After loading rows, call rebuild().
  Rows& rows() { return rows_; }
  void rebuild();
  std::size_t pending() const {
    return rows_.events.pending() + rows_.gaps.pending() + rows_.members.pending();
  }

 private:
  struct SubjectIndex {
    std::set<std::uint64_t> numbers;
    std::map<std::string, std::vector<std::uint64_t>> by_id;  // oldest first
  };
  struct GroupIndex {
    std::map<std::string, SubjectIndex> subjects;
    /// The number of events, and the inverted number of the oldest event. The last subject loses an event
    /// next.
    std::set<std::tuple<std::size_t, std::uint64_t, std::string_view>> by_size;
    std::uint64_t bytes = 0;
  };

  GroupIndex& index_of(const Event& event) {
    return groups_.at(static_cast<std::size_t>(group_of(event.type)));
  }
  void index(std::uint64_t number, const Event& event);
  /// Requires: it is the oldest event with its subject and ID.
  void drop(std::uint64_t number);
  void widen_gap(const Subject& subject, WallTime time);

  Rows rows_;
  std::uint64_t max_bytes_ = kMaxBytes;
  std::array<GroupIndex, 4> groups_;
  std::set<std::pair<std::string, std::uint64_t>> lost_;
};

}  // namespace holdfast::timeline
