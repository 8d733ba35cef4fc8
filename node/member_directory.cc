#include "node/member_directory.h"

namespace holdfast::node {

bool MemberDirectory::is_connected(MemberId member) const {
  const auto peer = peers_.find(member);
  return peer != peers_.end() && peer->second.is_connected;
}

std::string MemberDirectory::client_endpoint(MemberId member) const {
  if (!options_.has_moved) {
    const auto announced = machine_.members().find(member);
    return announced == machine_.members().end() ? "" : announced->second.client_endpoint;
  }
  if (member == options_.raft.self) return options_.client_endpoint;
  const auto peer = peers_.find(member);
  return peer == peers_.end() ? "" : peer->second.client_endpoint;
}

std::optional<LeaderInfo> MemberDirectory::leader() const {
  const MemberId id = driver_.status().leader;
  if (!id) return std::nullopt;
  if (id == options_.raft.self) return LeaderInfo{id, driver_.name_of(id), options_.client_endpoint};
  const auto peer = peers_.find(id);
  const bool has_endpoint = is_connected(id) && !peer->second.client_endpoint.empty();
  return LeaderInfo{id, driver_.name_of(id),
                    has_endpoint ? peer->second.client_endpoint : client_endpoint(id)};
}

Error MemberDirectory::not_leader() const {
  std::optional<LeaderInfo> known = leader();
  if (!known || known->id == options_.raft.self) {
    return {Errc::kNotLeader, "this member is not the leader, and no leader is known yet", {}};
  }
  return {Errc::kNotLeader, "this member is not the leader; the leader is '" + known->name + "'", {}};
}

}  // namespace holdfast::node
