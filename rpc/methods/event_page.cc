#include "rpc/methods/event_page.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "node/history/change_groups.h"
#include "rpc/auth/gate.h"
#include "rpc/wire_size.h"
#include "state/timeline/policy_events.h"

namespace holdfast::rpc {

namespace {

using timeline::Group;

constexpr std::size_t kListedEventBytes = 160;
constexpr std::uint32_t kDefaultEventLimit = 1000;
constexpr std::ptrdiff_t kMaxRecentChanges = 5000;

/// Reads a number that is followed by a dot, or by the end of the text.
std::optional<std::uint64_t> take_number(std::string_view& text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (error != std::errc() || (!text.empty() && text.front() != '.')) return std::nullopt;
  text.remove_prefix(text.empty() ? 0 : 1);
  return number;
}

/// The time after which the key history is complete. The history's marks have only cluster time, which can
/// fall behind, so the result can be too late but not too early. Zero if no change above `after` is missing.
WallTime keys_complete_since(const state::Machine& machine, Revision after) {
  const Revision first = std::max(machine.first_watchable(), machine.first_known_change());
  if (first <= Revision(2)) return WallTime(0);  // the first write of a cluster has revision 2
  if (first <= after.next()) return WallTime(0);
  const state::HistoryMarks& marks = machine.history_marks();
  const auto mark = marks.all().lower_bound(first);
  const WallTime marked =
      machine.wall_time() - (machine.time() - (mark != marks.all().end() ? mark->second : marks.end()).time);
  // A client can compact between two marks. The oldest remaining change is then a closer bound.
  const auto [oldest, end] = machine.history().since(std::max(first, machine.history().first_in_memory()));
  return oldest == end ? marked : std::min(marked, oldest->time());
}

WallTime complete_since(const node::Node& node, const EventSelection& selection, EventKind kind,
                        Revision after) {
  const WallTime now = node.wall_time();
  if (kind == EventKind::kKey)
    return std::clamp(keys_complete_since(node.machine(), after), WallTime(0), now);
  const auto& gaps = node.machine().tables().timeline.rows().gaps.all();
  const bool has_started = gaps.contains(
      timeline::Timeline::Subject(kind == EventKind::kPolicy ? Group::kPolicy : Group::kCluster, ""));
  WallTime since = has_started ? now - timeline::Timeline::kMaxAge : now;
  for (const auto& [subject, time] : gaps) {
    const auto& [group, name] = subject;
    const EventKind own = group == Group::kServices  ? EventKind::kService
                          : group == Group::kCluster ? EventKind::kCluster
                          : group == Group::kPolicy  ? EventKind::kPolicy
                                                     : EventKind::kLock;
    if (own == kind && (name.empty() || selection.has(group, name))) since = std::max(since, time);
  }
  return std::clamp(since, WallTime(0), now);
}

timeline::Cause key_cause(const config::Change& change) {
  if (const std::uint64_t cause = change.deletion_cause()) return static_cast<timeline::Cause>(cause);
  // Releases before 0.6.0 stored no cause. None is recorded for the put with which a session releases its
  // key.
  const bool may_have_expired = change.before && change.user().empty() &&
                                ((change.before.lease() && !change.is_put()) ||
                                 (change.before.extras().holder && !change.extras().holder));
  return may_have_expired ? timeline::Cause::kUnknown : timeline::Cause::kRequest;
}

timeline::Event key_event(const config::Change& change) {
  return {.type = change.is_put() ? timeline::Type::kKeyPut : timeline::Type::kKeyDeleted,
          .cause = key_cause(change),
          .subject = std::string(change.key()),
          .user = std::string(change.user()),
          .time = change.time(),
          .revision = change.revision()};
}

/// Collects the events of a page. A change of a key joins the event of its group if there is one.
class PageEvents {
 public:
  PageEvents(std::uint32_t limit, EventList& list)
      : pager_(*Pager::open(Page{{}, limit == 0 ? kDefaultEventLimit : limit})), list_(list) {}

  /// Returns false if the page is full.
  bool add(const timeline::Event& event, const node::FoldedChanges& folded = {}) {
    if (!pager_.take(kListedEventBytes + event.subject.size() + event.id.size() + event.detail.size() +
                     event.user.size() + event.reason.size()))
      return false;
    list_.events.push_back(event);
    list_.folded.push_back(folded);
    return true;
  }

  bool add(const config::Change& change, const node::FoldedChanges& folded, const node::ChangeGroup* group) {
    if (group == nullptr) return add(key_event(change), folded);
    auto listed = groups_.find(group);
    if (listed == groups_.end()) {
      if (!add(key_event(change), {.changes = 0})) return false;
      listed = groups_.emplace(group, Listed{list_.events.size() - 1}).first;
    }
    auto& [event, size, keys] = listed->second;
    keys.insert(change.key());
    node::FoldedChanges& sum = list_.folded[event];
    const WallTime since = folded.changes > 1 ? folded.since : change.time();
    sum.since = size == 0 ? since : std::min(sum.since, since);
    sum.changes += folded.changes;
    sum.keys = keys.size();
    sum.at_least = ++size < group->size || group->may_continue;
    return true;
  }

  Pager& pager() { return pager_; }

 private:
  struct Listed {
    std::size_t event = 0;
    std::size_t size = 0;
    std::set<std::string_view> keys = {};
  };

  Pager pager_;
  EventList& list_;
  std::map<const node::ChangeGroup*, Listed> groups_;
};

bool is_selected(const EventSelection& selection, const config::Change& change) {
  return selection.has_key(change.key()) && selection.matches(change.time(), change.user());
}

bool is_selected(const EventSelection& selection, const timeline::Event& stored) {
  return selection.has(stored) && selection.matches(stored.time, stored.user);
}

node::ChangeGroups group_changes(const state::Tables& tables, const EventSelection& selection,
                                 const node::ChangesPage& keys) {
  std::vector<node::ChangeGroups::Label> labels(keys.changes.size());
  const auto& stored = tables.timeline.rows().events.all();
  auto event = stored.rbegin();
  std::size_t section = 0;
  for (std::size_t i = 0; i < labels.size(); ++i) {
    const config::Change& change = keys.changes[i];
    for (; event != stored.rend() && event->second.revision >= change.revision(); ++event)
      section += is_selected(selection, event->second) ? 1 : 0;
    labels[i] = {is_selected(selection, change), key_cause(change), section};
  }
  return {keys, labels, selection.filter().prefix};
}

}  // namespace

Result<EventCursor> EventCursor::open(const state::Machine& machine, const Page& page,
                                      const std::string& after) {
  const auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  EventCursor cursor;
  cursor.below = machine.tables().timeline.last_number() + 1;
  cursor.newest = machine.revision();
  cursor.before = cursor.newest.next();
  if (!after.empty()) {
    std::string_view rest = after;
    const auto number = take_number(rest);
    const auto revision = take_number(rest);
    if (!number || !revision || !rest.empty())
      return fail(Errc::kInvalidArgument, "after is malformed; use \"newest\" of an earlier response");
    cursor.above = *number;
    cursor.after = Revision(*revision);
  }
  if (page.cursor.empty()) return cursor;
  std::string_view rest = pager->start().name;
  if (rest.starts_with('f')) {
    rest.remove_prefix(1);
    cursor.folded_through = std::min(Revision(take_number(rest).value_or(0)), cursor.newest);
  }
  const auto before = take_number(rest);
  if (!before) return fail(Errc::kInvalidArgument, "the page cursor is not from a list of events");
  cursor.below = pager->start().number;
  cursor.before = Revision(*before);
  cursor.after_key = rest;
  cursor.is_first_page = false;
  return cursor;
}

EventSelection::EventSelection(const state::Tables& tables, const Gate& gate, const EventFilter& filter,
                               UserId user)
    : tables_(tables),
      user_(user),
      filter_(filter),
      services_(gate.readable(user, Right::Kind::kServices)),
      locks_(gate.readable(user, Right::Kind::kLocks)),
      keys_(gate.readable(user, Right::Kind::kKeys)) {
  if (filter.kinds.empty())
    kinds_ = {!filter.service.empty(), !filter.lock.empty(), !filter.prefix.empty(), false, false};
  for (const EventKind kind : filter.kinds) kinds_.at(static_cast<std::size_t>(kind)) = true;
  if (kinds_ == decltype(kinds_)()) kinds_.fill(true);
  if (tables.auth.mode() == auth::Mode::kOn &&
      !state::has_access(tables, user, {Use::How::kRead, Use::What::kCluster}))
    kinds_.at(static_cast<std::size_t>(EventKind::kCluster)) = false;

  if (!has(EventKind::kKey)) return;
  const config::KeyRange wanted = config::KeyRange::prefix(filter.prefix);
  for (const auto& [begin, end] : keys_.ranges()) {
    config::KeyRange range = wanted;
    if (begin > range.begin) range.begin = begin;
    if (!end.empty() && (range.end.empty() || end < range.end)) range.end = end;
    if (range.end.empty() || range.begin < range.end) key_ranges_.push_back(std::move(range));
  }
}

bool EventSelection::has(Group group, const std::string& subject) const {
  const bool has_lock =
      has(EventKind::kLock) && (filter_.lock.empty() ? filter_.prefix.empty() : filter_.lock == subject);
  const bool has_prefix = (has(EventKind::kKey) || has(EventKind::kLock)) && !filter_.prefix.empty();
  switch (group) {
    case Group::kServices:
      return has(EventKind::kService) && (filter_.service.empty() || filter_.service == subject) &&
             services_.contains(subject);
    case Group::kLocks:
      return has_lock && locks_.contains(subject);
    case Group::kKeyLocks:
      return (has_lock || (has_prefix && subject.starts_with(filter_.prefix))) && keys_.contains(subject);
    case Group::kPolicy:
      return has(EventKind::kPolicy);
    case Group::kCluster:
      break;
  }
  return has(EventKind::kCluster);
}

bool EventSelection::has(const timeline::Event& stored) const {
  if (stored.type == timeline::Type::kSettingsRejected) {
    return has(EventKind::kKey) && keys_.contains(stored.subject) &&
           (stored.subject.starts_with(filter_.prefix) || filter_.prefix.starts_with(stored.subject));
  }
  const Group group = timeline::group_of(stored.type);
  return has(group, stored.subject) &&
         (group != Group::kPolicy || state::may_see_policy_event(tables_, user_, stored));
}

bool EventSelection::matches(WallTime time, std::string_view user) const {
  return time >= filter_.since && (filter_.until == WallTime(0) || time <= filter_.until) &&
         (filter_.user.empty() || filter_.user == user);
}

Result<void> check_event_access(const state::Tables& tables, const EventFilter& filter, UserId user) {
  if (tables.auth.mode() != auth::Mode::kOn) return {};
  const auto names_kind = [&](EventKind kind) { return std::ranges::count(filter.kinds, kind) > 0; };
  const auto read_of = [](Use::What what, const std::string& name) {
    return Use{Use::How::kRead,
               what,
               name.empty() ? config::KeyRange::prefix("") : config::KeyRange::one(name),
               {},
               true};
  };
  state::Uses uses;
  if (!filter.service.empty() || names_kind(EventKind::kService))
    uses.found.push_back(read_of(Use::What::kServices, filter.service));
  // Consul's locks are keys, so either permission is enough.
  if ((!filter.lock.empty() || names_kind(EventKind::kLock)) &&
      !state::has_access(tables, user, read_of(Use::What::kKeys, filter.lock)))
    uses.found.push_back(read_of(Use::What::kLocks, filter.lock));
  if (!filter.prefix.empty() || names_kind(EventKind::kKey))
    uses.any_of(Use::How::kRead, Use::What::kKeys, config::KeyRange::prefix(filter.prefix));
  if (names_kind(EventKind::kCluster)) uses.cluster(Use::How::kRead);
  return state::check_access(tables, user, uses.found);
}

std::optional<node::ChangesPage> recent_changes(const state::Machine& machine,
                                                const EventSelection& selection, const EventCursor& cursor) {
  const Revision first = std::max(cursor.after.next(), machine.first_watchable());
  if (first < machine.history().first_in_memory()) return std::nullopt;
  const auto [begin, end] = machine.history().since(first);
  if (end - begin > kMaxRecentChanges) return std::nullopt;
  node::ChangesPage page;
  for (auto change = begin; change != end && change->revision() <= cursor.before; ++change) {
    const bool is_left =
        change->revision() < cursor.before || (!cursor.after_key.empty() && change->key() > cursor.after_key);
    if (is_left && selection.has_key(change->key())) page.changes.push_back(*change);
  }
  std::ranges::sort(page.changes, [](const config::Change& a, const config::Change& b) {
    return a.revision() != b.revision() ? a.revision() > b.revision() : a.key() < b.key();
  });
  return page;
}

EventList event_page(const node::Node& node, const EventSelection& selection, const ListEvents& request,
                     EventCursor cursor, const node::ChangesPage& keys) {
  const auto& stored = node.machine().tables().timeline.rows().events.all();
  EventList list;
  list.newest = std::to_string(std::max(cursor.below, cursor.above + 1) - 1) + "." +
                std::to_string(std::max(cursor.newest, cursor.after).value());
  for (const EventKind kind :
       {EventKind::kService, EventKind::kLock, EventKind::kKey, EventKind::kCluster, EventKind::kPolicy}) {
    if (selection.has(kind))
      list.complete_since.emplace_back(kind, complete_since(node, selection, kind, cursor.after));
  }
  PageEvents page(request.page.value_or(Page()).limit, list);
  const auto groups =
      request.fold ? group_changes(node.machine().tables(), selection, keys) : node::ChangeGroups();

  const WallTime oldest = std::max(selection.filter().since, node.wall_time() - timeline::Timeline::kMaxAge);
  auto event = std::make_reverse_iterator(stored.lower_bound(cursor.below));
  auto change = keys.changes.begin();
  for (bool has_room = true; has_room;) {
    const bool has_event =
        event != stored.rend() && event->first > cursor.above && event->second.time >= oldest;
    const bool is_past_end = change != keys.changes.end() && (change->revision() <= cursor.after ||
                                                              change->time() < selection.filter().since);
    const bool has_change = change != keys.changes.end() && !is_past_end;
    if (!has_change && keys.more && !is_past_end) break;  // the next event may be older than unread changes
    if (!has_change) cursor.before = {};
    if (has_event && (!has_change || event->second.revision >= change->revision())) {
      has_room = !is_selected(selection, event->second) || page.add(event->second);
      if (has_room) cursor.below = (event++)->first;
    } else if (has_change) {
      const auto i = static_cast<std::size_t>(change - keys.changes.begin());
      const auto folded = keys.folded.empty() ? node::FoldedChanges() : keys.folded[i];
      has_room = !is_selected(selection, *change) || page.add(*change, folded, groups.of(i));
      if (!has_room) break;
      cursor.before = change->revision();
      cursor.after_key = change++->key();
    } else {
      list.page = page.pager().end();
      return list;
    }
  }
  const std::string folding =
      cursor.folded_through ? "f" + std::to_string(cursor.folded_through.value()) + "." : "";
  page.pager().stop_at({.number = cursor.below,
                        .name = folding + std::to_string(cursor.before.value()) + "." + cursor.after_key});
  list.page = page.pager().end();
  return list;
}

}  // namespace holdfast::rpc
