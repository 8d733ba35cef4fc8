#include "node/checkpoint/log_sender.h"

#include <algorithm>
#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::node {

LogSender::LogSender(Options options, LogStore& store, TermAt term_at, Send send,
                     std::function<void()> changed)
    : options_(options),
      store_(store),
      term_at_(std::move(term_at)),
      send_(std::move(send)),
      changed_(std::move(changed)) {}

std::vector<raft::FollowerStatus> LogSender::run(Instant now, std::vector<raft::FollowerStatus> followers,
                                                 Index newest_checkpoint) {
  next_run_ = now + options_.ask_again / 2;
  std::erase_if(lagging_, [&](const auto& one) {
    return std::ranges::find(followers, one.first, &raft::FollowerStatus::id) == followers.end();
  });
  for (raft::FollowerStatus& follower : followers) {
    track(now, follower, newest_checkpoint);
    const auto found = lagging_.find(follower.id);
    if (found == lagging_.end() || follower.pace != raft::Pace::kNeedsSnapshot) continue;
    if (!found->second.needs_snapshot && now <= follower.last_heard + options_.silence)
      serve(now, follower.id, found->second, newest_checkpoint);
    if (!found->second.needs_snapshot) follower.pace = raft::Pace::kProbe;
  }
  return followers;
}

void LogSender::track(Instant now, const raft::FollowerStatus& follower, Index newest_checkpoint) {
  const bool is_behind_memory = follower.pace == raft::Pace::kNeedsSnapshot;
  if (follower.match >= newest_checkpoint || now > follower.last_heard + options_.patience) {
    lagging_.erase(follower.id);
    return;
  }
  if (!is_behind_memory && !lagging_.contains(follower.id)) return;
  Lagging& lagging = lagging_[follower.id];
  if (!is_behind_memory || follower.match > lagging.sent || follower.match < lagging.match) {
    lagging = {follower.match};
  } else if (follower.match > lagging.match) {
    lagging.match = follower.match;
    lagging.needs_snapshot = false;
    lagging.ask_at = kNever;
    std::erase_if(lagging.in_flight, [&](Index last) { return last <= follower.match; });
  }
  // The leader does not know where this follower's log ends.
  if (!follower.match) lagging.needs_snapshot = true;
}

void LogSender::serve(Instant now, MemberId member, Lagging& lagging, Index newest_checkpoint) {
  if (!lagging.in_flight.empty()) {
    lagging.ask_at = std::min(lagging.ask_at, now + options_.ask_again);
    // The question travels behind the entries, so a slow link carries no entry twice.
    if (now >= lagging.ask_at) {
      lagging.ask_at = kNever;
      lagging.is_asked = true;
      send_(member, lagging.sent, lagging.sent_term, {});
    }
  }
  if (lagging.read != 0 || lagging.in_flight.size() >= kMessagesInFlight || lagging.sent >= newest_checkpoint)
    return;
  // Without the term of the previous entry, that entry is read too.
  const std::optional<Term> term = lagging.sent_term ? lagging.sent_term : term_at_(lagging.sent);
  lagging.read = ++last_read_;
  store_.read_entries(term ? lagging.sent.next() : lagging.sent, options_.message_bytes,
                      lifetime_.guard([this, member, read = last_read_, term,
                                       newest_checkpoint](std::vector<raft::Entry> entries) {
                        const auto found = lagging_.find(member);
                        if (found == lagging_.end() || found->second.read != read) return;
                        found->second.read = 0;
                        send(member, found->second, term, std::move(entries), newest_checkpoint);
                        changed_();
                      }));
}

void LogSender::send(MemberId member, Lagging& lagging, std::optional<Term> previous_term,
                     std::vector<raft::Entry> entries, Index last) {
  if (entries.empty()) {
    lagging.needs_snapshot = true;
    return;
  }
  if (!previous_term) {
    previous_term = entries.front().term;
    entries.erase(entries.begin());
  }
  std::erase_if(entries, [last](const raft::Entry& entry) { return entry.index > last; });
  lagging.sent_term = entries.empty() ? *previous_term : entries.back().term;
  if (entries.empty()) return;
  if (HOLDFAST_SEEDED_BUG(log_from_disk_has_the_last_term)) {
    for (raft::Entry& entry : entries) entry.term = lagging.sent_term;
  }
  const Index previous = std::exchange(lagging.sent, entries.back().index);
  lagging.in_flight.push_back(lagging.sent);
  send_(member, previous, *previous_term, std::move(entries));
}

void LogSender::rejected(MemberId from, Index previous) {
  const auto found = lagging_.find(from);
  if (found == lagging_.end() || found->second.in_flight.empty()) return;
  Lagging& lagging = found->second;
  if (previous == lagging.match) {
    lagging = {lagging.match, true};  // the follower has lost entries
  } else if (lagging.is_asked && previous > lagging.match && previous <= lagging.sent) {
    lagging = {lagging.match};
  }
}

std::optional<Index> LogSender::needed() const {
  std::optional<Index> lowest;
  for (const auto& [member, lagging] : lagging_) {
    if (!lagging.needs_snapshot) lowest = std::min(lowest.value_or(lagging.match), lagging.match);
  }
  return lowest;
}

}  // namespace holdfast::node
