#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "raft/types.h"
#include "server/options/options.h"
#include "storage/identity.h"
#include "storage/log/run_table.h"

/// Who this member is. Ids are digests, so that all members of a cluster work them out alike without asking
/// anybody, and clusters with another token or other founding members have nothing to do with each other.
namespace holdfast::server {

constexpr const char* kDefaultToken = "holdfast";
constexpr const char* kDefaultName = "n1";

/// From the token and the founding members' names and peer addresses, in order of name.
ClusterId cluster_id(const std::string& token, std::vector<raft::Member> founders);

/// Where members that are not in --cluster reach this one. Errors: kInvalidArgument: it is a wildcard.
Result<Endpoint> advertised_peer_address(const Options& options);

/// At the first boot. `backup`: digest of the one that the cluster is founded with, if with any: to the
/// cluster's id it is a founder without a name. Errors: kInvalidArgument if the cluster does not name this
/// member.
Result<storage::Identity> found_identity(const Options& options, const std::string& backup = "");

/// A cluster as one of its members described it.
struct ClusterView {
  ClusterId cluster;
  raft::Membership membership;  ///< those who leave count as voters: this is to know whom to talk to
  std::vector<raft::Member>
      founders;  ///< names and peer addresses; empty: the one that answered has no record
};

/// The member that the options describe, as the cluster knows it. Errors: kMemberNotFound: it was not added;
/// kMemberExists: under this name there is another data directory already; kInvalidArgument: the cluster has
/// another token than the options give, or it was added with another address.
Result<storage::Identity> joining_identity(const Options& options, const ClusterView& cluster);

/// Whether the options bootstrap a single member, which other members would reach through DNS.
bool advertises_host_name(const Options& options);

/// Returns: the digest of the backup that its cluster was founded with; empty: with none.
std::string backup_of(const storage::Identity& identity);

/// Returns: AutomaticOptions::nonce of the cluster with these founders, or an empty string.
std::string nonce_of(const std::vector<raft::Member>& founders);

/// Was it named as a founder, and did not join a cluster that there was?
bool is_founder(const storage::Identity& identity);

/// Where other members reach this one, which listens at `bound`: as the options say; else as its last process
/// said, unless it listens elsewhere now; else as the membership had it when it began.
std::string peer_address(const Options& options, const storage::Identity& identity,
                         const std::optional<storage::MemberAddresses>& last, const Endpoint& bound);

/// Whether the pattern gives this member a new address, or --cluster gives new addresses to all members.
/// The data directory was then moved, or is a copy whose original may still be running.
bool has_moved(const Options& options, const storage::Identity& identity,
               const std::optional<storage::MemberAddresses>& last);

/// Identifies the scheduled backups that this member may delete. A copy has the data id of its original, so a
/// move also changes the origin.
std::string backup_origin(const Options& options, const storage::Identity& identity);

/// The peer addresses that the options assign to members, by name.
std::map<std::string, Endpoint> configured_addresses(const Options& options);

/// Who founded the member's cluster, and with which backup; empty if it came later and was not told.
std::vector<raft::Member> founders_of(const storage::Identity& identity);

/// True if this token is not the cluster's. What is not known is not compared: false without founders.
bool is_other_token(const std::string& token, ClusterId cluster, const std::vector<raft::Member>& founders);

/// At every later boot: the data directory knows who it is. Options that say otherwise are refused; --cluster
/// is not looked at. Errors: kInvalidArgument naming the option.
Result<void> check_identity(const storage::Identity& identity, const Options& options);

}  // namespace holdfast::server
