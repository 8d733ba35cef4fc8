#include <algorithm>
#include <map>
#include <string>

#include "base/version.h"
#include "net/encryption.h"
#include "rpc/auth/audit_log.h"
#include "rpc/methods.h"
#include "rpc/methods/member_status.h"
#include "rpc/protocols/http/metrics/metrics.h"
#include "state/feature_level.h"

namespace holdfast::rpc::http {
namespace {

void add_versions(const state::Machine& machine, Metrics& out) {
  out.gauge("holdfast_build_info", "Always 1. The label contains this member's version of Holdfast.", 1,
            {{"version", std::string(release_version())}});
  out.gauge("holdfast_feature_level", "The cluster's feature level, as this member has applied it.",
            machine.feature_level());
  out.gauge("holdfast_max_feature_level", "The highest feature level that this member supports.",
            state::kSupportedLevel);
}

void add_state(const MetricSources& context, Metrics& out) {
  const state::Machine& machine = context.node.machine();
  const auto gauge = [&out](std::string_view name, std::string_view help, std::uint64_t value) {
    out.gauge(name, help, static_cast<double>(value));
  };
  gauge("holdfast_term", "The current Raft term of this member.", context.node.term().value());
  gauge("holdfast_revision", "The revision that this member has applied.", machine.revision().value());
  gauge("holdfast_keys", "Keys.", machine.config().all().size());
  gauge("holdfast_leases", "Leases.", machine.leases().all().size());
  gauge("holdfast_locks_held", "Locks that are held.", machine.locks().held());
  gauge("holdfast_lock_waiters", "Requests waiting for a lock.", machine.locks().waiters());
  gauge("holdfast_services", "Services with at least one instance.", machine.registry().services().size());
  gauge("holdfast_service_instances", "Registered instances.", machine.registry().all().size());
  gauge("holdfast_watches", "Open watches at this member.", context.node.held().watches);
}

void add_service_health(const MetricSources& context, Metrics& out) {
  std::map<std::string, std::size_t> instances = {{"passing", 0}, {"warning", 0}, {"critical", 0}};
  std::map<Routing, std::size_t> services;
  std::size_t unchecked = 0;
  for (const auto& [name, service] : context.node.machine().registry().summaries()) {
    instances["passing"] += service.health.all() - service.health.critical() - service.warning;
    instances["warning"] += service.warning;
    instances["critical"] += service.health.critical();
    ++services[service.health.routing()];
    if (service.needing_daemon > 0 && !has_check_daemon(context.node, name))
      unchecked += service.needing_daemon;
  }
  for (const auto& [health, count] : instances) {
    out.gauge("holdfast_service_instances_by_health", "Listed instances, by health.",
              static_cast<double>(count), {{"health", health}});
  }
  out.gauge("holdfast_service_instances_unchecked", "Instances without a lease whose check no daemon runs.",
            static_cast<double>(unchecked));
  out.gauge("holdfast_services_failing_open", "Services that send traffic to critical instances.",
            static_cast<double>(services[Routing::kFailingOpen]));
  out.gauge("holdfast_services_unavailable", "Services that have instances, but none that receives traffic.",
            static_cast<double>(services[Routing::kUnavailable]));
}

void add_applied(const node::Counters& counters, Metrics& out) {
  out.counter("holdfast_service_changes_total", "Changes of registered instances.",
              number(counters.service_changes));
  out.counter("holdfast_leases_granted_total", "Leases granted.", number(counters.leases_granted));
  out.counter("holdfast_leases_ended_total", "Leases that were revoked or expired.",
              number(counters.leases_ended));
  out.counter("holdfast_leases_expired_total", "Leases that expired while this member was the leader.",
              number(counters.leases_expired));
  out.counter("holdfast_instances_expired_total",
              "Instances whose leases expired while this member was the leader.",
              number(counters.instances_expired));
  out.counter("holdfast_locks_lost_total",
              "Locks that were lost with a lease or session while this member was the leader.",
              number(counters.locks_lost));
  out.counter("holdfast_leases_renewed_total", "Renewals of leases by this member as the leader.",
              number(counters.leases_renewed));
  out.counter("holdfast_locks_granted_total", "Locks granted.", number(counters.locks_granted));
  out.histogram("holdfast_lock_wait_seconds", "Time from joining a lock's queue to the grant.",
                counters.lock_waits);
  out.histogram("holdfast_lock_hold_seconds", "Time from a lock's grant to its release.",
                counters.lock_holds);
}

void add_calls(const Counters& counters, Metrics& out) {
  for (std::size_t method = 0; method < Methods::kNames.size(); ++method) {
    const CallCounters& calls = counters.calls[method];
    const Labels labels = {{"method", std::string(Methods::kNames[method])}};
    const auto outcome = [&](const char* name, const Counter& counter) {
      Labels with_outcome = labels;
      with_outcome.push_back({"outcome", name});
      out.counter("holdfast_calls_total", "Client requests over all protocols.", number(counter),
                  std::move(with_outcome));
    };
    if (calls.succeeded.value() + calls.failed.value() + calls.unknown.value() == 0) continue;
    outcome("ok", calls.succeeded);
    outcome("error", calls.failed);
    outcome("unknown", calls.unknown);
    out.counter("holdfast_slow_calls_total", "Requests that took longer than --slow.", number(calls.slow),
                labels);
    out.histogram("holdfast_call_duration_seconds", "Latency of client requests.", calls.durations, labels);
  }
  out.counter("holdfast_member_calls_total", "Requests that other members forwarded to this member.",
              number(counters.calls_of_members));
}

void add_memory(const node::MemoryStatus& memory, Metrics& out) {
  out.gauge("holdfast_memory_limit_bytes", "The memory limit of this member. 0 means no limit.",
            static_cast<double>(memory.limit_bytes));
  out.gauge("holdfast_memory_quota_bytes",
            "The size of the state at which new data is rejected. 0 means no limit.",
            static_cast<double>(memory.quota_bytes));
  const auto kind = [&out](const char* name, std::uint64_t bytes) {
    out.gauge("holdfast_memory_state_bytes", "The estimated memory of the state, by kind.",
              static_cast<double>(bytes), {{"kind", name}});
  };
  kind("keys", memory.use.keys);
  kind("history", memory.use.history);
  kind("services", memory.use.services);
  kind("locks", memory.use.locks);
  kind("lock_records", memory.use.lock_records);
  kind("leases", memory.use.leases);
  kind("sessions", memory.use.sessions);
  kind("auth", memory.use.auth);
}

void add_buffers(const std::vector<BufferUse>& budgets, Metrics& out) {
  for (const BufferUse& use : budgets) {
    const Labels labels = {{"kind", use.kind}};
    out.gauge("holdfast_client_buffer_bytes", "Memory in partly received requests and in unread responses.",
              static_cast<double>(use.used_bytes), labels);
    out.gauge("holdfast_client_buffer_limit_bytes", "The size above which the member evicts clients.",
              static_cast<double>(use.limit_bytes), labels);
    out.counter("holdfast_client_evictions_total",
                "Times that a connection was closed, or its partial requests were rejected, to free buffers.",
                static_cast<double>(use.evictions), labels);
  }
}

void add_overload(const Overload& overload, Metrics& out) {
  out.gauge("holdfast_client_connections", "Open client connections.",
            static_cast<double>(overload.connections()));
  out.gauge("holdfast_client_connection_limit", "The effective limit on client connections.",
            static_cast<double>(overload.connection_limit()));
  const auto rejections = [&out](const char* reason, const Counter& count) {
    out.counter("holdfast_overload_rejections_total",
                "Streams, waiting requests and new connections that failed because of overload.",
                number(count), {{"reason", reason}});
  };
  rejections("connections", overload.rejected_for_connections());
  rejections("lag", overload.rejected_for_lag());
}

void add_disk(const DataDirectory& directory, Metrics& out) {
  if (directory.storage_use) {
    const node::StorageUse use = directory.storage_use();
    const auto kind = [&out](const char* name, std::uint64_t bytes) {
      out.gauge("holdfast_disk_bytes", "Disk usage of the data directory, by kind.",
                static_cast<double>(bytes), {{"kind", name}});
    };
    kind("log", use.log);
    kind("history", use.history);
    kind("state", use.state);
    kind("unused", use.unused);
  }
  const auto written = [&out](const char* kind, const node::WriteCounters* counters) {
    if (!counters) return;
    out.counter("holdfast_disk_written_bytes_total", "Bytes committed to the log and the checkpoint.",
                number(counters->bytes), {{"kind", kind}});
    out.counter("holdfast_storage_verifications_total", "Completed checks of the file against its checksums.",
                number(counters->verifications), {{"kind", kind}});
    out.gauge("holdfast_storage_damaged", "1 if the file is known to be damaged.",
              counters->is_damaged ? 1 : 0, {{"kind", kind}});
  };
  written("log", directory.log);
  written("checkpoint", directory.checkpoint);
}

void add_backups(const BackupStatistics& backups, Metrics& out) {
  using Seconds = std::chrono::duration<double>;
  out.gauge("holdfast_backup_age_seconds",
            "Age of this member's newest scheduled backup, or the time since the start if there is none.",
            Seconds(backups.age).count());
  out.gauge("holdfast_backup_present", "1 if this member has saved or found a scheduled backup of its data.",
            backups.is_present ? 1 : 0);
  out.gauge("holdfast_backup_interval_seconds", "The value of --backup-interval.",
            Seconds(backups.interval).count());
  out.counter("holdfast_backup_failures_total", "Scheduled backups that failed.",
              static_cast<double>(backups.failures));
}

void add_certificates(const char* port, const net::Encryption* encryption, Instant now, Metrics& out) {
  if (encryption == nullptr || !encryption->credentials) return;
  encryption->credentials->reload_if_changed(now);  // a renewal may precede the next connection
  std::map<std::string, std::int64_t> earliest;
  for (const tls::Facts& facts : encryption->credentials->certificates()) {
    const auto found = earliest.try_emplace(facts.is_authority ? "ca" : "member", facts.validity.ends).first;
    found->second = std::min(found->second, facts.validity.ends);
  }
  for (const auto& [kind, expiry] : earliest) {
    out.gauge("holdfast_certificate_expiry_timestamp_seconds",
              "The earliest expiry of a port's certificates, in Unix time.", static_cast<double>(expiry),
              {{"port", port}, {"kind", kind}});
  }
}

}  // namespace

void add_holdfast_metrics(const MetricSources& context, Metrics& out) {
  std::uint64_t bad_frames = 0;
  if (context.server.traffic != nullptr) {
    for (const auto& [member, traffic] : *context.server.traffic) bad_frames += traffic.bad_frames.value();
  }
  out.counter("holdfast_peer_bad_frames_total",
              "Frames from other members that were damaged. Each closed its connection.",
              static_cast<double>(bad_frames));
  const std::vector<node::Condition> conditions = context.node.conditions();
  out.gauge("holdfast_conditions", "Number of active health conditions. 0 means that this member is healthy.",
            static_cast<double>(conditions.size()));
  for (const node::Condition& condition : conditions) {
    out.gauge("holdfast_condition", "1 for each active health condition, by name.", 1,
              {{"name", condition.name}});
  }
  using Seconds = std::chrono::duration<double>;
  out.gauge("holdfast_staleness_seconds", "Time since this member's state was last known to be current.",
            Seconds(context.node.freshness().age).count());
  out.gauge("holdfast_clock_skew_seconds", "How far this member's clock is ahead of the cluster's time.",
            Seconds(context.node.clock_skew()).count());
  out.gauge("holdfast_failure_tolerance",
            "How many more voters can fail, as this member sees it. -1 means that there is no quorum.",
            failure_tolerance(context.node));
  out.counter("holdfast_log_dropped_lines_total", "Lines that could not be written to the server log.",
              context.server.dropped_log_lines != nullptr ? number(*context.server.dropped_log_lines) : 0);
  add_versions(context.node.machine(), out);
  add_state(context, out);
  add_service_health(context, out);
  add_applied(context.node.counters(), out);
  add_calls(context.counters, out);
  out.counter("holdfast_audit_dropped_lines_total", "Lines that could not be written to the audit log.",
              context.audit != nullptr ? static_cast<double>(context.audit->dropped()) : 0);
  if (context.server.buffer_use) add_buffers(context.server.buffer_use(), out);
  add_overload(context.overload, out);
  add_memory(context.node.memory(), out);
  add_disk(context.data_directory, out);
  add_certificates("client", context.server.client_encryption, context.loop.now(), out);
  add_certificates("peer", context.server.peer_encryption, context.loop.now(), out);
  if (context.server.backups) add_backups(context.server.backups(), out);
}

}  // namespace holdfast::rpc::http
