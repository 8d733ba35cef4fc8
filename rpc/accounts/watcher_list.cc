#include "rpc/accounts/watcher_list.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text.h"
#include "node/watch/change_tracker.h"
#include "rpc/methods/watch.h"

namespace holdfast::rpc {

WatcherList::Entry::Entry(WatcherList& list, ListedWatch watch) : list_(list), number_(list.next_number()) {
  // A name is only a label, so a bad name does not fail the watch.
  watch.name = utf8_prefix(watch.name, kMaxNameBytes);
  list.watches_.emplace_hint(list.watches_.end(), number_, std::move(watch));
}

WatcherList::Entry::~Entry() {
  if (list_.watches_.extract(number_).mapped().rejected) --list_.rejecting_;
}

/// Starts from the time, so that a late report cannot name a watch that was opened after a restart.
std::uint64_t WatcherList::next_number() {
  constexpr unsigned kBitsPerMillisecond = 12;
  if (last_number_ == 0)
    last_number_ = static_cast<std::uint64_t>(node_.wall_time().count()) << kBitsPerMillisecond;
  return ++last_number_;
}

Revision WatcherList::delivered(const ListedWatch& watch) const {
  // A change would have ended the wait of a blocking read.
  return watch.watch != nullptr ? watch.watch->delivered() : node_.machine().revision();
}

void WatcherList::report(std::uint64_t number, Revision revision, bool is_rejected) {
  ListedWatch& watch = watches_.at(number);
  if (revision < watch.reported || (revision == watch.reported && is_rejected == bool(watch.rejected)))
    return;
  watch.reported = revision;
  if (std::exchange(watch.rejected, {})) --rejecting_;
  if (!is_rejected) return;
  ++rejecting_;
  // A client that has just started reports the revision of its first read. All clients must agree on the
  // revision and the prefix of the change itself.
  const std::string* prefix = nullptr;
  for (const state::Use& use : watch.uses) {
    const Revision changed = revision > node_.machine().revision()
                                 ? revision
                                 : node_.changes().last_change({node::Subject::Kind::kKeys, &use.range});
    if (const Revision seen = std::clamp(changed, Revision(1), revision); seen >= watch.rejected) {
      watch.rejected = seen;
      prefix = &use.range.begin;
    }
  }
  add_event(watch, *prefix);
}

void WatcherList::add_event(const ListedWatch& watch, const std::string& prefix) {
  const auto& client = watch.caller.charged.client;
  WaitingEvent event{state::RecordMember::rejection(prefix, watch.rejected),
                     client ? client->account->number : 0};
  if (events_.size() == kMaxWaitingEvents || is_recorded(event.record)) return;
  std::size_t of_account = 0;
  for (const auto& [waiting, account] : events_) {
    if (waiting.report == event.record.report && waiting.prefix == event.record.prefix) return;
    if (account == event.account) ++of_account;
  }
  if (of_account < kMaxWaitingEventsPerAccount) events_.push_back(std::move(event));
}

bool WatcherList::is_recorded(const state::RecordMember& record) const {
  return state::OperationTraits<state::RecordMember>::is_recorded(record, node_.machine().tables());
}

std::optional<state::RecordMember> WatcherList::take_event() {
  while (!events_.empty()) {
    state::RecordMember record = std::move(events_.front().record);
    events_.pop_front();
    if (!is_recorded(record)) return record;
  }
  return std::nullopt;
}

std::optional<WatchAddress> WatchAddress::parse(std::string_view id) {
  const char* const end = id.data() + id.size();
  std::uint64_t member = 0;
  std::uint64_t number = 0;
  const auto first = std::from_chars(id.data(), end, member);
  if (first.ec != std::errc() || first.ptr == end || *first.ptr != '-') return std::nullopt;
  const auto second = std::from_chars(first.ptr + 1, end, number);
  if (second.ec != std::errc() || second.ptr != end) return std::nullopt;
  return WatchAddress{MemberId(member), number};
}

}  // namespace holdfast::rpc
