#include <algorithm>
#include <utility>
#include <variant>

#include "tests/sim/oracle.h"
#include "tests/sim/transaction_model.h"

namespace holdfast::sim {

/// What holds for every command.
void Oracle::check_effect(const state::Command& command, const state::Applied& applied) {
  if (!applied.fresh) return;
  // An ordered acquire cancels the older claims of its lease in any case. The LockChecker follows those
  // events.
  const auto* const acquire = std::get_if<lock::Acquire>(&command.operation);
  const bool may_cancel = acquire != nullptr && acquire->sequence != 0;
  if (!applied.reply && !applied.events.empty() && !may_cancel)
    verdict_.fail(Invariant::kHonestOutcome, "a command that was refused has changed something");
  for (const config::Change& change : applied.events.keys) {
    if (change.revision() != machine_.revision())
      verdict_.fail(Invariant::kVersions, "the changes of one command have several revisions");
  }
  if (const auto* revoke = std::get_if<state::RevokeLease>(&command.operation)) check_ended(revoke->lease);
  if (const auto* end = std::get_if<state::EndLeases>(&command.operation)) {
    for (const LeaseId lease : end->leases) check_ended(lease);
  }
  // A chosen id may come again.
  const auto* granted = applied.reply ? std::get_if<state::LeaseGranted>(&*applied.reply) : nullptr;
  if (granted) leases_.erase(granted->lease);
}

/// There is far less than one command may remove.
void Oracle::check_ended(LeaseId lease) {
  const bool at_once = machine_.feature_level() >= state::level::kSecondRelease;
  if (at_once && !machine_.leases().is_live(lease) && machine_.config().attached_to(lease))
    verdict_.fail(Invariant::kVersions, "the keys of a lease do not go at one revision");
}

void Oracle::check_transaction(const state::Command& command, const state::Applied& applied,
                               RanTransaction ran) {
  const auto* transaction = std::get_if<state::Transaction>(&command.operation);
  if (!transaction || !applied.fresh || !applied.reply) return;
  ran.after = machine_.revision();
  ran.time = machine_.wall_time();
  if (command.author && machine_.feature_level() >= state::level::kChangedBy) {
    if (const auth::User* const author = machine_.auth().find(command.author->user)) ran.user = author->name;
  }
  if (run(*transaction, ran, versions_) != versions_.at(ran.after)) {
    return verdict_.fail(
        Invariant::kTransactions,
        "a transaction does not leave what its steps say, at revision " + std::to_string(ran.after.value()));
  }
  transactions_[{command.stamp.session, command.stamp.sequence}] = std::move(ran);
}

void Oracle::transaction_answered(const state::Stamp& stamp, const rpc::Transact& asked,
                                  const rpc::TransactionAnswer& answer) {
  RanTransaction ran{answer.revision, answer.revision, {}, {}};
  if (state::is_read_only(asked.transaction)) {
    ran.branches = branches_of(asked.transaction, versions_.at(answer.revision), machine_.locks());
  } else if (const auto found = transactions_.find({stamp.session, stamp.sequence});
             found != transactions_.end()) {
    ran = found->second;
  } else {
    return verdict_.fail(Invariant::kHonestOutcome, "a transaction is answered that did not run");
  }
  const std::string error = error_in(answer, asked, ran, versions_, machine_.first_readable());
  if (error.empty()) return;
  verdict_.fail(Invariant::kTransactions,
                "the answer to a transaction of revision " + std::to_string(ran.after.value()) + " " + error);
}

}  // namespace holdfast::sim
