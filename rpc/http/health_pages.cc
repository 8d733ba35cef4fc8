#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "rpc/capnp/api_call.h"
#include "rpc/etcd/header.h"
#include "rpc/http/answer.h"
#include "rpc/http/handlers.h"
#include "rpc/http/url.h"
#include "rpc/http/v1/native_json.h"

namespace holdfast::rpc::http {
namespace {

constexpr milliseconds kReadTime{3000};

// Conditions that etcd has an alarm for.
struct Alarm {
  std::string_view condition;
  std::string_view name;
};
constexpr Alarm kAlarms[] = {{"short_of_space", "NOSPACE"}, {"state_disputed", "CORRUPT"}};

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
  write_json_text(reason, text);
  return send_answer(response, client.headers, reason.empty() ? 200 : 503, "application/json", text + "}");
}

kj::Promise<void> send_checks(Client& client, const HttpRequest& request, Response& response,
                              const std::vector<Check>& checks) {
  std::string text;
  bool passed = true;
  for (const Check& check : checks) {
    passed = passed && check.failure.empty();
    text += check.failure.empty() ? "[+]" + check.name + " ok\n"
                                  : "[-]" + check.name + " failed: " + check.failure + "\n";
  }
  text += std::string(request.path) + (passed ? " check passed\n" : " check failed\n");
  return send_answer(response, client.headers, passed ? 200 : 503, "text/plain; charset=utf-8",
                     passed && !has_parameter(request, "verbose") ? "ok" : text);
}

}  // namespace

kj::Promise<void> serve_version(Client& client, const HttpRequest& /*request*/, Response& response) {
  return send_answer(response, client.headers, 200, "application/json",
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
kj::Promise<void> serve_livez(Client& client, const HttpRequest& request, Response& response) {
  return send_checks(client, request, response, {{"serializable_read", ""}});
}

/// Fails for every condition that `holdfast health` reports.
kj::Promise<void> serve_readyz(Client& client, const HttpRequest& request, Response& response) {
  return current_health(client).then([&client, &request, &response](const Health& health) {
    std::vector<Check> checks{{"serializable_read", ""}};
    for (const node::Condition& condition : health.conditions) {
      if (has_parameter(request, "exclude", condition.name)) continue;
      checks.push_back({condition.name, condition.reason});
    }
    if (has_parameter(request, "exclude", "linearizable_read")) {
      return send_checks(client, request, response, checks);
    }
    return why_no_read(client).then([&client, &request, &response, checks](std::string why) mutable {
      checks.push_back({"linearizable_read", std::move(why)});
      return send_checks(client, request, response, checks);
    });
  });
}

}  // namespace holdfast::rpc::http
