#include "base/endpoint.h"
#include "rpc/protocols/consul/endpoints.h"
#include "rpc/protocols/consul/json_writer.h"
#include "rpc/protocols/consul/node_names.h"
#include "rpc/protocols/consul/uuid.h"

namespace holdfast::rpc::consul {

namespace {

/// Nomad schedules jobs with services only on hosts whose Consul reports at least this version.
constexpr std::string_view kConsulVersion = "1.8.0";
// Consul's numbers for the status of a member.
constexpr int kMemberAlive = 1;
constexpr int kMemberFailed = 4;

/// Responds with the JSON that `write` makes from this member's view of the cluster. It needs no leader.
Sent describe_cluster(Exchange& exchange, std::function<void(const MemberList&, std::string&)> write) {
  return exchange.call(ListMembers{.serializable = true},
                       [&exchange, write = std::move(write)](const Answer& answer) {
                         std::string text;
                         write(std::get<MemberList>(answer), text);
                         return exchange.send_json(std::move(text));
                       });
}

std::string leader_address(const MemberList& list) {
  for (const MemberEntry& entry : list.members) {
    if (entry.member.name == list.leader) return entry.member.peer_address;
  }
  return {};
}

void write_member(const std::string& name, const std::string& datacenter, const Endpoint& endpoint,
                  int status, std::string& out) {
  const std::map<std::string, std::string> tags = {
      {"role", "consul"}, {"dc", datacenter}, {"vsn", "2"}, {"build", std::string(kConsulVersion) + ":"}};
  ObjectWriter(out)
      .add("Name", name)
      .add("Addr", endpoint.host)
      .add("Port", endpoint.port)
      .add("Tags", tags)
      .add("Status", status)
      // The versions of Consul 1.7's gossip protocol. Typed clients require the fields.
      .add("ProtocolMin", 1)
      .add("ProtocolMax", 5)
      .add("ProtocolCur", 2)
      .add("DelegateMin", 2)
      .add("DelegateMax", 5)
      .add("DelegateCur", 4);
}

}  // namespace

/// Go's client requires every top-level value to be an object or null, and every statistic to be a string.
Sent get_agent(Exchange& exchange) {
  return describe_cluster(exchange, [&exchange](const MemberList& list, std::string& out) {
    const catalog::Node node = exchange.agent_node();
    const Identity& member = exchange.client().context.identity;
    ObjectWriter object(out);
    ObjectWriter(object.field("Config"))
        .add("Datacenter", exchange.datacenter())
        .add("NodeName", shown_node_name(node))
        .add("NodeID", node_uuid(node.name))
        .add("Revision", "")
        .add("Server", true)
        .add("Version", kConsulVersion);
    object.field("DebugConfig") += "{}";
    const std::uint16_t port = parse_endpoint(member.client_endpoint).value_or(Endpoint()).port;
    write_member(shown_node_name(node), exchange.datacenter(), {node.address, port}, kMemberAlive,
                 object.field("Member"));
    object.field("Coord") += "null";
    object.field("Meta") += "{}";
    ObjectWriter stats(object.field("Stats"));
    ObjectWriter(stats.field("build")).add("version", kConsulVersion);
    ObjectWriter(stats.field("consul"))
        .add("leader", list.leader == member.name ? "true" : "false")
        .add("leader_addr", leader_address(list))
        .add("server", "true");
  });
}

Sent get_members(Exchange& exchange) {
  return exchange.call(OwnStatus{}, [&exchange](const Answer& answer) {
    std::set<MemberId> failed;
    for (const MemberStatus::Other& other : std::get<MemberStatus>(answer).others) {
      if (!other.reached) failed.insert(other.id);
    }
    return describe_cluster(exchange, [&exchange, failed](const MemberList& list, std::string& out) {
      out += '[';
      for (const MemberEntry& entry : list.members) {
        const std::string& address =
            entry.client_endpoint.empty() ? entry.member.peer_address : entry.client_endpoint;
        write_member(entry.member.name, exchange.datacenter(), parse_endpoint(address).value_or(Endpoint()),
                     failed.contains(entry.member.id) ? kMemberFailed : kMemberAlive, next_item(out));
      }
      out += ']';
    });
  });
}

Sent get_leader(Exchange& exchange) {
  return describe_cluster(
      exchange, [](const MemberList& list, std::string& out) { write_value(leader_address(list), out); });
}

Sent get_peers(Exchange& exchange) {
  return describe_cluster(exchange, [](const MemberList& list, std::string& out) {
    std::vector<std::string> peers;
    for (const MemberEntry& entry : list.members) {
      if (entry.role != MemberRole::kLearner) peers.push_back(entry.member.peer_address);
    }
    write_value(peers, out);
  });
}

Sent get_raft_configuration(Exchange& exchange) {
  return describe_cluster(exchange, [](const MemberList& list, std::string& out) {
    out += R"({"Servers":[)";
    for (const auto& [member, role, client_endpoint, match] : list.members) {
      ObjectWriter server(next_item(out));
      server.add("ID", node_uuid(member.name)).add("Node", member.name).add("Address", member.peer_address);
      server.add("Leader", member.name == list.leader).add("Voter", role != MemberRole::kLearner);
      server.add("ProtocolVersion", "3");
    }
    out += R"(],"Index":0})";
  });
}

}  // namespace holdfast::rpc::consul
