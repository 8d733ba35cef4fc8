#include <cmath>
#include <functional>
#include <nlohmann/json.hpp>

#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/http/handlers.h"
#include "rpc/protocols/http/metrics/metrics.h"
#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::http {

namespace {

/// One array per field, which takes a third of the space of one object per point.
std::string traffic_json(const TrafficHistory& history, Instant now) {
  const auto column = [&history](const auto& field) {
    auto values = nlohmann::json::array();
    for (const TrafficHistory::Point& point : history.points()) {
      const std::optional<double> value = std::invoke(field, point);
      values.push_back(value ? nlohmann::json(std::round(*value * 100) / 100) : nlohmann::json());
    }
    return values;
  };
  using Point = TrafficHistory::Point;
  const auto age = [now](const Point& point) {
    return std::chrono::duration<double>(now - point.at).count();
  };
  return nlohmann::json{{"ageSeconds", column(age)},
                        {"requests", column(&Point::requests)},
                        {"errors", column(&Point::errors)},
                        {"commits", column(&Point::commits)},
                        {"medianMs", column(&Point::median_ms)},
                        {"p99Ms", column(&Point::p99_ms)}}
      .dump();
}

}  // namespace

kj::Promise<void> serve_traffic(Client& client, const HttpRequest& /*request*/, Response& response) {
  return ask(client.context, ReadMetrics{}, client.options())
      .then([&context = client.context, &response](const Result<rpc::Answer>& admitted) {
        if (!admitted) return send_rejection(response, ErrorFormat::kText, 403, admitted.error().message);
        return send_answer(response, 200, "application/json",
                           traffic_json(context.traffic, context.loop.now()));
      });
}

kj::Promise<void> serve_metrics(Client& client, const HttpRequest& /*request*/, Response& response) {
  return ask(client.context, ReadMetrics{}, client.options())
      .then([&client, &response](const Result<rpc::Answer>& admitted) {
        if (!admitted) {
          return send_rejection(response, ErrorFormat::kText, 403, admitted.error().message);
        }
        const ProtocolContext& context = client.context;
        const MetricSources sources{*std::get<const MemberInfo*>(*admitted), context.loop, context.counters,
                                    context.audit};
        Metrics metrics;
        add_etcd_metrics(sources, metrics);
        add_holdfast_metrics(sources, metrics);
        add_sharing_metrics(sources, metrics);
        add_process_metrics(metrics);
        return send_answer(response, 200, "text/plain; version=0.0.4; charset=utf-8", metrics.text());
      });
}

}  // namespace holdfast::rpc::http
