#include "client/cpp/link/link.h"

#include <kj/timer.h>

#include <utility>

#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "schema/method.h"

namespace holdfast::sdk {

using session::MemberAction;

namespace {
/// For a member to say that it is there.
constexpr milliseconds kSilencePatience{750};
/// How many consecutive probes without a leader end the probing.
constexpr int kMostLeaderless = 3;
/// Bytes of a call's message, generously.
constexpr std::size_t kAroundParameters = 1024;
}  // namespace

LinkFailure LinkFailure::response(Error error) {
  const session::MemberAction action = session::action_after(error.code);
  return {std::move(error), action};
}

LinkFailure LinkFailure::silence(std::string why) { return {{Errc::kUnknown, std::move(why), {}}}; }

Link::Link(net::EventLoop& loop, kj::Own<net::MessageStream> stream, std::string address)
    : loop_(loop),
      address_(std::move(address)),
      connection_(kj::mv(stream)),
      leases_(service<schema::Leases>("leases")),
      config_(service<schema::Config>("config")),
      registry_(service<schema::Registry>("registry")),
      locks_(service<schema::Locks>("locks")),
      cluster_(service<schema::Cluster>("cluster")),
      ended_(connection_.on_disconnect().catch_([](kj::Exception&&) {}).fork()) {
  auto abandoned = kj::newPromiseAndFulfiller<void>();
  abandon_ = kj::mv(abandoned.fulfiller);
  abandoned_ = abandoned.promise.fork();
}

void Link::abandon() {
  is_abandoned_ = true;
  abandon_->fulfill();
}

/// `method`: of the bootstrap capability, that returns the service.
template <typename Service>
typename Service::Client Link::service(kj::StringPtr method) {
  return connection_.direct_caller()
      .service({capnp::typeId<schema::Holdfast>(), schema::method_number<schema::Holdfast>(method)})
      .castAs<Service>();
}

schema::Auth::Client& Link::auth() {
  if (!auth_) auth_.emplace(service<schema::Auth>("auth"));
  return *auth_;
}

schema::Events::Client& Link::events() {
  if (!events_) events_.emplace(service<schema::Events>("events"));
  return *events_;
}

kj::Promise<capnp::Response<schema::Cluster::SelfResults>> Link::ask_about_itself() {
  return cluster_.selfRequest().send().then([this, sent_at = loop_.now()](auto&& response) {
    round_trip_ = loop_.now() - sent_at;
    return capnp::Response<schema::Cluster::SelfResults>(kj::mv(response));
  });
}

void Link::ask_if_there() {
  if (asked_if_there_) return;
  asked_if_there_ = loop_.now();
  // A connection that breaks ends the calls by itself.
  asking_if_there_ = ask_about_itself()
                         .then([this](auto&&) { asked_if_there_.reset(); },
                               [this](kj::Exception&&) { asked_if_there_.reset(); })
                         .eagerlyEvaluate(nullptr);
}

kj::Promise<bool> Link::has_leader() {
  return kj::evalNow([this] {
           return ask_about_itself().then(
               [](auto&& response) { return response.getMember().getLeader().size() != 0; });
         })
      .catch_([](kj::Exception&&) { return false; });
}

bool Link::is_silent() const {
  return asked_if_there_ && loop_.now() - *asked_if_there_ >= kSilencePatience + round_trip_;
}

kj::Promise<ClusterId> Link::cluster_id() {
  if (!cluster_id_) {
    cluster_id_ = ask_about_itself()
                      .then([this](auto&& response) {
                        const auto member = response.getMember();
                        if (member.getMaxMessageBytes() != 0)
                          max_message_bytes_ = member.getMaxMessageBytes();
                        max_feature_level_ = member.getMaxFeatureLevel();
                        had_leader_ = member.getLeader().size() != 0;
                        has_other_members_ = member.getOthers().size() != 0;
                        return ClusterId(member.getClusterId());
                      })
                      .fork();
  }
  return cluster_id_->addBranch();
}

Result<void> Link::check_size(std::size_t bytes) const {
  if (bytes + kAroundParameters <= max_message_bytes_) return {};
  return fail(Errc::kLimitExceeded,
              "the request is " + std::to_string(bytes) + " bytes, but the member accepts at most " +
                  std::to_string(max_message_bytes_) +
                  " per message; send less data per request, or raise holdfastd --max-request-bytes");
}

Result<void> Link::check_level(std::uint16_t level) const {
  if (level <= max_feature_level_) return {};
  if (max_feature_level_ < kOldestServedLevel) {
    return fail(Errc::kNotEnabled, "the member at " + address_ +
                                       " runs a version before 0.8.0, which this client needs; upgrade all "
                                       "members to 0.8.0 or later");
  }
  return fail(Errc::kNotEnabled, "the request needs feature level " + std::to_string(level) +
                                     ", which the member at " + address_ +
                                     " does not support; upgrade all members");
}

void Link::follow_members(Learn learn) {
  learn_ = std::move(learn);
  // It ends with the connection, with a member that stops, and with one that does not know the call.
  following_ = cluster_id()
                   .then([this](ClusterId cluster) { return ask_for_members(cluster, {}); })
                   .eagerlyEvaluate([](kj::Exception&&) {});
}

kj::Promise<void> Link::ask_for_members(ClusterId cluster, std::vector<std::string> known) {
  auto request = cluster_.endpointsRequest();
  auto told = request.initKnown(static_cast<unsigned>(known.size()));
  for (unsigned i = 0; i < told.size(); ++i) {
    told.set(i, as_text(known[i]));
  }
  return request.send().then([this, cluster](auto&& response) {
    std::vector<std::string> endpoints;
    for (auto endpoint : response.getEndpoints()) {
      endpoints.push_back(string_of(endpoint));
    }
    learn_(cluster, endpoints);
    return ask_for_members(cluster, std::move(endpoints));
  });
}

kj::Promise<LinkFailure> Link::useless() {
  // Leaves the member enough time for an election.
  constexpr ProbePolicy kPolicy{milliseconds(1000), milliseconds(1000), milliseconds(2000)};
  return await_failure(useless_, kPolicy);
}

kj::Promise<LinkFailure> Link::stalled() {
  // At worst 2.25 s for a hung member. A partitioned member reports its leader for up to 1.6 s, so 2.75 s.
  constexpr ProbePolicy kPolicy{milliseconds(750), milliseconds(200), milliseconds(1500)};
  return await_failure(stalled_, kPolicy);
}

kj::Promise<LinkFailure> Link::await_failure(Monitor& monitor, ProbePolicy policy) {
  if (std::exchange(monitor.needs_start, false)) {
    auto lost = ended().then([] { return LinkFailure::silence("the connection was lost"); });
    auto moved = abandoned().then([] {
      return LinkFailure{{Errc::kUnknown, "the client moved to another member", {}}, MemberAction::kStay};
    });
    monitor.failure = probe(policy, {}, 0)
                          .exclusiveJoin(kj::mv(lost))
                          .exclusiveJoin(kj::mv(moved))
                          .then([&monitor](LinkFailure failure) {
                            monitor.needs_start = failure.action != MemberAction::kLeave;
                            return failure;
                          })
                          .fork();
  }
  return monitor.failure.addBranch();
}

kj::Promise<LinkFailure> Link::probe(ProbePolicy policy, std::string leader, int leaderless) {
  struct Answer {
    bool came = false;
    std::string leader;
  };
  auto answer = ask_about_itself()
                    .then(
                        [](auto&& response) {
                          return Answer{true, string_of(response.getMember().getLeader())};
                        },
                        [](kj::Exception&&) { return Answer{}; })
                    .exclusiveJoin(loop_.timer().afterDelay(delay(policy.timeout + round_trip_)).then([]() {
                      return Answer{};
                    }));
  return answer.then(
      [this, policy, leader = std::move(leader), leaderless](Answer got) mutable -> kj::Promise<LinkFailure> {
        in_touch_ = !got.leader.empty();
        int in_a_row = in_touch_ ? 0 : leaderless + 1;
        if (!got.came) return LinkFailure::silence("the member stopped responding");
        if (in_a_row >= kMostLeaderless)
          return LinkFailure{{Errc::kUnknown, "the member has no leader", {}}, MemberAction::kSuspect};
        if (in_touch_ && !leader.empty() && got.leader != leader)
          return LinkFailure{{Errc::kUnknown, "the leader changed", {}}, MemberAction::kStay};
        return loop_.timer()
            .afterDelay(delay(in_touch_ ? policy.interval : policy.leaderless_interval))
            .then([this, policy, leader = in_touch_ ? std::move(got.leader) : std::move(leader),
                   in_a_row]() mutable { return probe(policy, std::move(leader), in_a_row); });
      });
}

}  // namespace holdfast::sdk
