#include "rpc/methods/transactions.h"

#include <algorithm>
#include <memory>
#include <optional>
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
    pending_.schedule_response(1, [answer = std::move(draft_.answer)]() mutable -> Result<Answer> {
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

void complete(ServiceContext& context, const Transact& request, const Transacted& outcome, bool is_logged,
              Pending pending) {
  auto draft = draft_of(request, outcome);
  if (!draft) return pending.end(fail(reused_sequence()));
  if (draft->steps.reads.empty()) return pending.end(Answer(std::move(draft->answer)));
  const std::size_t cost = draft->cost();
  auto begin = [&context, is_logged, draft = *std::move(draft)](Pending wanted) mutable {
    std::make_shared<Completion>(context.loop, context.node, std::move(draft), is_logged, std::move(wanted))
        ->start();
  };
  if (cost <= ServiceContext::kAnswersAtATime) return begin(std::move(pending));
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

void read_only(ServiceContext& context, const Transact& request, Pending pending) {
  const state::Machine& machine = context.node.machine();
  const auto branches = state::decide(request.transaction, machine.config(), machine.locks());
  if (!branches) return pending.end(fail(branches.error()));
  auto next = branches->begin();
  complete(context, request, outcome_of(request.transaction, next, machine.revision()), false,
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

}  // namespace

Result<void> Transact::validate() const {
  auto valid = state::OperationTraits<Transaction>::validate(transaction);
  return valid ? check_reads(*this) : valid;
}

void Transact::start(ServiceContext& context, const CallOptions& options, Duration within,
                     Pending pending) const {
  const bool is_read_only = state::is_read_only(transaction);
  // What is proposed is checked there.
  if (auto valid = is_read_only ? validate() : check_reads(*this); !valid) {
    return pending.end(fail(std::move(valid.error())));
  }
  // This is the call's, which is there while the answer is wanted.
  if (is_read_only) {
    auto confirmed = [this, &context, pending = std::move(pending)](Result<void> result) mutable {
      if (!pending.is_wanted()) return;
      if (!result) return pending.end(fail(std::move(result.error())));
      read_only(context, *this, std::move(pending));
    };
    // A revision that this member does not have yet may exist.
    const auto is_serializable = [](const Read& read) { return read.get.serializable && !read.get.revision; };
    const bool serializable = !reads.empty() && std::all_of(reads.begin(), reads.end(), is_serializable);
    if (serializable) return confirmed({});
    return context.node.linearizable_read(within, std::move(confirmed));
  }
  propose<Transacted>(context, transaction, options, within, std::move(pending),
                      [this, &context](Pending wanted, const Transacted& outcome) {
                        complete(context, *this, outcome, true, std::move(wanted));
                      });
}

}  // namespace holdfast::rpc
