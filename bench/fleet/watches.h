#pragma once

#include <array>
#include <bitset>
#include <list>
#include <memory>
#include <string>

#include "bench/fleet/connection.h"

namespace holdfast::bench::fleet {

/// The watches of an instance, in the order in which the instance opens them.
constexpr std::size_t kClusterWatch = 0, kKeysWatch = 1, kFirstResolver = 2, kWatchCount = 5;

/// The watches of one instance, and the streams that carry them, as in client/go/multiplexer.go.
/// Ref: docs/internals/client-protocol.md, "Streams"
class Watches {
 public:
  using Services = std::array<std::string, kWatchCount - kFirstResolver>;

  /// Adds the deferred watch of the cluster. The deferred watches wait for the reads of the instance's start.
  Watches(Context& context, Router& router, Services services);

  /// Adds the deferred watch of the settings, from a response of config/get.
  void follow(std::string_view range);
  bool is_following() const { return added_ > kKeysWatch; }
  /// Returns: the service of the next resolver, or nullptr if all resolvers have been added.
  const std::string* next_service() const;
  /// Adds the watch of the next resolver, and calls `started` when the resolver has a list. The watch is
  /// deferred if the resolver's first read has supplied that list.
  void resolve(bool has_list, Callback<void()> started);
  /// Shortens a pending pause, because another request has found the cluster available again.
  void hurry();
  /// Whether all watches are open and have their state.
  bool are_current() const { return current_.all(); }

 private:
  using Set = std::bitset<kWatchCount>;

  struct Stream {
    std::unique_ptr<Connection> connection;
    Set watches;  // empty while the stream is closed
    Instant opened_at;
    Instant leave_at = kNever;  // set while the member has no leader
    bool is_healthy = false;
  };

  void add(std::size_t watch, bool is_deferred = false);
  void schedule_opening();
  void open_pending();
  void open(Set batch);
  Set close(Stream& stream);
  void consolidate();
  bool can_reopen(const Stream& stream) const;
  bool reopen_all();
  std::string request_for(std::size_t watch) const;

  void on_event(Stream& stream, std::string_view name, std::string_view data);
  void on_watch_event(std::string_view name, std::string_view data);
  void on_watch_ended(Stream& stream, std::string_view data);
  void retry_ended();
  void on_healthy(Stream& stream);
  void on_failure(Stream& stream, const Response& response);

  Context& context_;
  Router& router_;
  const Services services_;
  std::list<Stream> streams_;  // the newest last
  std::size_t added_ = 0;
  Set pending_;  // need a stream
  Set current_;
  Instant deferred_until_;     // in the past if a pending watch is not deferred
  Instant quiet_at_ = kNever;  // set when the start has made its last read
  Callback<void()> resolver_started_;
  net::Alarm opening_;
  net::Alarm consolidation_;

  // The position of the watch of keys.
  std::uint64_t next_revision_ = 0;
  std::uint64_t epoch_ = 0;
  std::uint64_t cluster_id_ = 0;

  // Recovery from failures.
  Instant failed_at_;
  Instant retry_at_;
  Duration pause_{0};
  Set ended_;      // have received `ended`, and share one retry
  Set was_ended_;  // have received `ended`, and no event since
  Duration ended_pause_{0};
  net::Alarm ended_retry_;
  bool is_leaderless_ = false;
  bool has_failed_over_ = false;
  net::Alarm rebalancing_;
};

}  // namespace holdfast::bench::fleet
