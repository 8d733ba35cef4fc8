#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "peer/address_book.h"
#include "peer/copies.h"
#include "tests/sim/member.h"

namespace holdfast::sim::automatic {

struct Machine;

/// A connection for the log. Each side notices on its own that the connection is gone.
struct Connection {
  Machine* dialer = nullptr;
  Machine* acceptor = nullptr;
  std::uint64_t dialer_start = 0;  ///< the incarnations of the two processes
  std::uint64_t acceptor_start = 0;
  peer::Hello hello;
  std::optional<peer::Hello> answer = {};  ///< once the dialer has accepted it
  peer::AnsweredChallenges answered = {};
  Instant dialer_heard = {};  ///< when each side last received something
  Instant acceptor_heard = {};
};

/// A host with one member, in the worlds of copies.
struct Machine {
  /// The links of a process to one peer.
  struct Links {
    // Owners: the two sides, and the frames in transit.
    std::shared_ptr<Connection> outgoing;
    std::shared_ptr<Connection> incoming;
    Instant next_dial;
    std::size_t attempts = 0;
  };

  std::string label;  ///< for the trace, for example "copy of n1"
  std::unique_ptr<Member> member;
  ClusterId cluster;
  bool is_original = true;
  std::string location;  ///< the address that leads to this machine

  // The member's options.
  std::string pattern;  ///< empty for a static member
  std::map<std::string, Endpoint> configured;

  bool is_marked = false;  ///< as a proven copy, on its disk

  // The state of its process.
  std::optional<peer::AddressBook> addresses;
  std::map<MemberId, Links> links;
  bool has_answered_challenge = false;
};

}  // namespace holdfast::sim::automatic
