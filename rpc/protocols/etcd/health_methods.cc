#include "rpc/protocols/etcd/api/health.pb.h"
#include "rpc/protocols/etcd/translated_call.h"

/// gRPC's own health check, by which load balancers choose.
namespace holdfast::rpc::etcd {
namespace {

namespace health = ::grpc::health::v1;

constexpr std::string_view kHealthService = "grpc.health.v1.Health";

struct Check : Messages<health::HealthCheckRequest, health::HealthCheckResponse> {
  /// The empty service stands for the whole server.
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (!asked.service().empty()) return refuse(Status{Code::kNotFound, "unknown service"});
    return CheckHealth{};
  }
  static void write(const Answer& found, const ProtocolContext&, Answered& answer) {
    answer.set_status(std::get<Health>(found).is_stopping ? health::HealthCheckResponse::NOT_SERVING
                                                          : health::HealthCheckResponse::SERVING);
  }
};

const Method kHealthMethods[] = {translated<Check>(kHealthService, "Check")};

}  // namespace

Methods health_methods() { return kHealthMethods; }

}  // namespace holdfast::rpc::etcd
