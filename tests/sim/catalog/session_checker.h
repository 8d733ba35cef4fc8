#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "state/command.h"
#include "state/machine.h"
#include "tests/sim/catalog/catalog_checker.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

/// Computes from the committed commands which sessions of the catalog exist, which keys they hold, and which
/// keys are in a lock delay. From the machine it takes only the time, the revision, and the ends of the
/// leases that keys are attached to.
class SessionChecker {
 public:
  SessionChecker(Verdict& verdict, const CatalogChecker& checks) : verdict_(verdict), checks_(checks) {}

  /// The state of a backup.
  void begin_with(const state::Machine& machine);
  /// Call with every committed command, after the CatalogChecker has seen it.
  /// Returns: the sessions that the command has invalidated through their checks or their node.
  std::vector<LeaseId> check(const state::Command& command, const state::Applied& applied,
                             const state::Machine& machine);

 private:
  struct Entry {
    std::string value;
    std::uint64_t flags = 0;
    std::uint64_t lock_index = 0;
    LeaseId holder;
    LeaseId lease;
    Revision modified;
    friend bool operator==(const Entry&, const Entry&) = default;
  };
  using Entries = std::map<std::string, Entry>;
  using Cause = state::KeysEdited::Cause;

  static Entry entry_of(const config::KeyValue& key);
  void follow(const state::Operation& operation, const state::ReplyBody& reply);
  void created(const catalog::Session& session, const state::Reply& reply);
  void plain_put(const std::string& key, const Blob& value, LeaseId lease);
  void edited(const state::EditKeys& request, const state::KeysEdited& reply);
  std::optional<Cause> obstacle(const state::KeyEdit& edit, const Entries& keys) const;
  void write(const state::KeyEdit& edit, Entries& keys) const;
  void report_mismatch(const state::KeyEdit& edit, std::optional<Cause> expected);
  bool has_its_checks(const catalog::Session& session) const;
  void end(LeaseId id);
  void compare(const state::Machine& machine);

  Verdict& verdict_;
  const CatalogChecker& checks_;
  ClusterTime now_{0};
  Revision revision_;  // of the changes of the command that is being checked
  std::map<LeaseId, catalog::Session> sessions_;
  Entries keys_;
  std::map<std::string, ClusterTime> delayed_until_;
};

}  // namespace holdfast::sim
