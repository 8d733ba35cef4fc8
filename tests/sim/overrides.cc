// The only differences between the simulated code and the shipped code. Each function replaces a weak symbol.
#include <string>

#include "base/check.h"
#include "node/history/past_index.h"
#include "state/history_marks.h"
#include "tests/sim/broken_invariant.h"

namespace holdfast {

// Ends the world instead of the process, so that the simulator can print the seed.
void invariant_broken(const char* file, int line, const char* condition, const char* why) {
  throw sim::BrokenInvariant(std::string(file) + ":" + std::to_string(line) + ": INVARIANT(" + condition +
                             ") failed: " + why);
}

// A world lasts for seconds and writes kilobytes. With the shipped values, it would never trim its history.
state::HistoryMarks::Mark state::HistoryMarks::min_spacing() { return {ClusterTime(50), 400}; }
Duration node::PastIndex::trim_interval() { return std::chrono::milliseconds(20); }

}  // namespace holdfast
