#pragma once

#include <string>
#include <vector>

#include "base/ids.h"
#include "lock/lock_table.h"

namespace holdfast::lock {

/// One waiter of a cycle.
struct Blocked {
  std::string lock;
  LeaseId lease;
  std::string owner;
  std::string blocker;  ///< the owner of the claim that it waits for: a holder, or a waiter ahead
  friend bool operator==(const Blocked&, const Blocked&) = default;
};
/// Each waits for the program of the next, and the last for that of the first.
using Cycle = std::vector<Blocked>;

/// The programs that wait for each other, one cycle of each tangle. A holder counts as unable to end while
/// a claim waits that has its lease, or has it among Terms::around or Terms::inside.
/// `through`: only the cycles that include this lock. The cost then depends only on the locks that it waits
/// for.
std::vector<Cycle> find_cycles(const LockTable& locks, const std::string& through = {});

}  // namespace holdfast::lock
