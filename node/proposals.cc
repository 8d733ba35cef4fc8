#include "node/proposals.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/seeded_bug.h"

namespace holdfast::node {

namespace {

Error not_committed() {
  return {Errc::kNotCommitted,
          "the leader changed before the write was committed; it had no effect, so try again",
          {}};
}

}  // namespace

Result<void> Proposals::has_room(std::size_t bytes) const {
  if (HOLDFAST_SEEDED_BUG(queue_whatever_is_asked)) return {};
  if (count_ >= bounds_.proposals) {
    return fail(Errc::kOverloaded,
                std::to_string(bounds_.proposals) + " writes are already in progress; try again later");
  }
  if (bytes_ + bytes > bounds_.proposal_bytes) {
    return fail(Errc::kOverloaded, std::to_string(bounds_.proposal_bytes) +
                                       " bytes of writes are already in progress; try again later");
  }
  return {};
}

void Proposals::add(Blob command, Instant deadline, std::vector<LeaseId> ends, Done done, bool bounded,
                    std::size_t growth_bytes, std::shared_ptr<void> reservation) {
  std::size_t bytes = command.size();
  pending_.push_back({Term(), Index(), std::move(command), bytes, deadline, std::move(ends), std::move(done),
                      bounded, growth_bytes, std::move(reservation)});
  growth_bytes_ += growth_bytes;
  ++waiting_;
  earliest_.note(deadline);
  if (!bounded) return;
  ++count_;
  bytes_ += bytes;
  ++taken_;
}

void Proposals::add_first(Blob command, Done done) {
  const std::size_t bytes = command.size();
  pending_.insert(first_waiting(),
                  Pending{Term(), Index(), std::move(command), bytes, kNever, {}, std::move(done), false});
  ++waiting_;
}

void Proposals::count(Held& held) const {
  held.proposals = count_;
  held.proposal_bytes = bytes_;
  held.proposals_taken = taken_;
  held.proposals_failed = failed_;
}

std::vector<LeaseId> Proposals::waiting_ends() const {
  std::vector<LeaseId> ends;
  for (auto i = pending_.end() - static_cast<std::ptrdiff_t>(waiting_); i != pending_.end(); ++i) {
    ends.insert(ends.end(), i->ends.begin(), i->ends.end());
  }
  return ends;
}

std::vector<Blob> Proposals::take_waiting() {
  std::vector<Blob> commands;
  commands.reserve(waiting_);
  for (auto i = first_waiting(); i != pending_.end(); ++i) {
    commands.push_back(std::exchange(i->command, Blob()));
  }
  return commands;
}

void Proposals::accepted(raft::Accepted where) {
  Index index = where.first;
  for (auto i = first_waiting(); i != pending_.end(); ++i) {
    i->term = where.term;
    i->index = index;
    index = index.next();
  }
  waiting_ = 0;
}

void Proposals::refused(const Error& why) { drop(first_waiting(), why); }

void Proposals::resolve(Index index, Term term, state::Reply reply) {
  while (pending_.size() > waiting_) {
    const Pending& first = pending_.front();
    bool is_it = (first.term == term || HOLDFAST_SEEDED_BUG(answer_by_index_alone)) && first.index == index;
    // Terms never fall along the log: behind an entry of a newer term, no entry of an older one can come.
    bool was_replaced = first.term < term;
    if (!is_it && !was_replaced) return;
    Pending decided = std::move(pending_.front());
    pending_.pop_front();
    if (is_it) return finish(decided, std::move(reply));
    if (decided.done) ++failed_;
    finish(decided, fail(not_committed()));
  }
}

void Proposals::passed_over(Index through) {
  while (pending_.size() > waiting_ && pending_.front().index <= through) {
    Pending lost = std::move(pending_.front());
    pending_.pop_front();
    if (lost.done) ++failed_;
    finish(lost, fail(Errc::kUnknown,
                      "this member received the state from the leader's checkpoint before it "
                      "learned the outcome of the write"));
  }
}

void Proposals::expire(Instant now) {
  if (now < earliest_.due()) return;
  earliest_.clear();
  std::vector<Done> unknown;
  for (auto i = pending_.begin(); i != first_waiting(); ++i) {
    if (i->done && i->deadline <= now) {
      unknown.push_back(std::exchange(i->done, Done()));
    } else if (i->done) {
      earliest_.note(i->deadline);
    }
  }
  auto overdue = std::stable_partition(first_waiting(), pending_.end(),
                                       [now](const Pending& pending) { return pending.deadline > now; });
  for (auto i = first_waiting(); i != overdue; ++i) earliest_.note(i->deadline);
  drop(overdue, {Errc::kUnavailable, "timed out before the write was proposed; nothing was changed", {}});
  failed_ += unknown.size();
  for (Done& done : unknown) {
    Errc code = HOLDFAST_SEEDED_BUG(call_unknown_unavailable) ? Errc::kUnavailable : Errc::kUnknown;
    done(fail(code, "timed out; the write may still take effect"));
  }
}

void Proposals::shorten(Instant deadline) {
  for (Pending& pending : pending_) pending.deadline = std::min(pending.deadline, deadline);
  if (!pending_.empty()) earliest_.note(deadline);
}

void Proposals::give_up(const Error& not_proposed, const Error& unknown) {
  refused(not_proposed);
  std::vector<Done> callers;
  for (Pending& pending : pending_) {
    if (pending.done) callers.push_back(std::exchange(pending.done, Done()));
  }
  failed_ += callers.size();
  for (Done& done : callers) done(fail(unknown));
}

bool Proposals::anybody_waits() const {
  return std::any_of(pending_.begin(), pending_.end(), [](const Pending& one) { return bool(one.done); });
}

std::deque<Proposals::Pending>::iterator Proposals::first_waiting() {
  return pending_.end() - static_cast<std::ptrdiff_t>(waiting_);
}

void Proposals::drop(std::deque<Pending>::iterator from, const Error& why) {
  // Taken out before anybody is told: whoever is told may add the next one.
  std::vector<Pending> dropped(std::make_move_iterator(from), std::make_move_iterator(pending_.end()));
  pending_.erase(from, pending_.end());
  waiting_ -= dropped.size();
  failed_ += dropped.size();
  for (Pending& pending : dropped) finish(pending, fail(why));
}

void Proposals::finish(Pending& pending, state::Reply&& reply) {
  growth_bytes_ -= pending.growth_bytes;
  pending.reservation.reset();
  if (pending.bounded) {
    --count_;
    bytes_ -= pending.bytes;
  }
  if (!pending.ends.empty()) ends_decided_(pending.ends);
  if (pending.done) pending.done(std::move(reply));
}

}  // namespace holdfast::node
