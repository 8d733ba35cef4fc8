#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/keys/file_format.h"
#include "cli/keys/held_keys.h"
#include "cli/keys/key_changes.h"
#include "holdfast/types.h"

/// What import makes of the states of some keys: pure.
///
///     exported --edited--> file
///        |                  |
///        +--others--> present ---> after the import
namespace holdfast::cli {

/// Returns the next stored keys in order, and an empty page at the end.
using ReadPage = std::function<client::Result<std::vector<client::KeyValue>>()>;

struct ImportStates {
  KeySet file;                     ///< requires: its prefix
  bool has_file_contents = false;  ///< its values are as value_of_file() takes them
  ReadPage present = {};
  ReadPage exported = {};  ///< as of file.revision; empty: not known
};

struct ImportRules {
  bool merge = false;   ///< only what the file changed after its export. Requires: ImportStates::exported
  bool remove = false;  ///< keys that are not in the file go
  bool include_held = false;  ///< held keys are written and deleted like other keys
};

/// A key that others changed after the export, and the import changes too.
struct ChangedByBoth {
  std::string key;
  std::optional<std::string>
      exported;  ///< nothing, as of the others: there is no such key, or it is not known
  std::optional<std::string> file;
  std::optional<std::string> present;
};

/// Counts items, and keeps enough of them for a message.
template <typename Item>
struct Examples {
  static constexpr std::size_t kMaxKept = 20;
  std::vector<Item> first = {};
  std::size_t count = 0;

  void add(const Item& item) {
    if (count++ < kMaxKept) first.push_back(item);
  }
};

/// All lists are in order of key.
struct ImportPlan {
  std::vector<KeyChange> changes;
  Examples<ChangedByBoth> both;  ///< with `merge` they stand against it; without, the file's values win
  /// Without `remove`, the stored keys that the file lacks. A merge ignores keys that are newer than the
  /// export.
  Examples<std::string> left_out;
  std::vector<SkippedKey> skipped;  ///< held keys that the import would otherwise change
};

/// Holds one page of each stored state, and frees the file's entries as they become changes, so that the
/// largest import fits in 1 GiB. Errors: those of `present`, and in a merge those of `exported`.
client::Result<ImportPlan> plan_import(ImportStates states, ImportRules rules);

}  // namespace holdfast::cli
