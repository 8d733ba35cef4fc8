#pragma once

#include <cstdint>
#include <vector>

#include "rpc/method.h"
#include "rpc/methods/keys.h"
#include "state/operations/transaction.h"

namespace holdfast::rpc {

struct TransactionAnswer;
/// What came of one step.
struct StepAnswer {
  std::uint64_t deleted = 0;
  /// Of a get, what it found; of a put or deletion that asked for it, what it replaced.
  RangePage found;
  std::vector<TransactionAnswer> transaction;  ///< one, if the step was one
};
struct TransactionAnswer {
  Revision revision;  ///< of its changes; if it made none, the newest
  bool succeeded = false;
  std::vector<StepAnswer> steps;  ///< of the branch that ran
};

/// A transaction goes through the log, unless it changes nothing. What its steps read is read afterwards, by
/// the leader, as the steps before them left it: the log has the changes of a revision, and with them what
/// they replaced. So a repeated call is answered as the first one was, and the log keeps no answers.
///
/// All ranges together have the room of one page; what has none is left out, with `more` set.
struct Transact {
  /// What a step of `transaction` reads, in the order in which the steps are written down: all of `then`,
  /// then all of `otherwise`, a nested transaction where it stands. A ReadStep has a range; a put or deletion
  /// has an empty one, or, if it is to answer with what it replaces, wants_replaced.
  struct Read {
    GetRange get;  ///< of a ReadStep
    bool wants_replaced = false;
  };

  state::Transaction transaction;
  std::vector<Read> reads;  ///< one for each step that is no transaction

  using Declaration =
      Declare<"transact", TransactionAnswer, Limits::kRequestSize, Filter::kNone, Has::kCheckOperations>;
  Route route() const;
  void add_uses(Uses& uses) const;
  std::size_t content_bytes() const { return state::content_bytes(transaction); }
  Result<void> check_operations(std::size_t limit) const {
    return state::check_operations(transaction, limit);
  }
  Result<void> validate() const;
  void start(Loop& loop, node::Node& node, Proposer& proposer, Duration within, Pending pending) const;
};

/// Asks the leader whether it would accept a transaction. This is not a field of Transact, because an older
/// member would ignore the field and write.
struct DryRunTransaction {
  Transact write;
  node::Growth earlier = {};

  using Declaration = Declare<"dry_run", node::DryRun, Limits::kRequestSize, Filter::kNone,
                              Has::kCheckOperations, Has::kAuditCategory>;
  Route route() const { return Route::read(AnsweredBy::kLeader); }
  void add_uses(Uses& uses) const;
  AuditCategory audit_category() const { return AuditCategory::kRead; }
  std::size_t content_bytes() const { return write.content_bytes(); }
  Result<void> check_operations(std::size_t limit) const { return write.check_operations(limit); }
  Result<void> validate() const { return write.validate(); }
  void start(node::Node& node, Pending pending) const;
};

}  // namespace holdfast::rpc
