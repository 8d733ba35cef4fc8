#pragma once

#include <capnp/common.h>
#include <kj/array.h>

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/limits.h"
#include "base/memory_limit.h"
#include "base/result.h"
#include "node/ports/member_report.h"
#include "raft/messages.h"
#include "raft/peer_info.h"

/// What members say to each other, as frames: see docs/internals/formats/peer.md.
namespace holdfast::peer {

constexpr std::uint16_t kProtocolVersion = 1;

/// The first frame each way.
struct Hello {
  std::uint16_t protocol_version = kProtocolVersion;
  ClusterId cluster;
  MemberId member;    ///< the sender
  MemberId expected;  ///< whom the sender believes to talk to
  std::string name;
  std::string client_endpoint;      ///< where clients reach the sender
  std::string data_id = {};         ///< of the sender's data directory
  Index membership_index = {};      ///< of the entry that the sender's membership comes from
  std::string peer_address = {};    ///< where other members reach the sender
  std::uint16_t feature_level = 1;  ///< the highest that the cluster may have for the sender
  raft::Founding founding = raft::Founding::kUnknown;
  std::string recorded_data_id = {};   ///< what the sender's membership has as the receiver's; empty: nothing
  raft::RunId recorded_run = {};       ///< and as its newest start
  std::vector<raft::RunId> runs = {};  ///< the starts that the sender's data directory remembers
  bool accepts_older_copy = false;     ///< see raft::PeerInfo
  Index state_index = {};              ///< likewise
  Index settled_membership = {};       ///< as membership_index, of the newest one known to be committed
  bool for_calls = false;              ///< the connection carries calls, not raft's messages
  std::string nonce = {};              ///< of a dialling side that has a shared secret
  MemoryLimit memory = {};
  std::optional<node::MemberReport> inquiry = {};  ///< if set, the connection only exchanges reports
  std::string member_pattern = {};                 ///< --member-address; empty if the sender has none

  friend bool operator==(const Hello&, const Hello&) = default;
};

/// That the sender has the shared secret: peer/shared_secret.h.
struct Proof {
  std::string nonce;  ///< of the accepting side
  std::string code;
  friend bool operator==(const Proof&, const Proof&) = default;
};

enum class RefusalReason : std::uint8_t {
  kWrongCluster,
  kUnknownMember,
  kWrongMember,
  kOtherVersion,
  kOtherData,
  kSecondCopy,
  kOtherState,
  kEncryption,  ///< plaintext where only TLS is taken, a certificate for another host, no shared secret
  kOtherPattern
};

/// "wrong_cluster"
std::string_view name_of(RefusalReason reason);

/// The answer to a Hello that is not liked; the connection ends with it.
struct Refusal {
  RefusalReason reason = RefusalReason::kWrongCluster;
  std::string explanation;
  // Of the member that refuses.
  std::string name = {};
  std::string peer_address = {};
  /// With kSecondCopy: the run of the connected process, if it has answered the challenge for the receiver.
  raft::RunId live_run = {};
  bool is_superseded = false;  ///< with live_run: the cluster has chosen that process instead of the receiver

  friend bool operator==(const Refusal&, const Refusal&) = default;
};

/// A sign of life. The dialling side sends one every so often; the accepting side, which sends nothing else,
/// answers that bytes have arrived since its last one.
struct Alive {
  friend bool operator==(const Alive&, const Alive&) = default;
};

/// From the accepting side: another process says that it is the receiver.
struct SecondCopy {
  std::string address;  ///< where it came from

  friend bool operator==(const SecondCopy&, const SecondCopy&) = default;
};

/// From the accepting side, which has refused a process with this run. The dialling side sends the frame
/// back.
struct Challenge {
  raft::RunId run;

  friend bool operator==(const Challenge&, const Challenge&) = default;
};

struct Call {
  std::uint64_t number = 0;  ///< greater than that of any earlier call on the connection
  Blob payload;

  friend bool operator==(const Call&, const Call&) = default;
};

struct Answer {
  std::uint64_t number = 0;  ///< of the call
  Result<Blob> result;

  friend bool operator==(const Answer& a, const Answer& b) {
    if (a.number != b.number || a.result.has_value() != b.result.has_value()) return false;
    return a.result ? *a.result == *b.result : a.result.error() == b.result.error();
  }
};

/// Nobody waits for the answer to that call any more.
struct Cancel {
  std::uint64_t number = 0;

  friend bool operator==(const Cancel&, const Cancel&) = default;
};

/// What a call or an answer may hold: the rest of the frame fits beside it.
constexpr std::size_t kMaxCallBytes = limits::kMaxPeerFrameBytes - limits::kKiB;

using Frame = kj::Array<capnp::word>;
using Decoded = std::variant<Hello, Refusal, raft::Message, Alive, SecondCopy, Call, Answer, Cancel, Proof,
                             node::MemberReport, Challenge>;

Frame encode(const Hello& hello);
Frame encode(const Refusal& refusal);
Frame encode(const node::MemberReport& report);
Frame encode(const Alive& alive);
Frame encode(const Proof& proof);
Frame encode(const SecondCopy& copy);
Frame encode(const Challenge& challenge);
/// Copies each payload once, straight into the frame.
Frame encode(const raft::Message& message);
/// Likewise. Requires: at most kMaxCallBytes.
Frame encode(const Call& call);
Frame encode(const Answer& answer);
Frame encode(const Cancel& cancel);

/// Never throws, whatever the bytes are. Copies each payload once. Text is cut to what a line of logging can
/// bear. Errors: kInvalidArgument with what is wrong.
Result<Decoded> decode(kj::ArrayPtr<const capnp::word> frame);

}  // namespace holdfast::peer
