#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "config/config_table.h"
#include "node/history/past_reads.h"
#include "node/node.h"
#include "rpc/loop.h"
#include "rpc/methods/keys.h"
#include "rpc/methods/transactions.h"

/// What the steps of a transaction read, when it is known which of them ran.
namespace holdfast::rpc {

struct StepRead {
  GetRange get;
  StepAnswer* answer = nullptr;  ///< where it is wanted
  Revision at;                   ///< as of this one; zero: as the step finds it
  std::size_t changes = 0;       ///< that steps before it made
};

struct TransactionReads {
  Revision before;                        ///< all changes; that of the answer if there are none
  std::vector<StepRead> reads;            ///< in the order of the steps, like the changes
  std::vector<config::KeyRange> changes;  ///< of the transaction
};

/// `answer` says which branches ran, and how many keys each deletion removed. Its steps have to stay where
/// they are. Returns: none if it is the answer to another transaction.
std::optional<TransactionReads> reads_of(const Transact& request, TransactionAnswer& answer);

/// How many of Transact::reads belong to the steps.
std::size_t count_reads(const std::vector<state::Step>& steps);

/// Ranges of keys, put together where they meet: a question costs a look-up, however many were added.
class KeyRanges {
 public:
  void add(const config::KeyRange& range);
  bool contains(std::string_view key) const;
  bool overlaps(const config::KeyRange& range) const;
  /// Every key that the range could have is in one of these.
  bool covers(const config::KeyRange& range) const;

 private:
  // By where they begin; none meets another. An empty end: to the last key.
  std::map<std::string, std::string, std::less<>> ends_;
};

/// The configuration as a step of a transaction finds it: what the steps before it changed is as of the
/// transaction's revision, all else as of the one before.
struct StepView {
  Revision before;           ///< all changes
  Revision after;            ///< them; the same if there are none
  const KeyRanges& changed;  ///< by the steps before this one
  bool is_last = false;      ///< no step after it changes anything
};

/// The one revision that has the range as the step finds it. None: some of it is as before the transaction,
/// and some as after it.
std::optional<Revision> revision_of(const config::KeyRange& range, const StepView& view);

/// As read_range(). The page's revision is the one at which the range can be read further; where steps before
/// and after this one change it, there is none, and the page has the transaction's.
node::PastReads::Reading read_step(Loop& loop, node::Node& node, const GetRange& wanted, const StepView& view,
                                   std::size_t room, Callback<void(Result<RangePage>)> done);

}  // namespace holdfast::rpc
