#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/time.h"

namespace holdfast::session {

/// Which member to talk to: the preferred one (the leader, or the last that answered) while it is well, else
/// the others in turn; one that failed is left alone for a while that doubles with every further failure.
///
/// Besides the addresses that were configured it knows those that the cluster names, and follows it as
/// members come and go:
///
///     configured --named by the cluster--> member --named no more--> former: only when nobody else is left
///     learnt: named by the cluster --------------- named no more--> forgotten
///
/// A configured address that the cluster never named may be a proxy's or another name of a member: it counts
/// like a member's.
///
/// Once a host name is resolved, each of its IP addresses is an entry of its own, called "NAME:PORT at IP".
class Endpoints {
 public:
  struct Backoff {
    Duration first = milliseconds(50);
    Duration longest = std::chrono::seconds(2);
  };

  /// Where an entry leads.
  struct Route {
    std::string endpoint = {};  ///< as it was configured or discovered
    std::string ip = {};        ///< empty unless the endpoint is a resolved name
  };

  Endpoints(std::vector<std::string> addresses, Random random)
      : Endpoints(std::move(addresses), random, {}) {}
  Endpoints(std::vector<std::string> addresses, Random random, Backoff backoff);

  /// Rotates the order of the endpoints, and of each name's addresses, by `offset`.
  void start_at(std::size_t offset) { turn_ = offset_ = offset; }

  /// Returns: whom to try now; nullopt if everybody is being tried or left alone: see ready_at(). Those that
  /// failed least come first, of these the configured ones.
  std::optional<std::string> next(Instant now);
  /// The entry that is `steps` places after `address`, in a cycle of all entries. Requires: size() > 0.
  std::string after(std::string_view address, std::size_t steps) const;
  /// When next() will have somebody, unless an attempt ends before. Returns: kNever if nobody is left alone.
  Instant ready_at() const;

  /// The addresses for a round of session::Search. Those with the oldest probes come first. `current` comes
  /// last, because it may be a load balancer.
  std::deque<std::string> probe_order(const std::string& current) const;
  void probed(std::string_view address);

  /// An attempt to reach it is under way, or has ended: the next attempt goes to another one.
  void set_trying(std::string_view address, bool trying);
  /// A further member.
  void learn(std::string_view address);
  /// The cluster says where its members are reached; an empty list says nothing.
  void members_are(const std::vector<std::string>& addresses);
  /// Replaces the IP addresses of an endpoint. The addresses that remain keep their failure counts. An empty
  /// list is ignored.
  void resolved(const std::string& endpoint, std::vector<std::string> ips);
  /// It comes first from now on.
  void succeeded(std::string_view address);
  void failed(std::string_view address, std::string why, Instant now);
  /// Changes only what describe() reports.
  void set_status(std::string_view address, std::string status);

  /// "a:1 (connection refused), b:2 (not tried)": for the error a user reads.
  std::string describe() const;
  /// Each of them was met, and refuses this client or is refused by it: no waiting mends that.
  bool are_refused() const;
  std::size_t size() const { return members_.size(); }
  bool is_configured(std::string_view address) const;
  /// For the endpoint of a resolved name, returns the route of the IP address with the fewest failures.
  Route route(std::string_view address) const;
  static std::string address_of(const Route& route);
  /// Without their IP addresses.
  std::set<std::string> endpoints() const;

 private:
  struct Member {
    std::string address = {};
    Route route = {address};
    bool learnt = false;
    bool trying = false;
    bool named = false;   ///< by the cluster, the last time it said who its members are
    bool former = false;  ///< it was named before
    int failures = 0;     ///< in a row
    std::uint64_t last_probe = 0;
    Instant not_before = Instant::min();
    std::string last = {};  ///< what happened last, for people
  };

  static bool is_ready(const Member& member, Instant now) {
    return !member.trying && member.not_before <= now;
  }
  Member* find(std::string_view address);
  static bool comes_before(const Member& one, const Member& other);

  Backoff backoff_;
  Random random_;
  std::vector<Member> members_;
  std::string preferred_;
  std::uint64_t probes_ = 0;
  std::size_t offset_ = 0;
  std::size_t turn_ = 0;  ///< where the rotation goes on
};

}  // namespace holdfast::session
