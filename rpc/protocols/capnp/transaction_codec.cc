#include "rpc/protocols/capnp/transaction_codec.h"

#include <string>
#include <utility>

#include "base/limits.h"
#include "rpc/protocols/capnp/conversions.h"
#include "schema/fields.h"

namespace holdfast::rpc {

GetRange read_get(schema::Config::Get::Reader get) {
  GetRange request;
  request.range = read_range(get.getRange());
  request.revision = Revision(get.getRevision());
  request.epoch = get.getEpoch();
  request.limit = get.getLimit();
  request.keys_only = get.getKeysOnly();
  request.count_only = get.getCountOnly();
  request.serializable = get.getSerializable();
  request.sort_by = enum_of<SortBy>(get.getSortBy());
  request.descending = get.getDescending();
  request.mod_revision = {Revision(get.getMinModRevision()), Revision(get.getMaxModRevision())};
  request.create_revision = {Revision(get.getMinCreateRevision()), Revision(get.getMaxCreateRevision())};
  request.skip = get.getSkip();
  request.uncounted = get.getUncounted();
  return request;
}

void write_get(const GetRange& get, schema::Config::Get::Builder out) {
  write_range(get.range, out.initRange());
  out.setRevision(get.revision.value());
  out.setEpoch(get.epoch);
  out.setLimit(get.limit);
  out.setKeysOnly(get.keys_only);
  out.setCountOnly(get.count_only);
  out.setSerializable(get.serializable);
  out.setSortBy(static_cast<schema::Config::SortBy>(get.sort_by));
  out.setDescending(get.descending);
  out.setMinModRevision(get.mod_revision.least.value());
  out.setMaxModRevision(get.mod_revision.most.value());
  out.setMinCreateRevision(get.create_revision.least.value());
  out.setMaxCreateRevision(get.create_revision.most.value());
  out.setSkip(get.skip);
  out.setUncounted(get.uncounted);
}

RangePage read_page(schema::Config::Range::Reader range) {
  RangePage page;
  page.revision = Revision(range.getRevision());
  page.epoch = range.getEpoch();
  page.count = range.getCount();
  page.more = range.getMore();
  page.bytes = range.totalSize().wordCount * sizeof(capnp::word);
  for (const auto entry : range.getEntries()) page.entries.push_back(read_entry(entry));
  return page;
}

void write_page(const RangePage& page, schema::Config::Range::Builder out) {
  out.setRevision(page.revision.value());
  out.setEpoch(page.epoch);
  out.setCount(page.count);
  out.setMore(page.more);
  if (page.entries.empty()) return;
  auto entries = out.initEntries(static_cast<unsigned>(page.entries.size()));
  for (unsigned i = 0; i < entries.size(); ++i) write_entry(page.entries[i], page.keys_only, entries[i]);
}

std::size_t words_of(const RangePage& page) { return page.bytes / sizeof(capnp::word); }

namespace {

using Config = schema::Config;
using Steps = std::vector<state::Step>;

state::Compare::Target target_of(Config::Compare::Which which) {
  using Target = state::Compare::Target;
  switch (which) {
    case Config::Compare::VALUE:
      return Target::kValue;
    case Config::Compare::VERSION:
      return Target::kVersion;
    case Config::Compare::CREATE_REVISION:
      return Target::kCreateRevision;
    case Config::Compare::MOD_REVISION:
      return Target::kModRevision;
    case Config::Compare::LEASE:
      return Target::kLease;
    case Config::Compare::LOCK_TOKEN:
      return Target::kLockToken;
  }
  return static_cast<Target>(0xff);  // of a newer client
}

std::uint64_t number_of(Config::Compare::Reader in) {
  switch (in.which()) {
    case Config::Compare::VERSION:
      return in.getVersion();
    case Config::Compare::CREATE_REVISION:
      return in.getCreateRevision();
    case Config::Compare::MOD_REVISION:
      return in.getModRevision();
    case Config::Compare::LEASE:
      return in.getLease();
    case Config::Compare::LOCK_TOKEN:
      return in.getLockToken();
    case Config::Compare::VALUE:
      break;
  }
  return 0;
}

state::Compare read_compare(Config::Compare::Reader in) {
  state::Compare compare;
  compare.range = read_range(in.getRange());
  compare.target = target_of(in.which());
  compare.relation = enum_of<state::Compare::Relation>(in.getRelation());
  compare.number = number_of(in);
  if (in.isValue()) compare.value = Blob(view_of(in.getValue()));
  return compare;
}

void write_compare(const state::Compare& compare, Config::Compare::Builder out) {
  using Target = state::Compare::Target;
  write_range(compare.range, out.initRange());
  out.setRelation(static_cast<Config::Relation>(compare.relation));
  switch (compare.target) {
    case Target::kValue:
      return out.setValue(as_data(compare.value.view()));
    case Target::kVersion:
      return out.setVersion(compare.number);
    case Target::kCreateRevision:
      return out.setCreateRevision(compare.number);
    case Target::kModRevision:
      return out.setModRevision(compare.number);
    case Target::kLease:
      return out.setLease(compare.number);
    case Target::kLockToken:
      return out.setLockToken(compare.number);
  }
}

/// Comparisons and steps, of all branches and nested transactions: more than any that is valid has. A list in
/// a message may claim to be far longer than the message is.
constexpr std::size_t kMostParts = 4 * limits::kMostTransactionOperations;

/// Takes a transaction apart: its steps, and what they read, in the order in which they are written down.
class TransactReader {
 public:
  Result<Transact> read(Config::Transaction::Reader in) {
    auto transaction = read_transaction(in, 1);
    if (!transaction) return fail(std::move(transaction.error()));
    return Transact{*std::move(transaction), std::move(reads_)};
  }

 private:
  Result<state::Transaction> read_transaction(Config::Transaction::Reader in, std::size_t depth) {
    const auto compares = in.getCompares();
    if (auto room = take_room(compares.size()); !room) return fail(std::move(room.error()));
    state::Transaction transaction;
    for (const auto compare : compares) transaction.compares.push_back(read_compare(compare));
    auto then = read_steps(in.getThen(), depth);
    if (!then) return fail(std::move(then.error()));
    auto otherwise = read_steps(in.getOtherwise(), depth);
    if (!otherwise) return fail(std::move(otherwise.error()));
    transaction.then = *std::move(then);
    transaction.otherwise = *std::move(otherwise);
    return transaction;
  }

  Result<Steps> read_steps(capnp::List<Config::Step>::Reader list, std::size_t depth) {
    if (auto room = take_room(list.size()); !room) return fail(std::move(room.error()));
    Steps steps;
    steps.reserve(list.size());
    for (const auto in : list) {
      auto step = read_step(in, depth);
      if (!step) return fail(std::move(step.error()));
      steps.push_back(*std::move(step));
    }
    return steps;
  }

  Result<state::Step> read_step(Config::Step::Reader in, std::size_t depth) {
    switch (in.which()) {
      case Config::Step::PUT: {
        const auto put = in.getPut();
        reads_.push_back({{}, put.getPrevious()});
        state::PutStep step{string_of(put.getKey()), Blob(view_of(put.getValue())), LeaseId(put.getLease()),
                            put.getKeepValue(), put.getKeepLease()};
        if (put.getReplaceFlags() || put.getFlags() != 0) step.flags = put.getFlags();
        return step;
      }
      case Config::Step::DELETE:
        reads_.push_back({{}, in.getDelete().getPrevious()});
        return state::DeleteStep{read_range(in.getDelete().getRange())};
      case Config::Step::GET:
        reads_.push_back({read_get(in.getGet()), false});
        return state::ReadStep{reads_.back().get.revision};
      case Config::Step::TRANSACTION: {
        if (depth == limits::kMostTransactionNesting) {
          return fail(Errc::kLimitExceeded, "transactions are nested more than " +
                                                std::to_string(limits::kMostTransactionNesting) +
                                                " levels deep; use fewer");
        }
        auto nested = read_transaction(in.getTransaction(), depth + 1);
        if (!nested) return fail(std::move(nested.error()));
        return *std::move(nested);
      }
    }
    return fail(Errc::kNotEnabled,
                "the member's version does not support an operation in the transaction; upgrade the member");
  }

  Result<void> take_room(std::size_t wanted) {
    if (wanted > room_) {
      return fail(Errc::kLimitExceeded, "the transaction has more than " + std::to_string(kMostParts) +
                                            " comparisons and operations; split it");
    }
    room_ -= wanted;
    return {};
  }

  std::vector<Transact::Read> reads_;
  std::size_t room_ = kMostParts;
};

/// The other way round.
class TransactWriter {
 public:
  explicit TransactWriter(const std::vector<Transact::Read>& reads) : read_(reads.begin()) {}

  void write(const state::Transaction& transaction, Config::Transaction::Builder out) {
    auto compares = out.initCompares(static_cast<unsigned>(transaction.compares.size()));
    for (unsigned i = 0; i < compares.size(); ++i) write_compare(transaction.compares[i], compares[i]);
    write(transaction.then, out.initThen(static_cast<unsigned>(transaction.then.size())));
    write(transaction.otherwise, out.initOtherwise(static_cast<unsigned>(transaction.otherwise.size())));
  }

 private:
  void write(const Steps& steps, capnp::List<Config::Step>::Builder out) {
    for (unsigned i = 0; i < out.size(); ++i) {
      std::visit([this, to = out[i]](const auto& step) mutable { write(step, to); },
                 static_cast<const state::Step::variant&>(steps[i]));
    }
  }
  void write(const state::PutStep& step, Config::Step::Builder to) {
    auto put = to.initPut();
    put.setKey(as_data(step.key));
    put.setValue(as_data(step.value.view()));
    put.setLease(step.lease.value());
    put.setKeepValue(step.keep_value);
    put.setKeepLease(step.keep_lease);
    put.setReplaceFlags(step.flags.has_value());
    put.setFlags(step.flags.value_or(0));
    put.setPrevious((read_++)->wants_replaced);
  }
  void write(const state::DeleteStep& step, Config::Step::Builder to) {
    auto removal = to.initDelete();
    write_range(step.range, removal.initRange());
    removal.setPrevious((read_++)->wants_replaced);
  }
  void write(const state::ReadStep&, Config::Step::Builder to) { write_get((read_++)->get, to.initGet()); }
  void write(const state::Transaction& step, Config::Step::Builder to) { write(step, to.initTransaction()); }

  std::vector<Transact::Read>::const_iterator read_;
};

StepAnswer read_step_done(Config::StepDone::Reader in) {
  StepAnswer step;
  step.deleted = in.getDeleted();
  if (in.hasRange()) step.found = read_page(in.getRange());
  if (in.hasTransaction()) step.transaction.push_back(read_transacted(in.getTransaction()));
  return step;
}

void write_step_done(const StepAnswer& step, Config::StepDone::Builder out) {
  out.setDeleted(step.deleted);
  if (step.found.revision || !step.found.entries.empty()) write_page(step.found, out.initRange());
  if (!step.transaction.empty()) write_transacted(step.transaction.front(), out.initTransaction());
}

}  // namespace

Result<Transact> read_transact(Config::Transaction::Reader transaction) {
  return TransactReader().read(transaction);
}

void write_transact(const Transact& request, Config::Transaction::Builder out) {
  TransactWriter(request.reads).write(request.transaction, out);
}

TransactionAnswer read_transacted(Config::Transacted::Reader transacted) {
  TransactionAnswer answer{Revision(transacted.getRevision()), transacted.getSucceeded(), {}};
  for (const auto step : transacted.getSteps()) answer.steps.push_back(read_step_done(step));
  return answer;
}

void write_transacted(const TransactionAnswer& answer, Config::Transacted::Builder out) {
  out.setRevision(answer.revision.value());
  out.setSucceeded(answer.succeeded);
  auto steps = out.initSteps(static_cast<unsigned>(answer.steps.size()));
  for (unsigned i = 0; i < steps.size(); ++i) write_step_done(answer.steps[i], steps[i]);
}

std::size_t words_of(const TransactionAnswer& answer) {
  constexpr std::size_t kStepWords = 16;
  std::size_t words = kStepWords;
  for (const StepAnswer& step : answer.steps) {
    words += kStepWords + words_of(step.found);
    for (const TransactionAnswer& nested : step.transaction) words += words_of(nested);
  }
  return words;
}

}  // namespace holdfast::rpc
