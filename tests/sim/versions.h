#pragma once

#include <map>
#include <string>
#include <vector>

#include "config/config_table.h"
#include "config/key_value.h"

namespace holdfast::sim {

/// All keys at one revision.
using Keys = std::map<std::string, config::KeyValue, std::less<>>;

std::vector<config::KeyValue> keys_in(const config::KeyRange& range, const Keys& keys);

/// The configuration at every revision since the cluster began, which is what reads of the past must find.
class Versions {
 public:
  /// Changes come in the order of their revisions.
  void changed(const config::Change& change);
  const Keys& at(Revision revision) const;
  /// Returns: what is wrong with a change that comes next; empty: nothing.
  std::string error_in(const config::Change& change) const;

 private:
  std::map<Revision, Keys> keys_{{Revision(), {}}};  // after the changes of each
};

/// A transaction that took effect.
struct RanTransaction {
  Revision before;
  Revision after;              ///< the same if it changed nothing
  std::vector<bool> branches;  ///< that it took: branches_of()
  WallTime time{0};            ///< of its changes
  std::string user = {};       ///< that the changes record
};

}  // namespace holdfast::sim
