#include "node/history/change_finder.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

#include "state/history.h"

namespace holdfast::node {

namespace {

using config::Change;
using config::PastChange;

/// What is looked for in the packs: the store's thread has it until it is done.
struct Search {
  std::vector<PastChange> wanted;   // in order of revision
  std::vector<std::size_t> places;  // of each in the result
  std::vector<Change> found;
  WantedValues values;
  std::size_t next = 0;  // of wanted
  Result<void> outcome;

  /// As CheckpointStore::Visit.
  Revision look_at(const HistoryRow& row) {
    const auto from = wanted.begin() + static_cast<std::ptrdiff_t>(next);
    const auto end =
        std::find_if(from, wanted.end(), [&row](const PastChange& change) { return change.at > row.last; });
    auto picked =
        row.is_damaged() ? fail(damaged_history(row.first)) : state::pick_history(row.changes, {from, end});
    if (!picked) {
      outcome = fail(std::move(picked.error()));
      return {};
    }
    for (Change& change : *picked) {
      if (outcome = load_values(change, values, row); !outcome) return {};
      found[places[next++]] = std::move(change);
    }
    return end == wanted.end() ? Revision() : end->at;
  }
};

}  // namespace

Result<void> load_values(Change& change, WantedValues values, const HistoryRow& row) {
  if ((values.written && !state::load_value(change, row.values)) ||
      (values.replaced && !state::load_value(change.before, row.values)))
    return fail(damaged_history(change.revision()));
  return {};
}

void ChangeFinder::find(std::vector<PastChange> wanted, WantedValues values,
                        Callback<void(Result<std::vector<Change>>)> found) {
  std::vector<Change> changes(wanted.size());
  const state::History& history = machine_.history();
  auto search = std::make_shared<Search>();  // owners: the callbacks below, one after the other
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    if (wanted[i].at < history.first_in_memory()) {
      search->places.push_back(i);
    } else if (const Change* const change = history.find(wanted[i].at, wanted[i].key)) {
      changes[i] = *change;
    }
  }
  if (search->places.empty()) return found(std::move(changes));
  std::sort(search->places.begin(), search->places.end(),
            [&wanted](std::size_t a, std::size_t b) { return wanted[a].at < wanted[b].at; });
  for (const std::size_t place : search->places) search->wanted.push_back(std::move(wanted[place]));
  search->found = std::move(changes);
  search->values = values;
  store_.visit_history(
      search->wanted.front().at, [search](const HistoryRow& row) { return search->look_at(row); },
      [search, found = std::move(found)]() mutable {
        if (!search->outcome) return found(fail(std::move(search->outcome.error())));
        found(std::move(search->found));
      });
}

Error ambiguous_time() {
  return {Errc::kInvalidArgument,
          "that time is ambiguous, because the cluster's clock was wrong and has been set back; find the "
          "revision with \"holdfast history KEY\", and use it instead of the time"};
}

RevisionSearch::RevisionSearch(WallTime time, WallTime now, const state::Machine& machine)
    : time_(time),
      now_(now),
      corrections_(machine.tables().wall_corrections),
      first_(machine.first_known_change()),
      end_(machine.history().first_in_memory()) {}

bool RevisionSearch::is_later(const config::Change& change) const {
  if (change.revision() <= corrections_.revision && time_ >= corrections_.newest) return false;
  return change.time() > time_;
}

void RevisionSearch::found_later(const config::Change& change) {
  // A change with a wrong time may really have been made before the wanted time.
  const bool was_corrected =
      change.revision() <= corrections_.revision && change.time() > corrections_.earliest;
  is_ambiguous_ = was_corrected || (now_ > WallTime(0) && change.time() - 2 * auth::kMaxClockSkew > now_);
}

Revision RevisionSearch::look_at(const HistoryRow& row) {
  const Revision asked = middle();
  if (row.first >= end_) {
    end_ = asked;  // between the packs
    return middle();
  }
  const auto changes =
      row.is_damaged() ? fail(damaged_history(row.first)) : state::decode_history(row.changes);
  if (!changes) {
    error_ = changes.error();
    return {};
  }
  const auto later = std::find_if(changes->begin(), changes->end(),
                                  [this](const config::Change& change) { return is_later(change); });
  if (later != changes->end()) found_later(*later);
  if (later == changes->begin()) {
    end_ = std::min(asked, row.first);
  } else {
    found_ = std::prev(later)->revision();
    first_ = later == changes->end() ? row.last.next() : end_;
  }
  return middle();
}

Result<std::optional<Revision>> RevisionSearch::result() const {
  if (error_) return fail(*error_);
  if (is_ambiguous_) return fail(ambiguous_time());
  return found_;
}

}  // namespace holdfast::node
