#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "holdfast/lease_id.h"

namespace holdfast::client {

/// The label of this process in locks: "HOST:PID", or only the pid if the host name is not available.
std::string default_owner();

using std::chrono::milliseconds;

struct LockHolder {
  std::uint64_t token = 0;
  LeaseId lease;
  std::string mode;  ///< exclusive, shared, permit or candidate
  std::string owner;
  milliseconds held{0};
  std::string value = {};  ///< of a leader
  bool asked_to_resign = false;
  std::string successor = {};    ///< that it is asked to resign for; empty: the next
  std::string unlocked_by = {};  ///< the operator; it holds the lock until its lease has run out
  std::string unlocked_why = {};
  milliseconds at_least{0};          ///< the remaining part of its minimum hold time
  std::uint64_t value_revision = 0;  ///< of a leader's last proclamation; 0 if there is none
};
struct LockWaiter {
  std::uint64_t position = 0;
  LeaseId lease;
  std::string mode;
  std::string owner;
  milliseconds waiting{0};
  std::string value = {};  ///< of a candidate
};
struct LockInfo {
  std::string lock;
  std::vector<LockHolder> holders;
  std::vector<LockWaiter> queue;
  std::uint32_t permits = 0;        ///< of a semaphore: the smallest number that a holder named
  milliseconds delay{0};            ///< what is left of it, after a holder was lost
  milliseconds at_least{0};         ///< the remaining part of a former holder's minimum hold time
  std::string at_least_owner = {};  ///< the owner of that former holder
};

}  // namespace holdfast::client
