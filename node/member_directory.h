#pragma once

#include <map>
#include <optional>
#include <string>

#include "node/driver.h"
#include "node/leader/leader_waiters.h"
#include "node/options.h"
#include "state/machine.h"

namespace holdfast::node {

/// Tracks which members are connected, and the endpoints at which clients reach the members.
class MemberDirectory {
 public:
  MemberDirectory(const Options& options, const state::Machine& machine, const Driver& driver)
      : options_(options), machine_(machine), driver_(driver) {}

  void connected(MemberId member, std::string endpoint) { peers_[member] = {std::move(endpoint), true}; }
  void lost(MemberId member) { peers_[member].is_connected = false; }
  bool is_connected(MemberId member) const;
  /// See Node::client_endpoint().
  std::string client_endpoint(MemberId member) const;
  std::optional<LeaderInfo> leader() const;
  /// A kNotLeader error that names the leader.
  Error not_leader() const;

 private:
  struct Peer {
    std::string client_endpoint;  // from its last handshake
    bool is_connected = false;
  };

  const Options& options_;
  const state::Machine& machine_;
  const Driver& driver_;

  std::map<MemberId, Peer> peers_;
};

}  // namespace holdfast::node
