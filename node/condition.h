#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/freshness.h"
#include "node/ports/storage_use.h"

/// What keeps a member from doing its part, decided from facts alone.
namespace holdfast::node {

/// Of a member that is to be brought up to date before it counts.
constexpr std::string_view kOlderCopy = "older_copy";
// A member with one of these conditions serves no clients.
constexpr std::string_view kAwaitsUsers = "awaits_users";
constexpr std::string_view kMigrating = "migrating";

struct Condition {
  std::string name;    ///< for scripts. DO NOT CHANGE: it is part of the API
  std::string reason;  ///< for people: what is wrong, and what helps if it does not pass by itself
  friend bool operator==(const Condition&, const Condition&) = default;
};

/// What a member knows of itself when somebody asks how it is.
struct Facts {
  bool stopping = false;
  bool has_membership = true;     ///< it was founded, or a member of its cluster has reached it
  bool is_member = true;          ///< its membership names it
  bool awaits_promotion = false;  ///< it is a learner that was added as a voter
  std::vector<std::string> awaited_founders = {};  ///< by name: a new cluster waits for them to be new, too
  bool rolled_back = false;    ///< its data is an older copy of itself, and has not caught up yet
  bool is_only_voter = false;  ///< by its own log
  bool in_doubt = false;       ///< see raft/doubt.h
  std::vector<std::string> unsurveyed_voters = {};  ///< by name
  Freshness freshness = {Duration(0), true, false, std::nullopt};
  std::size_t others = 0;   ///< members besides this one
  std::size_t reached = 0;  ///< of these, those that it can send to
  bool leads = false;
  std::uint64_t backlog = 0;  ///< a leader's entries that wait to be committed and applied
  Duration backlog_age{0};    ///< how long the oldest of them has waited
  bool disputed = false;      ///< its state differs from others', and no majority has either
  Space space;
  bool awaits_users = false;                   ///< Options::initial_users may be missing from its state
  std::uint64_t snapshot_missing_bytes = 0;    ///< the disk space to free before it can catch up
  std::optional<std::string> withdrawal = {};  ///< see Node::withdraw()
  std::uint16_t old_level = 0;                 ///< of data that awaits its migration; otherwise zero
};

/// The conditions of a member, the gravest first; none: it does its part.
/// To add one: a fact above, its name and reason in condition.cc, a row in tests/node/condition_test.cc and
/// in the table of docs/operating/monitoring.md. Callers need no change.
std::vector<Condition> conditions_of(const Facts& facts);

/// For people: what becomes of a member whose data is an older copy, and what helps if nothing does.
std::string older_copy_reason(bool is_only_voter);
/// The same for a member in doubt.
std::string in_doubt_reason(const Facts& facts);

/// How long a member has lagged: the time since it had last applied all that it knew of.
class Backlog {
 public:
  /// To be called whenever `applied` or `known`, the last entry that it should apply, may have changed.
  void look(Index applied, Index known, Instant now) {
    if (applied < awaited_) return;
    awaited_ = known;
    since_ = now;
  }
  Duration age(Index applied, Instant now) const { return applied < awaited_ ? now - since_ : Duration(0); }

 private:
  Index awaited_;
  Instant since_;
};

}  // namespace holdfast::node
