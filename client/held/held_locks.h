#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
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

  void add(std::uint64_t number, Claim claim) { claims_.emplace(number, std::move(claim)); }
  void remove(std::uint64_t number) { claims_.erase(number); }

  /// The claim by which the thread that asks holds one of these locks.
  std::optional<std::uint64_t> of_same_thread(const Claim& asked) const {
    for (const auto& [number, held] : claims_) {
      if (held.thread == asked.thread && held.meets(asked)) return number;
    }
    return std::nullopt;
  }

  /// The leases that may stay held for as long as `asked` waits: its thread's, then the client's others, the
  /// newest first. Threads that only take turns at one lock are not inside each other.
  std::vector<LeaseId> around(const Claim& asked, std::size_t most) const {
    const bool takes_turns = std::any_of(claims_.begin(), claims_.end(),
                                         [&asked](const auto& one) { return one.second.meets(asked); });
    std::vector<LeaseId> leases;
    const auto add_those = [&](bool of_its_thread) {
      for (auto one = claims_.rbegin(); one != claims_.rend() && leases.size() < most; ++one) {
        if ((one->second.thread == asked.thread) == of_its_thread) leases.push_back(one->second.lease);
      }
    };
    add_those(true);
    if (!takes_turns) add_those(false);
    return leases;
  }

 private:
  std::map<std::uint64_t, Claim> claims_;
};

}  // namespace holdfast::sdk
