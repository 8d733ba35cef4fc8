#include "client/cpp/calls/cluster_requests.h"

#include <kj/timer.h>
#include <kj/vector.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/endpoint.h"
#include "base/limits.h"
#include "client/cpp/calls/pages.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "client/cpp/link/link.h"
#include "client/cpp/link/name_lookup.h"
#include "net/connect.h"
#include "schema/api.capnp.h"
#include "schema/lease.h"

namespace holdfast::sdk {

using session::Repeat;

namespace {

std::string role_name(schema::Cluster::Role role) {
  switch (role) {
    case schema::Cluster::Role::FOLLOWER:
      return "follower";
    case schema::Cluster::Role::PRE_CANDIDATE:
      return "pre_candidate";
    case schema::Cluster::Role::CANDIDATE:
      return "candidate";
    case schema::Cluster::Role::LEADER:
      return "leader";
    default:
      return "unknown";
  }
}

void append_conditions(capnp::List<schema::Cluster::Condition>::Reader from,
                       std::vector<client::Condition>& to) {
  for (const auto condition : from)
    to.push_back({string_of(condition.getName()), string_of(condition.getReason())});
}

void read_storage(schema::Cluster::MemberStatus::Reader member, client::MemberInfo& info) {
  if (!member.hasStorage()) {
    return;
  }
  const auto use = member.getStorage();
  info.storage = {use.getLog(), use.getHistory(), use.getState(), use.getUnused()};
  const auto limits = member.getHistoryLimits();
  info.history_limits = {milliseconds(limits.getAgeMs()), limits.getBytes()};
  info.history_first_revision = member.getHistoryFirstRevision();
}

client::ClusterStatus read_status(schema::Cluster::Status::Reader status) {
  client::ClusterStatus result{status.getClusterId(), string_of(status.getLeader()), {}};
  if (status.getQuorum() == schema::Cluster::Quorum::LOST) result.failure_tolerance = -1;
  if (status.getQuorum() == schema::Cluster::Quorum::PRESENT)
    result.failure_tolerance = status.getFailureTolerance();
  for (auto member : status.getMembers()) {
    result.members.push_back({member.getId(), string_of(member.getName()), string_of(member.getEndpoint()),
                              role_name(member.getRole()), member.getTerm(), member.getCommitIndex(),
                              member.getAppliedIndex(), member.getHealthy(), read_conditions(member)});
    client::MemberInfo& info = result.members.back();
    read_storage(member, info);
    info.auth_mode = static_cast<client::AuthMode>(member.getAuthMode());
    info.checks_members = member.getChecksMembers();
    info.shared_ca = string_of(member.getSharedCa());
    info.version = string_of(member.getVersion());
    info.feature_level = member.getFeatureLevel();
    info.max_feature_level = member.getMaxFeatureLevel();
    info.would_refuse = read_texts(member.getWouldRefuse());
    if (const auto memory = member.getMemory(); member.hasMemory())
      info.memory = {memory.getLimit(), memory.getQuota(), memory.getState()};
  }
  return result;
}

}  // namespace

kj::Promise<Result<std::vector<milliseconds>>> keep_alive(Engine& engine,
                                                          std::vector<client::LeaseId> leases) {
  using Ttls = std::vector<milliseconds>;
  if (leases.size() > limits::kMaxLeasesPerCall) {
    return Result<Ttls>(fail(Errc::kLimitExceeded, std::to_string(leases.size()) +
                                                       " leases in one call exceed the limit of " +
                                                       std::to_string(limits::kMaxLeasesPerCall) +
                                                       "; split them into several calls"));
  }
  Request about{"keep leases alive", Repeat::kRead, engine.call_deadline()};
  return engine.caller().call<Ttls>(std::move(about), [leases = std::move(leases)](const Attempt& attempt) {
    auto request = attempt.link.leases().keepAliveRequest();
    attempt.fill(request.initCall());
    auto list = request.initLeases(static_cast<unsigned>(leases.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list.set(i, leases[i].value);
    }
    return ask_for_outcome<Ttls>(kj::mv(request), [](schema::Leases::KeptAlive::Reader kept) {
      Ttls ttls;
      for (auto ttl : kept.getTtlMs()) {
        ttls.emplace_back(ttl);
      }
      return ttls;
    });
  });
}

kj::Promise<Result<client::LeaseInfo>> show_lease(Engine& engine, LeaseId lease) {
  using client::LeaseInfo;
  const auto ask = [lease](const Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.leases().showRequest();
    attempt.fill(request.initCall());
    request.setLease(lease.value());
    return ask_for_page<LeaseInfo>(kj::mv(request), cursor, [](schema::Leases::Lease::Reader shown) {
      return read_lease<LeaseInfo>(shown);
    });
  };
  const auto append = [](LeaseInfo& all, LeaseInfo page) {
    all.remaining = page.remaining;
    append_items(all.attached, std::move(page.attached));
  };
  return read_pages<LeaseInfo>(engine, {"show a lease", ask, append});
}

kj::Promise<Result<std::vector<client::LeaseInfo>>> list_leases(Engine& engine) {
  using Leases = std::vector<client::LeaseInfo>;
  const auto ask = [](const Attempt& attempt, const std::string& cursor) {
    auto request = attempt.link.leases().listRequest();
    attempt.fill(request.initCall());
    return ask_for_page<Leases>(kj::mv(request), cursor, [](schema::Leases::LeaseList::Reader list) {
      Leases leases;
      for (auto lease : list.getLeases()) {
        leases.push_back(read_lease<client::LeaseInfo>(lease));
      }
      return leases;
    });
  };
  return read_pages<Leases>(engine, {"list the leases", ask, append_items});
}

kj::Promise<Result<client::ClusterStatus>> status(Engine& engine) {
  return engine.caller().call<client::ClusterStatus>(
      for_any_release({"get the cluster status", Repeat::kRead, engine.call_deadline()}),
      [](const Attempt& attempt) {
        auto request = attempt.link.cluster().statusRequest();
        attempt.fill(request.initCall());
        return ask<client::ClusterStatus>(
            kj::mv(request),
            [](schema::Cluster::StatusResults::Reader results) { return read_status(results.getStatus()); });
      });
}

kj::Promise<Result<std::string>> who_am_i(Engine& engine) {
  return engine.caller().call<std::string>(
      {"get this client's address", Repeat::kRead, engine.call_deadline()}, [](const Attempt& attempt) {
        return ask<std::string>(
            attempt.link.cluster().whoAmIRequest(),
            [](schema::Cluster::WhoAmIResults::Reader results) { return string_of(results.getAddress()); });
      });
}

namespace {

using client::EndpointHealth;

EndpointHealth unwell(EndpointHealth health, std::string condition, std::string reason) {
  health.healthy = false;
  health.conditions.push_back({std::move(condition), std::move(reason)});
  return health;
}

EndpointHealth unreachable(EndpointHealth health, std::string text, Reason cause) {
  using enum EndpointHealth::Failure;
  health.failure = cause == Reason::kConnectionRefused ? kConnectionRefused
                   : cause == Reason::kNoHost          ? kNoHost
                   : cause == Reason::kNoResponse      ? kNoResponse
                                                       : kOther;
  return unwell(std::move(health), "unreachable", std::move(text));
}

/// A linearizable read, which needs a leader and a majority, and the way to them.
kj::Promise<EndpointHealth> try_to_read(Link& link, EndpointHealth health, milliseconds within) {
  auto request = link.cluster().revisionRequest();
  request.initCall().setTimeoutMs(
      static_cast<std::uint32_t>(std::min(within, limits::kMaxCallTimeout).count()));
  return request.send().then([health = std::move(health)](auto&& response) mutable {
    const auto outcome = response.getOutcome();
    if (!outcome.isError()) return std::move(health);
    return unwell(std::move(health), "not_serving",
                  "linearizable reads fail: " + read_error(outcome.getError()).message);
  });
}

kj::Promise<EndpointHealth> ask(Link& link, EndpointHealth health, bool alive, milliseconds within) {
  return link.cluster().selfRequest().send().then(
      [&link, health = std::move(health), alive,
       within](auto&& response) mutable -> kj::Promise<EndpointHealth> {
        const auto member = response.getMember();
        health.name = string_of(member.getName());
        health.last_term = member.getLastTerm();
        health.last_index = member.getLastIndex();
        health.healthy = true;
        if (alive) return std::move(health);
        health.conditions = read_conditions(member);
        health.healthy = health.conditions.empty();
        append_conditions(member.getWarnings(), health.conditions);
        if (!health.healthy) return std::move(health);
        return try_to_read(link, std::move(health), within);
      });
}

kj::Promise<EndpointHealth> ask(Engine& engine, EndpointHealth health, bool alive, milliseconds limit) {
  const auto endpoint = parse_endpoint(health.endpoint);
  if (!endpoint) return unwell(std::move(health), "unreachable", endpoint.error().message);

  const milliseconds for_the_read = limit * 4 / 5;  // so that its answer is back before the limit
  const auto cause = std::make_shared<Reason>();    // owner: the handler of errors
  auto asked = net::connect(engine.loop(), *endpoint, engine.options().connect_timeout, engine.encryption(),
                            net::caller_stream(), health.ip, cause.get())
                   .then([&engine, health, alive, for_the_read](kj::Own<net::MessageStream> stream) {
                     auto link = kj::refcounted<Link>(engine.loop(), kj::mv(stream), health.endpoint);
                     Link& used = *link;
                     return ask(used, health, alive, for_the_read).attach(kj::mv(link));
                   })
                   .catch_([health, cause](kj::Exception&& exception) {
                     return unreachable(health, exception.getDescription().cStr(), *cause);
                   });
  auto too_late = engine.loop().timer().afterDelay(delay(limit)).then([health, limit] {
    return unreachable(health, "no response within " + std::to_string(limit.count()) + " ms",
                       Reason::kNoResponse);
  });
  return asked.exclusiveJoin(kj::mv(too_late));
}

kj::Promise<kj::Array<EndpointHealth>> check_every_address(Engine& engine, const std::string& endpoint,
                                                           bool alive) {
  using Ips = Result<std::vector<std::string>>;
  const milliseconds limit = engine.options().call_timeout;
  if (!needs_lookup(endpoint)) return kj::joinPromises(kj::arr(ask(engine, {endpoint, ""}, alive, limit)));
  auto too_late = engine.loop().timer().afterDelay(delay(limit)).then([limit]() -> Ips {
    return fail(Errc::kUnavailable,
                "the name was not resolved within " + std::to_string(limit.count()) + " ms");
  });
  return look_up_ips(engine.loop(), endpoint)
      .exclusiveJoin(kj::mv(too_late))
      .then([&engine, endpoint, alive,
             deadline = engine.call_deadline()](const Ips& ips) -> kj::Promise<kj::Array<EndpointHealth>> {
        if (!ips) return kj::arr(unreachable({endpoint, ""}, ips.error().message, ips.error().reason));
        const auto left = std::max(std::chrono::ceil<milliseconds>(deadline - now()), milliseconds(1));
        kj::Vector<kj::Promise<EndpointHealth>> checks;
        for (const std::string& ip : *ips)
          checks.add(ask(engine, {.endpoint = endpoint, .name = "", .ip = ip}, alive, left));
        return kj::joinPromises(checks.releaseAsArray());
      });
}

}  // namespace

std::vector<client::Condition> read_conditions(schema::Cluster::MemberStatus::Reader member) {
  std::vector<client::Condition> conditions;
  append_conditions(member.getConditions(), conditions);
  return conditions;
}

kj::Promise<Result<std::vector<EndpointHealth>>> health(Engine& engine, client::HealthOptions options) {
  kj::Vector<kj::Promise<kj::Array<EndpointHealth>>> answers;
  for (const std::string& address : engine.options().endpoints) {
    answers.add(check_every_address(engine, address, options.alive));
  }
  return kj::joinPromises(answers.releaseAsArray())
      .then([](kj::Array<kj::Array<EndpointHealth>> answered) -> Result<std::vector<EndpointHealth>> {
        std::vector<EndpointHealth> all;
        for (const auto& of_endpoint : answered)
          all.insert(all.end(), of_endpoint.begin(), of_endpoint.end());
        return all;
      });
}

}  // namespace holdfast::sdk
