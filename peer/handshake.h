#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/ids.h"
#include "base/served_level.h"
#include "peer/codec.h"

/// Who may talk to whom; pure.
namespace holdfast::peer {

/// What this member says of itself.
struct Identity {
  ClusterId cluster;
  MemberId member;
  std::string name;
  std::string client_endpoint;
  std::string data_id = {};            ///< of its data directory; known from Transport::start() on
  std::string peer_address = {};       ///< where others reach it
  Index membership_index = {};         ///< of the entry that its membership comes from
  /// The highest that the cluster may have for it; known from Transport::start() on.
  std::uint16_t feature_level = kOldestServedLevel;
  bool is_founder = false;             ///< it was named as one, and did not join a cluster that there was
  std::vector<raft::RunId> runs = {};  ///< its newest starts, this one last; see raft::PeerInfo
  bool accepts_older_copy = false;     ///< see raft::PeerInfo
  Index state_index = {};              ///< likewise, whether it is new or not
  Index settled_membership = {};       ///< of the newest membership that it knows to be committed
  MemoryLimit memory = {};
  bool is_waiting = false;          ///< the process is no member yet, and only responds to inquiries
  std::string member_pattern = {};  ///< --member-address; empty without automatic membership
  std::vector<Endpoint> voter_addresses = {};  ///< see AddressBook::voter_addresses()
  bool has_answered_challenge = false;         ///< in this run; see proves_copy()
};

/// Another member, and where it listens for peers.
struct Peer {
  MemberId id;
  std::string name;
  Endpoint endpoint;
  std::string data_id = {};              ///< the membership's record; empty: not known yet, any will do
  raft::RunId run = {};                  ///< its newest start on record
  std::vector<Endpoint> elsewhere = {};  ///< where it may be if it has moved, the likeliest first
};

/// Everybody in the membership but `self`.
std::vector<Peer> peers_of(const raft::Membership& membership, MemberId self);

/// True if a member shows another data directory than the one on record: its disk was wiped or exchanged, and
/// what it promised under this id is forgotten.
bool is_other_data(const std::string& shown, const Peer& peer);

/// What to say to `expected`, where `peers` is the membership's record.
Hello hello_of(const Identity& self, MemberId expected, const std::vector<Peer>& peers = {});

/// What consensus is to know of the sender.
raft::PeerInfo info_of(const Hello& hello, const Identity& self);

/// Does it come from another member of this cluster that means this one? What it says of this one's data is
/// heard then, whether or not it is let in.
bool is_for(const Hello& hello, const Identity& self);

/// A member with a later membership has another data directory on record for this one, which founds a
/// cluster: its disk was wiped, or it was started with another directory.
bool displaces(const Hello& hello, const Identity& self);

/// Does the sender have a later membership than this member? Then it may be one that was added, or taken in
/// again with another disk, while this member was away; and it may lead.
bool knows_more(const Hello& hello, const Identity& self);

/// Judges the Hello that came with an accepted connection. A stranger that knows_more() is welcome: whoever
/// lags must hear the leader of today. Returns: why not, or nullopt if it is welcome.
std::optional<Refusal> refuse(const Hello& hello, const Identity& self, const std::vector<Peer>& peers);

/// Whether a refusal is the verdict of the member that was dialled. After pods have swapped their IP
/// addresses, another process may respond, and the dialled member is then merely unreachable.
bool is_from(const Refusal& refusal, const Peer& dialled);

/// Judges the answer to our Hello. Returns: what is wrong with it, or nullopt.
std::optional<std::string> mistaken(const Hello& answer, const Identity& self, const Peer& dialled);

}  // namespace holdfast::peer
