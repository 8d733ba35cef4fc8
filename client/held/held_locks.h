#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"

namespace holdfast::sdk {

/// The locks that a client holds, by the numbers of their claims, and which thread asked for each.
/// Thread: the I/O thread.
class HeldLocks {
 public:
  struct Claim {
    std::uint64_t thread = 0;
    std::vector<std::string> locks;
    LeaseId lease = {};

    bool meets(const Claim& other) const {
      return std::find_first_of(locks.begin(), locks.end(), other.locks.begin(), other.locks.end()) !=
             locks.end();
    }
  };

  void add(std::uint64_t number, Claim claim) {
    by_thread_.emplace(claim.thread, number);
    claims_.emplace(number, std::move(claim));
  }
  void remove(std::uint64_t number) {
    if (const auto node = claims_.extract(number)) by_thread_.erase({node.mapped().thread, number});
  }

  /// The claim by which the thread that asks holds one of these locks.
  std::optional<std::uint64_t> of_same_thread(const Claim& asked) const {
    for (auto own = by_thread_.lower_bound({asked.thread, 0});
         own != by_thread_.end() && own->first == asked.thread; ++own) {
      if (claims_.at(own->second).meets(asked)) return own->second;
    }
    return std::nullopt;
  }

  /// The leases of the other locks that the requesting thread holds, the newest first. A claim on one of the
  /// requested locks is left out, because a second guard that is not reentrant is an independent claim.
  std::vector<LeaseId> enclosing(const Claim& asked, std::size_t most) const {
    return leases_of_thread(asked.thread, most, [&asked](const Claim& held) { return !held.meets(asked); });
  }

  /// The leases that may stay held for as long as `asked` waits: its thread's, then the client's others, the
  /// newest first. Threads that only take turns at one lock are not inside each other.
  std::vector<LeaseId> around(const Claim& asked, std::size_t most) const {
    const bool takes_turns = std::any_of(claims_.begin(), claims_.end(),
                                         [&asked](const auto& one) { return one.second.meets(asked); });
    std::vector<LeaseId> leases = leases_of_thread(asked.thread, most, [](const Claim&) { return true; });
    if (takes_turns) return leases;
    for (auto one = claims_.rbegin(); one != claims_.rend() && leases.size() < most; ++one) {
      if (one->second.thread != asked.thread) leases.push_back(one->second.lease);
    }
    return leases;
  }

 private:
  template <typename Filter>
  std::vector<LeaseId> leases_of_thread(std::uint64_t thread, std::size_t most, Filter includes) const {
    std::vector<LeaseId> leases;
    for (auto own = std::make_reverse_iterator(by_thread_.lower_bound({thread + 1, 0}));
         own != by_thread_.rend() && own->first == thread && leases.size() < most; ++own) {
      if (const Claim& held = claims_.at(own->second); includes(held)) leases.push_back(held.lease);
    }
    return leases;
  }

  std::map<std::uint64_t, Claim> claims_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_thread_;  ///< (thread, number) of every claim
};

}  // namespace holdfast::sdk
