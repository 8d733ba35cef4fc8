#pragma once

#include <kj/async.h>

#include <asio/io_context.hpp>
#include <map>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "base/time.h"
#include "client/calls/login.h"
#include "client/held/lease_state.h"
#include "client/link/channel.h"
#include "client/session/safe_until.h"
#include "net/event_loop.h"
#include "schema/api.capnp.h"

namespace holdfast::sdk {

/// Calls back at times of now(). One that comes while the machine sleeps is due as soon as it wakes; the
/// loop's timers would first wait for what was left. Thread: the I/O thread.
class BootAlarm {
 public:
  /// Errors: std::system_error if no descriptor is free.
  BootAlarm(asio::io_context& io, Callback<void()> due);
  ~BootAlarm();
  BootAlarm(const BootAlarm&) = delete;
  BootAlarm& operator=(const BootAlarm&) = delete;

  /// Replaces what was set before. A time far away may be due early.
  void set(Instant when);

 private:
  class State;
  std::shared_ptr<State> state_;  // owners: this, and asio until its handler has run
};

/// Keeps leases alive, many in one call, over a channel of its own that no large answer can block, and says
/// when one is lost: the service has ended it, or (where asked) nobody confirmed it in time.
/// Thread: the I/O thread.
class LeaseKeeper final : private kj::TaskSet::ErrorHandler {
 public:
  /// Errors: as BootAlarm.
  LeaseKeeper(net::EventLoop& loop, Channel& channel, Login& login);

  /// `sent_at`: when the grant was first sent. `state` is told how long the lease is safe; null: nobody asks.
  /// `on_lost` runs at most once, on the loop, and may call keep() and drop(); the lease is no longer kept by
  /// then, and telling `state` is left to it. Its error is kLeaseNotFound if the service has ended the lease.
  void keep(LeaseId lease, milliseconds ttl, Instant sent_at, std::shared_ptr<LeaseState> state,
            Callback<void(Error)> on_lost);
  /// Replaces the state and the callback of the state's lease, and undoes insist(). Does nothing if the lease
  /// is not kept.
  void transfer(std::shared_ptr<LeaseState> state, Callback<void(Error)> on_lost);
  /// Calls LeaseState::expose() if the lease is kept.
  void expose(LeaseId lease);
  /// From now on the lease counts as lost when it is no longer safe, whatever the service may still think.
  void insist(LeaseId lease);
  /// An instance was registered under the lease. `on_missing` runs whenever a keepalive that was sent from
  /// now on finds that there is none; it must not call drop(). Nothing if the lease is not kept.
  void expect_instance(LeaseId lease, Callback<void()> on_missing);
  /// No more keepalives; on_lost will not run. Nothing if it is not kept.
  void drop(LeaseId lease);
  /// Done when the next keepalive was acknowledged. Returns: false if the lease was lost or dropped.
  kj::Promise<bool> confirmed(LeaseId lease);
  /// What became of the last attempts to reach each member.
  std::string describe() const { return refusal_.empty() ? channel_.describe() : refusal_; }

 private:
  struct Kept {
    session::SafeUntil safety;
    bool strict = false;
    std::shared_ptr<LeaseState> state;  // owners: this entry and the guard that the user holds
    Callback<void(Error)> on_lost;
    Instant registered = kNever;
    Callback<void()> on_missing = {};
    std::vector<kj::Own<kj::PromiseFulfiller<bool>>> waiting = {};
  };

  void tick();
  void lose_unsafe(Instant at);
  void send_due(Instant at);
  void arm();
  void arm_at(Instant time);
  kj::Promise<void> send(std::vector<LeaseId> batch, Duration patience);
  struct Renewal {
    milliseconds ttl;  ///< zero: it has ended
    bool has_instance;
  };
  static std::vector<Renewal> read_renewals(schema::Leases::KeptAlive::Reader kept);
  void acknowledged(const std::vector<LeaseId>& batch, const std::vector<Renewal>& renewals, Instant sent_at);
  void failed(const std::vector<LeaseId>& batch);
  void refused(const std::vector<LeaseId>& batch, Error why, Instant sent_at);
  void give_up(const std::vector<LeaseId>& batch, const Error& why);
  void lose(LeaseId lease, Error why);
  void taskFailed(kj::Exception&&) override {}

  net::EventLoop& loop_;
  Channel& channel_;
  Login& login_;
  std::string refusal_;  ///< of the last keepalive, if this client was not let in
  std::map<LeaseId, Kept> kept_;
  kj::TaskSet tasks_;
  Instant armed_ = kNever;
  BootAlarm alarm_;
};

}  // namespace holdfast::sdk
