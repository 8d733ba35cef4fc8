#include "lock/runs.h"

#include "lock/claim_memory.h"

namespace holdfast::lock {

namespace {

constexpr int kForgottenAtOnce = 16;

}  // namespace

const Run* Runs::find(const std::string& lock, const std::string& name, ClusterTime now) const {
  if (name.empty()) return nullptr;
  const auto run = runs_.find(RunKey(lock, name));
  return run != runs_.end() && now - run->second.granted < kKept ? &run->second : nullptr;
}

void Runs::add(const RunKey& key, const Run& run) {
  if (const auto earlier = runs_.find(key); earlier != runs_.end()) forget(earlier);
  for (int i = 0; i < kForgottenAtOnce && has_expired(run.granted); ++i)
    forget(runs_.find(by_age_.begin()->second));
  changes_.touch(key, nullptr);
  load(key, run);
}

void Runs::load(const RunKey& key, const Run& run) {
  if (!runs_.emplace(key, run).second) return;
  by_age_.emplace(run.granted, key);
  memory_bytes_ += lock::memory_bytes(key, run);
}

void Runs::forget(Table::iterator run) {
  changes_.touch_erased(run->first, run->second);
  by_age_.erase({run->second.granted, run->first});
  memory_bytes_ -= lock::memory_bytes(run->first, run->second);
  runs_.erase(run);
}

Error already_run(const std::string& lock, const std::string& name, const std::string& owner) {
  return {Errc::kLockHeld,
          "run \"" + name + "\" of lock \"" + lock + "\" was already started by \"" + owner + "\"",
          {}};
}

}  // namespace holdfast::lock
