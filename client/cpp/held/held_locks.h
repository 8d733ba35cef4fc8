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
    std::uint64_t thread = 0;  ///< zero: an asynchronous request
    std::vector<std::string> locks;
    LeaseId lease = {};
    std::vector<std::uint64_t> outer = {};  ///< the claims that LockOptions::inside stands for

    bool meets(const Claim& other) const {
      return std::find_first_of(locks.begin(), locks.end(), other.locks.begin(), other.locks.end()) !=
             locks.end();
    }
  };

  void add(std::uint64_t number, Claim claim) {
    if (claim.thread != 0) by_thread_.emplace(claim.thread, number);
    claims_.emplace(number, std::move(claim));
  }
  void remove(std::uint64_t number) {
    if (const auto node = claims_.extract(number)) by_thread_.erase({node.mapped().thread, number});
  }
  bool empty() const { return claims_.empty(); }

  /// The claim by which the requester holds one of the requested locks.
  std::optional<std::uint64_t> own_holder(const Claim& asked) const {
    const auto found = own_claims(asked, 1, [&asked](const Claim& held) { return held.meets(asked); });
    return found.empty() ? std::nullopt : std::optional(found.front());
  }

  /// The leases of the other locks that the requester holds, the newest first. A claim on one of the
  /// requested locks is left out, because a second guard that is not reentrant is an independent claim.
  std::vector<LeaseId> enclosing(const Claim& asked, std::size_t most) const {
    return leases_of(own_claims(asked, most, [&asked](const Claim& held) { return !held.meets(asked); }));
  }

  /// The leases that may stay held for as long as `asked` waits: the requester's, and for a thread also the
  /// client's others, the newest first. Threads that only take turns at one lock are not inside each other.
  std::vector<LeaseId> around(const Claim& asked, std::size_t most) const {
    std::vector<LeaseId> leases = leases_of(own_claims(asked, most, [](const Claim&) { return true; }));
    if (asked.thread == 0 || !asked.outer.empty()) return leases;
    const bool takes_turns = std::any_of(claims_.begin(), claims_.end(),
                                         [&asked](const auto& one) { return one.second.meets(asked); });
    if (takes_turns) return leases;
    for (auto one = claims_.rbegin(); one != claims_.rend() && leases.size() < most; ++one) {
      if (one->second.thread != asked.thread) leases.push_back(one->second.lease);
    }
    return leases;
  }

 private:
  template <typename Filter>
  std::vector<std::uint64_t> own_claims(const Claim& asked, std::size_t most, Filter includes) const {
    std::vector<std::uint64_t> numbers;
    const auto consider = [&](std::uint64_t number) {
      const auto held = claims_.find(number);
      if (held != claims_.end() && includes(held->second) && std::ranges::count(numbers, number) == 0)
        numbers.push_back(number);
    };
    for (auto outer = asked.outer.rbegin(); outer != asked.outer.rend() && numbers.size() < most; ++outer)
      consider(*outer);
    for (auto own = std::make_reverse_iterator(by_thread_.lower_bound({asked.thread + 1, 0}));
         own != by_thread_.rend() && own->first == asked.thread && numbers.size() < most; ++own) {
      consider(own->second);
    }
    return numbers;
  }

  std::vector<LeaseId> leases_of(const std::vector<std::uint64_t>& numbers) const {
    std::vector<LeaseId> leases;
    leases.reserve(numbers.size());
    for (const std::uint64_t number : numbers) leases.push_back(claims_.at(number).lease);
    return leases;
  }

  std::map<std::uint64_t, Claim> claims_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> by_thread_;  ///< (thread, number) of blocking claims
};

}  // namespace holdfast::sdk
