#include <string>

#include "rpc/protocols/etcd/counted_call.h"
#include "rpc/protocols/http/metrics/metrics.h"
#include "tests/catch.h"
#include "tests/rpc/calls.h"
#include "tests/rpc/http/connections.h"

namespace holdfast::test {
namespace {

/// The value of a series, named with its labels; empty: it is not there.
std::string value(const std::string& page, const std::string& series) {
  const std::string line = "\n" + series + " ";
  const std::size_t at = page.find(line);
  if (at == std::string::npos) return "";
  return page.substr(at + line.size(), page.find('\n', at + 1) - at - line.size());
}

struct Scraped {
  Cluster cluster;
  Member& member = cluster.leader();
  HttpPort port{cluster, member};
  HttpClient client{cluster, port};

  std::string page() {
    const auto answer = client.get("/metrics");
    REQUIRE(answer.status == 200);
    CHECK(answer.head.find("Content-Type: text/plain; version=0.0.4") != std::string::npos);
    return answer.body;
  }
};

}  // namespace

TEST_CASE("metrics count what clients did and what there is") {
  Scraped scraped;
  auto holdfast = scraped.cluster.connect(scraped.member);
  auto config = holdfast.configRequest().send().getConfig();
  put(scraped.cluster, config, "a", "1");
  put(scraped.cluster, config, "b", "1");
  auto leases = holdfast.leasesRequest().send().getLeases();
  const LeaseId lease = grant(scraped.cluster, leases, milliseconds(60'000));
  auto locks = holdfast.locksRequest().send().getLocks();
  REQUIRE(error_of(scraped.cluster.call(acquire_request(locks, "deploy", lease, false))));
  CHECK_FALSE(error_of(scraped.cluster.call(acquire_request(locks, "deploy", LeaseId(12345), false))));

  const std::string page = scraped.page();
  CHECK(value(page, "etcd_server_has_leader") == "1");
  CHECK(value(page, "etcd_mvcc_put_total") == "2");
  CHECK(value(page, "holdfast_keys") == "2");
  CHECK(value(page, "holdfast_leases") == "1");
  CHECK(value(page, "holdfast_leases_granted_total") == "1");
  CHECK(value(page, "holdfast_locks_held") == "1");
  CHECK(value(page, "holdfast_lock_wait_seconds_count") == "1");
  CHECK(value(page, "holdfast_calls_total{method=\"put\",outcome=\"ok\"}") == "2");
  CHECK(value(page, "holdfast_calls_total{method=\"acquire_lock\",outcome=\"error\"}") == "1");
  CHECK(value(page, "holdfast_call_duration_seconds_bucket{method=\"put\",le=\"+Inf\"}") == "2");
  CHECK(value(page, "holdfast_disk_bytes{kind=\"log\"}") == "1");
  CHECK(std::stod(value(page, "process_resident_memory_bytes")) > 1'000'000);
  CHECK(std::stod(value(page, "process_start_time_seconds")) > 1'600'000'000);
  CHECK(std::stod(value(page, "process_open_fds")) > 3);
}

TEST_CASE("what etcd's dashboards ask for has etcd's names, labels and types") {
  Scraped scraped;
  const auto page = scraped.page();
  CHECK(value(page, "etcd_cluster_version{cluster_version=\"3.6\"}") == "1");
  CHECK(value(page, "etcd_server_id{server_id=\"1\"}") == "1");
  CHECK(value(page, "etcd_server_is_learner") == "0");
  for (const std::string name :
       {"etcd_server_health_failures", "etcd_server_health_success",
        "etcd_server_heartbeat_send_failures_total", "etcd_server_slow_read_indexes_total"}) {
    CAPTURE(name);
    CHECK(page.find("\n# TYPE " + name + " counter\n") != std::string::npos);
    CHECK_FALSE(value(page, name).empty());
  }
}

TEST_CASE("health checks are counted by what they answered") {
  Cluster cluster(3);
  Member& member = cluster.follower();
  HttpPort port(cluster, member);
  HttpClient client(cluster, port);
  const std::string before = client.get("/metrics").body;
  CHECK(client.get("/health").status == 200);
  for (const auto& other : cluster.members) {
    if (other.get() != &member) other->kill();
  }
  CHECK(client.get("/health").status == 503);
  CHECK(client.get("/health?serializable=true").status == 200);
  const std::string after = client.get("/metrics").body;
  CHECK(value(before, "etcd_server_health_success") == "0");
  CHECK(value(after, "etcd_server_health_success") == "2");
  CHECK(value(after, "etcd_server_health_failures") == "1");
}

TEST_CASE("a call over gRPC is counted by its method and code, also if its caller has gone") {
  Scraped scraped;
  rpc::ProtocolContext& context = scraped.member.server->protocols();
  const rpc::etcd::Method& method = *rpc::etcd::find_method("/etcdserverpb.KV/Range");
  {
    rpc::etcd::CountedCall call(context, method);
    call.received(10);
    call.sent(20);
    call.ended(rpc::etcd::Code::kOk);
  }
  const rpc::etcd::CountedCall under_way(context, method);
  { const rpc::etcd::CountedCall dropped(context, method); }

  const std::string page = scraped.page();
  const std::string labels = "grpc_type=\"unary\",grpc_service=\"etcdserverpb.KV\",grpc_method=\"Range\"";
  CHECK(value(page, "grpc_server_started_total{" + labels + "}") == "3");
  CHECK(value(page, "grpc_server_handled_total{" + labels + ",grpc_code=\"OK\"}") == "1");
  CHECK(value(page, "grpc_server_handled_total{" + labels + ",grpc_code=\"Canceled\"}") == "1");
  CHECK(value(page, "grpc_server_handling_seconds_count{" + labels + "}") == "2");
  CHECK(value(page, "etcd_network_client_grpc_received_bytes_total") == "10");
  CHECK(value(page, "etcd_network_client_grpc_sent_bytes_total") == "20");
}

TEST_CASE("a label says what it is given, whatever its characters") {
  rpc::http::Metrics metrics;
  metrics.gauge("a", "A.", 1, {{"name", "b\"\\\n"}});
  CHECK(metrics.text() == "# HELP a A.\n# TYPE a gauge\na{name=\"b\\\"\\\\\\n\"} 1\n");
}

TEST_CASE("values of one name stand together, in whatever order they come") {
  rpc::http::Metrics metrics;
  metrics.counter("a_total", "A.", 1, {{"x", "1"}});
  metrics.gauge("b", "B.", 2);
  metrics.counter("a_total", "A.", 3, {{"x", "2"}});
  CHECK(metrics.text() ==
        "# HELP a_total A.\n# TYPE a_total counter\na_total{x=\"1\"} 1\na_total{x=\"2\"} 3\n"
        "# HELP b B.\n# TYPE b gauge\nb 2\n");
}

}  // namespace holdfast::test
