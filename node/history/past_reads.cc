#include "node/history/past_reads.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "node/history/change_finder.h"
#include "node/history/past_readings.h"

namespace holdfast::node {

namespace {

template <typename Read, typename Wanted, typename Done>
PastReads::Reading start(const PastReading::World& world, Wanted wanted, Done done) {
  auto reading = std::make_shared<Read>(world, std::move(wanted), std::move(done));  // owner: the caller
  reading->start();
  return reading;
}

}  // namespace

PastReads::PastReads(state::Machine& machine, CheckpointStore& store, Loop& loop)
    : machine_(machine), store_(store), loop_(loop), index_(machine, store, loop), finder_(machine, store) {}

PastReads::Reading PastReads::read(PastRange wanted, Callback<void(Result<PastPage>)> done) {
  return start<RangeReading>({machine_, loop_, index_, finder_}, std::move(wanted), std::move(done));
}

PastReads::Reading PastReads::read(PastChanges wanted, Callback<void(Result<ChangesPage>)> done) {
  return start<ChangesReading>({machine_, loop_, index_, finder_}, std::move(wanted), std::move(done));
}

PastReads::Reading PastReads::find_revision(WallTime time, WallTime now,
                                            Callback<void(Result<Revision>)> done) {
  const auto tell = [this](std::optional<Revision> found) -> Result<Revision> {
    if (found && *found >= machine_.config_revision()) return machine_.revision();
    if (found && machine_.is_readable(*found)) return *found;
    return fail(Errc::kCompacted,
                "the history does not go back to that time; the oldest available revision is " +
                    std::to_string(machine_.first_readable().value()),
                machine_.first_readable());
  };
  const state::WallCorrections& corrections = machine_.tables().wall_corrections;
  // If the clock has returned to the replaced time, the correction itself may have come from a wrong clock.
  const bool has_returned = corrections.revision >= machine_.first_watchable() && now >= corrections.replaced;
  if (corrections.earliest <= time && time < (has_returned ? corrections.replaced : corrections.newest)) {
    done(fail(ambiguous_time()));
    return nullptr;
  }
  if (time >= machine_.wall_time()) {
    done(machine_.revision());
    return nullptr;
  }
  const auto [first, last] = machine_.history().since(machine_.history().first_in_memory());
  // Owners: the caller, and the callbacks while the store has them.
  auto search = std::make_shared<RevisionSearch>(time, now, machine_);
  const auto later = std::partition_point(
      first, last, [&search](const config::Change& change) { return !search->is_later(change); });
  if (later != last) search->found_later(*later);
  if (later != first) {
    done(search->is_ambiguous() ? fail(ambiguous_time()) : tell(std::prev(later)->revision()));
    return nullptr;
  }
  if (!search->middle()) {
    done(tell(std::nullopt));
    return nullptr;
  }
  store_.visit_history(
      search->middle(), [search](const HistoryRow& row) { return search->look_at(row); },
      [wanted = std::weak_ptr(search), tell, done = std::move(done)]() mutable {
        const auto ended = wanted.lock();
        if (!ended) return;
        auto found = ended->result();
        done(found ? tell(*found) : Result<Revision>(fail(std::move(found.error()))));
      });
  return search;
}

}  // namespace holdfast::node
