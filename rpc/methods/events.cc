#include "rpc/methods/events.h"

#include <algorithm>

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
    if (!cursor_.has_keys() || until == WallTime(0) || !cursor_.is_first_page) return read_keys();
    auto found = [weak = weak_from_this()](const Result<Revision>& revision) {
      const auto self = weak.lock();
      if (!self) return;
      // After any other error, the newer changes are skipped page by page.
      if (revision) self->cursor_.before = std::min(self->cursor_.before, revision->next());
      if (!revision && revision.error().code == Errc::kCompacted) self->cursor_.before = {};
      self->read_keys();
    };
    search_ = node_.past_reads().find_revision(until, node_.wall_time(), std::move(found));
  }

 private:
  void read_keys() {
    const EventSelection selection(node_.machine().tables(), gate_, request_.filter, pending_.user());
    if (!cursor_.has_keys() || !selection.key_range()) return finish(node::ChangesPage());
    if (auto recent = recent_changes(node_.machine(), *selection.key_range(), cursor_))
      return finish(*recent);
    const std::size_t limit = request_.page ? request_.page->limit : 0;
    const std::size_t most = !selection.takes_all_keys() ? kFilteredChangesPerRead
                             : limit == 0                ? kChangesPerRead
                                                         : std::min(limit, kChangesPerRead);
    const node::PastChanges wanted{
        *selection.key_range(), cursor_.before,       most, limits::kMaxReadPageBytes * 4,
        cursor_.after_key,      cursor_.after.next(), false};
    reading_ =
        node_.past_reads().read(wanted, [weak = weak_from_this()](const Result<node::ChangesPage>& keys) {
          const auto self = weak.lock();
          if (!self) return;
          keys ? self->finish(*keys) : self->pending_.end(fail(keys.error()));
        });
  }

  void finish(const node::ChangesPage& keys) {
    // The permissions may have changed while the history was read.
    const EventSelection selection(node_.machine().tables(), gate_, request_.filter, pending_.user());
    pending_.end(Answer(event_page(node_, selection, request_.page.value_or(Page()).limit, cursor_, keys)));
  }

  static constexpr std::size_t kChangesPerRead = 1000;
  // Each read examines every key of the range, and a filter may reject nearly all changes.
  static constexpr std::size_t kFilteredChangesPerRead = 10'000;

  node::Node& node_;
  const Gate& gate_;
  const ListEvents request_;
  EventCursor cursor_;
  Pending pending_;
  node::PastReads::Reading search_, reading_;
};

}  // namespace

Result<void> ListEvents::validate() const {
  if (filter.until != WallTime(0) && filter.until < filter.since)
    return fail(Errc::kInvalidArgument,
                "the period ends before it starts; use an earlier start or a later end");
  if (std::ranges::any_of(filter.kinds, [](EventKind kind) { return kind > EventKind::kPolicy; }))
    return fail(Errc::kInvalidArgument, "the kind of events must be service, lock, key, cluster or policy");
  return state::all_of(state::check_count("the filter", filter.kinds.size(), "kinds", kMaxEventKinds),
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
