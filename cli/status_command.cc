#include <algorithm>
#include <array>
#include <chrono>
#include <memory>

#include "base/text.h"
#include "cli/command.h"
#include "cli/guard/boot_clock.h"
#include "cli/newest_log.h"
#include "cli/quoted_text.h"
#include "cli/table.h"
#include "cli/users/user_commands.h"

/// status: the members as whichever of them answers sees them; works without a quorum.
/// health: whether the endpoints given do their part, as an exit status.
namespace holdfast::cli {

namespace {

/// The member that knows best where the history begins and what ends it: the leader, or else the one that is
/// furthest. Null: none says so.
const client::MemberInfo* history_of(const client::ClusterStatus& status) {
  const client::MemberInfo* best = nullptr;
  for (const client::MemberInfo& member : status.members) {
    // The limits take effect with the cluster's first entries.
    if (!member.history_limits || member.applied_index == 0) continue;
    if (member.name == status.leader) return &member;
    if (!best || member.applied_index > best->applied_index) best = &member;
  }
  return best;
}

std::string history_text(const client::MemberInfo& member) {
  const client::HistoryLimits& limits = *member.history_limits;
  std::vector<std::string> ends;
  if (limits.age.count() != 0) ends.push_back("for " + duration_text(limits.age));
  if (limits.bytes != 0) ends.push_back("up to " + size_text(limits.bytes));
  return "history starts at revision " + std::to_string(member.history_first_revision) + " and is kept " +
         (ends.empty() ? "forever; limit it with holdfastd --history-age or --history-size"
                       : joined(ends, ", ")) +
         "\n";
}

/// What the members' disks are used for; nothing if none says so.
std::string storage_text(const client::ClusterStatus& status) {
  Table table({"DISK", "LOG", "HISTORY", "STATE", "UNUSED"});
  for (const client::MemberInfo& member : status.members) {
    if (!member.storage) continue;
    const client::StorageUse& use = *member.storage;
    table.add({member.name, size_text(use.log), size_text(use.history), size_text(use.state),
               size_text(use.unused)});
  }
  const client::MemberInfo* const member = history_of(status);
  return table.text() + (member ? history_text(*member) : "");
}

std::string memory_text(const client::ClusterStatus& status) {
  Table table({"MEMORY", "STATE", "QUOTA", "LIMIT"});
  const auto limit_text = [](std::uint64_t bytes) { return bytes == 0 ? "none" : size_text(bytes); };
  for (const client::MemberInfo& member : status.members) {
    if (const auto& memory = member.memory)
      table.add(
          {member.name, size_text(memory->state), limit_text(memory->quota), limit_text(memory->limit)});
  }
  return table.text();
}

std::string versions_text(const client::ClusterStatus& status) {
  Table table({"SOFTWARE", "VERSION", "FEATURE-LEVEL", "MAX-LEVEL"});
  for (const client::MemberInfo& member : status.members) {
    if (member.version.empty()) continue;
    table.add({member.name, member.version, std::to_string(member.feature_level),
               std::to_string(member.max_feature_level)});
  }
  return table.text();
}

/// Members of older versions give no reasons.
std::string condition_text(bool healthy, const std::vector<client::Condition>& conditions) {
  if (conditions.empty()) return healthy ? "ok" : "not healthy";
  std::vector<std::string> parts;
  for (const client::Condition& each : conditions) parts.push_back(each.name + ": " + each.reason);
  return joined(parts, "; ");
}

std::string tolerance_text(const client::ClusterStatus& status) {
  if (status.failure_tolerance.value_or(-1) < 0) return "";
  return "failure tolerance: " + std::to_string(*status.failure_tolerance) + "\n";
}

std::string format_text(const client::ClusterStatus& status) {
  Table table({"MEMBER", "ROLE", "ENDPOINT", "TERM", "COMMIT", "APPLIED", "CONDITION"});
  for (const client::MemberInfo& member : status.members) {
    // A member that did not answer said none of the rest.
    const bool answered = member.term != 0 || member.role != "unknown";
    const auto number = [&](std::uint64_t value) { return answered ? std::to_string(value) : "-"; };
    table.add({member.name, answered ? member.role : "-", or_dash(member.endpoint), number(member.term),
               number(member.commit_index), number(member.applied_index),
               condition_text(member.healthy, member.conditions)});
  }
  return "cluster " + id_text(status.cluster_id) + ", " +
         (status.leader.empty() ? "no leader" : "leader " + status.leader) + "\n" + table.text() +
         tolerance_text(status) + memory_text(status) + versions_text(status) + storage_text(status);
}

Json conditions_json(const std::vector<client::Condition>& conditions) {
  Json json = Json::array();
  for (const client::Condition& condition : conditions) {
    Json& one = json.emplace_back();
    one["name"] = condition.name;
    one["reason"] = condition.reason;
  }
  return json;
}

Json format_json(const client::StorageUse& use) {
  Json json;
  json["log"] = use.log;
  json["history"] = use.history;
  json["state"] = use.state;
  json["unused"] = use.unused;
  return json;
}

Json format_json(const client::MemoryUse& use) {
  Json json;
  json["state"] = use.state;
  json["quota"] = use.quota;
  json["limit"] = use.limit;
  return json;
}

/// Zero: no limit.
Json history_json(const client::MemberInfo& member) {
  Json json;
  json["first_revision"] = member.history_first_revision;
  json["max_age_ms"] = member.history_limits->age.count();
  json["max_bytes"] = member.history_limits->bytes;
  return json;
}

client::AuthMode auth_mode_of(const client::ClusterStatus& status) {
  const auto newest =
      std::max_element(status.members.begin(), status.members.end(),
                       [](const auto& a, const auto& b) { return a.applied_index < b.applied_index; });
  return newest == status.members.end() ? client::AuthMode::kOff : newest->auth_mode;
}

std::string auth_text(const client::ClusterStatus& status) {
  if (auth_mode_of(status) == client::AuthMode::kOff) return "";
  std::string text = std::string("authentication: ") + mode_text(auth_mode_of(status)) + "\n";
  if (const std::string warning = open_ports_warning(status); !warning.empty()) text += "  " + warning + "\n";
  for (const client::MemberInfo& member : status.members) {
    for (const std::string& line : member.would_refuse)
      text += "  " + member.name + " would deny " + one_line(line) + "\n";
    if (auth_mode_of(status) == client::AuthMode::kWarn && member.auth_mode != client::AuthMode::kWarn)
      text += "  " + member.name + " did not respond or is behind, so the list may be incomplete\n";
  }
  return text;
}

Json format_json(const client::ClusterStatus& status) {
  Json json;
  json["cluster_id"] = id_text(status.cluster_id);
  json["leader"] = status.leader;
  json["members"] = Json::array();
  for (const client::MemberInfo& member : status.members) {
    Json& one = json["members"].emplace_back();
    one["id"] = id_text(member.id);
    one["name"] = member.name;
    one["endpoint"] = member.endpoint;
    one["role"] = member.role;
    one["term"] = member.term;
    one["commit_index"] = member.commit_index;
    one["applied_index"] = member.applied_index;
    one["healthy"] = member.healthy;
    one["conditions"] = conditions_json(member.conditions);
    one["storage"] = member.storage ? format_json(*member.storage) : Json();
    one["memory"] = member.memory ? format_json(*member.memory) : Json();
    one["checks_members"] = member.checks_members;
    one["would_refuse"] = member.would_refuse;
    const bool has_version = !member.version.empty();
    one["version"] = has_version ? Json(member.version) : Json();
    one["feature_level"] = has_version ? Json(member.feature_level) : Json();
    one["max_feature_level"] = has_version ? Json(member.max_feature_level) : Json();
  }
  const client::MemberInfo* member = history_of(status);
  json["history"] = member ? history_json(*member) : Json();
  json["auth"] = mode_text(auth_mode_of(status));
  json["failure_tolerance"] = status.failure_tolerance ? Json(*status.failure_tolerance) : Json();
  return json;
}

/// Members learn each other's client addresses from the log. Until the cluster has formed, only the
/// command's own endpoints can therefore show whether the other members are running.
void add_initial_members(client::Client& client, client::ClusterStatus& status) {
  const auto is_waiting = [](const client::MemberInfo& member) {
    return std::ranges::count(member.conditions, "waits_for_founders", &client::Condition::name) > 0;
  };
  if (std::ranges::none_of(status.members, is_waiting)) return;
  const auto endpoints = client.health().value_or(std::vector<client::EndpointHealth>());
  for (client::MemberInfo& member : status.members) {
    if (!member.endpoint.empty()) continue;
    const auto found = std::ranges::find(endpoints, member.name, &client::EndpointHealth::name);
    if (found == endpoints.end()) {
      member.conditions = {
          client::Condition{"unreachable",
                            "did not respond at any of --endpoints, and its client address is unknown until "
                            "the cluster has formed"}};
    } else {
      member.endpoint = found->endpoint;
      member.healthy = true;
      member.conditions = found->conditions;
    }
  }
}

int status(Context& context, const NoArguments&) {
  context.options.credentials.serializable_login = true;
  client::Client client = context.connect();
  auto found = client.status();
  if (!found && found.error().message.find("initial users") != std::string::npos)
    found.error().message += "; holdfast health lists the missing members";
  if (!found) return fail(found.error());
  add_initial_members(client, *found);
  context.output.show([&] { return format_text(*found) + auth_text(*found); },
                      [&] { return format_json(*found); });
  return kDone;
}

struct HealthArguments {
  bool alive = false;
};

std::string format_text(const std::vector<client::EndpointHealth>& endpoints) {
  Table table({"ENDPOINT", "MEMBER", "CONDITION"});
  for (const client::EndpointHealth& endpoint : endpoints) {
    table.add({endpoint.endpoint + (endpoint.ip.empty() ? "" : " at " + endpoint.ip), or_dash(endpoint.name),
               condition_text(endpoint.healthy, endpoint.conditions)});
  }
  const client::EndpointHealth* const newest = newest_log(endpoints);
  if (!newest) return table.text();
  return table.text() + "of the members that responded, " + one_line(newest->name) +
         " has the newest log (term " + std::to_string(newest->last_term) + ", index " +
         std::to_string(newest->last_index) + ")\n";
}

Json format_json(const std::vector<client::EndpointHealth>& endpoints) {
  Json json;
  json["healthy"] =
      std::all_of(endpoints.begin(), endpoints.end(), [](const auto& endpoint) { return endpoint.healthy; });
  json["endpoints"] = Json::array();
  for (const client::EndpointHealth& endpoint : endpoints) {
    Json& one = json["endpoints"].emplace_back();
    one["endpoint"] = endpoint.endpoint;
    one["name"] = endpoint.name;
    one["healthy"] = endpoint.healthy;
    one["conditions"] = conditions_json(endpoint.conditions);
    if (!endpoint.ip.empty()) one["ip"] = endpoint.ip;
  }
  if (const client::EndpointHealth* const newest = newest_log(endpoints))
    json["newest_log"] = {{"name", newest->name}, {"term", newest->last_term}, {"index", newest->last_index}};
  return json;
}

/// Whether the endpoint is healthy, or is in a state that every member passes through when it starts.
bool is_healthy_or_starting(const client::EndpointHealth& endpoint) {
  if (endpoint.healthy) return true;
  if (endpoint.conditions.empty()) return false;
  const std::string& name = endpoint.conditions.front().name;
  if (name == "unreachable") return endpoint.failure == client::EndpointHealth::Failure::kConnectionRefused;
  return name == "no_cluster" || name == "not_a_member" || name == "waits_for_founders" ||
         name == "no_leader" || name == "awaits_users" || name == "migrating" || name == "behind" ||
         name == "not_voting";
}

/// Repeats the check within the timeout while members may be starting.
client::Result<std::vector<client::EndpointHealth>> await_health(const Context& context, bool alive) {
  using Clock = std::chrono::steady_clock;
  constexpr milliseconds kPause{100};
  const auto deadline = Clock::now() + context.options.timeout;
  // With less time, the last check would report a slow member as unreachable.
  const milliseconds shortest_check = std::min(context.options.timeout / 2, milliseconds(2000));
  Context attempt{context.options, Output(context.options.format), {}};
  while (true) {
    auto checked = attempt.connect().health({alive});
    attempt.options.timeout = std::chrono::floor<milliseconds>(deadline - Clock::now()) - kPause;
    if (!checked || attempt.options.timeout < shortest_check ||
        std::ranges::all_of(*checked, &client::EndpointHealth::healthy) ||
        !std::ranges::all_of(*checked, is_healthy_or_starting))
      return checked;
    wait_readable(std::array{-1}, kPause);
  }
}

int health(Context& context, const HealthArguments& arguments) {
  const auto asked = await_health(context, arguments.alive);
  if (!asked) return fail(asked.error());
  context.output.show([&] { return format_text(*asked); }, [&] { return format_json(*asked); });
  const bool healthy =
      std::all_of(asked->begin(), asked->end(), [](const auto& endpoint) { return endpoint.healthy; });
  return healthy ? kDone : kUnavailable;
}

}  // namespace

void add_status_command(CLI::App& app, Chosen& chosen) {
  choose(
      app.add_subcommand("status", "Show the cluster's members, their roles and their replication progress"),
      chosen, std::make_shared<NoArguments>(), status);
}

void add_health_command(CLI::App& app, Chosen& chosen) {
  auto arguments = std::make_shared<HealthArguments>();
  CLI::App* command = app.add_subcommand(
      "health", "Check every member in --endpoints; exit with 0 if all are healthy, otherwise 3");
  command->add_flag("--alive", arguments->alive, "Check only that the members respond, for liveness probes");
  choose(command, chosen, arguments, health);
}

}  // namespace holdfast::cli
