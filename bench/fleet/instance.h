#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "bench/fleet/connection.h"
#include "bench/fleet/watches.h"

namespace holdfast::bench::fleet {

/// Sends the requests of a Go program that registers itself, follows settings and opens three resolvers.
class Instance {
 public:
  /// Starts the instance. `number` is unique across all shards.
  Instance(Context& context, std::uint64_t number);

  /// Whether the instance is registered, its lease is safe, and its watches are current.
  bool is_ready(Instant now) const;

 private:
  using Step = void (Instance::*)(std::string_view response);

  void grant();
  void on_granted(std::string_view response);
  void on_registered(std::string_view response);
  void on_settings(std::string_view response);
  void open_next_resolver();
  void on_resolved(std::string_view response);
  /// Repeats the request until it succeeds or the lease has expired.
  void call(const char* method, const std::string& fields, Step next);
  void schedule_renewal();
  void renew();
  /// Lets the renewals use the idle connection of the calls instead of dialing.
  void take_over_connection(Route route);
  void on_expired();
  /// Updates the route after an attempt. Returns: whether a retry needs no pause.
  bool record(const Connection& connection, const Response& response);

  Context& context_;
  const std::uint64_t number_;
  Router router_;
  Watches watches_;

  std::unique_ptr<Connection> calls_;
  net::Alarm next_call_;
  Duration call_pause_{0};
  std::uint64_t registered_at_ = 0;  // the revision of the last registration
  bool is_registered_ = false;
  bool is_resolving_ = false;  // a resolver's first read is in progress

  std::unique_ptr<Connection> renewals_;
  net::Alarm next_renewal_;
  Duration renewal_pause_{0};
  std::string lease_;
  Instant renewed_at_;  // the send time of the last acknowledged request
};

}  // namespace holdfast::bench::fleet
