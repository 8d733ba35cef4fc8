#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/config_table.h"
#include "node/history/past_reads.h"
#include "rpc/method.h"

namespace holdfast::rpc {

class Loop;

struct RangePage {
  Revision revision;
  std::uint64_t epoch = 0;  ///< in which that revision was made
  std::uint64_t count = 0;  ///< of the range asked for, whatever the limit
  bool more = false;
  bool keys_only = false;
  std::size_t bytes = 0;  ///< about what the entries take in a message
  std::vector<config::KeyValue> entries;
  Revision changed = {};  ///< see rpc/stages/blocking.h
};

enum class SortBy : std::uint8_t { kKey, kVersion, kCreateRevision, kModRevision, kValue };

/// Revisions from `least` to `most`, both included; zero: no bound.
struct RevisionBounds {
  Revision least;
  Revision most;

  bool contains(Revision revision) const { return revision >= least && (!most || revision <= most); }
  bool is_set() const { return least || most; }
};

/// Reads a page of a range: at most the limit, limits::kMaxReadPageEntries and about
/// limits::kMaxReadPageBytes. A later page is read as of the first one's revision.
/// Errors: kCompacted if that revision cannot be read any more; kFutureRevision.
struct GetRange {
  config::KeyRange range;
  Revision revision;        ///< as of this one; zero: the newest
  std::uint64_t epoch = 0;  ///< in which that revision was made, as the first page said; 0: not compared
  std::uint64_t limit = 0;  ///< 0: none
  bool keys_only = false;
  bool count_only = false;
  bool serializable = false;
  SortBy sort_by = SortBy::kKey;  ///< filtered and sorted first, then skipped and limited
  bool descending = false;
  RevisionBounds mod_revision = {};
  RevisionBounds create_revision = {};
  std::uint64_t skip = 0;
  bool uncounted = false;  ///< the count may be left out

  /// True for nearly all reads: the current keys, in order and without filters.
  bool is_plain() const {
    return !revision && sort_by == SortBy::kKey && !descending && skip == 0 && !mod_revision.is_set() &&
           !create_revision.is_set();
  }

  using Declaration =
      Declare<"get_range", RangePage, Limits::kValidated, Filter::kNone, Has::kWaitsFor, Has::kFixedRevision>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.keys(How::kRead, range); }
  node::Subject waits_for(SubjectStorage&) const { return {node::Subject::Kind::kKeys, &range}; }
  Revision fixed_revision() const { return revision; }
  Result<void> validate() const;
  void start(Loop& loop, node::Node& node, Pending pending) const;
};

/// Past changes of a range, the newest first, those of a revision in order of key: at most as many as a page
/// of GetRange has. Errors: kCompacted.
struct ListChanges {
  config::KeyRange range;
  Revision before;  ///< only those of lower revisions; zero: all
  std::uint64_t limit = 0;
  /// If not empty: and those of revision `before` whose keys come after this one, where the last page ended.
  std::string after = {};
  bool serializable = false;

  using Declaration = Declare<"list_changes", node::ChangesPage, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember, serializable); }
  void add_uses(Uses& uses) const { uses.keys(How::kRead, range); }
  void start(node::Node& node, Pending pending) const;
};

/// The newest revision that was made at `time` or earlier.
/// Errors: kCompacted, if that was before the history begins.
struct FindRevision {
  WallTime time{0};

  using Declaration = Declare<"find_revision", state::Done, Limits::kMessageSize, Filter::kNone>;
  Route route() const { return Route::read(AnsweredBy::kAnyMember); }
  void add_uses(Uses& uses) const { uses.login(); }
  void start(node::Node& node, Pending pending) const;
};

template <>
struct Write<config::Put> : DeclareWrite<"put", config::Put, state::Done, Limits::kRequestSize, Has::kAudit> {
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  std::size_t content_bytes() const { return request.key.size() + request.value.size(); }
  void audit(AuditRecord& record) const { record.lease(request.lease); }
};

struct DeleteRange {
  config::Delete remove;

  using Declaration = Declare<"delete_range", state::Deleted, Limits::kOperation, Filter::kNone>;
  Route route() const { return Route::write(IfLost::kUnknown, Route::kOrdered); }
  void add_uses(Uses& uses) const { state::OperationTraits<config::Delete>::add_uses(remove, uses); }
  Result<void> validate() const { return state::OperationTraits<config::Delete>::validate(remove); }
  config::Delete operation() const;
};

/// The history begins with `first`, or after the newest revision if that is zero.
/// Errors: kInvalidArgument if there is no such revision yet.
struct Compact {
  Revision first;

  using Declaration = Declare<"compact", state::Done, Limits::kMessageSize, Filter::kNone>;
  Route route() const {
    return {AnsweredBy::kLeader, IfLost::kUnknown, Consistency::kLinearizable, Route::kCompaction};
  }
  void add_uses(Uses& uses) const { uses.cluster(How::kAdminister); }
  void start(const node::Node& node, Proposer& proposer, Duration within, Pending pending) const;
};

}  // namespace holdfast::rpc
