#include <algorithm>
#include <cstring>
#include <map>
#include <string>

#include "schema/flat_message.h"
#include "snapshot.capnp.h"
#include "state/history.h"
#include "state/message.h"

namespace holdfast::state {

namespace {

std::size_t words_of_value(const config::KeyValue& key) {
  return key.value_id() != 0 ? 1 : schema::words_of_bytes(key.value());
}

/// All but the key.
void write(const config::KeyValue& from, schema::HistoryChange::Builder to) {
  to.setDeleted(!from.is_put());
  if (const ValueId id = from.value_id()) {
    to.setIsLarge(true);
    std::memcpy(to.initValue(sizeof id).begin(), &id, sizeof id);
  } else {
    to.setValue(as_data(from.value()));
  }
  to.setCreateRevision(from.create_revision().value());
  to.setModRevision(from.mod_revision().value());
  to.setVersion(from.version());
  to.setLease(from.lease().value());
  to.setTimeMs(count_of(from.time()));
}

/// Collects what few changes have, and what is therefore stored beside them: users and extras. Each user's
/// name is stored once.
class SlotWriter {
 public:
  explicit SlotWriter(std::size_t changes) : slots_(2 * changes) {}

  void set(unsigned slot, const config::KeyValue& key) {
    if (key.has_extras()) extras_.emplace_back(slot, key.extras());
    const std::string_view user = key.user();
    if (user.empty()) return;
    if (numbers_.empty()) numbers_.resize(slots_);
    numbers_[slot] = users_.try_emplace(user, static_cast<std::uint32_t>(users_.size() + 1)).first->second;
  }
  std::size_t words() const {
    std::size_t words = numbers_.size() / 2;
    for (const auto& [user, number] : users_) words += 1 + (user.size() / sizeof(capnp::word) + 1);
    return words + (extras_.empty() ? 0 : 1 + extras_.size() * schema::words_of<schema::KeyExtras>());
  }
  void write(schema::HistoryPack::Builder pack) const {
    if (!extras_.empty()) {
      auto list = pack.initExtras(static_cast<unsigned>(extras_.size()));
      for (unsigned i = 0; i < list.size(); ++i) {
        const auto& [slot, extras] = extras_[i];
        list[i].setSlot(slot);
        list[i].setFlags(extras.flags);
        list[i].setLockIndex(extras.lock_index);
        list[i].setHolder(extras.holder.value());
      }
    }
    if (users_.empty()) return;
    auto users = pack.initUsers(static_cast<unsigned>(users_.size()));
    for (const auto& [user, number] : users_) users.set(number - 1, as_text(std::string(user)));
    pack.setChangedBy(kj::arrayPtr(numbers_.data(), numbers_.size()));
  }

 private:
  std::size_t slots_;
  std::map<std::string_view, std::uint32_t> users_;
  std::vector<std::uint32_t> numbers_;
  std::vector<std::pair<unsigned, config::KeyValue::Extras>> extras_;
};

/// The positions in HistoryPack.changedBy that belong to the change at `place`.
constexpr unsigned own_slot(std::size_t place) { return static_cast<unsigned>(2 * place); }
constexpr unsigned replaced_slot(std::size_t place) { return own_slot(place) + 1; }

/// Looks the names up once, because every access to a message counts against its traversal limit.
class SlotReader {
 public:
  explicit SlotReader(schema::HistoryPack::Reader pack) : numbers_(pack.getChangedBy()) {
    const auto users = pack.getUsers();
    // A list of empty structs takes no space in a message.
    const unsigned count = std::min(users.size(), numbers_.size());
    for (unsigned i = 0; i < count; ++i) users_.push_back(view_of(users[i]));
    for (const auto in : pack.getExtras())
      extras_[in.getSlot()] = {in.getFlags(), in.getLockIndex(), LeaseId(in.getHolder())};
  }

  config::KeyValue::Extras extras(unsigned slot) const {
    const auto found = extras_.find(slot);
    return found == extras_.end() ? config::KeyValue::Extras{} : found->second;
  }

  std::string_view user(unsigned slot) const {
    const std::uint32_t number = slot < numbers_.size() ? numbers_[slot] : 0;
    return number > 0 && number <= users_.size() ? users_[number - 1] : std::string_view();
  }

 private:
  capnp::List<std::uint32_t>::Reader numbers_;
  std::vector<std::string_view> users_;
  std::map<unsigned, config::KeyValue::Extras> extras_;
};

config::KeyValue read(schema::HistoryChange::Reader from, std::string_view key, const SlotReader& slots,
                      unsigned slot) {
  const std::string_view user = slots.user(slot);
  const WallTime time = time_of(from.getTimeMs());
  if (from.getDeleted())
    return config::KeyValue::deletion(key, Revision(from.getModRevision()), time, user,
                                      slots.extras(slot).flags);
  const std::string_view value = view_of(from.getValue());
  ValueId id = 0;
  if (from.getIsLarge() && value.size() == sizeof id) std::memcpy(&id, value.data(), sizeof id);
  return config::KeyValue::put(key, id != 0 ? std::string_view() : value,
                               {Revision(from.getCreateRevision()), Revision(from.getModRevision()),
                                from.getVersion(), LeaseId(from.getLease()), time},
                               user, slots.extras(slot), id);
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

config::Change read_change(HistoryChanges changes, const SlotReader& slots, unsigned place) {
  const auto in = changes[place];
  const std::string_view key = view_of(in.getKey());
  config::Change change = read(in, key, slots, own_slot(place));
  if (const unsigned at = in.getReplacedAt(); at > 0) {
    change.before = read(changes[at - 1], key, slots, own_slot(at - 1));
  } else if (in.hasReplaced()) {
    change.before = read(in.getReplaced(), key, slots, replaced_slot(place));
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

std::unexpected<Error> replaces_later_change() {
  return fail(Errc::kCorrupt, "a change in the history replaced one that comes after it");
}

// To find one change among many of a revision takes looks at their keys.
constexpr std::size_t kReadsToPick = 256;

}  // namespace

/// A value that was replaced by a change of the same pack is there already.
Blob encode_history(const std::vector<config::Change>& changes, const RangeEnds& range_ends) {
  constexpr std::size_t kChangeWords = schema::words_of<schema::HistoryChange>();
  std::vector<const config::Change*> replaced(changes.size());
  SlotWriter slots(changes.size());
  std::size_t words = 1;  // the list's tag
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const config::Change& change = changes[i];
    words += kChangeWords + schema::words_of_bytes(change.key()) + words_of_value(change);
    slots.set(own_slot(i), change);
    if (!change.before) continue;
    replaced[i] = find_before(changes, i);
    if (replaced[i]) continue;
    words += kChangeWords + words_of_value(change.before);
    slots.set(replaced_slot(i), change.before);
  }
  for (const auto& [place, end] : range_ends) words += schema::words_of_bytes(end);
  return written_message<schema::HistoryPack>(words + slots.words(), [&](schema::HistoryPack::Builder pack) {
    slots.write(pack);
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
    for (const auto& [place, end] : range_ends) to[static_cast<unsigned>(place)].setValue(as_data(end));
  });
}

Result<std::vector<config::Change>> decode_history(const Blob& pack, const config::KeyRange& range) {
  using Changes = std::vector<config::Change>;
  return read_message<schema::HistoryPack>(
      pack,
      [&range](schema::HistoryPack::Reader from) -> Result<Changes> {
        const HistoryChanges all = from.getChanges();
        const SlotReader slots(from);
        Changes changes;
        for (unsigned place = 0; place < all.size(); ++place) {
          if (!range.contains(view_of(all[place].getKey()))) continue;
          if (all[place].getReplacedAt() > place) return replaces_later_change();
          changes.push_back(read_change(all, slots, place));
        }
        return changes;
      },
      kReadsToPick);
}

Result<void> load_value(config::KeyValue& key, const ValueReader& read) {
  if (!key || !key.lacks_value()) return {};
  const Result<Blob> value = read(key.value_id());
  if (!value) return fail(value.error());
  key = key.with_value(value->view(), key.value_id());
  return {};
}

Result<std::vector<config::Change>> decode_new_values(const Blob& pack) {
  using Changes = std::vector<config::Change>;
  return read_message<schema::HistoryPack>(pack, [](schema::HistoryPack::Reader from) -> Result<Changes> {
    Changes changes;
    changes.reserve(from.getChanges().size());
    const SlotReader slots(from);
    for (const auto in : from.getChanges())
      changes.emplace_back(read(in, view_of(in.getKey()), slots, own_slot(changes.size())));
    return changes;
  });
}

Result<std::vector<config::KeyRange>> decode_deleted_ranges(const Blob& pack) {
  using Ranges = std::vector<config::KeyRange>;
  return read_message<schema::HistoryPack>(pack, [](schema::HistoryPack::Reader from) -> Result<Ranges> {
    Ranges ranges;
    for (const auto in : from.getChanges()) {
      if (in.getDeleted() && view_of(in.getValue()) > view_of(in.getKey()))
        ranges.push_back({string_of(in.getKey()), string_of(in.getValue())});
    }
    return ranges;
  });
}

Result<std::vector<config::Change>> pick_history(const Blob& pack,
                                                 std::span<const config::PastChange> wanted) {
  using Changes = std::vector<config::Change>;
  return read_message<schema::HistoryPack>(
      pack,
      [wanted](schema::HistoryPack::Reader from) -> Result<Changes> {
        const HistoryChanges all = from.getChanges();
        const SlotReader slots(from);
        Changes picked(wanted.size());
        for (std::size_t i = 0; i < wanted.size(); ++i) {
          const unsigned place = place_of(all, wanted[i]);
          if (place == all.size()) continue;
          if (all[place].getReplacedAt() > place) return replaces_later_change();
          picked[i] = read_change(all, slots, place);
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
