#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"
#include "config/config_table.h"
#include "config/key_memory.h"

/// How the configuration leads to its past.
namespace holdfast::config {

namespace {

/// Goes through live and deleted rows of a range together, in the order of their keys.
class AllRows {
 public:
  AllRows(const Rows& live, const Rows& deleted, const KeyRange& range) {
    const bool is_empty = !range.end.empty() && range.end <= range.begin;
    const auto bounds = [&](const Rows& rows) {
      if (is_empty) return Bounds{rows.end(), rows.end()};
      return Bounds{rows.lower_bound(range.begin),
                    range.end.empty() ? rows.end() : rows.lower_bound(range.end)};
    };
    live_ = bounds(live);
    const bool left_out = HOLDFAST_SEEDED_BUG(past_read_misses_what_was_deleted);
    deleted_ = left_out ? Bounds{deleted.end(), deleted.end()} : bounds(deleted);
  }

  bool at_end() const { return live_.at_end() && deleted_.at_end(); }
  const Rows::value_type& operator*() const { return *(is_live() ? live_ : deleted_).next; }
  AllRows& operator++() {
    ++(is_live() ? live_ : deleted_).next;
    return *this;
  }

 private:
  struct Bounds {
    Rows::const_iterator next, end;
    bool at_end() const { return next == end; }
  };
  bool is_live() const {
    return !live_.at_end() && (deleted_.at_end() || live_.next->first < deleted_.next->first);
  }

  Bounds live_, deleted_;
};

/// Calls `see` with each row until it says false, or `looks` were seen. Returns: where to go on.
template <typename See>
std::optional<std::string> look(AllRows rows, std::size_t looks, const See& see) {
  for (; !rows.at_end(); ++rows, --looks) {
    if (looks == 0 || !see(*rows)) return (*rows).first;
  }
  return std::nullopt;
}

/// The change that made it what it is.
KeyHistory::Step step_of(const KeyValue& now) {
  return {now.mod_revision(), !now.is_put() || now.version() > 1};
}

/// Whether the key existed, and where what it was is found: in `now`, or in the change of replaced_at.
struct Then {
  bool existed = false;
  Revision replaced_at;
};
Then state_at(const Row& row, Revision at) {
  if (row.now.mod_revision() <= at) return {row.now.is_put(), {}};
  const auto step = row.history.first_after(at);
  if (!step || !step->existed) return {};
  return {true, step->at};
}

}  // namespace

std::optional<std::string> ConfigTable::visit_rows(const KeyRange& range, std::size_t looks,
                                                   const std::function<void(const Row&)>& visit) const {
  return look(AllRows(rows_, deleted_, range), looks, [&](const Rows::value_type& row) {
    visit(row.second);
    return true;
  });
}

std::optional<std::string> ConfigTable::find_at(const KeyRange& range, Revision at, std::size_t looks,
                                                std::size_t most, std::vector<PastKey>& found) const {
  return look(AllRows(rows_, deleted_, range), looks, [&](const Rows::value_type& row) {
    const Then then = state_at(row.second, at);
    if (!then.existed) return true;
    if (found.size() >= most) return false;
    found.push_back({row.first, then.replaced_at ? KeyValue() : row.second.now, then.replaced_at});
    return true;
  });
}

std::optional<std::string> ConfigTable::count_at(const KeyRange& range, Revision at, std::size_t looks,
                                                 std::uint64_t& count) const {
  return look(AllRows(rows_, deleted_, range), looks, [&](const Rows::value_type& row) {
    count += state_at(row.second, at).existed;
    return true;
  });
}

std::optional<std::string> ConfigTable::find_changes(const KeyRange& range, Revision first, Revision before,
                                                     std::size_t looks, std::size_t most,
                                                     std::vector<PastChange>& found) const {
  first = std::max(first, keep_from_);
  return look(AllRows(rows_, deleted_, range), looks, [&](const Rows::value_type& row) {
    auto add = [&, left = most](KeyHistory::Step step) mutable {
      if (step.at < first || left == 0) return false;
      if (step.at < before) {
        found.push_back({row.first, step.at, step.existed});
        --left;
      }
      return true;
    };
    const KeyHistory& history = row.second.history;
    if (history.empty()) add(step_of(row.second.now));
    for (std::size_t i = history.size(); i > 0 && add(history[i - 1]); --i) {
    }
    return true;
  });
}

std::optional<std::string> ConfigTable::find_next_change(const KeyRange& range, Revision from,
                                                         std::size_t looks, Revision& next) const {
  return look(AllRows(rows_, deleted_, range), looks, [&](const Rows::value_type& row) {
    const Revision newest = row.second.now.mod_revision();
    if (newest < from) return true;
    const auto step = row.second.history.first_after(from.previous());
    next = std::min(next, step && !HOLDFAST_SEEDED_BUG(watch_skips_to_the_newest_change) ? step->at : newest);
    return true;
  });
}

void ConfigTable::remember(Row& row, const KeyValue& next) {
  const KeyValue& now = row.now;
  history_bytes_ -= memory_bytes(row.history);
  if (row.history.empty() && now.mod_revision() >= keep_from_) row.history.add(step_of(now), keep_from_);
  row.history.add({next.mod_revision(), now.is_put()}, keep_from_);
  history_bytes_ += memory_bytes(row.history);
}

void ConfigTable::keep_history_from(Revision first) {
  if (first <= keep_from_) return;
  keep_from_ = first;
  trim_next_.emplace();
  trim_next_deleted_.emplace();
}

bool ConfigTable::trim_history(std::size_t looks) {
  const bool too_many = HOLDFAST_SEEDED_BUG(compaction_forgets_one_change_too_many);
  const Revision first = too_many ? keep_from_.next() : keep_from_;
  const auto trim = [&](Rows& rows, std::optional<std::string>& next, const auto& has_to_go) {
    if (!next) return;
    auto row = rows.lower_bound(*next);
    for (; row != rows.end() && looks > 0; --looks) {
      history_bytes_ -= memory_bytes(row->second.history);
      if (has_to_go(row->second)) {
        history_bytes_ -= memory_bytes(row->second.now);
        row = rows.erase(row);
      } else {
        row->second.history.forget_below(first);
        history_bytes_ += memory_bytes(row->second.history);
        ++row;
      }
    }
    if (row == rows.end()) {
      next.reset();
    } else {
      next = row->first;
    }
  };
  trim(rows_, trim_next_, [](const Row&) { return false; });
  trim(deleted_, trim_next_deleted_, [this](const Row& row) { return row.now.mod_revision() < keep_from_; });
  return trim_next_ || trim_next_deleted_;
}

void ConfigTable::load_change(const PastChange& change) {
  const KeyHistory::Step step{change.at, change.existed};
  if (step.at < keep_from_) return;
  const auto insert_step = [this](Row& row, KeyHistory::Step added) {
    history_bytes_ -= memory_bytes(row.history);
    row.history.insert(added);
    history_bytes_ += memory_bytes(row.history);
  };
  if (const auto live = row_of(change.key); live != rows_.end()) {
    Row& row = live->second;
    const KeyHistory::Step newest = step_of(row.now);
    // Most keys have one version, and need none of this.
    if (row.history.empty() && newest == step && !step.existed) return;
    if (row.history.empty()) insert_step(row, newest);
    return insert_step(row, step);
  }
  // The last one that comes is the deletion.
  const auto [deleted, is_new] = deleted_.try_emplace(change.key);
  Row& row = deleted->second;
  if (is_new || row.now.mod_revision() < step.at) row.now = KeyValue::deletion(change.key, step.at);
  if (is_new) history_bytes_ += memory_bytes(row.now);
  insert_step(row, step);
}

}  // namespace holdfast::config
