#include "schema/flat_message.h"
#include "snapshot.capnp.h"
#include "state/history.h"
#include "state/message.h"

namespace holdfast::state {

namespace {

/// All but the key.
void write(const config::KeyValue& from, schema::HistoryChange::Builder to) {
  to.setDeleted(!from.is_put());
  to.setValue(as_data(from.value()));
  to.setCreateRevision(from.create_revision().value());
  to.setModRevision(from.mod_revision().value());
  to.setVersion(from.version());
  to.setLease(from.lease().value());
  to.setTimeMs(count_of(from.time()));
}

config::KeyValue read(schema::HistoryChange::Reader from, std::string_view key) {
  const WallTime time = time_of(from.getTimeMs());
  if (from.getDeleted()) return config::KeyValue::deletion(key, Revision(from.getModRevision()), time);
  return config::KeyValue::put(key, view_of(from.getValue()),
                               {Revision(from.getCreateRevision()), Revision(from.getModRevision()),
                                from.getVersion(), LeaseId(from.getLease()), time});
}

/// Returns: the change that made what the one at `place` replaced; null if it is not among them.
const config::Change* find_before(const std::vector<config::Change>& changes, std::size_t place) {
  const config::KeyValue& before = changes[place].before;
  if (before.revision() < changes.front().revision()) return nullptr;
  const auto end = changes.begin() + static_cast<std::ptrdiff_t>(place);
  const auto first = std::lower_bound(
      changes.begin(), end, before.revision(),
      [](const config::Change& change, Revision wanted) { return change.revision() < wanted; });
  return find_change(first, end, before.revision(), before.key());
}

using HistoryChanges = capnp::List<schema::HistoryChange>::Reader;

config::Change read_change(HistoryChanges changes, unsigned place) {
  const auto in = changes[place];
  const std::string_view key = view_of(in.getKey());
  config::Change change = read(in, key);
  if (const unsigned at = in.getReplacedAt(); at > 0) {
    change.before = read(changes[at - 1], key);
  } else if (in.hasReplaced()) {
    change.before = read(in.getReplaced(), key);
  }
  return change;
}

/// Returns: the first place in [first, last) of which `is_before` does not hold.
template <typename IsBefore>
unsigned find_place(unsigned first, unsigned last, const IsBefore& is_before) {
  while (first < last) {
    const unsigned middle = first + (last - first) / 2;
    if (is_before(middle)) {
      first = middle + 1;
    } else {
      last = middle;
    }
  }
  return first;
}

/// As find_change(). Returns: the number of changes if there is none.
unsigned place_of(HistoryChanges changes, const config::PastChange& wanted) {
  const auto revision = [&](unsigned at) { return Revision(changes[at].getModRevision()); };
  const auto key = [&](unsigned at) { return view_of(changes[at].getKey()); };
  const unsigned first = find_place(0, changes.size(), [&](unsigned at) { return revision(at) < wanted.at; });
  const unsigned last =
      find_place(first, changes.size(), [&](unsigned at) { return revision(at) == wanted.at; });
  const unsigned sorted = find_place(first, last, [&](unsigned at) { return key(at) < wanted.key; });
  if (sorted < last && key(sorted) == wanted.key) return sorted;
  for (unsigned at = first; at < last; ++at) {
    if (key(at) == wanted.key) return at;
  }
  return changes.size();
}

// To find one change among many of a revision takes looks at their keys.
constexpr std::size_t kReadsToPick = 256;

}  // namespace

/// A value that was replaced by a change of the same pack is there already.
Blob encode_history(const std::vector<config::Change>& changes) {
  constexpr std::size_t kChangeWords = schema::words_of<schema::HistoryChange>();
  std::vector<const config::Change*> replaced(changes.size());
  std::size_t words = 1;  // the list's tag
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const config::Change& change = changes[i];
    words += kChangeWords + schema::words_of_bytes(change.key()) + schema::words_of_bytes(change.value());
    if (!change.before) continue;
    replaced[i] = find_before(changes, i);
    if (!replaced[i]) words += kChangeWords + schema::words_of_bytes(change.before.value());
  }
  return written_message<schema::HistoryPack>(words, [&](schema::HistoryPack::Builder pack) {
    auto to = pack.initChanges(static_cast<unsigned>(changes.size()));
    for (std::uint32_t i = 0; i < to.size(); ++i) {
      const config::Change& change = changes[i];
      to[i].setKey(as_data(change.key()));
      write(change, to[i]);
      if (replaced[i]) {
        to[i].setReplacedAt(static_cast<std::uint32_t>(replaced[i] - changes.data()) + 1);
      } else if (change.before) {
        write(change.before, to[i].initReplaced());
      }
    }
  });
}

Result<std::vector<config::Change>> decode_history(const Blob& pack) {
  using Changes = std::vector<config::Change>;
  return read_message<schema::HistoryPack>(pack, [](schema::HistoryPack::Reader from) -> Result<Changes> {
    Changes changes;
    changes.reserve(from.getChanges().size());
    for (const auto in : from.getChanges()) {
      config::Change& change = changes.emplace_back(read(in, view_of(in.getKey())));
      if (const std::uint32_t at = in.getReplacedAt(); at >= changes.size()) {
        return fail(Errc::kCorrupt, "a change in the history replaced one that comes after it");
      } else if (at > 0) {
        change.before = changes[at - 1];
      } else if (in.hasReplaced()) {
        change.before = read(in.getReplaced(), change.key());
      }
    }
    return changes;
  });
}

Result<std::vector<config::Change>> decode_new_values(const Blob& pack) {
  using Changes = std::vector<config::Change>;
  return read_message<schema::HistoryPack>(pack, [](schema::HistoryPack::Reader from) -> Result<Changes> {
    Changes changes;
    changes.reserve(from.getChanges().size());
    for (const auto in : from.getChanges()) changes.emplace_back(read(in, view_of(in.getKey())));
    return changes;
  });
}

Result<std::vector<config::Change>> pick_history(const Blob& pack,
                                                 std::span<const config::PastChange> wanted) {
  using Changes = std::vector<config::Change>;
  return read_message<schema::HistoryPack>(
      pack,
      [wanted](schema::HistoryPack::Reader from) -> Result<Changes> {
        const HistoryChanges all = from.getChanges();
        Changes picked(wanted.size());
        for (std::size_t i = 0; i < wanted.size(); ++i) {
          const unsigned place = place_of(all, wanted[i]);
          if (place == all.size()) continue;
          if (all[place].getReplacedAt() > place) {
            return fail(Errc::kCorrupt, "a change in the history replaced one that comes after it");
          }
          picked[i] = read_change(all, place);
        }
        return picked;
      },
      kReadsToPick);
}

Result<std::vector<config::PastChange>> list_history(const Blob& pack) {
  using Changes = std::vector<config::PastChange>;
  return read_message<schema::HistoryPack>(pack, [](schema::HistoryPack::Reader from) -> Result<Changes> {
    Changes changes;
    changes.reserve(from.getChanges().size());
    for (const auto in : from.getChanges()) {
      changes.push_back(
          {string_of(in.getKey()), Revision(in.getModRevision()), in.getDeleted() || in.getVersion() > 1});
    }
    return changes;
  });
}

}  // namespace holdfast::state
