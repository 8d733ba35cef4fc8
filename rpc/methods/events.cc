#include "rpc/methods/events.h"

#include <algorithm>

#include "node/history/change_folder.h"
#include "rpc/auth/gate.h"
#include "rpc/methods/event_page.h"
#include "rpc/pending.h"
#include "rpc/wire_size.h"

namespace holdfast::rpc {

namespace {

constexpr milliseconds kLossesKept = std::chrono::days(1);
constexpr std::size_t kLossBytes = 64;
constexpr std::size_t kMaxEventKinds = 16;

/// One call of ListEvents. Owner: the call.
class EventReading : public std::enable_shared_from_this<EventReading> {
 public:
  EventReading(node::Node& node, const Gate& gate, const ListEvents& request, EventCursor cursor,
               Pending pending)
      : node_(node),
        gate_(gate),
        request_(request),
        cursor_(std::move(cursor)),
        pending_(std::move(pending)) {}

  void start() {
    pending_.keep(shared_from_this());
    const WallTime until = request_.filter.until;
    if (!cursor_.has_keys() || until == WallTime(0) || !cursor_.is_first_page) return find_start();
    find_revision(end_search_, until, [this](const Result<Revision>& revision) {
      // After any other error, the newer changes are skipped page by page.
      if (revision) cursor_.before = std::min(cursor_.before, revision->next());
      if (!revision && revision.error().code == Errc::kCompacted) cursor_.before = {};
      folds_index_ = folds_index_ && revision;
      find_start();
    });
  }

 private:
  void find_revision(node::PastReads::Reading& search, WallTime time, auto found) {
    search = node_.past_reads().find_revision(
        time, node_.wall_time(), [weak = weak_from_this(), found](const Result<Revision>& revision) {
          if (const auto self = weak.lock()) found(revision);
        });
  }

  /// The index has no times, so it can fold only if both ends of the period are known as revisions.
  void find_start() {
    if (!folds_index_ || !cursor_.has_keys()) return read_keys();
    if (cursor_.is_first_page) cursor_.folded_through = cursor_.before.previous();
    if (request_.filter.since <= WallTime(0)) return read_keys();
    find_revision(start_search_, request_.filter.since - milliseconds(1),
                  [this](const Result<Revision>& revision) {
                    if (revision) first_ = revision->next();
                    if (!revision && revision.error().code != Errc::kCompacted) cursor_.folded_through = {};
                    read_keys();
                  });
  }

  void read_keys() {
    const EventSelection selection(node_.machine().tables(), gate_, request_.filter, pending_.user());
    const std::vector<config::KeyRange>& ranges = selection.key_ranges();
    if (!cursor_.has_keys() || ranges.empty()) return finish(node::ChangesPage());
    const bool folds_index = folds_index_ && cursor_.folded_through;
    if (auto recent = folds_index ? std::nullopt : recent_changes(node_.machine(), selection, cursor_))
      return finish(*recent);
    node::PastChanges wanted{.range = ranges.front(),
                             .before = cursor_.before,
                             .most = changes_per_read(),
                             .most_bytes = limits::kMaxReadPageBytes * 4,
                             .after = cursor_.after_key,
                             .first = std::max(first_, cursor_.after.next()),
                             .has_values = false,
                             .further_ranges = {ranges.begin() + 1, ranges.end()}};
    if (folds_index) wanted.folding = node::Folding{cursor_.folded_through, request_.filter.prefix};
    reading_ = node_.past_reads().read(std::move(wanted),
                                       [weak = weak_from_this()](const Result<node::ChangesPage>& keys) {
                                         const auto self = weak.lock();
                                         if (!self) return;
                                         keys ? self->finish(*keys) : self->pending_.end(fail(keys.error()));
                                       });
  }

  std::size_t changes_per_read() const {
    if (!request_.filter.user.empty()) return kFilteredChangesPerRead;
    if (request_.fold) return kFoldedChangesPerRead;
    const std::size_t limit = request_.page ? request_.page->limit : 0;
    return limit == 0 ? kChangesPerRead : std::min(limit, kChangesPerRead);
  }

  void finish(const node::ChangesPage& keys) {
    // The permissions may have changed while the history was read.
    const EventSelection selection(node_.machine().tables(), gate_, request_.filter, pending_.user());
    pending_.end(Answer(event_page(node_, selection, request_, cursor_, keys)));
  }

  static constexpr std::size_t kChangesPerRead = 1000;
  // Enough for a folder that is not crowded, and for the events around it.
  static constexpr std::size_t kFoldedChangesPerRead = 2 * node::ChangeFolder::kCrowdedKeys;
  // Each read examines every selected key, and a filter may reject nearly all changes.
  static constexpr std::size_t kFilteredChangesPerRead = 10'000;

  node::Node& node_;
  const Gate& gate_;
  const ListEvents request_;
  EventCursor cursor_;
  Pending pending_;
  bool folds_index_ = request_.fold && request_.filter.user.empty();  // the index has no users
  Revision first_;  // the oldest revision of the period, if known
  node::PastReads::Reading start_search_, end_search_, reading_;
};

}  // namespace

Result<void> ListEvents::validate() const {
  if (filter.until != WallTime(0) && filter.until < filter.since)
    return fail(Errc::kInvalidArgument,
                "the period ends before it starts; use an earlier start or a later end");
  if (std::ranges::any_of(filter.kinds, [](EventKind kind) { return kind > EventKind::kPolicy; }))
    return fail(Errc::kInvalidArgument, "the kind of events must be service, lock, key, cluster or policy");
  return state::first_error(
      state::check_count("the filter", filter.kinds.size(), "kinds", kMaxEventKinds),
      state::check_size("the service's name", filter.service.size(), limits::kMaxNameBytes),
      state::check_size("the lock's name", filter.lock.size(), limits::kMaxKeyBytes),
      state::check_size("the prefix", filter.prefix.size(), limits::kMaxKeyBytes),
      state::check_size("the user's name", filter.user.size(), limits::kMaxNameBytes));
}

void ListEvents::start(node::Node& node, const Gate& gate, Pending pending) const {
  pending.schedule(kCostOfPage, [this, &node, &gate](Pending scheduled) {
    if (auto allowed = check_event_access(node.machine().tables(), filter, scheduled.user()); !allowed)
      return scheduled.end(fail(std::move(allowed).error()));
    Result<EventCursor> cursor = EventCursor::open(node.machine(), page.value_or(Page()), after);
    if (!cursor) return scheduled.end(fail(std::move(cursor).error()));
    std::make_shared<EventReading>(node, gate, *this, *std::move(cursor), std::move(scheduled))->start();
  });
}

Result<LossList> ListLosses::read(const node::Node& node, const Gate& gate, UserId user) const {
  auto pager = Pager::open(page);
  if (!pager) return fail(pager.error());
  const auth::NameRanges readable = gate.readable(user, Right::Kind::kServices);
  const timeline::Timeline& all = node.machine().tables().timeline;
  const WallTime oldest = node.wall_time() - kLossesKept;
  LossList list;
  for (auto next = all.lost().lower_bound({pager->start().name, 0}); next != all.lost().end(); ++next) {
    const timeline::Event& event = *all.rows().events.find(next->second);
    if (event.time < oldest || !readable.contains(event.subject)) continue;
    if (list.services.empty() || list.services.back().service != event.subject) {
      if (!pager->take(kLossBytes + wire_bytes(event.subject) + wire_bytes(event.id))) {
        pager->stop_at({.name = event.subject});
        break;
      }
      list.services.push_back({event.subject, 0, node.machine().registry().health(event.subject).all()});
    }
    LossList::Loss& loss = list.services.back();
    ++loss.lost;
    loss.last_id = event.id;
    loss.last = event.time;
  }
  return pager->finish(std::move(list), "the services");
}

}  // namespace holdfast::rpc
