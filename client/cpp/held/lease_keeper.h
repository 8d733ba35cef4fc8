#pragma once

#include <kj/async.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/calls/login.h"
#include "client/cpp/held/boot_alarm.h"
#include "client/cpp/held/lease_state.h"
#include "client/cpp/link/channel.h"
#include "client/cpp/session/lease.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

/// Sends the renewals that session::Lease schedules, many in one call, over a channel that no large response
/// can block. Thread: the I/O thread.
class LeaseKeeper final : private kj::TaskSet::ErrorHandler {
 public:
  struct User {
    std::shared_ptr<LeaseState> state = {};  ///< receives the time until which the lease is safe; may be null
    /// Runs at most once, after the lease was dropped, and must update `state`. The error is kUnavailable for
    /// a lapse, and otherwise kLeaseNotFound.
    Callback<void(Error)> on_lost = {};
    Callback<void(const session::Renewed&)> on_renewed = {};  ///< must not call keep() or drop()
    bool is_idle = false;  ///< a failed renewal is not an outage or a rejected login
  };

  /// Errors: as BootAlarm.
  LeaseKeeper(net::EventLoop& loop, Channel& channel, Channel& calls, Login& login);

  /// Starts to renew the lease, or replaces its user.
  void keep(std::shared_ptr<session::Lease> lease, User user);
  /// Call after the lease has started to guard a lock, so that a lapse is reported on time.
  void watch_for_lapse(const session::Lease& lease);
  /// Stops the renewals and the callbacks. Does nothing if the lease is not kept.
  void drop(LeaseId lease) { kept_.erase(lease); }
  /// What became of the last attempts to reach each member.
  std::string describe() const { return refusal_.empty() ? channel_.describe() : refusal_; }

 private:
  struct Kept {
    std::shared_ptr<session::Lease> lease;  // owners: this entry, open attempts, and the lease's user
    User user;
  };
  /// One attempt to renew several leases.
  struct Batch {
    std::vector<std::shared_ptr<session::Lease>> leases;
    std::vector<session::Renewal> sent = {};
    std::string token = {};
    Duration late_after = Duration::max();
    Duration limit = Duration::max();
    bool has_failed = false;  ///< or is late
  };
  using Results = std::expected<std::vector<session::RenewalResult>, LinkFailure>;

  void tick();
  void send_due(Instant at);
  void arm_at(Instant time);
  kj::Promise<Result<kj::Own<Link>>> link(Instant deadline);
  kj::Promise<void> send(std::shared_ptr<Batch> batch, kj::Own<Link> link);
  kj::Promise<Results> ask(Batch& batch, Link& link);
  void answered(const Batch& batch, const std::vector<session::RenewalResult>& results);
  bool is_in_use(const Batch& batch) const;
  void failed(Batch& batch);
  void failed(Batch& batch, Link& link, const LinkFailure& failure);
  void refused(const std::shared_ptr<Batch>& batch, const Error& why);
  void give_up(const Batch& batch, const Error& why);
  Error reason_for_loss(const session::Lease& lease) const;
  void lose(LeaseId lease, Error why);
  void taskFailed(kj::Exception&&) override {}

  net::EventLoop& loop_;
  Channel& channel_;
  Channel& calls_;
  Login& login_;
  bool is_failing_ = false;  ///< an attempt has failed or is late, and none has succeeded since
  std::string refusal_;      ///< of the last renewal, if this client was not let in
  std::optional<std::string> rejected_token_;  ///< the last token that a member called invalid
  std::map<LeaseId, Kept> kept_;
  kj::TaskSet tasks_;
  Instant armed_ = kNever;
  BootAlarm alarm_;
};

}  // namespace holdfast::sdk
