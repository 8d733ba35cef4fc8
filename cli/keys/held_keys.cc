#include "cli/keys/held_keys.h"

#include <algorithm>

#include "cli/quoted_text.h"

namespace holdfast::cli {

namespace {

// LockFlagValue and SemaphoreFlagValue in Consul's Go client.
constexpr std::uint64_t kConsulLockFlags = 0x2ddccbc058a50c18;
constexpr std::uint64_t kConsulSemaphoreFlags = 0xe0f69a2baa414de0;

struct ReasonText {
  const char* name;
  const char* owner;
};

ReasonText text_of(HeldBy reason) {
  if (reason == HeldBy::kSession) return {"session", "a Consul session"};
  if (reason == HeldBy::kLockFlags) return {"lock_flags", "a Consul lock or semaphore"};
  return {"lease", "a lease"};
}

}  // namespace

HeldBy held_by_flags(std::uint64_t flags) {
  return flags == kConsulLockFlags || flags == kConsulSemaphoreFlags ? HeldBy::kLockFlags : HeldBy::kNothing;
}

HeldBy held_by(const client::KeyValue* entry) {
  if (entry == nullptr) return HeldBy::kNothing;
  if (entry->session) return HeldBy::kSession;
  return std::max(held_by_flags(entry->flags), entry->lease ? HeldBy::kLease : HeldBy::kNothing);
}

std::string to_text(const SkippedKey& skipped) {
  return printable(skipped.key) + ", which belongs or belonged to " + text_of(skipped.reason).owner;
}

Json to_json(const SkippedKey& skipped) {
  Json json;
  set_bytes(json, "key", skipped.key);
  json["reason"] = text_of(skipped.reason).name;
  return json;
}

}  // namespace holdfast::cli
