#include <utility>

#include "base/limits.h"
#include "command.capnp.h"
#include "state/message.h"
#include "state/operations/transaction.h"

/// Transactions in the log: schema/command.capnp, Transaction.
namespace holdfast::state {

namespace {

using StepList = capnp::List<schema::Step>;

void write(const Transaction& transaction, schema::Transaction::Builder to);

void write(const Compare& compare, schema::Compare::Builder to) {
  to.setBegin(as_data(compare.range.begin));
  to.setEnd(as_data(compare.range.end));
  to.setTarget(static_cast<std::uint8_t>(compare.target));
  to.setRelation(static_cast<std::uint8_t>(compare.relation));
  to.setNumber(compare.number);
  to.setValue(as_data(compare.value.view()));
}

void write_put(const PutStep& put, auto out) {
  out.setKey(as_data(put.key));
  out.setValue(as_data(put.value.view()));
  out.setLease(put.lease.value());
  out.setKeepValue(put.keep_value);
  out.setKeepLease(put.keep_lease);
}
void write(const PutStep& put, schema::Step::Builder to) {
  if (!put.flags) return write_put(put, to.initPut());
  auto out = to.initPutWithFlags();
  write_put(put, out);
  out.setFlags(*put.flags);
}
void write(const DeleteStep& remove, schema::Step::Builder to) {
  auto out = to.initDelete();
  out.setBegin(as_data(remove.range.begin));
  out.setEnd(as_data(remove.range.end));
}
void write(const ReadStep& read, schema::Step::Builder to) { to.initRead().setRevision(read.at.value()); }
void write(const Transaction& nested, schema::Step::Builder to) { write(nested, to.initTransaction()); }

void write(const std::vector<Step>& steps, StepList::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) {
    std::visit([out = to[i]](const auto& step) { write(step, out); }, steps[i]);
  }
}

void write(const Transaction& transaction, schema::Transaction::Builder to) {
  auto compares = to.initCompares(static_cast<unsigned>(transaction.compares.size()));
  for (unsigned i = 0; i < compares.size(); ++i) write(transaction.compares[i], compares[i]);
  write(transaction.then, to.initThen(static_cast<unsigned>(transaction.then.size())));
  write(transaction.otherwise, to.initOtherwise(static_cast<unsigned>(transaction.otherwise.size())));
}

/// Values stay where they are, in `bytes`.
class TransactionReader {
 public:
  explicit TransactionReader(const Blob& bytes) : bytes_(bytes) {}

  Result<Transaction> read(schema::Transaction::Reader from, std::size_t depth) const {
    if (depth > limits::kMostTransactionNesting) {
      return fail(Errc::kCorrupt, "a command has transactions that are nested too deep");
    }
    Transaction transaction;
    const auto compares = from.getCompares();
    transaction.compares.reserve(compares.size());
    for (const auto in : compares) {
      auto compare = read(in);
      if (!compare) return fail(std::move(compare.error()));
      transaction.compares.push_back(*std::move(compare));
    }
    auto then = read(from.getThen(), depth);
    if (!then) return fail(std::move(then.error()));
    auto otherwise = read(from.getOtherwise(), depth);
    if (!otherwise) return fail(std::move(otherwise.error()));
    transaction.then = *std::move(then);
    transaction.otherwise = *std::move(otherwise);
    return transaction;
  }

 private:
  Result<Compare> read(schema::Compare::Reader in) const {
    const auto target = static_cast<Compare::Target>(in.getTarget());
    const auto relation = static_cast<Compare::Relation>(in.getRelation());
    if (target > Compare::Target::kLockToken || relation > Compare::Relation::kGreater) {
      return fail(Errc::kCorrupt, "a transaction has a comparison of an unknown kind");
    }
    return Compare{{string_of(in.getBegin()), string_of(in.getEnd())},
                   target,
                   relation,
                   in.getNumber(),
                   bytes_.part(view_of(in.getValue()))};
  }

  Result<std::vector<Step>> read(StepList::Reader from, std::size_t depth) const {
    std::vector<Step> steps;
    steps.reserve(from.size());
    for (const auto in : from) {
      auto step = read(in, depth);
      if (!step) return fail(std::move(step.error()));
      steps.push_back(*std::move(step));
    }
    return steps;
  }

  Result<Step> read_put(auto in, std::optional<std::uint64_t> flags) const {
    PutStep put{string_of(in.getKey()), bytes_.part(view_of(in.getValue())),
                LeaseId(in.getLease()), in.getKeepValue(),
                in.getKeepLease(),      flags};
    if (put.key.size() <= limits::kMaxKeyBytes) return Step(std::move(put));
    return fail(Errc::kCorrupt, "a transaction puts a key that exceeds the size limit");
  }

  Result<Step> read(schema::Step::Reader from, std::size_t depth) const {
    switch (from.which()) {
      case schema::Step::PUT:
        return read_put(from.getPut(), std::nullopt);
      case schema::Step::PUT_WITH_FLAGS: {
        const auto in = from.getPutWithFlags();
        return read_put(in, in.getFlags());
      }
      case schema::Step::DELETE: {
        const auto in = from.getDelete();
        return Step(DeleteStep{{string_of(in.getBegin()), string_of(in.getEnd())}});
      }
      case schema::Step::READ:
        return Step(ReadStep{Revision(from.getRead().getRevision())});
      case schema::Step::TRANSACTION: {
        auto nested = read(from.getTransaction(), depth + 1);
        if (!nested) return fail(std::move(nested.error()));
        return Step(*std::move(nested));
      }
    }
    return fail(Errc::kCorrupt, "a transaction has a step that this version does not know");
  }

  const Blob& bytes_;
};

}  // namespace

void OperationTraits<Transaction>::encode(const Transaction& transaction, auto to) {
  write(transaction, to.initTransaction());
}

Result<Transaction> OperationTraits<Transaction>::decode(auto from, const Blob& bytes) {
  return TransactionReader(bytes).read(from.getTransaction(), 1);
}

template void OperationTraits<Transaction>::encode(const Transaction&, schema::Command::Builder);
template Result<Transaction> OperationTraits<Transaction>::decode(schema::Command::Reader, const Blob&);

}  // namespace holdfast::state
