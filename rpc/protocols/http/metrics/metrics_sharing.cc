#include <map>

#include "rpc/accounts/limit_warnings.h"
#include "rpc/accounts/watch_budget.h"
#include "rpc/accounts/watcher_list.h"
#include "rpc/protocols/http/metrics/metrics.h"

namespace holdfast::rpc::http {

namespace {

void add_quota_metrics(const state::Tables& tables, Metrics& out) {
  for (const auto& [name, quota] : tables.quotas.all()) {
    out.gauge("holdfast_quota_used_bytes", "The estimated memory of the names in a quota's scopes.",
              static_cast<double>(state::used_bytes(tables, quota)), {{"quota", name}});
    out.gauge("holdfast_quota_limit_bytes", "The size of a quota.", static_cast<double>(quota.bytes),
              {{"quota", name}});
  }
}

void add_user_metrics(const MetricSources& context, Metrics& out) {
  std::map<UserId, Activity> totals;
  for (const auto& [key, client] : context.accounts.clients()) totals[key.first] += client->total;
  for (const auto& [key, account] : context.accounts.accounts()) {
    const auth::User* const user = context.node.machine().auth().find(account->user);
    if (user == nullptr) continue;
    const Activity total = totals[account->user] += account->retired;
    const Labels labels = {{"user", user->name}};
    const auto counter = [&](std::string_view name, std::string_view help, auto value) {
      out.counter(name, help, static_cast<double>(value), labels);
    };
    const auto gauge = [&](std::string_view name, std::string_view help, std::size_t value) {
      out.gauge(name, help, static_cast<double>(value), labels);
    };
    counter("holdfast_user_requests_total", "Requests of a user.", total.requests);
    counter("holdfast_user_rejected_requests_total",
            "Requests of a user that a quota or an overload rejected.", total.rejected);
    counter("holdfast_user_received_bytes_total", "Bytes received from a user.", total.received);
    counter("holdfast_user_sent_bytes_total", "Bytes sent to a user.", total.sent);
    counter("holdfast_user_loop_seconds_total", "Time that the event loop worked for a user.",
            std::chrono::duration<double>(total.loop_time).count());
    gauge("holdfast_user_connections", "Open connections of a user.", account->held.connections);
    gauge("holdfast_user_watches", "Open watches of a user.", account->held.watches);
    gauge("holdfast_user_leases", "Leases of a user in the cluster.",
          context.node.machine().leases().counts_of(account->user).total());
  }
}

}  // namespace

void add_sharing_metrics(const MetricSources& context, Metrics& out) {
  for (const node::Condition& warning : context.limit_warnings.active())
    out.gauge("holdfast_limit_warning", "1 for each limit that is close, by name.", 1,
              {{"name", warning.name}});
  const WatchBudget& watches = context.watch_budget;
  out.gauge("holdfast_watch_memory_bytes", "The estimated memory of the open watches.",
            static_cast<double>(watches.used_bytes()));
  out.gauge("holdfast_watch_memory_limit_bytes", "The memory budget for watches. 0 means no limit.",
            static_cast<double>(watches.limit_bytes()));
  out.counter("holdfast_watch_rejections_total", "Watches that the memory budget rejected.",
              number(watches.rejections()));
  out.gauge("holdfast_watches_rejecting_settings", "Open watches whose clients reject their newest settings.",
            static_cast<double>(context.watchers.rejecting()));
  if (const Counter* const closed = context.server.closed_idle_connections)
    out.counter("holdfast_idle_connections_closed_total", "Idle connections that were closed to make room.",
                number(*closed));
  add_quota_metrics(context.node.machine().tables(), out);
  if (context.server.has_user_metrics) add_user_metrics(context, out);
}

}  // namespace holdfast::rpc::http
