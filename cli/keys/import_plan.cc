#include "cli/keys/import_plan.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "cli/keys/key_directory.h"

namespace holdfast::cli {

namespace {

using Value = std::optional<std::string>;
using Flags = std::optional<std::uint64_t>;

class StoredCursor {
 public:
  explicit StoredCursor(ReadPage read) : read_(std::move(read)) {}

  /// Returns: null at the end and after an error. The entry is valid until the cursor moves.
  const client::KeyValue* peek() {
    if (next_ == page_.size() && read_) {
      next_ = 0;
      page_.clear();
      status_ = read_().map([this](std::vector<client::KeyValue> page) { page_ = std::move(page); });
      if (page_.empty()) read_ = nullptr;
    }
    return next_ < page_.size() ? &page_[next_] : nullptr;
  }
  /// Moves past `key`. Returns: its entry or null, which is valid until the next call.
  const client::KeyValue* take(const std::string& key) {
    for (const client::KeyValue* entry = peek(); entry != nullptr && entry->key <= key; entry = peek()) {
      ++next_;
      if (entry->key == key) return entry;
    }
    return nullptr;
  }
  const client::Result<void>& status() const { return status_; }

 private:
  ReadPage read_;
  std::vector<client::KeyValue> page_;
  std::size_t next_ = 0;
  client::Result<void> status_;
};

Value value_of(const client::KeyValue* entry) { return entry == nullptr ? Value() : Value(entry->value); }

class Planner {
 public:
  Planner(ImportStates states, ImportRules rules)
      : states_(std::move(states)), rules_(rules), present_(states_.present), exported_(states_.exported) {}

  client::Result<ImportPlan> plan() {
    auto& values = states_.file.values;
    // Growing the vector would need three times its memory, so there is room for some deletes too.
    plan_.changes.reserve(values.size() + (rules_.remove ? values.size() / 8 : 0));
    while (!values.empty()) {
      auto entry = values.extract(values.begin());
      const std::string key = *states_.file.prefix + entry.key();
      while (present_.peek() != nullptr && present_.peek()->key < key) plan_missing_key();
      set(key, entry.mapped(), flags_in_file(entry.key()));
    }
    while (present_.peek() != nullptr) plan_missing_key();
    if (!present_.status()) return tl::unexpected(present_.status().error());
    if (rules_.merge && !exported_.status()) return tl::unexpected(exported_.status().error());
    return std::move(plan_);
  }

 private:
  Flags flags_in_file(const std::string& name) const {
    const auto found = states_.file.flags.find(name);
    return found == states_.file.flags.end() ? Flags() : Flags(found->second);
  }
  bool is_changed_by_others(const client::KeyValue* then, const client::KeyValue* present) const {
    if (states_.exported && exported_.status()) return value_of(then) != value_of(present);
    return states_.file.revision != 0 && present != nullptr && present->mod_revision > states_.file.revision;
  }
  std::string value_in_file(const std::string& content, const Value& present) const {
    return states_.has_file_contents ? value_of_file(content, present) : content;
  }

  /// Returns: true if the key must not be changed. The key is then listed in the plan.
  bool skip(const std::string& key, HeldBy held) {
    if (held == HeldBy::kNothing || rules_.include_held) return false;
    plan_.skipped.push_back({key, held});
    return true;
  }

  /// Handles the next stored key, which the file lacks.
  void plan_missing_key() {
    const client::KeyValue& entry = *present_.take(present_.peek()->key);
    const client::KeyValue* const then = exported_.take(entry.key);
    if (rules_.merge && then == nullptr) return;  // others created it
    if (!rules_.remove) return plan_.left_out.add(entry.key);
    if (skip(entry.key, std::max(held_by(&entry), held_by(then)))) return;
    if (is_changed_by_others(then, &entry)) plan_.both.add({entry.key, value_of(then), {}, entry.value});
    plan_.changes.push_back(change_between(&entry, nullptr));
  }

  /// `flags` is empty if the file has none for the key, which then keeps its flags.
  void set(const std::string& key, const std::string& content, Flags flags) {
    const client::KeyValue* const present = present_.take(key);
    const client::KeyValue* const then = exported_.take(key);
    const Value before = value_of(then);
    if (rules_.merge && then != nullptr) {
      if (flags == then->flags) flags.reset();
      if (!flags && value_in_file(content, before) == then->value) return;
    }
    std::string value = value_in_file(content, value_of(present));
    const bool changes_flags = present != nullptr && flags && *flags != present->flags;
    if (present != nullptr && present->value == value && !changes_flags) return;
    const HeldBy held = std::max({held_by(present), held_by(then), held_by_flags(flags.value_or(0))});
    // A key that keeps its lease still expires with its owner.
    const bool keeps_lease = held == HeldBy::kLease && present != nullptr && present->lease;
    if (!keeps_lease && skip(key, held)) return;
    if (is_changed_by_others(then, present) ||
        (changes_flags && then != nullptr && then->flags != present->flags))
      plan_.both.add({key, before, value, value_of(present)});
    client::KeyValue entry = present == nullptr ? client::KeyValue() : *present;
    entry.key = key;
    entry.value = std::move(value);
    entry.flags = flags.value_or(entry.flags);
    plan_.changes.push_back(change_between(present, &entry));
  }

  ImportStates states_;
  const ImportRules rules_;
  StoredCursor present_;
  StoredCursor exported_;
  ImportPlan plan_;
};

}  // namespace

client::Result<ImportPlan> plan_import(ImportStates states, ImportRules rules) {
  return Planner(std::move(states), rules).plan();
}

}  // namespace holdfast::cli
