#include <algorithm>

#include "base/text.h"
#include "rpc/protocols/consul/endpoints.h"
#include "rpc/protocols/consul/json_writer.h"
#include "rpc/protocols/consul/node_names.h"
#include "rpc/protocols/consul/uuid.h"

namespace holdfast::rpc::consul {

namespace {

using std::chrono::seconds;

constexpr seconds kMinSessionTtl{10};
constexpr seconds kMaxSessionTtl{86'400};
constexpr seconds kDefaultLockDelay{15};

void write_session(LeaseId id, const catalog::Session& session, std::string& out) {
  ObjectWriter object(out);
  object.add("ID", session_uuid(id)).add("Name", session.name).add("Node", with_dots(session.node));
  object.add("LockDelay", session.lock_delay.count())
      .add("Behavior", session.deletes_keys ? "delete" : "release");
  object.add("TTL", session.ttl).add("NodeChecks", session.node_checks);
  object.field("ServiceChecks") += session.service_checks.empty() ? "null" : "[";
  for (const std::string& check : session.service_checks) ObjectWriter(next_item(out)).add("ID", check);
  if (!session.service_checks.empty()) out += ']';
  object.add("CreateIndex", session.created.value()).add("ModifyIndex", session.created.value());
}

Sent send_sessions(Exchange& exchange, const CatalogView& view) {
  return exchange.send_listing({view.sessions.size(), [&view](std::size_t i, std::string& out) {
                                  write_session(view.sessions[i].first, *view.sessions[i].second,
                                                next_item(out));
                                }});
}

Sent reject_session_id(Exchange& exchange) {
  return exchange.send_text(
      500, "failed session lookup: \"" + abbreviated(exchange.subject()) + "\" is not a UUID");
}

catalog::Session read_session(const Fields& fields) {
  catalog::Session session{
      .name = fields.text("Name"), .node = fields.text("Node"), .ttl = fields.text("TTL")};
  session.lock_delay = fields.duration("LockDelay").value_or(kDefaultLockDelay);
  constexpr std::chrono::nanoseconds kMaxNumberOfSeconds{1000};
  if (fields.has("LockDelay") && fields.find("LockDelay")->is_number() &&
      session.lock_delay < kMaxNumberOfSeconds)
    session.lock_delay = seconds(session.lock_delay.count());
  session.node_checks = fields.texts("NodeChecks");
  for (std::string& check : fields.texts("Checks")) {
    if (session.node_checks.size() > catalog::kMaxChecks) break;  // the request is rejected
    if (std::ranges::count(session.node_checks, check) == 0) session.node_checks.push_back(std::move(check));
  }
  if (!fields.has("NodeChecks") && !fields.has("Checks"))
    session.node_checks.emplace_back(catalog::kAgentCheckId);
  for (const Fields& check : fields.objects("ServiceChecks"))
    session.service_checks.push_back(check.text("ID"));
  return session;
}

}  // namespace

Sent create_session(Exchange& exchange) {
  const Fields fields = exchange.fields();
  state::CreateSession create{read_session(fields), limits::kMaxLeaseTtl};
  const std::string behavior = fields.text("Behavior");
  if (!behavior.empty() && behavior != "release" && behavior != "delete")
    return exchange.send_text(
        500, "Invalid Behavior setting '" + abbreviated(behavior) + "'; use release or delete");
  create.session.deletes_keys = behavior == "delete";

  const std::string& text = create.session.ttl;
  const auto ttl = parse_go_duration(text.empty() ? "0" : text);
  if (!ttl || (ttl->count() != 0 && (*ttl < kMinSessionTtl || *ttl > kMaxSessionTtl))) {
    // Patroni looks for the first three words.
    return exchange.send_text(500, "Invalid Session TTL '" + abbreviated(text) +
                                       "', must be between [10s=24h0m0s] and have a unit, as in 30s");
  }
  // Clients rely on Consul's grace period: a session lasts twice its TTL.
  if (ttl->count() != 0) create.lease_ttl = 2 * std::chrono::ceil<milliseconds>(*ttl);

  const catalog::Node agent = exchange.agent_node();
  std::string& node = create.session.node;
  node = node.empty() || node == shown_node_name(agent) ? agent.name : exchange.stored_node_name(node);
  if (node == agent.name) create.agent_address = agent.address;
  return exchange.call(std::move(create), [&exchange](const Answer& answer) {
    return exchange.send_json(R"({"ID":")" + session_uuid(std::get<state::LeaseGranted>(answer).lease) +
                              "\"}");
  });
}

Sent renew_session(Exchange& exchange) {
  const std::optional<LeaseId> id = parse_session_uuid(exchange.subject());
  if (!id) return reject_session_id(exchange);
  return exchange.call(KeepAlive{{*id}}, [&exchange, id](const Answer& answer) {
    const auto not_found = [&exchange] {
      return exchange.send_text(404, "Session id '" + exchange.subject() + "' not found");
    };
    if (!std::get<KeptAlive>(answer).ended.empty()) return not_found();
    return exchange.query({.kind = QueryCatalog::Kind::kSessions, .session = id},
                          [&exchange, not_found](const CatalogView& view) {
                            return view.sessions.empty() ? not_found() : send_sessions(exchange, view);
                          });
  });
}

Sent destroy_session(Exchange& exchange) {
  const std::optional<LeaseId> id = parse_session_uuid(exchange.subject());
  if (!id) return reject_session_id(exchange);
  if (!*id) return exchange.send_json("true");
  return exchange.try_call(state::RevokeLease{*id}, [&exchange](const Result<Answer>& answer) {
    const bool is_gone = answer || answer.error().code == Errc::kLeaseNotFound;
    return is_gone ? exchange.send_json("true") : exchange.send_error(answer.error());
  });
}

Sent get_session(Exchange& exchange) {
  const std::optional<LeaseId> id = parse_session_uuid(exchange.subject());
  if (!id) return reject_session_id(exchange);
  return exchange.query({.kind = QueryCatalog::Kind::kSessions, .session = id},
                        [&exchange](const CatalogView& view) { return send_sessions(exchange, view); });
}

Sent get_sessions(Exchange& exchange) {
  return exchange.query({QueryCatalog::Kind::kSessions, exchange.stored_node_name(exchange.subject())},
                        [&exchange](const CatalogView& view) { return send_sessions(exchange, view); });
}

}  // namespace holdfast::rpc::consul
