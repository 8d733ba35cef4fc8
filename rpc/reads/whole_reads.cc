#include "rpc/reads/whole_reads.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "rpc/reads/transaction_reads.h"

namespace holdfast::rpc {

WholeRange::WholeRange(const CallLayer& layer, GetRange wanted, const CallOptions& options,
                       Callback<void(Result<RangePage>)> done)
    : wanted_(std::move(wanted)), options_(options), done_(std::move(done)), calls_(layer) {}

void WholeRange::start() {
  whole_ = {};
  ask(wanted_);
}

void WholeRange::ask(GetRange part) {
  calls_.ask(std::move(part), options_, [this](Result<Answer> answer) {
    if (!answer) return take(fail(std::move(answer.error())));
    take(std::get<RangePage>(*std::move(answer)));
  });
}

void WholeRange::take(Result<RangePage> page) {
  const bool is_first = whole_.entries.empty();
  if (!page) {
    const bool is_overtaken = page.error().code == Errc::kCompacted && !is_first && !wanted_.revision;
    return is_overtaken ? start() : std::exchange(done_, {})(std::move(page));
  }
  if (is_first) {
    whole_ = *std::move(page);
  } else {
    whole_.entries.insert(whole_.entries.end(), std::make_move_iterator(page->entries.begin()),
                          std::make_move_iterator(page->entries.end()));
    whole_.bytes += page->bytes;
    whole_.more = page->more;
  }
  const bool has_room = wanted_.limit == 0 || whole_.entries.size() < wanted_.limit;
  if (whole_.more && has_room && !whole_.entries.empty()) return ask(rest());
  std::exchange(done_, {})(std::move(whole_));
}

GetRange WholeRange::rest() const {
  GetRange rest = wanted_;
  rest.range.begin = std::string(whole_.entries.back().key()) + '\0';
  rest.revision = whole_.revision;
  rest.epoch = whole_.epoch;
  rest.uncounted = true;
  // That revision cannot change: every member that has it may answer.
  rest.serializable = true;
  if (wanted_.limit > 0) rest.limit -= whole_.entries.size();
  return rest;
}

namespace {

bool lacks_room(const StepRead& step) {
  const RangePage& found = step.answer->found;
  return found.more && (step.get.limit == 0 || found.entries.size() < step.get.limit);
}

}  // namespace

bool WholeTransaction::may_lack(const TransactionAnswer& answer) {
  return std::any_of(answer.steps.begin(), answer.steps.end(), [](const StepAnswer& step) {
    return step.found.more || std::any_of(step.transaction.begin(), step.transaction.end(), may_lack);
  });
}

WholeTransaction::WholeTransaction(const CallLayer& layer, const Transact& request, TransactionAnswer answer,
                                   const CallOptions& options, std::size_t max_keys,
                                   Callback<void(Result<TransactionAnswer>)> done)
    : layer_(layer),
      request_(request),
      options_(options),
      keys_left_(max_keys),
      done_(std::move(done)),
      answer_(std::move(answer)) {
  if (auto steps = reads_of(request_, answer_)) steps_ = *std::move(steps);
}

void WholeTransaction::start() {
  while (next_ < steps_.reads.size() && !lacks_room(steps_.reads[next_])) ++next_;
  if (next_ < steps_.reads.size()) return read(steps_.reads[next_]);
  std::exchange(done_, {})(std::move(answer_));
}

void WholeTransaction::read(const StepRead& step) {
  const bool has_failed = step.answer->found.count == 0 && !step.get.uncounted;
  if (has_failed) return fail_with({Errc::kUnavailable, "the history could not be read", {}});
  for (; changes_ < step.changes; ++changes_) changed_.add(steps_.changes[changes_]);
  const StepView view{steps_.before, answer_.revision, changed_, changes_ == steps_.changes.size()};
  const auto at = step.at ? step.at : revision_of(step.get.range, view);
  if (!at) return read_both(step);
  GetRange wanted = step.get;
  wanted.epoch = step.answer->found.epoch;
  read_at(std::move(wanted), *at, [this](RangePage page) { take(std::move(page)); });
}

void WholeTransaction::read_both(const StepRead& step) {
  GetRange wanted = step.get;
  wanted.limit = 0;
  read_at(wanted, steps_.before, [this, &step, wanted](RangePage before) mutable {
    before_ = std::move(before);
    wanted.epoch = step.answer->found.epoch;
    read_at(std::move(wanted), answer_.revision, [this](RangePage page) {
      const auto is_changed = [this](const config::KeyValue& key) { return changed_.contains(key.key()); };
      auto& keys = before_.entries;
      std::erase_if(keys, is_changed);
      const auto middle = static_cast<std::ptrdiff_t>(keys.size());
      std::copy_if(page.entries.begin(), page.entries.end(), std::back_inserter(keys), is_changed);
      std::inplace_merge(
          keys.begin(), keys.begin() + middle, keys.end(),
          [](const config::KeyValue& a, const config::KeyValue& b) { return a.key() < b.key(); });
      page.entries = std::move(keys);
      take(std::move(page));
    });
  });
}

void WholeTransaction::read_at(GetRange wanted, Revision at, Callback<void(RangePage)> done) {
  wanted.revision = at;
  wanted.uncounted = true;
  auto reading = std::make_unique<WholeRange>(layer_, std::move(wanted), options_,
                                              [this, done = std::move(done)](Result<RangePage> page) mutable {
                                                if (!page) return fail_with(std::move(page.error()));
                                                done(*std::move(page));
                                              });
  readings_.push_back(std::move(reading));
  readings_.back()->start();
}

void WholeTransaction::take(RangePage page) {
  if (page.entries.size() > keys_left_) {
    return std::exchange(done_, {})(fail(Errc::kLimitExceeded, "the transaction reads too many keys"));
  }
  keys_left_ -= page.entries.size();
  const StepRead& step = steps_.reads[next_++];
  RangePage& found = step.answer->found;
  found.entries = std::move(page.entries);
  found.more = page.more;
  found.bytes = page.bytes;
  if (step.get.limit > 0 && found.entries.size() > step.get.limit) {
    found.entries.resize(static_cast<std::size_t>(step.get.limit));
    found.more = true;
  }
  start();
}

void WholeTransaction::fail_with(Error error) {
  const bool is_refused = state::is_read_only(request_.transaction) && steps_.reads[next_].at;
  if (!is_refused) {
    error = {Errc::kUnknown,
             "the transaction may have taken effect, but some of its read results are unavailable: " +
                 error.message,
             {}};
  }
  std::exchange(done_, {})(fail(std::move(error)));
}

}  // namespace holdfast::rpc
