#include "peer/handshake.h"

#include <algorithm>
#include <array>

#include "base/seeded_bug.h"
#include "base/text.h"

namespace holdfast::peer {

namespace {

/// Was it named as a founder, and is nothing in its log?
bool is_new(const Identity& self) { return self.is_founder && !self.membership_index; }

/// A copy of a cluster has the IDs of its original, so only the pattern tells the two clusters apart. A
/// member without a pattern, such as a read replica, recognizes its cluster's pattern by the addresses of the
/// voters.
bool has_other_pattern(const Hello& hello, const Identity& self) {
  if (hello.member_pattern.empty() || HOLDFAST_SEEDED_BUG(patterns_are_not_compared)) return false;
  if (!self.member_pattern.empty()) return hello.member_pattern != self.member_pattern;
  if (self.voter_addresses.empty() || HOLDFAST_SEEDED_BUG(replica_accepts_any_pattern)) return false;
  for (std::size_t ordinal = 0; ordinal < raft::kMaxVoters; ++ordinal) {
    std::string text = hello.member_pattern;
    for (std::size_t at = text.find("{n}"); at != std::string::npos; at = text.find("{n}", at))
      text.replace(at, 3, std::to_string(ordinal));
    const auto address = parse_endpoint(text);
    if (address && std::ranges::count(self.voter_addresses, *address) != 0) return false;
  }
  return true;
}

std::string why_other_pattern(const Hello& hello, const Identity& self) {
  if (self.member_pattern.empty()) {
    return "member '" + self.name + "' belongs to a cluster whose voters are not at " + hello.member_pattern +
           "; remove it from a copy of that cluster, or give it a --cluster list with the new addresses if "
           "the "
           "cluster has moved";
  }
  return "member '" + self.name + "' uses --member-address " + self.member_pattern + ", not " +
         hello.member_pattern + "; all members of a cluster must use the same pattern";
}

std::string why_too_old(const Hello& hello, const Identity& self) {
  return "member '" + hello.name + "' supports only feature level " + std::to_string(hello.feature_level) +
         ", but member '" + self.name + "' needs level " + std::to_string(kOldestServedLevel) + "; " +
         std::string(kUpgradeProcedure);
}

/// What to tell a sender that is none of the `peers`.
std::string why_unknown(const Hello& hello, const Identity& self, const std::vector<Peer>& peers) {
  const std::string name = "'" + hello.name + "'";
  if (hello.member == self.member) {
    return "the name " + name + " is used twice; give each member its own --name and data directory";
  }
  const auto has_name = [&](const Peer& peer) { return peer.name == hello.name; };
  if (hello.name == self.name || std::any_of(peers.begin(), peers.end(), has_name)) {
    return "member " + name +
           " was removed from the cluster, and a new member has its name; to run as the new member, start it "
           "with --rejoin";
  }
  return "member " + name + " was removed from the cluster, according to member '" + self.name +
         "'; to bring it back, run holdfast member add, then start it with --rejoin";
}

}  // namespace

Hello hello_of(const Identity& self, MemberId expected, const std::vector<Peer>& peers) {
  Hello hello{kProtocolVersion, self.cluster, self.member, expected, self.name, self.client_endpoint};
  hello.data_id = self.data_id;
  hello.membership_index = self.membership_index;
  hello.peer_address = self.peer_address;
  hello.feature_level = self.feature_level;
  hello.settled_membership = self.settled_membership;
  hello.founding = is_new(self) ? raft::Founding::kNew : raft::Founding::kFounded;
  if (is_new(self)) hello.state_index = self.state_index;
  hello.runs = self.runs;
  hello.memory = self.memory;
  hello.member_pattern = self.member_pattern;
  hello.accepts_older_copy = self.accepts_older_copy;
  const auto known =
      std::find_if(peers.begin(), peers.end(), [&](const Peer& peer) { return peer.id == expected; });
  if (known != peers.end()) {
    hello.recorded_data_id = known->data_id;
    hello.recorded_run = known->run;
  }
  return hello;
}

raft::PeerInfo info_of(const Hello& hello, const Identity& self) {
  raft::PeerInfo info;
  info.data_id = hello.data_id;
  info.founding = hello.founding;
  info.state_index = hello.state_index;
  info.runs = hello.runs;
  info.memory = hello.memory;
  info.accepts_older_copy = hello.accepts_older_copy;
  info.peer_address = hello.peer_address;
  if (hello.recorded_data_id == self.data_id) info.recorded_run = hello.recorded_run;
  info.membership_index = hello.membership_index;
  info.settled_membership = hello.settled_membership;
  return info;
}

bool is_for(const Hello& hello, const Identity& self) {
  return hello.protocol_version == kProtocolVersion && hello.cluster == self.cluster &&
         hello.feature_level >= kOldestServedLevel && hello.expected == self.member &&
         hello.member != self.member && !has_other_pattern(hello, self);
}

bool displaces(const Hello& hello, const Identity& self) {
  return self.is_founder && is_for(hello, self) && knows_more(hello, self) &&
         !hello.recorded_data_id.empty() && hello.recorded_data_id != self.data_id;
}

bool knows_more(const Hello& hello, const Identity& self) {
  return hello.membership_index > self.membership_index;
}

std::vector<Peer> peers_of(const raft::Membership& membership, MemberId self) {
  std::vector<Peer> peers;
  for (const auto* part : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    for (const raft::Member& member : *part) {
      const bool there =
          std::any_of(peers.begin(), peers.end(), [&](const Peer& peer) { return peer.id == member.id; });
      if (member.id == self || there) {
        continue;
      }
      // It was checked before it came into the membership.
      if (auto endpoint = parse_endpoint(member.peer_address)) {
        peers.push_back(Peer{member.id, member.name, *endpoint, member.data_id, member.run});
      }
    }
  }
  return peers;
}

bool is_other_data(const std::string& shown, const Peer& peer) {
  return !peer.data_id.empty() && shown != peer.data_id;
}

std::optional<Refusal> refuse(const Hello& hello, const Identity& self, const std::vector<Peer>& peers) {
  if (hello.protocol_version != kProtocolVersion) {
    return Refusal{RefusalReason::kOtherVersion, "member '" + self.name + "' uses protocol version " +
                                                     std::to_string(kProtocolVersion) + ", not " +
                                                     std::to_string(hello.protocol_version)};
  }
  if (hello.cluster != self.cluster) {
    return Refusal{RefusalReason::kWrongCluster,
                   "member '" + self.name + "' belongs to cluster " + hex(self.cluster.value(), 16) +
                       ", not " + hex(hello.cluster.value(), 16) +
                       "; all members must use the same cluster token, the same list of initial members and, "
                       "if they are restored, the same backup"};
  }
  if (has_other_pattern(hello, self))
    return Refusal{RefusalReason::kOtherPattern, why_other_pattern(hello, self)};
  const auto known =
      std::find_if(peers.begin(), peers.end(), [&](const Peer& peer) { return peer.id == hello.member; });
  if (known == peers.end() && !knows_more(hello, self)) {
    return Refusal{RefusalReason::kUnknownMember, why_unknown(hello, self, peers)};
  }
  if (hello.expected != self.member) {
    return Refusal{RefusalReason::kWrongMember, "this is member '" + self.name + "' with id " +
                                                    hex(self.member.value(), 16) + ", not " +
                                                    hex(hello.expected.value(), 16)};
  }
  if (hello.feature_level < kOldestServedLevel)
    return Refusal{RefusalReason::kOtherVersion, why_too_old(hello, self)};
  const bool both_are_new = is_new(self) && hello.founding == raft::Founding::kNew;
  if (both_are_new && hello.state_index != self.state_index) {
    return Refusal{RefusalReason::kOtherState,
                   "member '" + self.name + "' started from a state at entry " +
                       std::to_string(self.state_index.value()) + ", but member '" + hello.name +
                       "' started from entry " + std::to_string(hello.state_index.value()) +
                       ": they were restored from different backups; start all members of a new cluster with "
                       "the same file"};
  }
  if (known != peers.end() && is_other_data(hello.data_id, *known) && !knows_more(hello, self)) {
    return Refusal{RefusalReason::kOtherData, "member '" + known->name +
                                                  "' is on record with data directory " + known->data_id +
                                                  ", but this process has " + hello.data_id +
                                                  "; start it with the recorded directory, or remove the "
                                                  "member, add it again and start it with --rejoin"};
  }
  return std::nullopt;
}

bool is_from(const Refusal& refusal, const Peer& dialled) {
  if (refusal.reason == RefusalReason::kWrongMember || refusal.reason == RefusalReason::kOtherPattern)
    return false;
  if (refusal.reason != RefusalReason::kWrongCluster)
    return refusal.name.empty() || refusal.name == dialled.name;
  // The members of two clusters often have the same names.
  const auto is_its_address = [&refusal](const Endpoint& place) {
    return place.to_string() == refusal.peer_address;
  };
  return refusal.name == dialled.name &&
         (is_its_address(dialled.endpoint) ||
          std::any_of(dialled.elsewhere.begin(), dialled.elsewhere.end(), is_its_address));
}

std::optional<std::string> mistaken(const Hello& answer, const Identity& self, const Peer& dialled) {
  if (answer.protocol_version != kProtocolVersion) {
    return "the peer uses protocol version " + std::to_string(answer.protocol_version);
  }
  if (answer.cluster != self.cluster) {
    return "the peer belongs to cluster " + hex(answer.cluster.value(), 16);
  }
  if (has_other_pattern(answer, self)) return "the peer uses --member-address " + answer.member_pattern;
  if (answer.member != dialled.id || answer.expected != self.member) {
    return "the peer is member '" + answer.name + "' with id " + hex(answer.member.value(), 16);
  }
  if (answer.feature_level < kOldestServedLevel) return why_too_old(answer, self);
  if (is_other_data(answer.data_id, dialled) && !knows_more(answer, self)) {
    return "the peer has data directory " + answer.data_id + ", but the cluster has recorded " +
           dialled.data_id;
  }
  return std::nullopt;
}

}  // namespace holdfast::peer
