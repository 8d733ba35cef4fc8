#include "client/cpp/calls/transaction_requests.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "client/cpp/calls/config_requests.h"
#include "client/cpp/calls/wire.h"
#include "schema/dry_run.h"

namespace holdfast::sdk {

namespace {

using Config = schema::Config;

/// A put names a lease, in whichever branch: "no such lease" may mean that one.
bool names_lease(const client::Transaction& transaction) {
  const auto is_one = [](const client::Step& step) {
    if (const auto* put = std::get_if<client::PutStep>(&step)) return bool(put->lease);
    const auto* nested = std::get_if<client::Transaction>(&step);
    return nested != nullptr && names_lease(*nested);
  };
  return std::any_of(transaction.then.begin(), transaction.then.end(), is_one) ||
         std::any_of(transaction.otherwise.begin(), transaction.otherwise.end(), is_one);
}

void fill(Config::Compare::Builder out, const client::Compare& compare) {
  using Of = client::Compare::Of;
  const bool is_lock = compare.of == Of::kLockToken;
  const KeyRange range = is_lock ? KeyRange{compare.key, {}} : KeyRange::of(compare.key, compare.prefix);
  range.fill(out.initRange());
  out.setRelation(static_cast<Config::Relation>(compare.is));
  switch (compare.of) {
    case Of::kValue:
      return out.setValue(as_data(compare.value));
    case Of::kVersion:
      return out.setVersion(compare.number);
    case Of::kCreateRevision:
      return out.setCreateRevision(compare.number);
    case Of::kModRevision:
      return out.setModRevision(compare.number);
    case Of::kLease:
      return out.setLease(compare.number);
    case Of::kLockToken:
      return out.setLockToken(compare.number);
  }
}

void fill(Config::Transaction::Builder out, const client::Transaction& transaction);

void fill(Config::Step::Builder out, const client::PutStep& step) {
  auto put = out.initPut();
  put.setKey(as_data(step.key));
  put.setValue(as_data(step.value));
  put.setLease(step.lease.value);
  put.setKeepValue(step.keep_value);
  put.setKeepLease(step.keep_lease);
  put.setReplaceFlags(step.flags.has_value());
  put.setFlags(step.flags.value_or(0));
  put.setPrevious(step.previous);
}

void fill(Config::Step::Builder out, const client::DeleteStep& step) {
  auto removal = out.initDelete();
  KeyRange::of(step.key, step.prefix).fill(removal.initRange());
  removal.setPrevious(step.previous);
}

void fill(Config::Step::Builder out, const client::GetStep& step) {
  fill_get(out.initGet(), KeyRange::of(step.key, step.options.prefix), step.options);
}

void fill(Config::Step::Builder out, const client::Transaction& step) { fill(out.initTransaction(), step); }

void fill(capnp::List<Config::Step>::Builder out, const client::Steps& steps) {
  for (unsigned i = 0; i < out.size(); ++i) {
    std::visit([to = out[i]](const auto& step) { fill(to, step); }, steps[i]);
  }
}

void fill(Config::Transaction::Builder out, const client::Transaction& transaction) {
  auto compares = out.initCompares(static_cast<unsigned>(transaction.compares.size()));
  for (unsigned i = 0; i < compares.size(); ++i) {
    fill(compares[i], transaction.compares[i]);
  }
  fill(out.initThen(static_cast<unsigned>(transaction.then.size())), transaction.then);
  fill(out.initOtherwise(static_cast<unsigned>(transaction.otherwise.size())), transaction.otherwise);
}

client::TransactionResult read_transacted(Config::Transacted::Reader transacted) {
  client::TransactionResult result{transacted.getRevision(), transacted.getSucceeded()};
  for (const auto done : transacted.getSteps()) {
    client::StepResult step{done.getDeleted(), read_found(done.getRange()), {}};
    if (done.hasTransaction()) {
      step.transaction.push_back(read_transacted(done.getTransaction()));
    }
    result.steps.push_back(std::move(step));
  }
  return result;
}

}  // namespace

kj::Promise<Result<client::TransactionResult>> transact(Engine& engine, client::Transaction transaction) {
  Request about{"run a transaction", session::Repeat::kNever, engine.call_deadline(),
                names_lease(transaction)};
  return engine.caller().call<client::TransactionResult>(
      std::move(about), [transaction = std::move(transaction)](const Attempt& attempt) {
        auto request = attempt.link.config().transactRequest();
        attempt.fill(request.initCall());
        fill(request.initTransaction(), transaction);
        return ask_for_outcome<client::TransactionResult>(kj::mv(request), read_transacted);
      });
}

kj::Promise<Result<client::DryRunResult>> dry_run(Engine& engine, client::Transaction transaction,
                                                  client::DryRunResult::Growth earlier) {
  return engine.caller().call<client::DryRunResult>(
      {"check a transaction", session::Repeat::kRead, engine.call_deadline()},
      [transaction = std::move(transaction), earlier = std::move(earlier)](const Attempt& attempt) {
        auto request = attempt.link.config().dryRunRequest();
        attempt.fill(request.initCall());
        fill(request.initTransaction(), transaction);
        write_growth(earlier, request.initEarlier(static_cast<unsigned>(earlier.size())));
        return ask_for_outcome<client::DryRunResult>(kj::mv(request), read_dry_run<client::DryRunResult>);
      });
}

}  // namespace holdfast::sdk
