#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cli/keys/file_format.h"
#include "cli/keys/held_keys.h"
#include "holdfast/types.h"

/// What import makes of the states of some keys: pure.
///
///     exported --edited--> file
///        |                  |
///        +--others--> present ---> after the import
namespace holdfast::cli {

struct ImportStates {
  const KeySet& file;                                       ///< requires: its prefix
  bool has_file_contents = false;                           ///< its values are as value_of_file() takes them
  const std::vector<client::KeyValue>& present;             ///< this and the next: in order of key
  const std::vector<client::KeyValue>* exported = nullptr;  ///< as of file.revision; null: not known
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

struct ImportPlan {
  std::vector<client::KeyValue> result;  ///< the keys after the import, in order
  std::vector<ChangedByBoth> both;    ///< with `merge` they stand against it; without, the file's values win
  std::vector<std::string> left_out;  ///< of a merge without `remove`: taken out of the file, and still there
  std::vector<SkippedKey> skipped;    ///< held keys that the import would otherwise change, in order
};

ImportPlan plan_import(const ImportStates& states, ImportRules rules);

}  // namespace holdfast::cli
