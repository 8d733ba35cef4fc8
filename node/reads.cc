#include "node/reads.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace holdfast::node {

void Reads::add(Instant deadline, Ready ready) {
  waiting_.push_back({deadline, std::move(ready)});
  urgent_ = true;
  earliest_.note(deadline);
}

void Reads::add_deferrable(Instant deadline, std::size_t weight, Ready ready) {
  waiting_.push_back({deadline, std::move(ready)});
  gathered_ += weight;
  earliest_.note(deadline);
}

std::uint64_t Reads::ask(Instant now) {
  asked_.push_back({++last_id_, now, std::exchange(waiting_, {})});
  urgent_ = false;
  gathered_ = 0;
  asked_at_ = now;
  return last_id_;
}

Instant Reads::due() const {
  const bool wait_for_time = !waiting_.empty() && (!asked_.empty() || !pressing());
  return wait_for_time ? std::min(earliest_.due(), ask_from()) : earliest_.due();
}

std::optional<Reads::Question> Reads::answered(Instant now, std::uint64_t id) {
  const auto question =
      std::find_if(asked_.begin(), asked_.end(), [id](const Question& asked) { return asked.id == id; });
  if (question == asked_.end()) return std::nullopt;
  slow_ += now - question->asked_at >= kSlow;
  Question found = std::move(*question);
  asked_.erase(question);
  return found;
}

void Reads::confirmed(Instant now, std::uint64_t id, Index read_index) {
  auto question = answered(now, id);
  if (!question) return;
  if (!confirmed_.empty()) read_index = std::max(read_index, confirmed_.back().read_index);
  confirmed_.push_back({read_index, question->asked_at, std::move(question->reads)});
}

void Reads::unconfirmed(Instant now, std::uint64_t id, const Error& why) {
  auto question = answered(now, id);
  if (!question) return;
  failed_ += question->reads.size();
  for (Read& read : question->reads) read.ready(fail(why));
}

std::optional<Instant> Reads::applied(Index applied) {
  std::optional<Instant> asked_at;
  while (!confirmed_.empty() && confirmed_.front().read_index <= applied) {
    Batch batch = std::move(confirmed_.front());
    confirmed_.pop_front();
    asked_at = batch.asked_at;
    for (Read& read : batch.reads) read.ready({});
  }
  return asked_at;
}

void Reads::expire(Instant now) {
  if (now < earliest_.due()) return;
  earliest_.clear();
  std::vector<Ready> overdue;
  for (Question& question : asked_) take_overdue(question.reads, now, overdue);
  take_overdue(waiting_, now, overdue);
  for (Batch& batch : confirmed_) take_overdue(batch.reads, now, overdue);
  // A member that applies nothing would collect empty batches. The oldest batch stays to measure freshness.
  if (!confirmed_.empty()) {
    const auto is_empty = [](const Batch& batch) { return batch.reads.empty(); };
    confirmed_.erase(std::remove_if(confirmed_.begin() + 1, confirmed_.end(), is_empty), confirmed_.end());
  }
  failed_ += overdue.size();
  for (Ready& ready : overdue) {
    ready(fail(Errc::kUnavailable,
               "the read timed out: no quorum confirmed the leader, or this member lags behind the leader; "
               "try again, or use another member"));
  }
}

void Reads::fail_all(const Error& why) {
  std::vector<Read> all;
  const auto take = [&all](std::vector<Read> reads) {
    std::move(reads.begin(), reads.end(), std::back_inserter(all));
  };
  for (Question& question : std::exchange(asked_, {})) take(std::move(question.reads));
  take(std::exchange(waiting_, {}));
  for (Batch& batch : std::exchange(confirmed_, {})) take(std::move(batch.reads));
  urgent_ = false;
  gathered_ = 0;
  earliest_.clear();
  failed_ += all.size();
  for (Read& read : all) read.ready(fail(why));
}

void Reads::take_overdue(std::vector<Read>& from, Instant now, std::vector<Ready>& overdue) {
  auto first = std::stable_partition(from.begin(), from.end(),
                                     [now](const Read& read) { return read.deadline > now; });
  for (auto i = from.begin(); i != first; ++i) earliest_.note(i->deadline);
  for (auto i = first; i != from.end(); ++i) overdue.push_back(std::move(i->ready));
  from.erase(first, from.end());
}

}  // namespace holdfast::node
