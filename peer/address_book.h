#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/ids.h"
#include "peer/handshake.h"

namespace holdfast::peer {

/// Chooses the addresses at which this member dials its peers. Pure.
/// Ref: docs/internals/formats/peer.md, "Address selection"
class AddressBook {
 public:
  /// `configured`: the addresses by name, from --cluster or, if `is_pattern`, from --member-address.
  AddressBook(std::map<std::string, Endpoint> configured, bool is_pattern)
      : configured_(std::move(configured)), is_pattern_(is_pattern) {}

  void set_membership(const raft::Membership& membership);
  /// For a member without a pattern in a cluster with automatic membership: the recorded addresses of the
  /// voters, and the configured addresses. Otherwise empty.
  const std::vector<Endpoint>& voter_addresses() const { return voter_addresses_; }
  /// Notes the address that an accepted peer announces. Returns: whether the address is new.
  bool learn(const Hello& hello);
  /// `recorded` is the peer as the membership describes it. Returns: the peer with the addresses to dial.
  Peer locate(Peer recorded) const;

 private:
  std::map<std::string, Endpoint> configured_;
  bool is_pattern_;
  bool is_automatic_ = false;  // a leader with a pattern has taken over the membership
  std::map<MemberId, Endpoint> announced_;
  std::vector<Endpoint> voter_addresses_;
};

}  // namespace holdfast::peer
