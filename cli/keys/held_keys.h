#pragma once

#include <cstdint>
#include <string>

#include "cli/output.h"
#include "holdfast/types.h"

/// Keys that running programs use for coordination. Rollback and import skip them, because a change from a
/// past state could give a lock a second holder or restore the name of a dead leader.
namespace holdfast::cli {

constexpr const char* kIncludeHeldOption = "--include-held";

/// Why a key counts as held. If several reasons apply, the greatest one is reported.
/// Only a SkippedKey has kNoDeleteRule, which --include-held does not override.
enum class HeldBy : std::uint8_t { kNothing, kLease, kLockFlags, kSession, kNoDeleteRule };

/// Recognizes the flags with which Consul's clients mark locks and semaphores, even while they are free.
HeldBy held_by_flags(std::uint64_t flags);
/// `entry` is null for a key that does not exist.
HeldBy held_by(const client::KeyValue* entry);

struct SkippedKey {
  std::string key;
  HeldBy reason = HeldBy::kNothing;
};

/// "KEY, which belongs or belonged to a lease"
std::string to_text(const SkippedKey& skipped);
Json to_json(const SkippedKey& skipped);

}  // namespace holdfast::cli
