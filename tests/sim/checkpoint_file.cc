#include "tests/sim/checkpoint_file.h"

#include <algorithm>
#include <set>

#include "base/check.h"
#include "base/digest.h"
#include "state/rows.h"

namespace holdfast::sim {

namespace {

class FileWriter {
 public:
  void number(std::uint64_t number) {
    for (int shift = 0; shift < 64; shift += 8) bytes += static_cast<char>((number >> shift) & 0xff);
  }
  void text(std::string_view text) {
    number(text.size());
    bytes += text;
  }
  std::string bytes;
};

class FileReader {
 public:
  explicit FileReader(std::string_view bytes) : rest_(bytes) {}
  std::uint64_t number() {
    std::string_view digits = take(8);
    std::uint64_t number = 0;
    for (std::size_t i = digits.size(); i-- > 0;) {
      number = (number << 8) | static_cast<unsigned char>(digits[i]);
    }
    return number;
  }
  std::string text() { return std::string(take(number())); }
  bool good() const { return good_; }
  bool at_end() const { return rest_.empty(); }

 private:
  std::string_view take(std::uint64_t count) {
    good_ = good_ && count <= rest_.size();
    if (!good_) return {};
    std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  std::string_view rest_;
  bool good_ = true;
};

void write_cell(FileWriter& out, const Cell& cell) {
  out.number(cell.index());
  if (const auto* number = std::get_if<std::int64_t>(&cell)) {
    out.number(static_cast<std::uint64_t>(*number));
  } else if (const auto* text = std::get_if<std::string>(&cell)) {
    out.text(*text);
  } else {
    out.text(std::get<Blob>(cell).view());
  }
}

Cell read_cell(FileReader& in) {
  switch (in.number()) {
    case 0:
      return static_cast<std::int64_t>(in.number());
    case 1:
      return in.text();
    default:
      return Blob(in.text());
  }
}

std::string key_of(const RowChange& change) {
  std::string key = std::to_string(change.table);
  for (std::size_t i = 0; i < state::table_descriptions().at(change.table).key_columns; ++i) {
    const Cell& cell = change.cells.at(i);
    std::string text = std::holds_alternative<std::int64_t>(cell)  ? std::to_string(std::get<0>(cell))
                       : std::holds_alternative<std::string>(cell) ? std::get<1>(cell)
                                                                   : std::string(std::get<2>(cell).view());
    key += "/" + std::to_string(text.size()) + ":" + text;
  }
  return key;
}

void add_value(StoredCheckpoint& checkpoint, const LargeValue& value) {
  const bool is_new = checkpoint.values.emplace(value.id, value.bytes).second;
  INVARIANT(is_new, "a large value is stored once");
}

/// A value that is neither current nor listed as replaced would never be erased.
bool has_forgotten_value(const StoredCheckpoint& checkpoint, const state::Machine& machine) {
  std::set<ValueId> known;
  for (const auto& [key, row] : machine.config().all()) known.insert(row.now.value_id());
  for (const auto& [revision, values] : checkpoint.replaced) {
    for (const ReplacedValue& value : values) known.insert(value.id);
  }
  return std::ranges::any_of(checkpoint.values,
                             [&](const auto& value) { return !known.contains(value.first); });
}

}  // namespace

void add_pack(StoredCheckpoint& checkpoint, const node::HistoryPack& pack) {
  checkpoint.history.insert_or_assign(pack.first, pack.row());
  for (const LargeValue& value : pack.values) add_value(checkpoint, value);
  if (!pack.replaced.empty()) checkpoint.replaced[pack.last] = pack.replaced;
}

void drop_oldest_pack(StoredCheckpoint& checkpoint) {
  checkpoint.dropped = checkpoint.history.begin()->second.last;
  checkpoint.history.erase(checkpoint.history.begin());
  for (const ReplacedValue& value : checkpoint.replaced[checkpoint.dropped])
    checkpoint.values.erase(value.id);
  checkpoint.replaced.erase(checkpoint.dropped);
}

ValueId value_id_of(std::size_t table, const Row& row) {
  const bool has_id = state::table_descriptions().at(table).columns.back().name == kValueIdColumn;
  return has_id ? static_cast<ValueId>(std::get<std::int64_t>(row.back())) : 0;
}

ValueReader values_of(const StoredCheckpoint& checkpoint) {
  return [&checkpoint](ValueId id) -> Result<Blob> {
    const auto found = checkpoint.values.find(id);
    if (found == checkpoint.values.end()) return fail(Errc::kCorrupt, "a large value is missing");
    return found->second;
  };
}

void change_row(StoredCheckpoint& checkpoint, RowChange change) {
  if (change.value.id != 0) add_value(checkpoint, change.value);
  std::string key = key_of(change);
  if (change.removed && change.cells.size() > state::table_descriptions()[change.table].key_columns) {
    const config::KeyRange range{std::get<std::string>(change.cells[0]),
                                 std::get<std::string>(change.cells[1])};
    std::erase_if(checkpoint.rows, [&](const auto& row) {
      const auto& [table, cells] = row.second;
      return table == change.table && range.contains(std::get<std::string>(cells[0]));
    });
  } else if (change.removed) {
    checkpoint.rows.erase(key);
  } else {
    checkpoint.rows.insert_or_assign(std::move(key), std::pair(change.table, std::move(change.cells)));
  }
}

Result<std::unique_ptr<state::Machine>> load(const StoredCheckpoint& checkpoint) {
  auto machine = std::make_unique<state::Machine>();
  for (const auto& [key, row] : checkpoint.rows) {
    if (Result<void> taken = machine->load(row.first, row.second); !taken) return fail(taken.error());
  }
  const Revision lacking = machine->history_wanted();
  for (const auto& [first, row] : checkpoint.history) {
    if (row.last < lacking) continue;
    if (Result<void> redone = machine->load_history(row.changes); !redone) return fail(redone.error());
  }
  if (Result<void> whole = machine->finish_loading(values_of(checkpoint)); !whole) return fail(whole.error());
  if (has_forgotten_value(checkpoint, *machine))
    return fail(Errc::kCorrupt, "it has a large value that nothing refers to");
  if (checkpoint.dropped >= std::min(lacking, machine->first_watchable())) {
    return fail(Errc::kCorrupt, "its history was dropped up to revision " +
                                    std::to_string(checkpoint.dropped.value()) +
                                    ", and its checkpoint still needs some of that");
  }
  return machine;
}

std::string to_file(const StoredCheckpoint& checkpoint) {
  FileWriter out;
  out.number(checkpoint.applied.value());
  out.number(checkpoint.rows.size());
  for (const auto& [key, row] : checkpoint.rows) {
    out.text(key);
    out.number(row.first);
    out.number(row.second.size());
    for (const Cell& cell : row.second) write_cell(out, cell);
  }
  out.number(checkpoint.history.size());
  for (const auto& [first, row] : checkpoint.history) {
    out.number(row.first.value());
    out.number(row.last.value());
    out.text(row.changes.view());
  }
  out.number(checkpoint.dropped.value());
  if (checkpoint.values.empty()) return std::move(out.bytes);
  out.number(checkpoint.values.size());
  for (const auto& [id, bytes] : checkpoint.values) {
    out.number(id);
    out.text(bytes.view());
  }
  for (const auto& [revision, values] : checkpoint.replaced) {
    for (const ReplacedValue& value : values) {
      for (const std::uint64_t number : {revision.value(), value.id, value.size}) out.number(number);
    }
  }
  return std::move(out.bytes);
}

Result<StoredCheckpoint> from_file(std::string_view bytes) {
  FileReader in(bytes);
  StoredCheckpoint checkpoint;
  checkpoint.applied = Index(in.number());
  for (std::uint64_t rows = in.number(); rows > 0 && in.good(); --rows) {
    std::string key = in.text();
    std::size_t table = in.number();
    Row row;
    for (std::uint64_t cells = in.number(); cells > 0 && in.good(); --cells) row.push_back(read_cell(in));
    checkpoint.rows.emplace(std::move(key), std::pair(table, std::move(row)));
  }
  for (std::uint64_t rows = in.number(); rows > 0 && in.good(); --rows) {
    node::HistoryRow row;
    row.first = Revision(in.number());
    row.last = Revision(in.number());
    row.changes = Blob(in.text());
    checkpoint.history.emplace(row.first, row);
  }
  checkpoint.dropped = Revision(in.number());
  for (std::uint64_t values = in.at_end() ? 0 : in.number(); values > 0 && in.good(); --values) {
    const ValueId id = in.number();
    checkpoint.values.emplace(id, Blob(in.text()));
  }
  while (in.good() && !in.at_end()) {
    const Revision revision(in.number());
    checkpoint.replaced[revision].push_back({in.number(), in.number()});
  }
  if (!in.good() || !in.at_end()) return fail(Errc::kCorrupt, "the checkpoint's file is not whole");
  return checkpoint;
}

std::string digest_of(std::string_view file) { return std::to_string(Digest().add(file).value()); }

}  // namespace holdfast::sim
