#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "base/time.h"
#include "rpc/accounts/accounts.h"
#include "rpc/call_sequence.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// Decides when a member without capacity for another watch ends a stream, so that its client tries another
/// member. This is for etcd's clients, which can only move all watches of a stream together.
///
/// A stream is redirected only if another member has capacity for all its watches. The client may not know
/// that member, so the pause doubles each time the stream returns. Thread: the loop's.
class WatchRedirects {
 public:
  static constexpr Duration kFirstPause = std::chrono::seconds(1);

  /// What a new stream inherits from the last redirect of its client.
  struct History {
    Duration pause = kFirstPause;  ///< how long the stream waits for capacity before it is redirected
    std::size_t targets = 0;       ///< the highest result of count_targets() at a redirect
    bool is_returning = false;     ///< the stream opened right after a redirect
  };

  WatchRedirects(const CallLayer& layer, Loop& loop, Accounts& accounts, const Identity& identity)
      : loop_(loop), accounts_(accounts), identity_(identity), calls_(layer) {}

  History history_of(const Caller& caller);
  /// Returns: true once for each watch of the client's recently redirected streams. A returning stream opens
  /// such a watch with a high priority, so that a futile redirect costs no established watch.
  bool take_owed_watch(const Caller& caller);
  /// The number of other members that recently had capacity for more than `watches` of the caller's watches.
  /// Starts to update that information for the next call.
  std::size_t count_targets(const Caller& caller, std::size_t watches);
  /// Returns: true if the stream, which has `waited` for capacity, must end now.
  bool try_redirect(const Caller& caller, const History& history, std::size_t watches, Duration waited);

 private:
  struct Redirect {
    Instant at = {};
    History history;
    std::size_t owed_watches = 0;

    bool has_expired(Instant now) const;
  };

  void poll_members();

  Loop& loop_;
  Accounts& accounts_;
  const Identity& identity_;
  std::unordered_map<std::uint64_t, Redirect> last_redirects_;  // by ClientRecord::number
  std::vector<std::uint64_t> free_bytes_;                       // of each other member
  Instant known_until_ = Instant::min();
  Instant next_poll_ = Instant::min();
  CallSequence calls_;
};

}  // namespace holdfast::rpc
