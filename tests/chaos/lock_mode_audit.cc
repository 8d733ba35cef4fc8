#include "tests/chaos/lock_mode_audit.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>

namespace holdfast::chaos {

namespace {

bool is_reader(const Record& hold) {
  return hold.value == hold_kind::kShared || hold.value == hold_kind::kDowngraded;
}

/// Requires: `holds` are those of one lock, in the order of their tokens.
void check_compatible(const std::vector<const Record*>& holds, Judgement& judgement) {
  for (auto next = holds.begin(); next != holds.end(); ++next) {
    const Record& granted = **next;
    std::vector<const Record*> in_place;
    std::copy_if(holds.begin(), next, std::back_inserter(in_place),
                 [&granted](const Record* earlier) { return earlier->until > granted.end; });
    for (const Record* other : in_place) {
      if (is_reader(granted) && is_reader(*other)) continue;
      if (in_place.size() < std::min(granted.permits, other->permits)) continue;
      judgement.breaches.push_back("modes: " + to_line(granted) + " was granted beside " +
                                   std::to_string(in_place.size()) + " holds, including " + to_line(*other));
      break;
    }
  }
}

/// Requires: as check_compatible().
void check_downgrades(const std::vector<const Record*>& holds, Judgement& judgement) {
  std::uint64_t previous = 0;
  for (const Record* hold : holds) {
    const std::uint64_t write_token = hold->write_token;
    if (write_token != 0 && hold->token <= write_token) {
      judgement.breaches.push_back("downgrade: no new token for " + to_line(*hold));
    } else if (write_token != 0 && previous > write_token) {
      judgement.breaches.push_back("downgrade: token " + std::to_string(previous) +
                                   " was granted in the middle of " + to_line(*hold));
    }
    previous = hold->token;
  }
}

}  // namespace

void check_lock_modes(const std::vector<Record>& history, Judgement& judgement) {
  std::map<std::string, std::vector<const Record*>> by_lock;
  for (const Record& one : history) {
    if (one.kind != Kind::kClaim) continue;
    by_lock[one.key].push_back(&one);
    ++judgement.holds[one.value];
  }
  for (auto& [lock, holds] : by_lock) {
    std::sort(holds.begin(), holds.end(), [](auto* a, auto* b) { return a->token < b->token; });
    check_compatible(holds, judgement);
    check_downgrades(holds, judgement);
  }
}

}  // namespace holdfast::chaos
