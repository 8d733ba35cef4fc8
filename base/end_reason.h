#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace holdfast {

/// Why a client has released a lock, deregistered an instance or revoked a lease. It changes only what is
/// reported. Ref: docs/internals/client-protocol.md, "Reasons"
struct EndReason {
  /// Stored and sent: DO NOT CHANGE THE NUMBERS.
  enum class Kind : std::uint8_t { kFinished = 0, kFailed = 1, kLostContact = 2 };
  static constexpr std::size_t kMaxTextBytes = 200;

  Kind kind = Kind::kFinished;
  std::string text = {};

  /// True for an ordinary end, which is neither sent nor stored.
  bool empty() const { return kind == Kind::kFinished && text.empty(); }
  friend bool operator==(const EndReason&, const EndReason&) = default;
};

}  // namespace holdfast
