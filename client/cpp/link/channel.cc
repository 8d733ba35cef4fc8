#include "client/cpp/link/channel.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "base/endpoint.h"
#include "client/cpp/clock.h"
#include "client/cpp/link/member_search.h"
#include "client/cpp/link/name_lookup.h"
#include "net/connect.h"

namespace holdfast::sdk {
namespace {

// As between the addresses of one name: net/connect.cc.
constexpr milliseconds kBetweenAttempts{250};
constexpr milliseconds kNameRefreshPause{1000};
constexpr milliseconds kLeaderPollInterval{500};
constexpr int kLateConnectFactor = 5;
// A detour, or the failure to open it, is kept for one step, and for one more step after each full detour.
constexpr milliseconds kDetourStep{1000};
constexpr int kMaxDetourSteps = 10;
constexpr std::size_t kMaxRetiredLinks = 8;

constexpr const char* kPeerPortHint =
    "; if this is a peer port, use the member's client port, by default 2379";

/// For the failure of a connection's first request. A peer port closes the connection without a reason.
kj::Exception with_port_hint(kj::Exception exception) {
  const kj::StringPtr reason = exception.getDescription();
  if (reason != "the connection was lost" && !reason.endsWith(std::strerror(ECONNRESET))) return exception;
  return {exception.getType(), __FILE__, __LINE__,
          kj::str(reason, " before the first response", kPeerPortHint)};
}

/// A peer port with TLS has its own CA, so it differs from a wrong certificate only by the default port
/// number.
std::string describe_dial_failure(const std::string& address, const kj::Exception& exception) {
  const std::string reason = exception.getDescription().cStr();
  // The address of a resolved name is "HOST:PORT at IP".
  const bool may_be_peer_port =
      (address + " ").find(":2380 ") != std::string::npos && reason.find("certificate") != std::string::npos;
  return may_be_peer_port ? reason + kPeerPortHint : reason;
}

std::string describe_leaderless(const Link& link) {
  return "the member at " + link.address() + " has no leader";
}

}  // namespace

Channel::Channel(net::EventLoop& loop, session::Endpoints endpoints, milliseconds connect_timeout,
                 net::Encryption encryption, OutageLog& outage, MemberSearch& search,
                 const HeldLocks& held_locks)
    : loop_(loop),
      connect_timeout_(connect_timeout),
      late_connect_limit_(clamp_limit(kLateConnectFactor * clamp_limit(connect_timeout))),
      encryption_(std::move(encryption)),
      endpoints_(std::move(endpoints)),
      outage_(outage),
      search_(search),
      held_locks_(held_locks),
      tasks_(*this) {}

kj::Own<Link> Channel::current() {
  if (!retired_.empty()) {
    prune_later();
  }
  return current_.get() == nullptr ? kj::Own<Link>() : kj::addRef(*current_);
}

kj::Promise<Result<kj::Own<Link>>> Channel::link(Instant deadline) {
  if (!suspicion_) return await_link(deadline);
  // Half of the remaining time is left for the attempt.
  const Instant start = now();
  const Instant until = std::min(search_.schedule().probing_until(), start + (deadline - start) / 2);
  if (until <= start) return await_link(deadline);
  return suspicion_->ended.addBranch()
      .exclusiveJoin(loop_.timer().afterDelay(delay(start, until)))
      .then([this, deadline] { return await_link(deadline); });
}

kj::Promise<Result<kj::Own<Link>>> Channel::await_link(Instant deadline) {
  using Linked = Result<kj::Own<Link>>;
  if (auto now_there = current(); now_there.get() != nullptr) {
    return Linked(kj::mv(now_there));
  }
  auto unreachable = [this]() -> Linked {
    return fail(Errc::kUnavailable, "no member could be reached: " + endpoints_.describe());
  };
  Instant start = now();
  if (start >= deadline) {
    return unreachable();
  }
  reconnect();
  return connected_.addBranch()
      .then([this, deadline]() { return await_link(deadline); })
      .exclusiveJoin(loop_.timer().afterDelay(delay(start, deadline)).then(std::move(unreachable)));
}

kj::Promise<Result<kj::Own<Link>>> Channel::link_for_watch(std::size_t rejections, Instant deadline) {
  using Linked = Result<kj::Own<Link>>;
  if (rejections == 0 || !has_choice() || current_.get() == nullptr) return link(deadline);
  // The cycle includes a second link to the current address, which can be a load balancer.
  const std::size_t steps = rejections % (endpoints_.size() + 1);
  if (steps == 0) return link(deadline);
  const std::string address = endpoints_.after(current_->address(), steps);
  return detour_to(address)
      .dialed.addBranch()
      .exclusiveJoin(loop_.timer().afterDelay(delay(Duration(connect_timeout_))))
      .exclusiveJoin(loop_.timer().afterDelay(delay(now(), deadline)))
      .then([this, address, deadline]() -> kj::Promise<Linked> {
        const auto found = detours_.find(address);
        if (found == detours_.end() || found->second.link.get() == nullptr) return link(deadline);
        return Linked(kj::addRef(*found->second.link));
      });
}

void Channel::watch_rejected(const Link& link) {
  const auto found = detours_.find(link.address());
  if (found != detours_.end() && found->second.link.get() == &link) found->second.is_full = true;
}

Channel::Detour& Channel::detour_to(const std::string& address) {
  const auto [place, is_new] = detours_.try_emplace(address);
  Detour& detour = place->second;
  if (!is_new) return detour;
  detour.dialed =
      dial_additional(address)
          .then([&detour](kj::Own<Link> link) { detour.link = kj::mv(link); }, [](kj::Exception&&) {})
          .fork();
  tasks_.add(detour.dialed.addBranch().then([this, address] { return expire_detour(address); }));
  return detour;
}

/// Closes an unused detour. A full detour keeps its watches but is replaced, because a new connection may
/// reach another member.
kj::Promise<void> Channel::expire_detour(const std::string& address) {
  return loop_.timer()
      .afterDelay(delay(kDetourStep * (1 + full_detours_)))
      .then([this, address]() -> kj::Promise<void> {
        Detour& detour = detours_.at(address);
        if (detour.link.get() != nullptr) {
          full_detours_ = detour.is_full ? std::min(full_detours_ + 1, kMaxDetourSteps - 1) : 0;
          const bool is_replaced = detour.is_full && retired_.size() < kMaxRetiredLinks;
          if (detour.link->isShared() && !is_replaced) return expire_detour(address);
          retired_.push_back(kj::mv(detour.link));
          prune_later();
        }
        detours_.erase(address);
        return kj::READY_NOW;
      });
}

kj::Promise<bool> Channel::has_leader(Instant deadline) {
  return link(deadline)
      .then([](Result<kj::Own<Link>> linked) -> kj::Promise<bool> {
        if (!linked) return false;
        Link& used = **linked;
        return used.has_leader().attach(kj::mv(*linked));
      })
      .exclusiveJoin(loop_.timer().afterDelay(delay(now(), deadline)).then([] { return false; }));
}

void Channel::leave(const Link& link, std::string why) {
  // Of all the calls on a link that failed, the first one's word is enough.
  if (current_.get() == &link) {
    const std::string address = link.address();
    retire();
    record_failure(address, std::move(why));
    reconnect();
  }
}

void Channel::failed(const Link& link, session::MemberAction action, std::string why) {
  if (action == session::MemberAction::kLeave) return leave(link, std::move(why));
  if (action == session::MemberAction::kSuspect && current_.get() == &link) suspect(why);
}

void Channel::suspect(const std::string& why) {
  outage_.failed(why, now());
  endpoints_.set_status(current_->address(), why);
  awaiting_recovery_ = await_recovery().eagerlyEvaluate([](kj::Exception&&) {});
  if (!has_choice()) return;
  if (!suspicion_) {
    auto ended = kj::newPromiseAndFulfiller<void>();
    suspicion_.emplace(Suspicion{kj::mv(ended.fulfiller), ended.promise.fork(), why});
  }
  search_.failed();
}

void Channel::served(const Link& link) {
  if (current_.get() != &link) return;
  if (suspicion_ || outage_.is_failing()) end_outage();
  end_suspicion();
  search_.served();
}

void Channel::end_outage() {
  outage_.recovered(now());
  endpoints_.succeeded(current_->address());
}

void Channel::end_suspicion() {
  if (!suspicion_) return;
  suspicion_->end->fulfill();
  suspicion_.reset();
}

std::deque<std::string> Channel::probe_order() {
  refresh_names();
  return endpoints_.probe_order(current_->address());
}

kj::Promise<kj::Own<Link>> Channel::dial_for_probe(const std::string& address) {
  endpoints_.probed(address);
  return dial_additional(address);
}

kj::Promise<kj::Own<Link>> Channel::dial_additional(const std::string& address) {
  const session::Endpoints::Route route = endpoints_.route(address);
  const auto endpoint = parse_endpoint(route.endpoint);
  if (!endpoint) return KJ_EXCEPTION(FAILED, "invalid endpoint");
  return dial(*endpoint, route, Adopt::kAlways);
}

void Channel::replace_suspect(kj::Own<Link> link, bool has_leader) {
  current_->abandon();
  endpoints_.failed(current_->address(), suspicion_->reason, now());
  endpoints_.succeeded(link->address());
  adopt(kj::mv(link), has_leader);
}

void Channel::resume(Link& link, bool has_leader) {
  const auto retired = std::ranges::find(retired_, &link, [](kj::Own<Link>& one) { return one.get(); });
  if (current_.get() != nullptr || retired == retired_.end() || link.is_abandoned()) return;
  kj::Own<Link> resumed = kj::mv(*retired);
  retired_.erase(retired);
  endpoints_.succeeded(resumed->address());
  adopt(kj::mv(resumed), has_leader);
}

kj::Promise<bool> Channel::move_to(std::string address) {
  if (current_.get() != nullptr && endpoints_.route(current_->address()).endpoint == address) {
    return true;
  }
  endpoints_.learn(address);
  return try_address(std::move(address), Adopt::kAlways);
}

void Channel::reconnect() {
  if (std::exchange(connecting_, true)) {
    return;
  }
  auto linked = kj::newPromiseAndFulfiller<void>();
  linked_ = kj::mv(linked.fulfiller);
  auto connected = connect().exclusiveJoin(kj::mv(linked.promise));
  connected_ = connected
                   .then([this]() {
                     connecting_ = false;
                     stay_connected();
                   })
                   .fork();
}

/// The new link may have failed before this was known: in a later event, for what it replaces is running.
void Channel::stay_connected() {
  tasks_.add(kj::evalLater([this]() {
    if (current_.get() == nullptr) {
      reconnect();
    }
  }));
}

/// Tries one member after the other. One that is silent, or whose name is not resolved, goes on being tried
/// beside the next: the first that answers is taken.
kj::Promise<void> Channel::connect() {
  if (current_.get() != nullptr) {
    return kj::READY_NOW;
  }
  refresh_names();
  const Instant start = now();
  auto address = endpoints_.next(start);
  if (!address) {
    const Instant ready = std::min(endpoints_.ready_at(), start + kBetweenAttempts);
    return loop_.timer().afterDelay(delay(start, ready)).then([this]() { return connect(); });
  }
  auto attempt = try_address(std::move(*address), Adopt::kIfNoneIsThere).ignoreResult().fork();
  tasks_.add(attempt.addBranch());
  return attempt.addBranch()
      .exclusiveJoin(loop_.timer().afterDelay(delay(start, start + kBetweenAttempts)))
      .then([this]() { return connect(); });
}

void Channel::refresh_names() {
  for (const std::string& endpoint : endpoints_.endpoints()) {
    if (!needs_lookup(endpoint) || !refreshing_.insert(endpoint).second) continue;
    tasks_.add(
        look_up(endpoint)
            .then([this](const Result<void>&) { return loop_.timer().afterDelay(delay(kNameRefreshPause)); })
            .then([this, endpoint] { refreshing_.erase(endpoint); }));
  }
}

kj::Promise<Result<void>> Channel::look_up(const std::string& endpoint) {
  return look_up_ips(loop_, endpoint)
      .then([this, endpoint](Result<std::vector<std::string>> ips) -> Result<void> {
        if (!ips) return fail(std::move(ips.error()));
        endpoints_.resolved(endpoint, *ips);
        if (other_ != nullptr) other_->endpoints_.resolved(endpoint, *ips);
        return {};
      });
}

kj::Promise<bool> Channel::try_address(std::string address, Adopt adopt_link) {
  const session::Endpoints::Route route = endpoints_.route(address);
  if (!route.ip.empty() || !needs_lookup(address)) return try_route(route, adopt_link);
  endpoints_.set_trying(address, true);
  return look_up(address)
      .attach(kj::defer([this, address] { endpoints_.set_trying(address, false); }))
      .then([this, address, adopt_link](Result<void> found) -> kj::Promise<bool> {
        if (found) return try_route(endpoints_.route(address), adopt_link);
        record_failure(address, std::move(found.error().message));
        return false;
      });
}

kj::Promise<bool> Channel::try_route(const session::Endpoints::Route& route, Adopt adopt_link) {
  const std::string address = session::Endpoints::address_of(route);
  auto endpoint = parse_endpoint(route.endpoint);
  if (!endpoint) {
    endpoints_.failed(address, endpoint.error().message, now());
    return false;
  }
  endpoints_.set_trying(address, true);
  // The address counts as failed after the timeout, but the attempt stays open, because the link may be slow.
  const auto is_timely = std::make_shared<bool>(true);  // owners: the three continuations
  const auto end_attempt = [this, address, is_timely] {
    const bool was_timely = std::exchange(*is_timely, false);
    if (was_timely) endpoints_.set_trying(address, false);
    return was_timely;
  };
  auto timeout =
      loop_.timer().afterDelay(delay(Duration(connect_timeout_))).then([this, address, end_attempt] {
        if (end_attempt()) record_failure(address, "it does not respond");
      });
  return dial(*endpoint, route, adopt_link)
      .then(
          [this, address, adopt_link](kj::Own<Link> link) {
            if (link.get() == nullptr) {
              return false;
            }
            if (!needs_link(adopt_link)) {
              retired_.push_back(kj::mv(link));
              prune_later();
              return false;
            }
            endpoints_.succeeded(address);
            const bool has_leader = link->had_leader();
            adopt(kj::mv(link), has_leader);
            return true;
          },
          [this, address, end_attempt](kj::Exception&& exception) {
            if (end_attempt()) record_failure(address, describe_dial_failure(address, exception));
            return false;
          })
      .attach(timeout.eagerlyEvaluate(nullptr), kj::defer([end_attempt] { end_attempt(); }));
}

kj::Promise<kj::Own<Link>> Channel::dial(const Endpoint& endpoint, const session::Endpoints::Route& route,
                                         Adopt adopt_link) {
  net::Encryption encryption = encryption_;
  encryption.declares_holder = !held_locks_.empty();
  return net::connect(loop_, endpoint, late_connect_limit_, encryption, net::caller_stream(), route.ip)
      .then([this, address = session::Endpoints::address_of(route),
             adopt_link](kj::Own<net::MessageStream> stream) -> kj::Promise<kj::Own<Link>> {
        if (!needs_link(adopt_link)) return kj::Own<Link>();
        return check(kj::refcounted<Link>(loop_, kj::mv(stream), address));
      });
}

void Channel::record_failure(const std::string& address, std::string reason) {
  if (current_.get() == nullptr) outage_.failed(reason, now());
  endpoints_.failed(address, std::move(reason), now());
}

kj::Promise<void> Channel::await_recovery() {
  return loop_.timer()
      .afterDelay(delay(kLeaderPollInterval))
      .then([this] { return current_->has_leader(); })
      .then([this](bool has_leader) -> kj::Promise<void> {
        if (has_leader) end_outage();
        // The other channel may have found a member that has a leader.
        if (outage_.is_failing()) {
          outage_.failed(describe_leaderless(*current_), now());
        } else if (!search_.schedule().has_started()) {
          return kj::READY_NOW;
        }
        if (!has_leader) return await_recovery();
        return search_.probe(*current_).then([this](MemberSearch::ProbeResult result) -> kj::Promise<void> {
          if (result == MemberSearch::ProbeResult::kFailed || result == MemberSearch::ProbeResult::kSilent)
            return await_recovery();
          served(*current_);
          return kj::READY_NOW;
        });
      });
}

/// A member may refuse a client after the connection was made: with TLS 1.3 it judges the client's
/// certificate after the client's handshake is done. A call sent by then would be lost, and a write's outcome
/// unknown.
kj::Promise<kj::Own<Link>> Channel::check(kj::Own<Link> link) {
  Link& asked = *link;
  auto silence =
      loop_.timer().afterDelay(delay(Duration(late_connect_limit_))).then([]() -> kj::Promise<ClusterId> {
        return KJ_EXCEPTION(FAILED, "it does not respond");
      });
  return asked.cluster_id()
      .catch_([](kj::Exception&& exception) -> kj::Promise<ClusterId> {
        return with_port_hint(kj::mv(exception));
      })
      .exclusiveJoin(kj::mv(silence))
      .then([this, &asked](ClusterId found) -> kj::Promise<kj::Own<Link>> {
        // What the user names is the user's choice. An address that a cluster named may have passed to
        // another one: containers get those of others.
        if (cluster_ && found != cluster_ && !endpoints_.is_configured(asked.address())) {
          return KJ_EXCEPTION(FAILED, "it is a member of another cluster");
        }
        return kj::addRef(asked);
      })
      .attach(kj::mv(link));
}

void Channel::adopt(kj::Own<Link> link, bool has_leader) {
  retire();
  current_ = kj::mv(link);
  has_other_members_ = current_->has_other_members();
  has_leader ? outage_.recovered(now()) : outage_.failed(describe_leaderless(*current_), now());
  if (!has_leader || search_.schedule().has_started())
    awaiting_recovery_ = await_recovery().eagerlyEvaluate([](kj::Exception&&) {});
  if (linked_.get() != nullptr) {
    linked_->fulfill();
  }
  const Link* watched = current_.get();
  if (discovers_members_) {
    current_->follow_members([this, watched](ClusterId cluster, const auto& endpoints) {
      if (current_.get() == watched) {
        members_are(cluster, endpoints);
        if (other_ != nullptr) {
          other_->members_are(cluster, endpoints);
        }
      }
    });
  }
  // The branch does not keep the link alive; it is gone before the link is, for tasks_ ends first.
  tasks_.add(current_->ended().then([this, watched]() {
    if (current_.get() == watched) {
      leave(*watched, "the connection was lost");
    } else {
      prune_later();
    }
  }));
}

void Channel::members_are(ClusterId cluster, const std::vector<std::string>& endpoints) {
  cluster_ = cluster;
  endpoints_.members_are(endpoints);
}

void Channel::retire() {
  awaiting_recovery_ = nullptr;
  end_suspicion();
  if (current_.get() != nullptr) {
    retired_.push_back(kj::mv(current_));
    prune_later();
  }
}

void Channel::prune_later() {
  // A link is destroyed in an event of its own, never inside one of its own promises.
  tasks_.add(kj::evalLater([this]() {
    retired_.erase(std::remove_if(retired_.begin(), retired_.end(),
                                  [](kj::Own<Link>& link) { return !link->isShared(); }),
                   retired_.end());
  }));
}

}  // namespace holdfast::sdk
