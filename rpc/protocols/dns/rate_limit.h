#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "rpc/protocols/dns/message.h"

namespace holdfast::rpc::dns {

/// How often each address may be answered over UDP, where a sender can give another's address as its own.
/// An IPv6 address counts with its /64. The table has a fixed size; addresses that meet in a slot share a
/// rate. Pure.
class RateLimit {
 public:
  static constexpr std::size_t kMaxRate = 1'000'000;

  /// `per_second`: also how many may come at once; zero: no limit. Requires: at most kMaxRate.
  /// `seed`: keeps others from knowing which addresses share a slot.
  RateLimit(std::size_t per_second, std::uint64_t seed)
      : cost_(per_second == 0 ? 0 : kBurst.count() / static_cast<std::int64_t>(per_second)), seed_(seed) {}

  /// What is not admitted does not count.
  bool admit(const Address& from, Instant now) {
    std::uint64_t hash = seed_;
    for (const char byte : std::string_view(from).substr(0, 8)) {
      hash = Random(hash ^ static_cast<unsigned char>(byte)).next();
    }
    const Time time = now.time_since_epoch();
    Time& paid_until = paid_until_[hash % paid_until_.size()];
    const Time next = std::max(paid_until, time) + cost_;
    if (next > time + kBurst) return false;
    paid_until = next;
    return true;
  }

 private:
  using Time = std::chrono::nanoseconds;
  static constexpr Time kBurst = std::chrono::seconds(1);

  const Time cost_;  // of one query
  const std::uint64_t seed_;
  std::vector<Time> paid_until_ = std::vector<Time>(16384);
};

}  // namespace holdfast::rpc::dns
