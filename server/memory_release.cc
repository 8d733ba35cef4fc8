#include "server/memory_release.h"

#include <algorithm>
#include <chrono>

#include "state/memory_use.h"

// Null in a build without mimalloc.
extern "C" {
[[gnu::weak]] void mi_collect(bool force);
[[gnu::weak]] long mi_option_get(int option);
[[gnu::weak]] void mi_option_set(int option, long value);
}

namespace holdfast::server {

namespace {

constexpr int kPurgeDelayOption =
    15;  // mi_option_purge_delay, or mi_option_decommit_delay before version 2.1
constexpr std::uint64_t kMinShrinkBytes = 16 << 20;
// The changes of a delete stay in memory until the following checkpoints have saved them.
constexpr std::chrono::seconds kReleaseTime{60};
constexpr std::chrono::seconds kCollectionInterval{5};

}  // namespace

void MemoryRelease::check(Instant now) {
  if (mi_collect == nullptr) return;
  const std::uint64_t bytes = state::full_memory_bytes(node_.machine().tables());
  if (bytes + std::max(kMinShrinkBytes, peak_bytes_ / 4) <= peak_bytes_) {
    peak_bytes_ = 0;
    until_ = now + kReleaseTime;
    if (!usual_delay_) usual_delay_ = mi_option_get(kPurgeDelayOption);
    mi_option_set(kPurgeDelayOption, 0);
  }
  peak_bytes_ = std::max(peak_bytes_, bytes);
  if (!usual_delay_ || now < next_collection_) return;
  next_collection_ = now + kCollectionInterval;
  // Each thread collects its own heap.
  checkpoint_.run([](storage::CheckpointFiles&) { mi_collect(true); });
  mi_collect(true);
  if (now >= until_) end();
}

void MemoryRelease::end() {
  if (usual_delay_) mi_option_set(kPurgeDelayOption, *usual_delay_);
  usual_delay_.reset();
}

}  // namespace holdfast::server
