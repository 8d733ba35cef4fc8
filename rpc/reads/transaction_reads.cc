#include "rpc/reads/transaction_reads.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/limits.h"
#include "rpc/reads/range_read.h"

namespace holdfast::rpc {

namespace {

using state::Step;
using state::Transaction;

/// Goes through the steps that ran.
class Collector {
 public:
  explicit Collector(const std::vector<Transact::Read>& reads) : next_(reads.begin()) {}

  bool add(const Transaction& transaction, TransactionAnswer& answer) {
    const std::vector<Step>& steps = state::branch(transaction, answer.succeeded);
    if (steps.size() != answer.steps.size()) return false;
    if (!answer.succeeded) skip(transaction.then);
    for (std::size_t i = 0; i < steps.size(); ++i) {
      if (!std::visit([&](const auto& step) { return add(step, answer.steps[i]); }, steps[i])) return false;
    }
    if (answer.succeeded) skip(transaction.otherwise);
    return true;
  }

  TransactionReads found(Revision revision) && {
    found_.before = found_.changes.empty() ? revision : revision.previous();
    return std::move(found_);
  }

 private:
  bool add(const Transaction& nested, StepAnswer& answer) {
    return !answer.transaction.empty() && add(nested, answer.transaction.front());
  }
  bool add(const state::PutStep& put, StepAnswer& answer) {
    add_change(config::KeyRange::one(put.key), answer);
    return answer.transaction.empty();
  }
  bool add(const state::DeleteStep& remove, StepAnswer& answer) {
    if (answer.deleted > 0) {
      add_change(remove.range, answer);
    } else {
      ++next_;
    }
    return answer.transaction.empty();
  }
  bool add(const state::ReadStep& read, StepAnswer& answer) {
    found_.reads.push_back({(next_++)->get, &answer, read.at, found_.changes.size()});
    return answer.transaction.empty();
  }

  void add_change(const config::KeyRange& range, StepAnswer& answer) {
    if ((next_++)->wants_replaced) {
      GetRange replaced;
      replaced.range = range;
      replaced.uncounted = true;
      found_.reads.push_back({std::move(replaced), &answer, {}, found_.changes.size()});
    }
    found_.changes.push_back(range);
  }
  void skip(const std::vector<Step>& steps) { next_ += static_cast<std::ptrdiff_t>(count_reads(steps)); }

  std::vector<Transact::Read>::const_iterator next_;
  TransactionReads found_;
};

}  // namespace

std::size_t count_reads(const std::vector<Step>& steps) {
  std::size_t count = 0;
  for (const Step& step : steps) {
    const auto* const nested = std::get_if<Transaction>(&step);
    count += nested ? count_reads(nested->then) + count_reads(nested->otherwise) : 1;
  }
  return count;
}

std::optional<TransactionReads> reads_of(const Transact& request, TransactionAnswer& answer) {
  Collector collector(request.reads);
  if (!collector.add(request.transaction, answer)) return std::nullopt;
  return std::move(collector).found(answer.revision);
}

namespace {

bool is_before(std::string_view key, std::string_view end) { return end.empty() || key < end; }
/// Of two ends.
bool is_later(std::string_view a, std::string_view b) { return !b.empty() && (a.empty() || a > b); }
bool has_keys(const config::KeyRange& range) { return is_before(range.begin, range.end); }

}  // namespace

void KeyRanges::add(const config::KeyRange& range) {
  if (!has_keys(range)) return;
  std::string begin = range.begin;
  std::string end = range.end;
  auto next = ends_.upper_bound(begin);
  if (next != ends_.begin() && !is_later(begin, std::prev(next)->second)) --next;
  while (next != ends_.end() && !is_later(next->first, end)) {
    if (next->first < begin) begin = next->first;
    if (is_later(next->second, end)) end = next->second;
    next = ends_.erase(next);
  }
  ends_.emplace(std::move(begin), std::move(end));
}

bool KeyRanges::contains(std::string_view key) const {
  const auto next = ends_.upper_bound(key);
  return next != ends_.begin() && is_before(key, std::prev(next)->second);
}

bool KeyRanges::overlaps(const config::KeyRange& range) const {
  if (!has_keys(range)) return false;
  // The last one that begins before the range ends.
  const auto next = range.end.empty() ? ends_.end() : ends_.lower_bound(range.end);
  return next != ends_.begin() && is_before(range.begin, std::prev(next)->second);
}

bool KeyRanges::covers(const config::KeyRange& range) const {
  if (!has_keys(range)) return true;
  const auto next = ends_.upper_bound(range.begin);
  return next != ends_.begin() && is_before(range.begin, std::prev(next)->second) &&
         !is_later(range.end, std::prev(next)->second);
}

namespace {

using config::KeyValue;
using node::PastPage;
using node::PastReads;

// More cannot be put together.
constexpr std::size_t kMostBytes = 256 * limits::kMiB;

/// Reads a range at both revisions, part by part, and takes each key from the one that has it as the step
/// found it.
class MergedRead : public std::enable_shared_from_this<MergedRead> {
 public:
  MergedRead(Loop& loop, node::Node& node, const GetRange& wanted, const StepView& view, std::size_t room,
             Callback<void(Result<RangePage>)> done)
      : loop_(loop),
        node_(node),
        wanted_(wanted),
        view_(view),
        room_(room),
        done_(std::move(done)),
        part_{wanted.range.begin, {}} {}

  void go_on() {
    part_.end = wanted_.range.end;
    reading_before_ =
        read(view_.before, limits::kMaxReadPageEntries, limits::kMaxReadPageBytes, &MergedRead::take_before);
  }

 private:
  using Take = void (MergedRead::*)(PastPage page);

  PastReads::Reading read(Revision at, std::size_t most, std::size_t most_bytes, Take take) {
    return node_.past_reads().read({part_, at, most, most_bytes, false}, [this, take](Result<PastPage> page) {
      const auto alive = shared_from_this();  // whatever done() does
      if (!page) return finish(fail(std::move(page.error())));
      (this->*take)(*std::move(page));
    });
  }

  void take_before(PastPage page) {
    is_last_ = !page.more;
    if (page.more) part_.end = std::string(page.keys.back().key()) + '\0';
    add(std::move(page), false);
    constexpr std::size_t kAll = std::numeric_limits<std::size_t>::max();
    reading_after_ = read(view_.after, kAll, kAll, &MergedRead::take_after);
  }

  void take_after(PastPage page) {
    const std::size_t middle = keys_.size();
    add(std::move(page), true);
    std::inplace_merge(keys_.begin() + static_cast<std::ptrdiff_t>(part_at_),
                       keys_.begin() + static_cast<std::ptrdiff_t>(middle), keys_.end(),
                       [](const KeyValue& a, const KeyValue& b) { return a.key() < b.key(); });
    part_at_ = keys_.size();
    if (is_last_) return finish(page_of(std::move(keys_), part_at_, wanted_, view_.after, room_));
    if (bytes_ > kMostBytes) return finish(fail(Errc::kLimitExceeded, "the range is too large"));
    part_.begin = std::move(part_.end);
    loop_.post([weak = weak_from_this()] {
      if (const auto alive = weak.lock()) alive->go_on();
    });
  }

  void add(PastPage page, bool is_changed) {
    for (KeyValue& key : page.keys) {
      if (view_.changed.contains(key.key()) != is_changed) continue;
      bytes_ += key.key().size() + key.value().size();
      keys_.push_back(std::move(key));
    }
  }

  void finish(Result<RangePage> page) { std::exchange(done_, {})(std::move(page)); }

  Loop& loop_;
  node::Node& node_;
  const GetRange wanted_;
  const StepView view_;
  const std::size_t room_;
  Callback<void(Result<RangePage>)> done_;
  config::KeyRange part_;  // that is being read
  bool is_last_ = false;
  PastReads::Reading reading_before_;
  PastReads::Reading reading_after_;
  std::vector<KeyValue> keys_;  // as the step found them
  std::size_t part_at_ = 0;     // in keys_
  std::size_t bytes_ = 0;
};

}  // namespace

std::optional<Revision> revision_of(const config::KeyRange& range, const StepView& view) {
  if (!view.changed.overlaps(range)) return view.before;
  if (view.is_last || view.changed.covers(range)) return view.after;
  return std::nullopt;
}

PastReads::Reading read_step(Loop& loop, node::Node& node, const GetRange& wanted, const StepView& view,
                             std::size_t room, Callback<void(Result<RangePage>)> done) {
  if (const auto at = revision_of(wanted.range, view)) {
    return read_range(loop, node, wanted, *at, room, std::move(done));
  }
  auto read =
      std::make_shared<MergedRead>(loop, node, wanted, view, room, std::move(done));  // owner: the caller
  read->go_on();
  return read;
}

}  // namespace holdfast::rpc
