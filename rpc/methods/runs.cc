#include "rpc/methods/runs.h"

#include <algorithm>

#include "node/node.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

/// The cursor's name is the lock followed by the run, and its number is the length of the lock.
Result<RunList> ListRuns::read(const node::Node& node) const {
  constexpr std::size_t kListedRunBytes = 48;
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const Cursor& start = pager->start();
  const std::size_t split = std::min<std::uint64_t>(start.number, start.name.size());
  const lock::RunKey first =
      std::max(lock::RunKey(start.name.substr(0, split), start.name.substr(split)), lock::RunKey(prefix, ""));
  const lock::Runs::Table& all = node.machine().locks().runs().all();
  const ClusterTime now = node.cluster_time();
  RunList list;
  for (auto next = all.lower_bound(first); next != all.end() && next->first.first.starts_with(prefix);
       ++next) {
    const auto& [key, run] = *next;
    const bool is_listed = now < run.expires();
    if (!pager->take(is_listed ? kListedRunBytes + wire_bytes(key.first) + wire_bytes(key.second) +
                                     wire_bytes(run.owner)
                               : 0)) {
      pager->stop_at({0, key.first.size(), key.first + key.second});
      break;
    }
    if (is_listed)
      list.runs.push_back({key.first, key.second, run.owner, now - run.granted, run.expires() - now});
  }
  return pager->finish(std::move(list), "the runs");
}

}  // namespace holdfast::rpc
