#pragma once

#include <kj/async.h>
#include <kj/refcount.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/limits.h"
#include "base/result.h"
#include "base/served_level.h"
#include "base/time.h"
#include "client/cpp/session/search.h"
#include "net/capnp/rpc_connection.h"
#include "net/event_loop.h"
#include "schema/api.capnp.h"

namespace holdfast::sdk {

/// Why an attempt on a link has failed.
struct LinkFailure {
  Error error;
  session::MemberAction action = session::MemberAction::kLeave;

  static LinkFailure response(Error error);
  static LinkFailure silence(std::string why);
};

/// One connection to one member, and the services reached over it. Counted by those with a call on its way.
class Link final : public kj::Refcounted {
 public:
  Link(net::EventLoop& loop, kj::Own<net::MessageStream> stream, std::string address);

  const std::string& address() const { return address_; }
  schema::Leases::Client& leases() { return leases_; }
  schema::Config::Client& config() { return config_; }
  schema::Registry::Client& registry() { return registry_; }
  schema::Locks::Client& locks() { return locks_; }
  schema::Cluster::Client& cluster() { return cluster_; }
  schema::Auth::Client& auth();
  schema::Events::Client& events();

  /// Done when the connection has ended.
  kj::Promise<void> ended() { return ended_.addBranch(); }
  /// Done when a call that waits for long had better ask again: the connection ended, the member has not
  /// answered a probe, has known no leader for a while, or follows another leader than before (a call that it
  /// passed on may hang at the old one). Also done when the link is abandoned. The member is probed
  /// meanwhile.
  kj::Promise<LinkFailure> useless();
  /// Like useless(), for a watch that can move to another member. Detects a hung or partitioned member in
  /// under 3 s with the default election timeout.
  kj::Promise<LinkFailure> stalled();
  /// Another member has proved better, so the requests that wait on this link should be repeated there.
  void abandon();
  bool is_abandoned() const { return is_abandoned_; }
  kj::Promise<void> abandoned() { return abandoned_.addBranch(); }
  /// Asks the member whether it is there, unless that is under way. For calls that are not answered for long.
  void ask_if_there();
  /// It has not answered that, in all the time that a member needs.
  bool is_silent() const;
  /// Which cluster the member is of. It is asked once, and says what it takes as well.
  kj::Promise<ClusterId> cluster_id();
  /// Whether the member takes parameters of so many bytes. It would end the connection if not, and with it
  /// the calls of others. Errors: kLimitExceeded.
  Result<void> check_size(std::size_t bytes) const;
  using Learn = std::function<void(ClusterId, const std::vector<std::string>& endpoints)>;
  /// Tells `learn` where clients reach the members, at once and whenever that has changed. A member of an
  /// older version says nothing.
  void follow_members(Learn learn);
  /// Of the last probe. The limits on silence grow by this time, so that a slow link stays usable.
  Duration round_trip() const { return round_trip_; }
  /// The last probe found the member in touch with a leader.
  bool in_touch() const { return in_touch_; }
  /// Queries the member. False if the connection fails.
  kj::Promise<bool> has_leader();
  /// Whether the member reported a leader when the connection was made.
  bool had_leader() const { return had_leader_; }
  /// Whether the member reported other members when the connection was made.
  bool has_other_members() const { return has_other_members_; }
  /// Call this before sending a request, because a member silently ignores the fields that it does not know.
  /// The cluster's current level is not checked, because a starting member reports a low level for a moment.
  /// Errors: kNotEnabled if the member's version does not support the feature level.
  Result<void> check_level(std::uint16_t level = kOldestServedLevel) const;

 private:
  struct ProbePolicy {
    milliseconds interval;
    milliseconds leaderless_interval;  ///< after a probe that found no leader
    milliseconds timeout;
  };

  /// A series of probes that all waiting requests share.
  struct Monitor {
    kj::ForkedPromise<LinkFailure> failure = nullptr;
    bool needs_start = true;
  };

  template <typename Service>
  typename Service::Client service(kj::StringPtr method);
  kj::Promise<capnp::Response<schema::Cluster::SelfResults>> ask_about_itself();
  kj::Promise<LinkFailure> await_failure(Monitor& monitor, ProbePolicy policy);
  kj::Promise<LinkFailure> probe(ProbePolicy policy, std::string leader, int leaderless);
  kj::Promise<void> ask_for_members(ClusterId cluster, std::vector<std::string> known);

  net::EventLoop& loop_;
  std::string address_;

  // Each depends on those before it: destroyed from the last.
  net::RpcConnection connection_;
  schema::Leases::Client leases_;
  schema::Config::Client config_;
  schema::Registry::Client registry_;
  schema::Locks::Client locks_;
  schema::Cluster::Client cluster_;
  std::optional<schema::Auth::Client> auth_;      ///< once it is wanted: older members have none
  std::optional<schema::Events::Client> events_;  ///< requested on first use, like `auth_`
  kj::ForkedPromise<void> ended_;
  std::optional<kj::ForkedPromise<ClusterId>> cluster_id_;  ///< once it was asked
  std::uint64_t max_message_bytes_ = limits::kMaxClientFrameBytes;
  bool is_abandoned_ = false;
  kj::Own<kj::PromiseFulfiller<void>> abandon_;
  kj::ForkedPromise<void> abandoned_ = nullptr;
  Monitor useless_;
  Monitor stalled_;
  std::optional<Instant> asked_if_there_;  ///< and not answered yet
  kj::Promise<void> asking_if_there_ = nullptr;
  bool in_touch_ = false;
  Duration round_trip_{0};
  std::uint16_t max_feature_level_ = 0;
  bool had_leader_ = false;
  bool has_other_members_ = false;
  Learn learn_;
  kj::Promise<void> following_ = nullptr;
};

}  // namespace holdfast::sdk
