#pragma once

#include <optional>
#include <string>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/page.h"

namespace holdfast::rpc {

struct ListedRun {
  std::string lock;
  std::string once;
  std::string owner;
  milliseconds age{0};
  milliseconds remaining{0};
};

struct RunList {
  std::vector<ListedRun> runs;
  PageEnd page = {};
};

/// Lists the records of runs that have not expired.
struct ListRuns {
  std::string prefix = {};  ///< of the locks
  std::optional<Page> page = {};

  using Declaration = Declare<"list_runs", RunList, Limits::kValidated, Filter::kNone, Has::kCost>;
  Route route() const { return Route::read(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const {
    uses.found.push_back({How::kRead, What::kLocks, config::KeyRange::prefix(prefix)});
  }
  std::size_t cost() const { return kCostOfPage; }
  Result<void> validate() const { return state::check_text("the prefix", prefix, limits::kMaxNameBytes); }
  Result<RunList> read(const node::Node& node) const;
};

template <>
struct Write<lock::StartRun>
    : DeclareWrite<"start_run", lock::StartRun, state::Done, Limits::kOperation, Has::kAudit> {
  /// Like a release, the request has priority, because the lock is idle in the meantime.
  Route route() const { return Route::write(IfLost::kRepeat, Route::kRelease); }
  void audit(AuditRecord& record) const { record.fencing_token(request.token); }
};

template <>
struct Write<state::ForgetRuns>
    : DeclareWrite<"forget_runs", state::ForgetRuns, state::Deleted, Limits::kOperation, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void audit(AuditRecord& record) const {
    record.details().number("older_than_ms", count_of(request.older_than));
  }
};

}  // namespace holdfast::rpc
