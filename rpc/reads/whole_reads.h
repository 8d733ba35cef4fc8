#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "rpc/call_sequence.h"
#include "rpc/methods/keys.h"
#include "rpc/reads/transaction_reads.h"

namespace holdfast::rpc {

/// Reads a range page by page until it has all of it, however large, as of one revision. If that is the
/// newest, and it is compacted before all was read, the range is read again from its beginning. Thread: the
/// loop's.
class WholeRange {
 public:
  /// `wanted`: in order of key, and nothing skipped. `options`: of each page. `done` runs once, with one page
  /// that has everything; it may destroy this only later.
  /// Errors: those of GetRange.
  WholeRange(const CallLayer& layer, GetRange wanted, const CallOptions& options,
             Callback<void(Result<RangePage>)> done);

  void start();

 private:
  void take(Result<RangePage> page);
  void ask(GetRange part);
  GetRange rest() const;

  const GetRange wanted_;
  const CallOptions options_;
  Callback<void(Result<RangePage>)> done_;
  RangePage whole_;
  CallSequence calls_;
};

/// All that the steps of a transaction read has the room of one page. This reads what had none, as the steps
/// found it, whatever its size. Thread: the loop's.
class WholeTransaction {
 public:
  /// Whether a step's answer lacks something, for a limit that it has or for want of room.
  static bool may_lack(const TransactionAnswer& answer);

  /// `request` outlives this. `options`: of each page. `done` runs once, maybe at once; it may destroy this
  /// only later.
  /// Errors: kUnknown, or, if a get at a revision of its own is what failed, and nothing can have changed,
  /// those of GetRange. kLimitExceeded if the steps read more than `max_keys` in total; the transaction has
  /// taken effect in that case too.
  WholeTransaction(const CallLayer& layer, const Transact& request, TransactionAnswer answer,
                   const CallOptions& options, std::size_t max_keys,
                   Callback<void(Result<TransactionAnswer>)> done);

  void start();

 private:
  void read(const StepRead& step);
  /// What the steps before this one changed is in the later revision, all else in the one before.
  void read_both(const StepRead& step);
  void read_at(GetRange wanted, Revision at, Callback<void(RangePage)> done);
  void take(RangePage page);
  void fail_with(Error error);

  const CallLayer layer_;
  const Transact& request_;
  const CallOptions options_;
  std::size_t keys_left_;
  Callback<void(Result<TransactionAnswer>)> done_;
  TransactionAnswer answer_;
  TransactionReads steps_;                             // into answer_
  std::size_t next_ = 0;                               // of the reads
  KeyRanges changed_;                                  // by the steps before that one
  std::size_t changes_ = 0;                            // that are in there
  RangePage before_;                                   // while the later revision is being read
  std::vector<std::unique_ptr<WholeRange>> readings_;  // the last one is under way
};

}  // namespace holdfast::rpc
