#include "rpc/reads/read_fence.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::rpc {

namespace {

constexpr milliseconds kFencePollInterval{1};

}  // namespace

void ReadFence::acknowledge_write(Revision revision) {
  if (revision <= node_.machine().revision()) return;
  acknowledged_.revision = std::max(acknowledged_.revision, revision);
  acknowledged_.deadline = loop_.recent() + kMaxHold;
}

void ReadFence::acknowledge_compaction(Revision first) {
  if (first <= node_.machine().first_watchable()) return;
  acknowledged_.first_watchable = std::max(acknowledged_.first_watchable, first);
  acknowledged_.deadline = loop_.recent() + kMaxHold;
}

Revision ReadFence::newest_known() const {
  const Revision applied = node_.machine().revision();
  return HOLDFAST_SEEDED_BUG(header_has_the_local_revision) ? applied : std::max(applied, learned_);
}

bool ReadFence::is_closed() const { return is_pending(acknowledged_); }

bool ReadFence::awaits_compaction() const {
  return is_pending({Revision(), acknowledged_.first_watchable, acknowledged_.deadline});
}

bool ReadFence::is_pending(const Target& target) const {
  const state::Machine& machine = node_.machine();
  const bool is_applied =
      target.revision <= machine.revision() && target.first_watchable <= machine.first_watchable();
  return !is_applied && loop_.recent() < target.deadline && !node_.is_stopping();
}

void ReadFence::hold(Duration limit, Callback<void()> resume) {
  Target target = acknowledged_;
  target.deadline = std::min(target.deadline, loop_.now() + limit);
  held_.push_back({target, std::move(resume)});
  if (!next_poll_) schedule_poll();
  request_commit_index();
}

/// A busy leader delays the announcement of a commit by some milliseconds. A linearizable read fetches the
/// commit index sooner. Its failure does not matter, because the poll releases the reads as well.
void ReadFence::request_commit_index() {
  if (std::exchange(is_requesting_, true)) return;
  node_.linearizable_read(kMaxHold, lifetime_.guard([this](const Result<void>&) {
    is_requesting_ = false;
    loop_.post(lifetime_.guard([this] { release(); }));
  }));
}

/// Polling keeps the fence out of the path that applies commands, and covers compactions and snapshots, which
/// produce no events.
void ReadFence::schedule_poll() {
  next_poll_ = loop_.after(kFencePollInterval, [this] {
    // A timer must not be destroyed by its own task.
    loop_.post(lifetime_.guard([this] {
      next_poll_.reset();
      release();
      if (!held_.empty() && !next_poll_) schedule_poll();
    }));
  });
}

void ReadFence::release() {
  static_cast<void>(loop_.now());  // refreshes recent()
  std::vector<Callback<void()>> due;
  for (Held& read : std::exchange(held_, {})) {
    if (is_pending(read.target)) {
      held_.push_back(std::move(read));
    } else {
      due.push_back(std::move(read.resume));
    }
  }
  for (Callback<void()>& resume : due) resume();
}

}  // namespace holdfast::rpc
