#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

struct MemberInfo;
class OtherMembers;
class WatcherList;

/// schema/api.capnp describes the fields of a row and of the list.
struct WatcherRow {
  std::string member;
  std::string user;
  std::string address;
  std::string name;
  std::string protocol;
  std::vector<config::KeyRange> ranges;
  Revision delivered;
  Revision rejected;
  std::uint64_t number = 0;
};

struct WatcherReport {
  std::vector<WatcherRow> watchers;
  std::uint64_t total = 0;
  std::uint64_t named = 0;
  std::uint64_t behind = 0;
  std::uint64_t rejecting = 0;
  std::uint64_t hidden = 0;
  std::vector<std::string> missing;
  PageEnd page;
};

/// Lists the watches of all members, in the order of the members' names. Like ShowClients, it waits for the
/// other members for at most two fifths of the call's time.
struct ListWatchers {
  static constexpr std::size_t kMaxRanges = 1000;

  std::vector<config::KeyRange> keys = {};
  std::string service = {};
  Revision revision = {};
  bool problems_only = false;
  std::optional<Page> page = {};

  using Declaration = Declare<"list_watchers", WatcherReport, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const;  // start() limits the list to what the user may see
  Result<void> validate() const;
  void start(const MemberInfo& member, OtherMembers& others, Duration within, Pending pending) const;
};

/// Passes the result of a client's validation to the member that serves the client's watch.
struct ReportValidation {
  std::string watch;
  Revision revision;
  bool is_rejected = false;

  using Declaration = Declare<"report_validation", state::Done, Limits::kValidated, Filter::kNone>;
  Route route() const { return Route::to(AnsweredBy::kThisMember); }
  void add_uses(Uses& uses) const { uses.login(); }  // start() compares the user with the watch's user
  Result<void> validate() const;
  void start(const MemberInfo& member, WatcherList& watchers, OtherMembers& others, Duration within,
             Pending pending) const;
};

}  // namespace holdfast::rpc
