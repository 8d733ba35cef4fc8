#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "state/machine.h"
#include "tests/sim/verdict.h"

namespace holdfast::sim {

constexpr std::string_view kRuleKeyPrefix = "/r/";
inline bool is_rule_key(std::string_view key) { return key.starts_with(kRuleKeyPrefix); }

/// Checks every applied write of the keys under kRuleKeyPrefix against the rules that precede the write in
/// the log. The checker shares no decision logic with config/ or with the leader's guard.
class RuleChecker {
 public:
  explicit RuleChecker(Verdict& verdict) : verdict_(verdict) {}

  void begin_with(const state::Machine& machine);
  /// Call this after each committed command.
  void check(const state::Command& command, const state::Applied& applied);

  // The writers report what the log does not contain.
  /// A delete of the key has reached a member with this state.
  void delete_arrived(const std::string& key, const state::Machine& machine);
  /// A write that attaches the key to the lease or session has reached a member with this state.
  void attachment_arrived(const std::string& key, LeaseId lease, const state::Machine& machine);
  /// The leader can remove the value from a release. Requires: the flags identify the release.
  void release_sent(const state::KeyEdit& release) { release_values_[release.flags] = release.value.view(); }
  /// A client has reported that a rule rejected the write with this stamp.
  void write_rejected(const state::Stamp& stamp) { rejected_.emplace(stamp.session, stamp.sequence); }

 private:
  struct Entry {
    std::string value;
    LeaseId lease;
    LeaseId holder;
    LeaseId ended_holder = {};  ///< set if the last change was the end of this session
    bool is_persistent() const { return !lease && !holder; }
  };
  using Attachments = std::set<std::pair<std::string, LeaseId>>;

  static Entry entry_of(const config::KeyValue& key);
  void follow_rules(const state::Operation& operation);
  void check_put(const std::string& key, const Entry* old, const Entry& next);
  void check_delete(const std::string& key, const Entry& old);
  void check_release(const state::KeyEdit& release, const std::string& old_value);
  bool accepts(const std::string& key, std::string_view value) const;
  bool protects(const std::string& key) const;

  Verdict& verdict_;
  std::vector<state::SetRule> rules_;
  std::map<std::string, Entry> keys_;
  // The leases and holders that the keys had when these writes arrived.
  Attachments at_deletes_;
  Attachments at_attachments_;
  std::map<std::uint64_t, std::string> release_values_;   // by flags
  std::set<std::pair<LeaseId, std::uint64_t>> rejected_;  // (session, sequence)
};

}  // namespace holdfast::sim
