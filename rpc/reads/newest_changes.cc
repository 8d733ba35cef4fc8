#include "rpc/reads/newest_changes.h"

#include <utility>

namespace holdfast::rpc {

std::vector<config::Change> NewestChanges::find(const node::ConfigWatchOptions& wanted) {
  const state::Machine& machine = node_.machine();
  std::vector<config::Change> found;
  const auto collect = [&](auto change, auto end) {
    for (; change != end; ++change) {
      if (!wanted.wants(*change)) continue;
      found.push_back(*change);
      found.back().before = {};
    }
  };
  const Revision newest = machine.revision();
  if (machine.config_revision() < newest) return found;  // the revision changed no key
  if (newest >= machine.history().first_in_memory()) {
    const auto [first, end] = machine.history().since(newest);
    collect(first, end);
  } else {
    const std::vector<config::Change>& all = puts(machine);
    collect(all.begin(), all.end());
  }
  return found;
}

const std::vector<config::Change>& NewestChanges::puts(const state::Machine& machine) {
  if (std::exchange(scanned_at_, machine.revision()) == machine.revision()) return puts_;
  puts_.clear();
  for (const auto& [key, row] : machine.config().all()) {
    if (row.now.mod_revision() == scanned_at_) puts_.emplace_back(row.now);
  }
  return puts_;
}

}  // namespace holdfast::rpc
