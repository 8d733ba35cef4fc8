#pragma once

#include <kj/async.h>

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "base/time.h"
#include "client/cpp/held/held_locks.h"
#include "client/cpp/link/link.h"
#include "client/cpp/link/outage_log.h"
#include "client/cpp/session/endpoints.h"
#include "net/encryption.h"
#include "net/event_loop.h"

namespace holdfast::sdk {

class MemberSearch;

/// The way to the service: one link at a time to the member that is thought best, made when it is needed and
/// replaced when it fails. A link that was replaced lives on while calls wait on it. Once there was a link
/// there is always one, if anybody can be reached: so it hears where the members are before the last that it
/// knows is gone. Thread: the I/O thread.
class Channel final : private kj::TaskSet::ErrorHandler {
 public:
  Channel(net::EventLoop& loop, session::Endpoints endpoints, milliseconds connect_timeout,
          net::Encryption encryption, OutageLog& outage, MemberSearch& search, const HeldLocks& held_locks);

  /// The link in use; null: there is none at the moment.
  kj::Own<Link> current();
  /// Waits for one. If the member is suspect, waits briefly for a running probe first.
  /// Errors: kUnavailable, naming every endpoint and what happened to it.
  kj::Promise<Result<kj::Own<Link>>> link(Instant deadline);
  /// Like link(), for a watch that members have rejected `rejections` times for lack of capacity. Each
  /// rejection leads to the next address, on a link that such watches share. The link in use stays.
  kj::Promise<Result<kj::Own<Link>>> link_for_watch(std::size_t rejections, Instant deadline);
  void watch_rejected(const Link& link);
  /// Starts to connect unless there is a link.
  void stay_connected();
  /// The member did not serve well: further calls go elsewhere, at least for a while.
  void leave(const Link& link, std::string why);
  /// An attempt has failed on `link`. Does nothing unless that link is in use.
  void failed(const Link& link, session::MemberAction action, std::string why);
  /// A request that needs a leader has succeeded on `link`.
  void served(const Link& link);
  /// A late response has arrived on a link that was left. Uses the link again, unless it has a successor.
  void resume(Link& link, bool has_leader);
  /// Whether a new connection may reach another member. A single address can be a load balancer.
  bool has_choice() const { return endpoints_.size() > 1 || has_other_members_ || !discovers_members_; }
  /// Whether the client is connected and knows of no failure that still lasts.
  bool is_serving() const { return current_.get() != nullptr && !outage_.is_failing(); }
  /// Whether a member reports a leader before the deadline.
  kj::Promise<bool> has_leader(Instant deadline);
  std::string describe() const { return endpoints_.describe(); }
  bool is_refused() const { return endpoints_.are_refused(); }

  /// Connects only to the configured endpoints. Requires: no link was made yet.
  void disable_discovery() { discovers_members_ = false; }
  /// What this one hears of the cluster's members `other` is told as well: it may connect only when those
  /// that it began with are gone.
  void share_members_with(Channel& other) { other_ = &other; }
  /// Makes a link to that member and then goes over to it. Returns: false if it could not be reached.
  kj::Promise<bool> move_to(std::string address);

  // --- For MemberSearch

  bool is_suspect() const { return suspicion_.has_value(); }
  /// Requires: is_suspect().
  std::deque<std::string> probe_order();
  /// Returns: an additional link. Failures are thrown.
  kj::Promise<kj::Own<Link>> dial_for_probe(const std::string& address);
  /// Requires: is_suspect().
  void replace_suspect(kj::Own<Link> link, bool has_leader);

 private:
  enum class Adopt { kAlways, kIfNoneIsThere };

  /// An additional link for watches.
  struct Detour {
    kj::Own<Link> link;  ///< null while connecting, and after a failure to connect
    kj::ForkedPromise<void> dialed = nullptr;
    bool is_full = false;  ///< the member has rejected a watch
  };

  struct Suspicion {
    kj::Own<kj::PromiseFulfiller<void>> end;
    kj::ForkedPromise<void> ended;
    std::string reason;
  };

  kj::Promise<Result<kj::Own<Link>>> await_link(Instant deadline);
  /// Returns: a link beside the link in use. Failures are thrown.
  kj::Promise<kj::Own<Link>> dial_additional(const std::string& address);
  /// Begins to connect, if that is not under way.
  void reconnect();
  kj::Promise<void> connect();
  /// Looks up all names in the background, each at most once per second.
  void refresh_names();
  /// Updates the addresses of both channels. After an error, the last addresses stay in use.
  kj::Promise<Result<void>> look_up(const std::string& endpoint);
  /// Waits for a lookup first if `address` is a name without known IP addresses.
  kj::Promise<bool> try_address(std::string address, Adopt adopt_link);
  kj::Promise<bool> try_route(const session::Endpoints::Route& route, Adopt adopt_link);
  /// Returns: null if the link is not needed anymore. Failures are thrown.
  kj::Promise<kj::Own<Link>> dial(const Endpoint& endpoint, const session::Endpoints::Route& route,
                                  Adopt adopt_link);
  bool needs_link(Adopt adopt_link) const {
    return adopt_link == Adopt::kAlways || current_.get() == nullptr;
  }
  void record_failure(const std::string& address, std::string reason);
  void suspect(const std::string& why);
  void end_suspicion();
  void end_outage();
  /// Polls the current member until it has a leader, which ends an outage, and until it serves a probe, which
  /// ends the search. A client with only watches has no other request whose success would show that.
  kj::Promise<void> await_recovery();
  /// Fails unless the member answers, and is of the cluster that named its address.
  kj::Promise<kj::Own<Link>> check(kj::Own<Link> link);
  void adopt(kj::Own<Link> link, bool has_leader);
  void members_are(ClusterId cluster, const std::vector<std::string>& endpoints);
  Detour& detour_to(const std::string& address);
  kj::Promise<void> expire_detour(const std::string& address);
  void retire();
  void prune_later();
  void taskFailed(kj::Exception&&) override {}

  net::EventLoop& loop_;
  const milliseconds connect_timeout_;
  const milliseconds late_connect_limit_;  ///< an attempt that has timed out stays open for this long
  const net::Encryption encryption_;
  session::Endpoints endpoints_;
  OutageLog& outage_;
  MemberSearch& search_;
  const HeldLocks& held_locks_;
  std::set<std::string> refreshing_;  ///< the endpoints with a running or recent lookup
  ClusterId cluster_;                 ///< the last that named its members
  Channel* other_ = nullptr;          ///< null: none
  bool discovers_members_ = true;
  bool has_other_members_ = false;  ///< according to the latest link

  kj::Own<Link> current_;               ///< null: none
  std::optional<Suspicion> suspicion_;  ///< of current_
  std::vector<kj::Own<Link>> retired_;
  std::map<std::string, Detour> detours_;  ///< by address
  int full_detours_ = 0;                   ///< in a row
  bool connecting_ = false;
  kj::Own<kj::PromiseFulfiller<void>> linked_;  ///< ends connect(); null: it was never called
  kj::ForkedPromise<void> connected_ = nullptr;
  kj::Promise<void> awaiting_recovery_ = nullptr;  ///< uses current_
  kj::TaskSet tasks_;
};

}  // namespace holdfast::sdk
