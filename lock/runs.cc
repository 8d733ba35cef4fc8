#include "lock/runs.h"

#include "base/seeded_bug.h"
#include "lock/claim.h"
#include "lock/claim_memory.h"

namespace holdfast::lock {

namespace {

constexpr int kForgottenAtOnce = 16;

}  // namespace

ClusterTime Run::expires() const {
  if (HOLDFAST_SEEDED_BUG(run_ignores_its_retention)) return later(granted, milliseconds(Runs::kKept));
  return later(granted, keep > milliseconds(0) ? keep : milliseconds(Runs::kKept));
}

const Run* Runs::find(const std::string& lock, const std::string& name, ClusterTime now) const {
  if (name.empty()) return nullptr;
  const auto run = runs_.find(RunKey(lock, name));
  return run != runs_.end() && now < run->second.expires() ? &run->second : nullptr;
}

void Runs::add(const RunKey& key, const Run& run) {
  if (const auto earlier = runs_.find(key); earlier != runs_.end()) forget(earlier);
  for (int i = 0; i < kForgottenAtOnce && has_expired(run.granted); ++i)
    forget(runs_.find(by_expiry_.begin()->second));
  changes_.touch(key, nullptr);
  load(key, run);
}

std::size_t Runs::forget(const std::string& prefix, ClusterTime granted_until, std::size_t most) {
  std::size_t count = 0;
  for (auto next = runs_.lower_bound(RunKey(prefix, ""));
       next != runs_.end() && next->first.first.starts_with(prefix) && count < most;) {
    const auto run = next++;
    if (run->second.granted > granted_until && !HOLDFAST_SEEDED_BUG(forgetting_ignores_the_age)) continue;
    forget(run);
    ++count;
  }
  return count;
}

void Runs::load(const RunKey& key, const Run& run) {
  if (!runs_.emplace(key, run).second) return;
  by_expiry_.emplace(run.expires(), key);
  meter_.add(key.first, lock::memory_bytes(key, run));
}

void Runs::forget(Table::iterator run) {
  changes_.touch_erased(run->first, run->second);
  by_expiry_.erase({run->second.expires(), run->first});
  meter_.remove(run->first.first, lock::memory_bytes(run->first, run->second));
  runs_.erase(run);
}

Error already_run(const std::string& lock, const std::string& name, const std::string& owner) {
  return {Errc::kLockHeld,
          "run \"" + name + "\" of lock \"" + lock + "\" was already started by \"" + owner + "\"",
          {}};
}

}  // namespace holdfast::lock
