#include "rpc/capnp/api_call.h"
#include "rpc/http/handlers.h"
#include "rpc/http/metrics/metrics.h"
#include "rpc/http/transport/response.h"

namespace holdfast::rpc::http {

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
