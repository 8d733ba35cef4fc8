#include "storage/checkpoint/large_value_table.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/crc32c.h"
#include "storage/checkpoint/checkpoint_digests.h"
#include "storage/sqlite/failure.h"
#include "storage/sqlite/table_sql.h"

namespace holdfast::storage {
namespace {

// 16 MiB of memory. A larger batch has more values on the same page.
constexpr std::size_t kMaxDueValues = 1 << 20;
constexpr std::uint64_t kLastId = INT64_MAX;

// A list is stored as its bytes.
static_assert(std::has_unique_object_representations_v<ReplacedValue> && sizeof(ReplacedValue) == 16);

void append_list(std::string_view list, std::vector<ReplacedValue>& values) {
  for (; list.size() >= sizeof(ReplacedValue); list.remove_prefix(sizeof(ReplacedValue)))
    std::memcpy(static_cast<void*>(&values.emplace_back()), list.data(), sizeof(ReplacedValue));
}

std::uint64_t total_bytes(std::span<const ReplacedValue> values) {
  std::uint64_t bytes = 0;
  for (const ReplacedValue& value : values) bytes += value.size;
  return bytes;
}

}  // namespace

/// Bytes with a checksum, by number.
class LargeValueTable::Table {
 public:
  using Visit = std::function<bool(std::uint64_t id, std::string_view bytes)>;

  Table(Connection& connection, const std::string& name)
      : connection_(connection),
        name_(name),
        add_(connection, "INSERT INTO " + name + " VALUES (?, ?, ?)"),
        read_(connection,
              "SELECT id, checksum, bytes FROM " + name + " WHERE id BETWEEN ? AND ? ORDER BY id"),
        remove_(connection, "DELETE FROM " + name + " WHERE id = ?") {}

  static void create(Connection& connection, const std::string& name) {
    connection.execute(("CREATE TABLE " + name +
                        " (id INTEGER PRIMARY KEY, checksum INTEGER NOT NULL, bytes BLOB NOT NULL) STRICT")
                           .c_str());
  }

  void add(std::uint64_t id, std::string_view bytes) {
    add_.bind_number(0, id).bind_number(1, checksum(id, bytes)).bind_bytes(2, bytes).run();
  }
  void remove(std::uint64_t id) { remove_.bind_number(0, id).run(); }

  /// Verifies and visits the rows from `first` to `last`, until `visit` returns false.
  void read(std::uint64_t first, std::uint64_t last, const Visit& visit) {
    // A statement that has stopped halfway would block WAL checkpoints.
    const std::unique_ptr<Statement, void (*)(Statement*)> reset(&read_,
                                                                 [](Statement* read) { read->reset(); });
    read_.bind_number(0, first).bind_number(1, last);
    for (bool continues = true; continues && read_.step();) {
      const std::uint64_t id = read_.number(0);
      const std::string_view bytes = read_.bytes(2);
      if (id < first || read_.number(1) != checksum(id, bytes)) damaged(id, "does not match its checksum");
      first = id + 1;
      continues = visit(id, bytes);
    }
  }

  bool verify(std::size_t& budget) {
    if (!verify_through_)
      verify_through_ = std::stoull(connection_.query(("SELECT coalesce(max(id), 0) FROM " + name_).c_str()));
    if (budget == 0) return false;
    read(verified_ + 1, *verify_through_, [&](std::uint64_t id, std::string_view bytes) {
      verified_ = id;
      budget -= std::min(budget, bytes.size());
      return budget > 0;
    });
    return budget > 0;
  }
  void restart_verification() {
    verified_ = 0;
    verify_through_.reset();
  }

  [[noreturn]] void damaged(std::uint64_t id, const char* what) const {
    damaged_checkpoint(connection_.path(), "row " + std::to_string(id) + " of table " + name_ + " " + what);
  }

 private:
  static std::uint32_t checksum(std::uint64_t id, std::string_view bytes) {
    return crc32c_text(crc32c_number(0, id), bytes);
  }

  Connection& connection_;
  const std::string name_;
  Statement add_, read_, remove_;
  std::uint64_t verified_ = 0;
  std::optional<std::uint64_t> verify_through_;  // fixed, so that a fast writer cannot prolong a pass
};

LargeValueTable::LargeValueTable(Connection& connection) : connection_(connection) { open_tables(); }

LargeValueTable::~LargeValueTable() = default;

void LargeValueTable::open_tables() {
  if (connection_.query("SELECT 1 FROM sqlite_schema WHERE name = 'large_values'").empty()) {
    values_.reset();
    replaced_.reset();
  } else if (!values_) {
    values_ = std::make_unique<Table>(connection_, "large_values");
    replaced_ = std::make_unique<Table>(connection_, "replaced_values");
  }
}

void LargeValueTable::create() {
  if (values_) return;
  Table::create(connection_, "large_values");
  Table::create(connection_, "replaced_values");
  connection_.execute(("PRAGMA user_version=" + std::to_string(kVersionWithLargeValues)).c_str());
  open_tables();
}

void LargeValueTable::add(const LargeValue& value) {
  create();
  values_->add(value.id, value.bytes.view());
}

void LargeValueTable::add_replaced(Revision last, std::span<const ReplacedValue> values) {
  if (values.empty()) return;
  create();
  replaced_->add(last.value(), {reinterpret_cast<const char*>(values.data()), values.size_bytes()});
  if (replaced_bytes_) *replaced_bytes_ += total_bytes(values);
}

void LargeValueTable::collect(Revision through) {
  std::vector<ReplacedValue> due;
  Revision last;
  replaced_->read(0, through.value(), [&](std::uint64_t revision, std::string_view list) {
    append_list(list, due);
    last = Revision(revision);
    return due.size() < kMaxDueValues;
  });
  std::ranges::sort(due, std::greater<>(), &ReplacedValue::id);
  due_ = std::move(due);
  due_through_ = last;
  due_bytes_ = total_bytes(due_);
}

std::uint64_t LargeValueTable::remove_replaced(Revision through, std::uint64_t most_bytes) {
  if (!values_) return 0;
  if (due_.empty()) collect(through);
  if (due_.empty()) return 0;
  std::uint64_t removed = 0;
  for (; !due_.empty() && removed < most_bytes; due_.pop_back()) {
    removed += std::max<std::uint64_t>(due_.back().size, 1);
    try {
      if (!unremovable_.contains(due_.back().id)) values_->remove(due_.back().id);
    } catch (const StorageFailure& failure) {
      if (failure.is_damage()) unremovable_.insert(due_.back().id);
      throw;
    }
  }
  if (!due_.empty()) return removed;
  connection_.execute(
      ("DELETE FROM replaced_values WHERE id <= " + std::to_string(due_through_.value())).c_str());
  if (replaced_bytes_) *replaced_bytes_ -= std::min(*replaced_bytes_, due_bytes_);
  due_ = std::vector<ReplacedValue>();
  return removed;
}

void LargeValueTable::rolled_back() {
  due_.clear();
  replaced_bytes_.reset();
  open_tables();
}

Blob LargeValueTable::read(ValueId id) {
  if (!values_) damaged_checkpoint(connection_.path(), "its table large_values is missing");
  Blob value;
  values_->read(id, id, [&value](std::uint64_t, std::string_view bytes) {
    value = Blob(bytes);
    return false;
  });
  if (value.empty()) values_->damaged(id, "is missing");
  return value;
}

std::uint64_t LargeValueTable::replaced_bytes_below(Revision first) {
  if (!values_ || !first) return 0;
  std::uint64_t bytes = 0;
  std::vector<ReplacedValue> values;
  replaced_->read(0, first.value() - 1, [&](std::uint64_t, std::string_view list) {
    values.clear();
    append_list(list, values);
    bytes += total_bytes(values);
    return true;
  });
  return bytes;
}

void LargeValueTable::count() {
  if (replaced_bytes_) return;
  replaced_bytes_ = 0;  // stays if a list is damaged
  replaced_bytes_ = replaced_bytes_below(Revision(kLastId));
}

bool LargeValueTable::verify(std::size_t& budget) {
  return !values_ || (replaced_->verify(budget) && values_->verify(budget));
}

void LargeValueTable::restart_verification() {
  if (!values_) return;
  values_->restart_verification();
  replaced_->restart_verification();
}

std::vector<ValueId> referenced_values(Connection& connection) {
  std::vector<ValueId> ids;
  Statement views(connection, "SELECT name FROM sqlite_schema WHERE type = 'view'");
  while (views.step()) {
    Statement rows(connection, select_value_ids_sql(views.bytes(0)));
    while (rows.step()) ids.push_back(rows.number(0));
  }
  return ids;
}

}  // namespace holdfast::storage
