#include "rpc/methods/transactions.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>

#include "base/limits.h"
#include "base/seeded_bug.h"
#include "rpc/propose.h"
#include "rpc/reads/range_read.h"
#include "rpc/reads/transaction_reads.h"

namespace holdfast::rpc {

namespace {

using state::Step;
using state::Transacted;
using state::Transaction;

/// An answer that lacks what its steps read.
struct Draft {
  TransactionAnswer answer;
  TransactionReads steps;  // into `answer`, whose steps stay where they are

  std::size_t cost() const {
    constexpr std::size_t kRangeCost = 64;  // beside reading one key
    std::size_t cost = 0;
    for (const StepRead& read : steps.reads) cost += read.get.range.is_one_key() ? 1 : kRangeCost;
    return cost;
  }
};

TransactionAnswer outline_of(const Transacted& done) {
  TransactionAnswer answer{done.revision, done.succeeded, {}};
  answer.steps.resize(done.steps.size());
  for (std::size_t i = 0; i < done.steps.size(); ++i) {
    answer.steps[i].deleted = done.steps[i].deleted;
    for (const Transacted& nested : done.steps[i].transaction) {
      answer.steps[i].transaction.push_back(outline_of(nested));
    }
  }
  return answer;
}

/// Returns: none if it is not this transaction that the outcome is of.
std::optional<Draft> draft_of(const Transact& request, const Transacted& outcome) {
  Draft draft{outline_of(outcome), {}};
  auto steps = reads_of(request, draft.answer);
  if (!steps) return std::nullopt;
  draft.steps = *std::move(steps);
  return draft;
}

/// Reads for one step after the other, and answers the call.
class Completion : public std::enable_shared_from_this<Completion> {
 public:
  /// `is_logged`: the transaction took effect, so it is answered, whatever can be read.
  Completion(Loop& loop, node::Node& node, Draft draft, bool is_logged, Pending pending)
      : loop_(loop),
        node_(node),
        draft_(std::move(draft)),
        is_logged_(is_logged),
        pending_(std::move(pending)) {}

  void start() {
    pending_.keep(shared_from_this());
    go_on();
  }

 private:
  // Then others have a turn.
  static constexpr milliseconds kMaxTurn{2};

  void go_on() {
    const auto alive = shared_from_this();
    const Instant end = loop_.now() + kMaxTurn;
    while (next_ < draft_.steps.reads.size()) {
      if (loop_.now() >= end) return go_on_later();
      const std::size_t request = next_;
      is_starting_ = true;
      auto reading = begin(draft_.steps.reads[request]);
      is_starting_ = false;
      if (next_ == request) {  // take() goes on
        reading_ = std::move(reading);
        return;
      }
    }
    finish();
  }
  void go_on_later() {
    loop_.post([weak = weak_from_this()] {
      if (const auto alive = weak.lock()) alive->go_on();
    });
  }

  node::PastReads::Reading begin(const StepRead& read) {
    const std::size_t room = limits::kMaxReadPageBytes - std::min(bytes_, limits::kMaxReadPageBytes);
    auto done = [this](Result<RangePage> page) { take(std::move(page)); };
    if (read.at) return read_range(loop_, node_, read.get, read.at, room, std::move(done));
    for (; changes_ < read.changes; ++changes_) changed_.add(draft_.steps.changes[changes_]);
    const bool is_last = changes_ == draft_.steps.changes.size();
    const Revision after = HOLDFAST_SEEDED_BUG(transaction_is_answered_from_the_newest_state)
                               ? node_.machine().revision()
                               : draft_.answer.revision;
    return read_step(loop_, node_, read.get, {draft_.steps.before, after, changed_, is_last}, room,
                     std::move(done));
  }

  void take(Result<RangePage> page) {
    const auto alive = shared_from_this();
    const StepRead& read = draft_.steps.reads[next_++];
    if (page) {
      page->epoch = node_.machine().epochs().at(page->revision);
      bytes_ += page->bytes;
      read.answer->found = *std::move(page);
    } else if (is_logged_) {
      read.answer->found.revision = read.at ? read.at : draft_.answer.revision;
      read.answer->found.more = true;
    } else {
      error_ = std::move(page.error());
      next_ = draft_.steps.reads.size();
    }
    if (!is_starting_) go_on();
  }

  void finish() {
    if (error_) return pending_.end(fail(*std::move(error_)));
    if (pending_.has_room()) return pending_.end(Answer(std::move(draft_.answer)));
    pending_.schedule_response(1, [answer = std::move(draft_.answer)](Pending&) mutable -> Result<Answer> {
      return Answer(std::move(answer));
    });
  }

  Loop& loop_;
  node::Node& node_;
  Draft draft_;
  const bool is_logged_;
  Pending pending_;
  std::size_t next_ = 0;  // of the reads
  bool is_starting_ = false;
  node::PastReads::Reading reading_;
  KeyRanges changed_;        // by the steps before the one that reads
  std::size_t changes_ = 0;  // that are in there
  std::size_t bytes_ = 0;    // of what was found
  std::optional<Error> error_;
};

void complete(Loop& loop, node::Node& node, const Transact& request, const Transacted& outcome,
              bool is_logged, Pending pending) {
  auto draft = draft_of(request, outcome);
  if (!draft) return pending.end(fail(reused_sequence()));
  if (draft->steps.reads.empty()) return pending.end(Answer(std::move(draft->answer)));
  const std::size_t cost = draft->cost();
  auto begin = [&loop, &node, is_logged, draft = *std::move(draft)](Pending wanted) mutable {
    std::make_shared<Completion>(loop, node, std::move(draft), is_logged, std::move(wanted))->start();
  };
  if (cost <= kCostPerTurn) return begin(std::move(pending));
  pending.schedule(cost, std::move(begin));
}

/// The outcome of a transaction that changes nothing.
Transacted outcome_of(const Transaction& transaction, state::Branches::const_iterator& next,
                      Revision newest) {
  Transacted outcome{newest, *next++, false, {}};
  for (const Step& step : state::branch(transaction, outcome.succeeded)) {
    state::StepDone& done = outcome.steps.emplace_back();
    if (const auto* const nested = std::get_if<Transaction>(&step)) {
      done.transaction.push_back(outcome_of(*nested, next, newest));
    }
  }
  return outcome;
}

void read_only(Loop& loop, node::Node& node, const Transact& request, Pending pending) {
  const state::Machine& machine = node.machine();
  const auto branches = state::decide(request.transaction, machine.config(), machine.locks());
  if (!branches) return pending.end(fail(branches.error()));
  auto next = branches->begin();
  complete(loop, node, request, outcome_of(request.transaction, next, machine.revision()), false,
           std::move(pending));
}

Result<void> check_reads(const Transact& request) {
  const Transaction& transaction = request.transaction;
  if (request.reads.size() != count_reads(transaction.then) + count_reads(transaction.otherwise)) {
    return fail(Errc::kInvalidArgument,
                "the transaction does not have one set of read options for each operation");
  }
  for (const Transact::Read& read : request.reads) {
    const config::KeyRange& range = read.get.range;
    if (range.is_one_key() && range.begin.empty()) return fail(Errc::kInvalidArgument, "the key is empty");
    if (auto valid = read.get.validate(); !valid) return valid;
  }
  return {};
}

/// `rest`: what the steps from here on read, one after the other. A request that was not checked may have
/// fewer.
void add_reads(const state::Transaction& transaction, std::span<const Transact::Read>& rest,
               std::vector<Right>& found) {
  const auto add = [&found](const config::KeyRange& range) {
    found.push_back({Right::Kind::kKeys, Right::kRead, range.begin, range.end});
  };
  for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
    for (const state::Step& step : *steps) {
      if (const auto* const nested = std::get_if<state::Transaction>(&step)) {
        add_reads(*nested, rest, found);
        continue;
      }
      const Transact::Read read = rest.empty() ? Transact::Read() : rest.front();
      rest = rest.subspan(rest.empty() ? 0 : 1);
      if (std::holds_alternative<state::ReadStep>(step)) add(read.get.range);
      if (!read.wants_replaced) continue;
      if (const auto* const put = std::get_if<state::PutStep>(&step)) add(config::KeyRange::one(put->key));
      if (const auto* const remove = std::get_if<state::DeleteStep>(&step)) add(remove->range);
    }
  }
}

/// The keys that the response may show.
std::vector<Right> shown_keys(const Transact& request) {
  std::span<const Transact::Read> rest = request.reads;
  std::vector<Right> found;
  add_reads(request.transaction, rest, found);
  return found;
}

}  // namespace

Route Transact::route() const {
  if (!state::is_read_only(transaction)) return Route::write(IfLost::kUnknown, Route::kOrdered);
  // A revision that this member does not have yet may exist.
  const auto is_local = [](const Read& read) { return read.get.serializable && !read.get.revision; };
  return Route::read(AnsweredBy::kAnyMember, !reads.empty() && std::ranges::all_of(reads, is_local));
}

void Transact::add_uses(Uses& uses) const {
  state::OperationTraits<Transaction>::add_uses(transaction, uses);
  for (const Right& read : shown_keys(*this)) uses.keys(How::kRead, {read.begin, read.end});
  if (uses.found.empty()) uses.login();
}

Result<void> Transact::validate() const {
  auto valid = state::OperationTraits<Transaction>::validate(transaction);
  return valid ? check_reads(*this) : valid;
}

void Transact::start(Loop& loop, node::Node& node, Proposer& proposer, Duration within,
                     Pending pending) const {
  const bool is_read_only = pending.route().is_read();
  // The node validates a transaction that is proposed.
  if (auto valid = is_read_only ? validate() : check_reads(*this); !valid)
    return pending.end(fail(std::move(valid.error())));
  if (is_read_only) return read_only(loop, node, *this, std::move(pending));
  Proposal proposal{.operation = transaction,
                    .reads = pending.user() ? shown_keys(*this) : std::vector<Right>()};
  proposer.propose<Transacted>(std::move(proposal), within, std::move(pending),
                               [this, &loop, &node](Pending wanted, const Transacted& outcome) {
                                 complete(loop, node, *this, outcome, true, std::move(wanted));
                               });
}

/// The verdict reveals which keys exist and how large they are, so the written keys must also be readable.
void DryRunTransaction::add_uses(Uses& uses) const {
  write.add_uses(uses);
  for (const Use& use : std::vector(uses.found)) {
    if (use.how == How::kWrite && use.what == What::kKeys) uses.keys(How::kRead, use.range);
  }
}

void DryRunTransaction::start(node::Node& node, Pending pending) const {
  if (auto valid = check_reads(write); !valid) return pending.end(fail(std::move(valid.error())));
  pending.schedule_response(kCostOfPage, [this, &node](Pending& scheduled) -> Result<Answer> {
    auto verdict = node.dry_run(write.transaction, scheduled.author(), earlier);
    if (!verdict) return fail(std::move(verdict.error()));
    return Answer(*std::move(verdict));
  });
}

}  // namespace holdfast::rpc
