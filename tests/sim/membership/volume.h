#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "node/ports/member_report.h"
#include "server/start/identity.h"
#include "tests/sim/member.h"

namespace holdfast::sim::automatic {

/// A data directory that belongs to a member. An empty volume is represented by a null pointer.
struct Volume {
  enum class State : std::uint8_t {
    kAttached,  ///< to its ordinal, even while that ordinal has no pod
    kDetached,  ///< by a fault or by the operator; it may return
    kSetAside,  ///< by the process that used it
  };

  std::size_t ordinal = 0;
  storage::Identity stored;
  node::MemberReport identity;             ///< the name, address, IDs and initial members
  std::optional<raft::Membership> joined;  ///< the membership that it joined; nothing for an initial member
  std::unique_ptr<Member> member;          ///< its disk, and its node while that runs

  State state = State::kAttached;
  bool is_written = false;     ///< according to the last step of its node
  bool has_applicant = false;  ///< another process has asked for its name since it was created
  std::uint64_t start = 0;     ///< orders the last starts of all volumes

  std::size_t initial_members() const {
    return identity.founders.size() - (server::nonce_of(identity.founders).empty() ? 0 : 1);
  }
  /// Whether the volume is written even after a crash.
  bool has_data() const { return joined || member->disk().durable().last(); }
};

}  // namespace holdfast::sim::automatic
