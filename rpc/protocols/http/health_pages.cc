#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/json_string.h"
#include "base/result.h"
#include "base/text.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/transport/response.h"
#include "rpc/protocols/http/transport/url.h"

namespace holdfast::rpc::http {
namespace {

constexpr milliseconds kReadTime{3000};

// Conditions that etcd has an alarm for.
struct Alarm {
  std::string_view condition;
  std::string_view name;
};
constexpr std::string_view kCorruption = "state_disputed";
constexpr Alarm kAlarms[] = {{"short_of_space", "NOSPACE"}, {kCorruption, "CORRUPT"}};

/// Whether the query contains the parameter. Without `value`, any value matches.
bool has_parameter(const HttpRequest& request, std::string_view name,
                   std::optional<std::string_view> value = {}) {
  return std::ranges::any_of(parse_query(request.query), [&](const QueryParameter& parameter) {
    return parameter.name == name && (!value || parameter.value == *value);
  });
}

/// /readyz and /livez: what was looked at, and why it is not well.
struct Check {
  std::string name;
  std::string failure;  ///< empty: none
};

/// Empty: linearizable reads through this member succeed.
kj::Promise<std::string> why_no_read(Client& client) {
  CallOptions options = client.options();
  options.timeout = kReadTime;
  return ask(client.context, NewestRevision{}, options).then([](const Result<Answer>& answer) {
    return answer ? std::string() : answer.error().message;
  });
}

kj::Promise<Health> current_health(Client& client) {
  return ask(client.context, CheckHealth{}, client.options()).then([](Result<Answer> answer) {
    return answer ? std::get<Health>(*std::move(answer)) : Health();
  });
}

/// `reason`: why the member is unhealthy; empty if it is healthy.
kj::Promise<void> send_health(Client& client, Response& response, std::string_view reason) {
  Counters& counters = client.context.counters;
  (reason.empty() ? counters.healthy : counters.unhealthy).add();
  std::string text = R"({"health":")";
  text += reason.empty() ? "true" : "false";
  text += R"(","reason":)";
  write_json_string(reason, text);
  return send_answer(response, reason.empty() ? 200 : 503, "application/json", text + "}");
}

std::string line_of(const Check& check) {
  if (check.failure.empty()) return "[+]" + check.name + " ok\n";
  return "[-]" + check.name + " failed: " + check.failure + "\n";
}

kj::Promise<void> send_checks(const HttpRequest& request, Response& response,
                              const std::vector<Check>& checks) {
  std::string text;
  bool passed = true;
  for (const Check& check : checks) {
    passed = passed && check.failure.empty();
    text += line_of(check);
  }
  text += std::string(request.path) + (passed ? " check passed\n" : " check failed\n");
  return send_answer(response, passed ? 200 : 503, "text/plain; charset=utf-8",
                     passed && !has_parameter(request, "verbose") ? "ok" : text);
}

/// NAME in /livez/NAME or /readyz/NAME.
std::optional<std::string_view> check_name(const HttpRequest& request) {
  const std::size_t slash = request.path.find('/', 1);
  if (slash == std::string_view::npos) return std::nullopt;
  return request.path.substr(slash + 1);
}

/// The status and the body are those of etcd 3.5.
kj::Promise<void> send_one_check(const HttpRequest& request, Response& response, const Check& check) {
  const bool passed = check.failure.empty();
  std::string text = !passed || has_parameter(request, "verbose") ? line_of(check) : "";
  text += passed ? "ok\n" : "\n";
  return send_answer(response, passed ? 200 : 503, "text/plain; charset=utf-8", text);
}

kj::Promise<void> reject_check(std::string_view name, std::string_view available, Response& response) {
  return send_rejection(response, ErrorFormat::kText, 404,
                        "unknown check \"" + abbreviated(name) + "\"; available: " + std::string(available));
}

/// Empty if this member is not a learner.
kj::Promise<std::string> why_learner(Client& client) {
  CallOptions options = client.options();
  options.caller = {};  // probes have no login, and the check reveals only this member's role
  const MemberId self = client.context.identity.member;
  return ask(client.context, ListMembers{.serializable = true}, options).then([self](Result<Answer> answer) {
    if (!answer) return answer.error().message;
    const auto is_this_learner = [self](const MemberEntry& entry) {
      return entry.member.id == self && entry.role == MemberRole::kLearner;
    };
    const bool is_learner = std::ranges::any_of(std::get<MemberList>(*answer).members, is_this_learner);
    return std::string(is_learner ? "this member is a learner" : "");
  });
}

kj::Promise<void> serve_readiness_check(Client& client, const HttpRequest& request, Response& response,
                                        std::string_view name) {
  const auto send = [&request, &response, name](std::string failure) {
    return send_one_check(request, response, {std::string(name), std::move(failure)});
  };
  if (name == "serializable_read") return send("");
  if (name == "linearizable_read") return why_no_read(client).then(kj::cp(send));
  if (name == "non_learner") return why_learner(client).then(kj::cp(send));
  if (name == "data_corruption") {
    return current_health(client).then([send](const Health& health) {
      const auto found = std::ranges::find(health.conditions, kCorruption, &node::Condition::name);
      return send(found == health.conditions.end() ? "" : "alarm activated: CORRUPT");
    });
  }
  return reject_check(name, "data_corruption, linearizable_read, non_learner, serializable_read", response);
}

}  // namespace

kj::Promise<void> serve_version(Client& /*client*/, const HttpRequest& /*request*/, Response& response) {
  return send_answer(response, 200, "application/json",
                     R"({"etcdserver":")" + std::string(etcd::kServerVersion) + R"(","etcdcluster":")" +
                         std::string(etcd::kClusterVersion) + R"("})");
}

/// As in etcd, checks the alarms and a read, which needs a leader.
kj::Promise<void> serve_health(Client& client, const HttpRequest& request, Response& response) {
  return current_health(client).then([&client, &request, &response](const Health& health) {
    for (const node::Condition& condition : health.conditions) {
      for (const Alarm& alarm : kAlarms) {
        if (condition.name != alarm.condition || has_parameter(request, "exclude", alarm.name)) continue;
        return send_health(client, response, "ALARM " + std::string(alarm.name) + ": " + condition.reason);
      }
    }
    if (has_parameter(request, "serializable", "true")) return send_health(client, response, "");
    return why_no_read(client).then([&client, &response](const std::string& why) {
      if (why.empty()) return send_health(client, response, "");
      return send_health(client, response, client.context.leader() ? "QGET ERROR:" + why : "RAFT NO LEADER");
    });
  });
}

/// Does not fail for problems that a restart cannot fix.
kj::Promise<void> serve_livez(Client& /*client*/, const HttpRequest& request, Response& response) {
  const Check check{"serializable_read", ""};
  const auto name = check_name(request);
  if (!name) return send_checks(request, response, {check});
  if (*name != check.name) return reject_check(*name, check.name, response);
  return send_one_check(request, response, check);
}

/// Fails for the conditions that `holdfast health` reports, except for lag that the whole quorum shares.
kj::Promise<void> serve_readyz(Client& client, const HttpRequest& request, Response& response) {
  if (const auto name = check_name(request)) return serve_readiness_check(client, request, response, *name);
  return current_health(client).then([&client, &request, &response](const Health& health) {
    std::vector<Check> checks{{"serializable_read", ""}};
    for (const node::Condition& condition : health.conditions) {
      if (condition.name == "stalled" || has_parameter(request, "exclude", condition.name)) continue;
      checks.push_back({condition.name, condition.reason});
    }
    if (has_parameter(request, "exclude", "linearizable_read")) {
      return send_checks(request, response, checks);
    }
    return why_no_read(client).then([&request, &response, checks](std::string why) mutable {
      checks.push_back({"linearizable_read", std::move(why)});
      return send_checks(request, response, checks);
    });
  });
}

}  // namespace holdfast::rpc::http
