#include "rpc/protocols/etcd/transaction_conversions.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "rpc/protocols/etcd/header.h"
#include "rpc/reads/transaction_reads.h"
#include "state/operations/transaction_checks.h"

namespace holdfast::rpc::etcd {

namespace {

using state::Step;
using state::Transaction;
namespace pb = ::etcdserverpb;

constexpr std::uint64_t kNoNumber = std::numeric_limits<std::uint64_t>::max();

/// What etcd's API does not have becomes what no transaction may have.
state::Compare::Relation relation_of(pb::Compare::CompareResult result) {
  using Relation = state::Compare::Relation;
  switch (result) {
    case pb::Compare::EQUAL:
      return Relation::kEqual;
    case pb::Compare::GREATER:
      return Relation::kGreater;
    case pb::Compare::LESS:
      return Relation::kLess;
    case pb::Compare::NOT_EQUAL:
      return Relation::kNotEqual;
    default:
      return static_cast<Relation>(UINT8_MAX);
  }
}

/// The numbers of keys are not negative: a negative one is below them all.
void compare_number(std::int64_t number, state::Compare& out) {
  using Relation = state::Compare::Relation;
  out.number = static_cast<std::uint64_t>(number);
  if (number >= 0) return;
  out.number = kNoNumber;
  if (out.relation == Relation::kGreater) out.relation = Relation::kNotEqual;
  if (out.relation == Relation::kLess) out.relation = Relation::kEqual;
}

state::Compare read_compare(const pb::Compare& asked) {
  using Target = state::Compare::Target;
  state::Compare compare;
  compare.range = range_of(asked.key(), asked.range_end());
  compare.relation = relation_of(asked.result());
  switch (asked.target()) {
    case pb::Compare::VERSION:
      compare.target = Target::kVersion;
      compare_number(asked.version(), compare);
      break;
    case pb::Compare::CREATE:
      compare.target = Target::kCreateRevision;
      compare_number(asked.create_revision(), compare);
      break;
    case pb::Compare::MOD:
      compare.target = Target::kModRevision;
      compare_number(asked.mod_revision(), compare);
      break;
    case pb::Compare::VALUE:
      compare.target = Target::kValue;
      compare.value = Blob(asked.value());
      break;
    case pb::Compare::LEASE:
      compare.target = Target::kLease;
      compare.number = static_cast<std::uint64_t>(asked.lease());
      break;
    default:
      compare.target = static_cast<Target>(UINT8_MAX);
  }
  return compare;
}

class Reader {
 public:
  /// `left`: operations that it and those nested in it may still have.
  Outcome<void> read(const pb::TxnRequest& asked, std::size_t left, Transaction& out) {
    const auto used = static_cast<std::size_t>(
        std::max({asked.compare_size(), asked.success_size(), asked.failure_size()}));
    if (used > left) return refuse(refusals::kTooManyOperations);
    for (const pb::Compare& compare : asked.compare()) {
      if (compare.key().empty()) return refuse(refusals::kKeyNotProvided);
      out.compares.push_back(read_compare(compare));
    }
    if (auto valid = read(asked.success(), left - used, out.then); !valid) return valid;
    return read(asked.failure(), left - used, out.otherwise);
  }

  AskedTransaction result;

 private:
  using Operations = google::protobuf::RepeatedPtrField<pb::RequestOp>;

  Outcome<void> read(const Operations& asked, std::size_t left, std::vector<Step>& out) {
    out.reserve(static_cast<std::size_t>(asked.size()));
    for (const pb::RequestOp& operation : asked) {
      if (auto valid = read(operation, left, out); !valid) return valid;
    }
    return {};
  }

  Outcome<void> read(const pb::RequestOp& asked, std::size_t left, std::vector<Step>& out) {
    switch (asked.request_case()) {
      case pb::RequestOp::kRequestRange:
        return read(asked.request_range(), out);
      case pb::RequestOp::kRequestPut:
        return read(asked.request_put(), out);
      case pb::RequestOp::kRequestDeleteRange:
        return read(asked.request_delete_range(), out);
      case pb::RequestOp::kRequestTxn: {
        Transaction nested;
        if (auto valid = read(asked.request_txn(), left, nested); !valid) return valid;
        out.emplace_back(std::move(nested));
        return {};
      }
      case pb::RequestOp::REQUEST_NOT_SET:
        break;
    }
    return refuse(refusals::kKeyNotFound);
  }

  Outcome<void> read(const pb::RangeRequest& asked, std::vector<Step>& out) {
    Outcome<RangeQuery> query = read_range_query(asked);
    if (!query) return refuse(std::move(query.error()));
    out.emplace_back(state::ReadStep{query->get.revision});
    result.transact.reads.push_back({query->get, false});
    result.queries.push_back(*std::move(query));
    return {};
  }

  Outcome<void> read(const pb::PutRequest& asked, std::vector<Step>& out) {
    if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
    if (asked.ignore_value() && !asked.value().empty()) return refuse(refusals::kValueProvided);
    if (asked.ignore_lease() && asked.lease() != 0) return refuse(refusals::kLeaseProvided);
    out.emplace_back(state::PutStep{asked.key(), Blob(asked.value()),
                                    LeaseId(static_cast<std::uint64_t>(asked.lease())), asked.ignore_value(),
                                    asked.ignore_lease()});
    return add_change(asked.prev_kv());
  }

  Outcome<void> read(const pb::DeleteRangeRequest& asked, std::vector<Step>& out) {
    if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
    out.emplace_back(state::DeleteStep{range_of(asked.key(), asked.range_end())});
    return add_change(asked.prev_kv());
  }

  Outcome<void> add_change(bool wants_replaced) {
    result.transact.reads.push_back({{}, wants_replaced});
    result.queries.emplace_back();
    return {};
  }
};

/// Goes through the steps that ran. Within a transaction a header has only a revision: the one before its
/// changes until something was changed, then theirs.
class Writer {
 public:
  Writer(const std::vector<RangeQuery>& queries, Revision before, Revision after, std::size_t max_bytes)
      : query_(queries.begin()), now_(before), after_(after), max_bytes_(max_bytes) {}

  bool is_complete() const { return bytes_ <= max_bytes_; }

  void write(const Transaction& asked, TransactionAnswer& answer, pb::TxnResponse& out) {
    out.set_succeeded(answer.succeeded);
    if (!answer.succeeded) skip(asked.then);
    const std::vector<Step>& steps = state::branch(asked, answer.succeeded);
    for (std::size_t i = 0; i < steps.size(); ++i) {
      std::visit([&](const auto& step) { write(step, answer.steps[i], *out.add_responses()); }, steps[i]);
    }
    if (answer.succeeded) skip(asked.otherwise);
  }

 private:
  void write(const Transaction& nested, StepAnswer& answer, pb::ResponseOp& out) {
    pb::TxnResponse& done = *out.mutable_response_txn();
    write(nested, answer.transaction.front(), done);
    write_header(*done.mutable_header());
  }
  void write(const state::ReadStep&, StepAnswer& answer, pb::ResponseOp& out) {
    const RangeQuery& query = *query_++;
    RangePage& page = answer.found;
    arrange(query, page);
    pb::RangeResponse& range = *out.mutable_response_range();
    write_header(*range.mutable_header());
    range.set_more(page.more);
    range.set_count(static_cast<std::int64_t>(page.count));
    if (!reserve(page, query.keys_only)) return;
    for (const config::KeyValue& key : page.entries) write_key(key, query.keys_only, *range.add_kvs());
  }
  void write(const state::PutStep&, StepAnswer& answer, pb::ResponseOp& out) {
    ++query_;
    now_ = after_;
    pb::PutResponse& put = *out.mutable_response_put();
    write_header(*put.mutable_header());
    if (!reserve(answer.found, false)) return;
    if (!answer.found.entries.empty()) write_key(answer.found.entries.front(), false, *put.mutable_prev_kv());
  }
  void write(const state::DeleteStep&, StepAnswer& answer, pb::ResponseOp& out) {
    ++query_;
    if (answer.deleted > 0) now_ = after_;
    pb::DeleteRangeResponse& removed = *out.mutable_response_delete_range();
    write_header(*removed.mutable_header());
    removed.set_deleted(static_cast<std::int64_t>(answer.deleted));
    if (!reserve(answer.found, false)) return;
    for (const config::KeyValue& key : answer.found.entries) write_key(key, false, *removed.add_prev_kvs());
  }

  /// Counts the memory that copies of the keys take. Returns false if the total exceeds the limit.
  bool reserve(const RangePage& page, bool keys_only) {
    constexpr std::size_t kMessageBytes = 128;  // of an mvccpb::KeyValue and its two strings
    for (const config::KeyValue& key : page.entries) {
      bytes_ += kMessageBytes + (keys_only ? key.key().size() : key.text_bytes());
    }
    return is_complete();
  }

  void write_header(pb::ResponseHeader& out) const {
    out.set_revision(static_cast<std::int64_t>(now_.value()));
  }
  void skip(const std::vector<Step>& steps) { query_ += static_cast<std::ptrdiff_t>(count_reads(steps)); }

  std::vector<RangeQuery>::const_iterator query_;
  Revision now_;
  const Revision after_;
  const std::size_t max_bytes_;
  std::size_t bytes_ = 0;
};

bool has_changed(const Transaction& asked, const TransactionAnswer& answer) {
  const std::vector<Step>& steps = state::branch(asked, answer.succeeded);
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const auto* const nested = std::get_if<Transaction>(&steps[i]);
    if (std::holds_alternative<state::PutStep>(steps[i]) || answer.steps[i].deleted > 0) return true;
    if (nested && has_changed(*nested, answer.steps[i].transaction.front())) return true;
  }
  return false;
}

}  // namespace

Outcome<AskedTransaction> read_transaction(const pb::TxnRequest& asked, std::size_t most) {
  Reader reader;
  Transaction& transaction = reader.result.transact.transaction;
  if (auto valid = reader.read(asked, most, transaction); !valid) return refuse(std::move(valid.error()));
  if (!state::check_changes_once(transaction)) return refuse(refusals::kDuplicateKey);
  return std::move(reader.result);
}

bool write_transaction(const Transact& asked, const std::vector<RangeQuery>& queries,
                       TransactionAnswer& answer, std::size_t max_bytes, pb::TxnResponse& out) {
  const Revision after = answer.revision;
  const Revision before = has_changed(asked.transaction, answer) ? after.previous() : after;
  Writer writer(queries, before, after, max_bytes);
  writer.write(asked.transaction, answer, out);
  return writer.is_complete();
}

}  // namespace holdfast::rpc::etcd
