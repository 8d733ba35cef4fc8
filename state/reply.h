#pragma once

#include <variant>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "config/key_value.h"
#include "lock/lock_table.h"

namespace holdfast::state {

/// The answer to a command that has nothing more to say than the revision it left.
struct Done {
  Revision revision;
  friend bool operator==(const Done&, const Done&) = default;
};
struct LeaseGranted {
  LeaseId lease;
  milliseconds ttl{0};
  std::uint16_t feature_level = 0;  ///< zero below level::kLeaseOrder
  friend bool operator==(const LeaseGranted&, const LeaseGranted&) = default;
};
struct Deleted {
  Revision revision;
  std::uint64_t count = 0;
  bool more = false;  ///< the command was bounded, and the range has further keys
  friend bool operator==(const Deleted&, const Deleted&) = default;
};
struct LockAnswer {
  Revision revision;
  lock::Acquired acquired;
  friend bool operator==(const LockAnswer&, const LockAnswer&) = default;
};

struct StepDone;
/// What a transaction did: enough to answer it, and to answer it again (state/operations/transaction.h).
struct Transacted {
  Revision revision;            ///< of its changes; if it made none, the newest
  bool succeeded = false;       ///< all comparisons held
  bool changed = false;         ///< it made changes, nested ones too
  std::vector<StepDone> steps;  ///< of the branch that ran
  friend bool operator==(const Transacted&, const Transacted&);
};
struct StepDone {
  std::uint64_t deleted = 0;
  std::vector<Transacted> transaction;  ///< one, if the step was one
  friend bool operator==(const StepDone&, const StepDone&) = default;
};
inline bool operator==(const Transacted& a, const Transacted& b) {
  return a.revision == b.revision && a.succeeded == b.succeeded && a.changed == b.changed &&
         a.steps == b.steps;
}

/// The outcome of EditKeys. If any edit failed, nothing changed and there are no results.
struct KeysEdited {
  /// Stored: DO NOT CHANGE THE NUMBERS.
  enum class Cause : std::uint8_t {
    kStaleIndex = 0,
    kHeld = 1,
    kLockDelay = 2,
    kInvalidSession = 3,
    kNotHolder = 4,
    kMissing = 5,
    kExists = 6,
  };
  struct Failure {
    std::uint32_t edit = 0;  ///< its position in the request
    Cause cause = Cause::kStaleIndex;
    friend bool operator==(const Failure&, const Failure&) = default;
  };

  Revision revision;
  /// Each key that was set, checked or read. Only reads return the value.
  std::vector<config::KeyValue> results = {};
  std::vector<Failure> failures = {};
  friend bool operator==(const KeysEdited&, const KeysEdited&) = default;
};

using ReplyBody = std::variant<Done, LeaseGranted, Deleted, LockAnswer, Transacted, KeysEdited>;
using Reply = Result<ReplyBody>;

/// As kept in a session's window: schema/command.capnp, StoredReply.
Blob encode(const Reply& reply);
Result<Reply> decode_reply(const Blob& bytes);

}  // namespace holdfast::state
