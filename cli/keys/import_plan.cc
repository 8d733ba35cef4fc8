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
using Entries = std::vector<client::KeyValue>;

const client::KeyValue* find(const Entries& entries, const std::string& key) {
  const auto found = std::lower_bound(
      entries.begin(), entries.end(), key,
      [](const client::KeyValue& entry, const std::string& wanted) { return entry.key < wanted; });
  return found != entries.end() && found->key == key ? &*found : nullptr;
}

Value value_of(const client::KeyValue* entry) { return entry == nullptr ? Value() : Value(entry->value); }

class Planner {
 public:
  Planner(const ImportStates& states, ImportRules rules) : states_(states), rules_(rules) {}

  ImportPlan plan() {
    Entries& result = plan_.result;
    for (const client::KeyValue& entry : states_.present) {
      const bool is_in_file = states_.file.values.count(entry.key.substr(states_.file.prefix->size())) != 0;
      if (is_in_file || stays(entry)) result.push_back(entry);
    }
    kept_ = static_cast<std::ptrdiff_t>(result.size());
    for (const auto& [name, content] : states_.file.values)
      set(*states_.file.prefix + name, content, flags_in_file(name));
    std::ranges::inplace_merge(result, result.begin() + kept_, {}, &client::KeyValue::key);
    std::ranges::sort(plan_.skipped, {}, &SkippedKey::key);
    return std::move(plan_);
  }

 private:
  const client::KeyValue* exported_entry(const std::string& key) const {
    return states_.exported == nullptr ? nullptr : find(*states_.exported, key);
  }
  Value exported(const std::string& key) const { return value_of(exported_entry(key)); }
  Flags flags_in_file(const std::string& name) const {
    const auto found = states_.file.flags.find(name);
    return found == states_.file.flags.end() ? Flags() : Flags(found->second);
  }
  bool is_changed_by_others(const std::string& key, const client::KeyValue* present) const {
    if (states_.exported != nullptr) return exported(key) != value_of(present);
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

  /// Of a key that the file does not have.
  bool stays(const client::KeyValue& entry) {
    const Value before = exported(entry.key);
    if (rules_.merge && !before) return true;  // others created it
    if (!rules_.remove) {
      if (rules_.merge) plan_.left_out.push_back(entry.key);
      return true;
    }
    if (skip(entry.key, std::max(held_by(&entry), held_by(exported_entry(entry.key))))) return true;
    if (is_changed_by_others(entry.key, &entry)) plan_.both.push_back({entry.key, before, {}, entry.value});
    return false;
  }

  /// `flags` is empty if the file has none for the key, which then keeps its flags.
  void set(const std::string& key, const std::string& content, Flags flags) {
    const client::KeyValue* const present = find(states_.present, key);
    const client::KeyValue* const then = exported_entry(key);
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
    if (is_changed_by_others(key, present) ||
        (changes_flags && then != nullptr && then->flags != present->flags))
      plan_.both.push_back({key, before, value, value_of(present)});
    Entries& result = plan_.result;
    client::KeyValue& entry = present == nullptr
                                  ? result.emplace_back()
                                  : *std::ranges::lower_bound(result.begin(), result.begin() + kept_, key, {},
                                                              &client::KeyValue::key);
    entry.key = key;
    entry.value = std::move(value);
    entry.flags = flags.value_or(entry.flags);
  }

  const ImportStates& states_;
  const ImportRules rules_;
  ImportPlan plan_;
  std::ptrdiff_t kept_ = 0;  // existing keys in plan_.result, which the new keys follow until both are merged
};

}  // namespace

ImportPlan plan_import(const ImportStates& states, ImportRules rules) {
  return Planner(states, rules).plan();
}

}  // namespace holdfast::cli
