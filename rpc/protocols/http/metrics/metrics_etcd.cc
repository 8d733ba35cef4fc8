#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "base/text.h"
#include "raft/quorum.h"
#include "rpc/methods.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/http/metrics/metrics.h"

namespace holdfast::rpc::http {
namespace {

/// As gRPC's interceptors write them, by number.
constexpr std::array<std::string_view, 17> kCodes = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

double count_calls(const MetricSources& context, const Request& like) {
  const CallCounters& calls = context.counters.calls.at(like.index());
  return static_cast<double>(calls.succeeded.value() + calls.failed.value() + calls.unknown.value());
}

/// Who this member is, and what it is part of. As etcd has it, the text is a label.
void add_identity(const MetricSources& context, Metrics& out) {
  const auto& learners = context.node.membership().learners;
  const bool is_learner = std::any_of(learners.begin(), learners.end(), [&](const raft::Member& member) {
    return member.id == context.identity.member;
  });
  out.gauge("etcd_server_id", "This member's id, in hexadecimal.", 1,
            {{"server_id", hex(context.identity.member.value())}});
  out.gauge("etcd_server_is_learner", "Whether this member is a learner.", is_learner ? 1 : 0);
  out.gauge("etcd_server_version", "The version of etcd whose API is served.", 1,
            {{"server_version", std::string(etcd::kServerVersion)}});
  constexpr std::string_view kMinorVersion =
      etcd::kClusterVersion.substr(0, etcd::kClusterVersion.rfind('.'));
  out.gauge("etcd_cluster_version", "The major and minor version of etcd whose API is served.", 1,
            {{"cluster_version", std::string(kMinorVersion)}});
}

void add_server(const MetricSources& context, Metrics& out) {
  const node::Node& node = context.node;
  const raft::Status status = node.status();
  const node::Held held = node.held();
  const node::Counters& counters = node.counters();
  out.gauge("etcd_server_has_leader", "Whether this member has a leader.", node.leader() ? 1 : 0);
  out.gauge("etcd_server_is_leader", "Whether this member is the leader.", node.is_leader() ? 1 : 0);
  out.counter("etcd_server_leader_changes_seen_total", "Leader changes seen by this member.",
              number(counters.leader_changes));
  out.counter("etcd_server_proposals_committed_total",
              "Index of the last log entry that is known to be committed.",
              static_cast<double>(status.commit.value()));
  out.counter("etcd_server_proposals_applied_total", "Index of the last log entry applied on this member.",
              static_cast<double>(node.machine().applied().value()));
  out.gauge("etcd_server_proposals_pending", "Writes that are waiting to be committed.",
            static_cast<double>(held.proposals));
  out.counter("etcd_server_proposals_failed_total", "Writes that were dropped, or whose outcome is unknown.",
              static_cast<double>(held.proposals_failed));
  out.counter("etcd_server_read_indexes_failed_total",
              "Linearizable reads that failed because no majority confirmed the leader in time.",
              static_cast<double>(held.reads_failed));
  out.counter("etcd_server_slow_read_indexes_total",
              "Leader confirmations for linearizable reads that took 100 ms or more.",
              static_cast<double>(held.slow_confirmations));
  out.counter("etcd_server_slow_apply_total",
              "Batches of log entries whose application took longer than 100 ms.",
              number(counters.slow_applies));
  out.counter("etcd_server_heartbeat_send_failures_total",
              "Heartbeats that this member sent at least one interval late while it was the leader.",
              static_cast<double>(status.late_heartbeats));
  out.counter("etcd_server_health_success", "Successful health checks (GET /health).",
              number(context.counters.healthy));
  out.counter("etcd_server_health_failures", "Failed health checks (GET /health).",
              number(context.counters.unhealthy));
}

void add_storage(const MetricSources& context, Metrics& out) {
  const DataDirectory& directory = context.data_directory;
  if (directory.storage_use) {
    const node::StorageUse use = directory.storage_use();
    const std::uint64_t used = use.log + use.history + use.state;
    out.gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the log and the checkpoint on the disk.",
              static_cast<double>(used + use.unused));
    out.gauge("etcd_mvcc_db_total_size_in_use_in_bytes",
              "Bytes of the log and the checkpoint that are in use.", static_cast<double>(used));
    out.gauge("etcd_server_quota_backend_bytes",
              "The size that the log and the checkpoint may reach before the disk counts as nearly full.",
              static_cast<double>(used + use.unused + use.free));
  }
  if (directory.log) {
    out.histogram("etcd_disk_wal_fsync_duration_seconds",
                  "Latency of writing and syncing a batch of log entries.", directory.log->commits);
  }
  if (directory.checkpoint) {
    out.histogram("etcd_disk_backend_commit_duration_seconds", "Latency of writing and syncing a checkpoint.",
                  directory.checkpoint->commits);
  }
  const node::Counters& counters = context.node.counters();
  out.counter("etcd_mvcc_put_total", "Keys written on this member.", number(counters.puts));
  out.counter("etcd_mvcc_delete_total", "Keys deleted on this member.", number(counters.deletes));
  out.counter("etcd_mvcc_range_total", "Key reads that clients sent to this member.",
              count_calls(context, GetRange()));
  out.counter("etcd_mvcc_txn_total", "Transactions that clients sent to this member.",
              count_calls(context, Transact()));
}

void add_members(const MetricSources& context, Metrics& out) {
  if (!context.server.traffic) return;
  for (const MemberId member : raft::all_members(context.node.membership())) {
    const auto known = context.server.traffic->find(member);
    if (known == context.server.traffic->end()) continue;
    const node::TrafficCounters& traffic = known->second;
    const Labels to = {{"To", hex(member.value())}};
    out.counter("etcd_network_peer_received_bytes_total", "Bytes received from a member.",
                number(traffic.bytes_received), {{"From", hex(member.value())}});
    out.counter("etcd_network_peer_sent_bytes_total", "Bytes sent to a member.", number(traffic.bytes_sent),
                to);
    out.counter("etcd_network_peer_sent_failures_total",
                "Messages that could not be sent to a member, and connections that were lost or could not be "
                "established.",
                number(traffic.failures), to);
    out.histogram("etcd_network_peer_round_trip_time_seconds", "Network round-trip time to a member.",
                  traffic.round_trips, to);
  }
}

std::string_view type_of(const etcd::Method& method) {
  if (method.streams_requests) return method.streams_answers ? "bidi_stream" : "client_stream";
  return method.streams_answers ? "server_stream" : "unary";
}

void add_method(const etcd::Method& method, const GrpcCounters& counters, Metrics& out) {
  const Labels labels = {{"grpc_type", std::string(type_of(method))},
                         {"grpc_service", std::string(method.service)},
                         {"grpc_method", std::string(method.name)}};
  out.counter("grpc_server_started_total", "gRPC calls started.", number(counters.started), labels);
  out.counter("grpc_server_msg_received_total", "Messages received over gRPC.",
              number(counters.messages_received), labels);
  out.counter("grpc_server_msg_sent_total", "Messages sent over gRPC.", number(counters.messages_sent),
              labels);
  out.histogram("grpc_server_handling_seconds", "Duration of gRPC calls.", counters.durations, labels);
  for (std::size_t code = 0; code < counters.handled.size(); ++code) {
    if (counters.handled[code].value() == 0) continue;
    Labels with_code = labels;
    with_code.push_back({"grpc_code", std::string(kCodes[code])});
    out.counter("grpc_server_handled_total", "gRPC calls completed.", number(counters.handled[code]),
                std::move(with_code));
  }
}

}  // namespace

void add_etcd_metrics(const MetricSources& context, Metrics& out) {
  add_identity(context, out);
  add_server(context, out);
  add_storage(context, out);
  add_members(context, out);
  out.counter("etcd_network_client_grpc_received_bytes_total", "Bytes of messages received over gRPC.",
              number(context.counters.grpc_bytes_received));
  out.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of messages sent over gRPC.",
              number(context.counters.grpc_bytes_sent));
  // Methods that nobody has called are left out.
  for (const etcd::Method* const method : etcd::all_methods()) {
    const auto counted = context.counters.grpc.find(method);
    if (counted != context.counters.grpc.end()) add_method(*method, counted->second, out);
  }
}

}  // namespace holdfast::rpc::http
