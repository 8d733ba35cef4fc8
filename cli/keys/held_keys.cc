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
  const char* clause;
};

ReasonText text_of(HeldBy reason) {
  if (reason == HeldBy::kNoDeleteRule) return {"no_delete", "a --no-delete rule protects"};
  if (reason == HeldBy::kSession) return {"session", "belongs or belonged to a Consul session"};
  if (reason == HeldBy::kLockFlags)
    return {"lock_flags", "belongs or belonged to a Consul lock or semaphore"};
  return {"lease", "belongs or belonged to a lease"};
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
  return printable(skipped.key) + ", which " + text_of(skipped.reason).clause;
}

Json to_json(const SkippedKey& skipped) {
  Json json;
  set_bytes(json, "key", skipped.key);
  json["reason"] = text_of(skipped.reason).name;
  return json;
}

}  // namespace holdfast::cli
