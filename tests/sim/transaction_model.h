#pragma once

#include <string>
#include <vector>

#include "lock/lock_table.h"
#include "rpc/methods/transactions.h"
#include "tests/sim/versions.h"

/// What a transaction does and answers, worked out on a copy of all keys: each step after the other. It
/// shares no code with state/operations/transaction.cc and rpc/methods/transactions.cc, which it is held
/// against.
namespace holdfast::sim {

/// Whether the comparisons hold, of a transaction and of those that run in it, in this order. All are decided
/// before anything changes.
std::vector<bool> branches_of(const state::Transaction& transaction, const Keys& keys,
                              const lock::LockTable& locks);

/// The keys that it leaves.
Keys run(const state::Transaction& transaction, const RanTransaction& ran, const Versions& versions);

/// Returns: what is wrong with an answer; empty: nothing. What steps read may be left out if it is large, or
/// of a revision below `first_readable`; then the answer says so.
std::string error_in(const rpc::TransactionAnswer& answer, const rpc::Transact& asked,
                     const RanTransaction& ran, const Versions& versions, Revision first_readable);

/// They may be more than a page takes.
bool is_large(const std::vector<config::KeyValue>& keys);
/// The same for a page of `keys`, which are all that there were. `may_lack`: some of what was asked for.
std::string error_in(const rpc::RangePage& page, const rpc::GetRange& asked, const Keys& keys, bool may_lack);

/// Calls `see(value, ran)` with the value of each put: whether it was in a branch that ran.
template <typename See>
void for_each_put(const state::Transaction& transaction, const rpc::TransactionAnswer* answer,
                  const See& see) {
  for (const bool is_then : {true, false}) {
    const std::vector<state::Step>& steps = is_then ? transaction.then : transaction.otherwise;
    const bool ran = answer && answer->succeeded == is_then;
    for (std::size_t i = 0; i < steps.size(); ++i) {
      if (const auto* const put = std::get_if<state::PutStep>(&steps[i]))
        see(std::string(put->value.view()), ran);
      if (const auto* const nested = std::get_if<state::Transaction>(&steps[i]))
        for_each_put(*nested, ran ? &answer->steps.at(i).transaction.at(0) : nullptr, see);
    }
  }
}

}  // namespace holdfast::sim
