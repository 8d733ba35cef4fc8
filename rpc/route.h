#pragma once

#include <cstddef>
#include <cstdint>

namespace holdfast::rpc {

enum class AnsweredBy : std::uint8_t {
  kLeader,
  kAnyMember,   ///< the member that was called, or the leader if that member cannot catch up soon
  kThisMember,  ///< always the member that was called
};

/// The outcome of a forwarded call if the leader fails before it responds.
enum class IfLost : std::uint8_t {
  kUnknown,    ///< a write: it may have taken effect
  kRepeat,     ///< an idempotent write: it is retried until the deadline
  kReadAgain,  ///< a read
};

/// The writes that a member must apply before the handler runs.
enum class Consistency : std::uint8_t {
  kLinearizable,  ///< every write that the cluster has acknowledged
  kSerializable,  ///< every write that this member has acknowledged (ReadFence)
  kNone,          ///< the handler needs no current state, or confirms the state itself
};

/// Where and when a request is executed, and whether the request can be repeated.
struct Route {
  enum Flag : std::uint8_t {
    kNoFlags = 0,
    kOrdered = 1,         ///< the write keeps the connection's order, and must not wait for long
    kRelease = 2,         ///< gives up a lock or a lease, and passes the writes that wait for admission
    kCompaction = 4,      ///< the revision in the response is the start of the history
    kWaitsForLock = 8,    ///< the claim's deadline limits the wait, and the call's timeout does not
    kWaitsForChange = 16  ///< a long poll, although the call does not set CallOptions::wait
  };

  Route(AnsweredBy by, IfLost lost, Consistency needed, unsigned flag_bits = 0)
      : answered_by(by), if_lost(lost), consistency(needed), flags(flag_bits) {}

  /// Any member can serve a serializable read.
  static Route read(AnsweredBy by, bool serializable = false, unsigned flags = 0) {
    if (!serializable) return {by, IfLost::kReadAgain, Consistency::kLinearizable, flags};
    return {by == AnsweredBy::kLeader ? AnsweredBy::kAnyMember : by, IfLost::kReadAgain,
            Consistency::kSerializable, flags};
  }
  static Route write(IfLost lost, unsigned flags = 0) {
    return {AnsweredBy::kLeader, lost, Consistency::kNone, flags};
  }
  /// For a request that can be repeated, and that concerns the member instead of the replicated state.
  static Route to(AnsweredBy by, unsigned flags = 0) {
    return {by, IfLost::kReadAgain, Consistency::kNone, flags};
  }

  bool is_read() const { return if_lost == IfLost::kReadAgain; }
  bool has(Flag flag) const { return (flags & flag) != 0; }

  AnsweredBy answered_by;
  IfLost if_lost;
  Consistency consistency;
  unsigned flags;
  std::size_t content_bytes = 0;  ///< set by route_of() for a method with Limits::kRequestSize
};

}  // namespace holdfast::rpc
