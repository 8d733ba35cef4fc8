#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "bench/fleet/response.h"
#include "bench/fleet/route.h"
#include "net/alarm.h"
#include "net/byte_stream.h"
#include "net/connect.h"

namespace holdfast::bench::fleet {

/// An HTTP/1.1 connection that is opened on demand and closed when idle. Callbacks may use the connection,
/// but must not destroy it.
class Connection final : private net::ByteStream::Handler {
 public:
  /// The response is incomplete after a timeout or a broken connection.
  using OnResponse = Callback<void(const Response&)>;
  using OnEvent = std::function<void(std::string_view name, std::string_view data)>;

  static constexpr std::chrono::seconds kIdleTime{5};

  explicit Connection(Context& context, Duration idle_timeout = kIdleTime);

  /// Makes all later responses event streams.
  void expect_events(OnEvent on_event) { on_event_ = std::move(on_event); }
  /// Calls /v1/`method`. `fields` are the members of the JSON body, except `call`.
  /// Requires: no request is in progress.
  void post(Route route, std::string_view method, std::string_view fields, Duration timeout, OnResponse done);
  /// Replaces the timeout of the current request. The time restarts whenever bytes arrive.
  void set_silence_limit(Duration limit);
  /// Abandons the current request without a callback.
  void close();

  /// Applies from the end of the next request.
  void set_idle_timeout(Duration timeout) { idle_timeout_ = timeout; }

  bool is_idle_on(Route route) const { return stream_ && !done_ && route_ == route; }
  Route route() const { return route_; }
  /// Whether the last request had a connection.
  bool was_sent() const { return request_.empty(); }

 private:
  void dial();
  void check_silence();
  void finish();
  void received(std::string_view bytes) override;
  void fill(std::string& out) override { out.swap(request_); }
  void ended(const std::optional<Error>&) override { finish(); }

  Context& context_;
  Duration idle_timeout_;
  OnEvent on_event_;
  Route route_;
  std::optional<net::Connector> connector_;
  std::optional<net::ByteStream> stream_;
  std::string request_;
  Response response_;
  OnResponse done_;

  net::Alarm alarm_;
  Instant active_at_;
  Duration silence_limit_{0};
};

/// Whether a failure with this body or `ended` event makes a client leave the member.
bool blames_member(std::string_view error);
/// Updates the route after a failed attempt. Returns: whether the client tries another address without a
/// pause.
bool record_failure(Router& router, const Connection& connection, const Response& response);

}  // namespace holdfast::bench::fleet
