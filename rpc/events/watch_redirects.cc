#include "rpc/events/watch_redirects.h"

#include <algorithm>

#include "rpc/member_info.h"

namespace holdfast::rpc {

namespace {

constexpr Duration kMaxRedirectPause = std::chrono::minutes(10);
// A client that has no other member reopens its stream within this time.
constexpr Duration kRedirectReturnTime = std::chrono::seconds(5);
constexpr milliseconds kCapacityPollInterval{500};
constexpr milliseconds kCapacityLifetime{3000};

/// The bytes that any account can still use for watches on that member.
std::uint64_t free_watch_bytes(const MemberStatus& member) {
  if (!member.answered || member.leader.empty()) return 0;
  const MemberStatus::Memory memory = member.memory.value_or(MemberStatus::Memory());
  if (memory.watch_budget == 0) return UINT64_MAX;
  const std::uint64_t share = memory.watch_budget - memory.watch_budget / 5;
  return share - std::min(share, memory.watches);
}

}  // namespace

/// The stream may wait at several other members before it returns.
bool WatchRedirects::Redirect::has_expired(Instant now) const {
  return now > at + kRedirectReturnTime + 4 * history.pause;
}

WatchRedirects::History WatchRedirects::history_of(const Caller& caller) {
  if (last_redirects_.empty()) return {};
  const Instant now = loop_.now();
  const auto found = last_redirects_.find(accounts_.identify(caller).number);
  if (found == last_redirects_.end() || found->second.has_expired(now)) return {};
  const Redirect& last = found->second;
  return {last.history.pause, last.history.targets, now <= last.at + kRedirectReturnTime};
}

bool WatchRedirects::take_owed_watch(const Caller& caller) {
  const auto found = last_redirects_.find(accounts_.identify(caller).number);
  if (found == last_redirects_.end() || found->second.owed_watches == 0) return false;
  --found->second.owed_watches;
  return true;
}

std::size_t WatchRedirects::count_targets(const Caller& caller, std::size_t watches) {
  const Instant now = loop_.now();
  if (now >= next_poll_) {
    std::erase_if(last_redirects_, [now](const auto& one) { return one.second.has_expired(now); });
    poll_members();
  }
  if (now > known_until_) return 0;
  const Holdings& held = accounts_.identify(caller).account->held;
  // The margin keeps a stream that fills a member by itself from moving to an equally large member.
  const std::size_t needed =
      (watches + watches / 16 + 1) * held.watch_bytes / std::max<std::size_t>(held.watches, 1);
  return static_cast<std::size_t>(
      std::ranges::count_if(free_bytes_, [needed](std::uint64_t free) { return free > needed; }));
}

bool WatchRedirects::try_redirect(const Caller& caller, const History& history, std::size_t watches,
                                  Duration waited) {
  const std::size_t targets = count_targets(caller, watches);
  // An additional target, such as a restarted member, may be one that the client knows.
  const Duration pause = targets > history.targets ? kFirstPause : history.pause;
  if (targets == 0 || waited < pause) return false;
  const Instant now = loop_.now();
  Redirect& last = last_redirects_[accounts_.identify(caller).number];
  if (now > last.at + kRedirectReturnTime) last.owed_watches = 0;
  // etcd's Go client opens the delayed watch first, and then the established watches.
  if (watches > 0) last.owed_watches += watches + 1;
  last.at = now;
  last.history = {std::min(2 * pause, kMaxRedirectPause), std::max(targets, history.targets)};
  return true;
}

void WatchRedirects::poll_members() {
  next_poll_ = kNever;
  CallOptions options;
  options.timeout = 2 * kFirstPause;  // ShowStatus waits for less than half of this time
  calls_.ask(ShowStatus{}, options, [this](Result<Answer> status) {
    next_poll_ = loop_.now() + kCapacityPollInterval;
    if (!status) return;
    known_until_ = loop_.now() + kCapacityLifetime;
    free_bytes_.clear();
    for (const MemberStatus& member : std::get<ClusterStatus>(*status).members) {
      if (member.id != identity_.member) free_bytes_.push_back(free_watch_bytes(member));
    }
  });
}

}  // namespace holdfast::rpc
