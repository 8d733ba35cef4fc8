#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "base/ids.h"
#include "base/random.h"
#include "base/right.h"

namespace holdfast::rpc {

/// Estimates the number of requests for each account and prefix, in bounded memory. The first requests of a
/// window are counted exactly, and the others are sampled.
class BusyPrefixes {
 public:
  struct Key {
    UserId user;
    std::string address;  ///< of an account without a user
    Right::Kind kind;
    std::string prefix;

    friend bool operator<(const Key& a, const Key& b) {
      return std::tie(a.user, a.address, a.kind, a.prefix) < std::tie(b.user, b.address, b.kind, b.prefix);
    }
  };
  struct Count {
    std::uint64_t previous = 0;
    std::uint64_t current = 0;

    std::uint64_t recent() const { return previous + current; }
  };

  /// Call this once for each request. If it returns true, call add() for the request.
  bool is_sampled() { return --until_sample_ == 0 && plan_sample(); }
  /// `key.prefix` is a complete name, which is shortened to its prefix.
  void add(Key key);
  /// The number of requests that the newest sample stands for.
  std::uint64_t weight() const;
  void start_window();

  const std::map<Key, Count>& counts() const { return counts_; }

 private:
  bool plan_sample();

  std::map<Key, Count> counts_;
  std::uint64_t samples_ = 0;  // in this window
  std::uint64_t until_sample_ = 1;
  Random random_{1};
};

/// The name up to its second slash, not counting a slash at the start. A name with fewer slashes ends at its
/// last.
std::string_view prefix_of_name(std::string_view name);

}  // namespace holdfast::rpc
