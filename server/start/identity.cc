#include "server/start/identity.h"

#include <algorithm>

#include "base/digest.h"
#include "base/member_name.h"
#include "base/text.h"
#include "node/membership/admission.h"
#include "server/options/automatic_options.h"

namespace holdfast::server {

namespace {

// No member can have it. Stored, and sent to whoever joins: DO NOT CHANGE.
constexpr const char* kNoName = "";
constexpr const char* kNonceName = "*";

std::string token_of(const Options& options) { return options.cluster_token.value_or(kDefaultToken); }

/// No data directory is on record when a cluster is founded; some are whenever somebody joins it.
bool has_joined(const storage::Identity& identity) {
  const auto is_known = [](const raft::Member& member) { return !member.data_id.empty(); };
  return std::any_of(identity.membership.voters.begin(), identity.membership.voters.end(), is_known);
}

/// This member's own entry in --cluster, where others are to reach it. A member that joined later may have a
/// list that is older than that, with the address of the member whose name it took.
std::optional<std::string> listed_address(const Options& options, const storage::Identity& identity) {
  const auto self = std::find_if(options.cluster.begin(), options.cluster.end(),
                                 [&](const ClusterMember& member) { return member.name == identity.name; });
  if (self == options.cluster.end() || self->peer.is_wildcard()) return std::nullopt;
  const std::string address = self->peer.to_string();
  const auto is_entry = [&](const raft::Member& founder) {
    return founder.name == identity.name && founder.peer_address == address;
  };
  const std::vector<raft::Member>& founders = identity.founders;
  const bool is_outdated =
      has_joined(identity) && (founders.empty() || std::any_of(founders.begin(), founders.end(), is_entry));
  return is_outdated ? std::nullopt : std::optional(address);
}

/// Whether --cluster gives new addresses to all members. A single address can also change at every start.
bool has_new_cluster_list(const Options& options, const storage::Identity& identity) {
  const auto has_first_address = [&identity](const ClusterMember& member) {
    const raft::Member* const first = node::find_named(identity.membership, member.name);
    return first != nullptr && first->peer_address == member.peer.to_string();
  };
  return options.cluster.size() > 1 && listed_address(options, identity) &&
         std::ranges::none_of(options.cluster, has_first_address);
}

/// Returns: nothing for a host name that needs a lookup.
std::optional<IpAddress> literal_address(const Endpoint& endpoint) {
  const bool is_local =
      equals_ignoring_case(endpoint.host, "localhost") || equals_ignoring_case(endpoint.host, "localhost.");
  return IpAddress::parse(is_local ? "127.0.0.1" : endpoint.host);
}

/// Whether a member without --peer-advertise can adopt the address that the cluster has recorded for it.
bool may_listen_at(const Options& options, const std::string& recorded) {
  const auto endpoint = parse_endpoint(recorded);
  if (options.peer_advertise || !endpoint) return false;
  if (options.peer_listen.is_wildcard()) return true;
  const auto own = literal_address(options.peer_listen);
  return !literal_address(*endpoint) && endpoint->port == options.peer_listen.port &&
         !(own && own->is_loopback());
}

/// Zero means "none" for every id.
std::uint64_t not_zero(std::uint64_t digest) { return digest == 0 ? 1 : digest; }

}  // namespace

ClusterId cluster_id(const std::string& token, std::vector<raft::Member> founders) {
  std::sort(founders.begin(), founders.end(),
            [](const raft::Member& a, const raft::Member& b) { return a.name < b.name; });
  Digest digest;
  digest.add(token).add(founders.size());
  for (const raft::Member& member : founders) digest.add(member.name).add(member.peer_address);
  return ClusterId(not_zero(digest.value()));
}

Result<Endpoint> advertised_peer_address(const Options& options) {
  const Endpoint address = options.peer_advertise.value_or(options.peer_listen);
  if (!address.is_wildcard()) return address;
  return fail(Errc::kInvalidArgument, "--peer-listen " + address.to_string() +
                                          " listens on a wildcard address; set --peer-advertise HOST:PORT to "
                                          "the address that other members should use");
}

Result<storage::Identity> found_identity(const Options& options, const std::string& backup) {
  if (options.cluster.size() > raft::kMaxVoters) {
    return fail(Errc::kInvalidArgument, "--cluster lists " + std::to_string(options.cluster.size()) +
                                            " members, but a cluster has at most " +
                                            std::to_string(raft::kMaxVoters) +
                                            " voters; list fewer members, and add the others as learners");
  }
  storage::Identity identity;
  identity.name = options.name.value_or(kDefaultName);
  std::vector<raft::Member> founders;
  bool named = options.cluster.empty();
  if (options.cluster.empty()) {
    const auto peer = advertised_peer_address(options);
    if (!peer) return fail(peer.error());
    founders.push_back(raft::Member{{}, identity.name, peer->to_string()});
  }
  for (const ClusterMember& member : options.cluster) {
    if (member.peer.is_wildcard()) {
      return fail(Errc::kInvalidArgument,
                  "--cluster has member \"" + member.name + "\" at " + member.peer.to_string() +
                      ", which is a wildcard address; use an address that the other members can reach");
    }
    const bool self = member.name == identity.name;
    named = named || self;
    // All members must read the same list: the ids come from it.
    if (self && options.peer_advertise.value_or(member.peer) != member.peer) {
      return fail(Errc::kInvalidArgument, "--peer-advertise " + options.peer_advertise->to_string() +
                                              " is not this member's address in --cluster, " +
                                              member.peer.to_string() +
                                              "; use the same address in both options and on every member");
    }
    founders.push_back(raft::Member{{}, member.name, member.peer.to_string()});
  }
  if (!named) {
    return fail(Errc::kInvalidArgument, "--cluster does not list this member, \"" + identity.name +
                                            "\"; add it, or set --name to one of the listed names");
  }
  const std::string& nonce = options.automatic.nonce;
  if (!backup.empty() || !nonce.empty()) identity.founders = founders;
  if (!backup.empty()) identity.founders.push_back(raft::Member{{}, kNoName, backup});
  if (!nonce.empty()) identity.founders.push_back(raft::Member{{}, kNonceName, nonce});
  identity.cluster = cluster_id(token_of(options), identity.founders.empty() ? founders : identity.founders);
  for (raft::Member& member : founders) member.id = member_id(identity.cluster, member.name);
  identity.member = member_id(identity.cluster, identity.name);
  identity.membership.voters = std::move(founders);
  return identity;
}

Result<storage::Identity> joining_identity(const Options& options, const ClusterView& cluster) {
  storage::Identity identity;
  identity.name = options.name.value_or(kDefaultName);
  if (options.cluster_token && is_other_token(*options.cluster_token, cluster.cluster, cluster.founders)) {
    const std::string join = options.is_etcd_mode          ? "--initial-cluster"
                             : options.joins_through_peers ? "--join-peers"
                                                           : "--join";
    return fail(
        Errc::kInvalidArgument,
        "the cluster at " + join +
            " has a different --cluster-token; use that cluster's token, omit --cluster-token, or correct " +
            join);
  }
  const raft::Member* self = node::find_named(cluster.membership, identity.name);
  const auto advertised = advertised_peer_address(options);
  const bool uses_record = self != nullptr && may_listen_at(options, self->peer_address);
  if (self != nullptr && !advertised && !uses_record) return fail(advertised.error());
  const std::string address = uses_record  ? self->peer_address
                              : advertised ? advertised->to_string()
                                           : "HOST:" + std::to_string(options.peer_listen.port);
  if (self == nullptr) {
    return fail(Errc::kMemberNotFound, "the cluster has no member \"" + identity.name +
                                           "\" yet; add it first: holdfast member add " + identity.name +
                                           " " + address);
  }
  if (!self->data_id.empty()) {
    return fail(Errc::kMemberExists,
                "member \"" + identity.name +
                    "\" has already joined with a different data directory; start it with that directory. If "
                    "the directory is lost, remove the member and add it again: holdfast member remove " +
                    identity.name + ", holdfast member add " + identity.name + " " + address);
  }
  if (self->peer_address != address) {
    return fail(Errc::kInvalidArgument,
                "the cluster expects member \"" + identity.name + "\" at " + self->peer_address +
                    ", but this member advertises " + address +
                    "; correct --peer-listen or --peer-advertise, or add the member with this address");
  }
  identity.cluster = cluster.cluster;
  identity.member = self->id;
  identity.membership = cluster.membership;
  identity.founders = cluster.founders;
  return identity;
}

bool advertises_host_name(const Options& options) {
  if (!options.join.empty() || options.cluster.size() > 1 || options.force_new_cluster) return false;
  const auto address = options.cluster.empty() ? options.peer_advertise : options.cluster.front().peer;
  return address && !literal_address(*address);
}

std::string backup_of(const storage::Identity& identity) {
  for (const raft::Member& founder : identity.founders) {
    if (founder.name == kNoName) return founder.peer_address;
  }
  return "";
}

std::string nonce_of(const std::vector<raft::Member>& founders) {
  for (const raft::Member& founder : founders) {
    if (founder.name == kNonceName) return founder.peer_address;
  }
  return "";
}

bool is_founder(const storage::Identity& identity) { return !has_joined(identity); }

std::string peer_address(const Options& options, const storage::Identity& identity,
                         const std::optional<storage::MemberAddresses>& last, const Endpoint& bound) {
  if (options.peer_advertise) return options.peer_advertise->to_string();
  if (const auto listed = listed_address(options, identity)) return *listed;
  const bool listens_elsewhere = last && last->peer_listen != bound.to_string() && !bound.is_wildcard();
  if (last && !listens_elsewhere) return last->peer_address;
  const raft::Member* self = node::find_named(identity.membership, identity.name);
  return listens_elsewhere || self == nullptr ? bound.to_string() : self->peer_address;
}

bool has_moved(const Options& options, const storage::Identity& identity,
               const std::optional<storage::MemberAddresses>& last) {
  if (options.automatic.address.empty()) return has_new_cluster_list(options, identity);
  const std::string address = options.peer_advertise->to_string();
  const raft::Member* const first = node::find_named(identity.membership, identity.name);
  return (first != nullptr && first->peer_address != address) || (last && last->peer_address != address);
}

std::string backup_origin(const Options& options, const storage::Identity& identity) {
  if (!has_moved(options, identity, std::nullopt)) return identity.data_id;
  const std::string address = options.automatic.address.empty() ? *listed_address(options, identity)
                                                                : options.peer_advertise->to_string();
  // Part of the names of stored files: DO NOT CHANGE.
  return hex(Digest().add(identity.data_id).add(address).value(), 16);
}

std::map<std::string, Endpoint> configured_addresses(const Options& options) {
  std::map<std::string, Endpoint> addresses;
  for (const ClusterMember& member : options.cluster) {
    if (!member.peer.is_wildcard()) addresses.emplace(member.name, member.peer);
  }
  if (const auto pattern = member_pattern(options)) {
    for (std::size_t ordinal = 0; ordinal < raft::kMaxVoters; ++ordinal)
      addresses.emplace(pattern->name_of(ordinal), *parse_endpoint(pattern->address_of(ordinal)));
  }
  return addresses;
}

std::vector<raft::Member> founders_of(const storage::Identity& identity) {
  return has_joined(identity) || !identity.founders.empty() ? identity.founders : identity.membership.voters;
}

bool is_other_token(const std::string& token, ClusterId cluster, const std::vector<raft::Member>& founders) {
  return !founders.empty() && cluster_id(token, founders) != cluster;
}

Result<void> check_identity(const storage::Identity& identity, const Options& options) {
  const std::string directory = options.data_dir.string();
  if (options.name && *options.name != identity.name) {
    return fail(Errc::kInvalidArgument, "data directory " + directory + " belongs to member \"" +
                                            identity.name + "\", not to --name " + *options.name +
                                            "; use the directory of that member");
  }
  if (options.cluster_token &&
      is_other_token(*options.cluster_token, identity.cluster, founders_of(identity))) {
    return fail(Errc::kInvalidArgument, "data directory " + directory +
                                            " belongs to a cluster with a different --cluster-token; use the "
                                            "cluster's original token, or another directory");
  }
  return {};
}

}  // namespace holdfast::server
