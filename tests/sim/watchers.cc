#include <algorithm>
#include <utility>

#include "tests/sim/actors.h"
#include "tests/sim/roster.h"

namespace holdfast::sim {

Watcher::Watcher(Surroundings surroundings, Random random) : world_(surroundings), random_(random) {
  wanted_.range = random_.chance(30)
                      ? config::KeyRange::one("/k/1/" + std::to_string(1 + 3 * random_.below(3)))
                  : random_.chance(50) ? config::KeyRange::prefix("/k/" + std::to_string(random_.below(3)))
                  : random_.chance(50) ? config::KeyRange::prefix("")
                                       : config::KeyRange{"/k/0/3", "/k/2/2"};
  wanted_.previous = random_.chance(50);
  wanted_.no_puts = random_.chance(10);
  wanted_.no_deletes = !wanted_.no_puts && random_.chance(10);
  if (random_.chance(50)) wanted_.progress = milliseconds(random_.between(100, 2000));
  if (random_.chance(30)) from_ = Revision(random_.between(1, 40));
  position_ = session::WatchPosition(from_);
}

void Watcher::start() { look_after(); }

/// Notices that its member is gone, and now and then moves to another one all the same.
void Watcher::look_after() {
  world_.schedule.after(milliseconds(random_.between(20, 200)), [this] { look_after(); });
  bool alive = member_ && member_->up() && member_->incarnation() == incarnation_;
  // A removed member hears of nothing any more.
  const bool learns = !finishing_ || (alive && find(world_.oracle.membership(), member_->id()));
  if (alive && learns && (world_.schedule.now() < move_on_ || member_->paused())) return;
  if (alive) member_->node()->watches().close(watch_);
  member_ = nullptr;
  Member& member = *world_.members[random_.below(world_.members.size())];
  if (member.serves() && !member.paused() && goes_on_at(member)) open(member);
}

/// As rpc/position compares them; a member that lags is asked again later.
bool Watcher::goes_on_at(Member& member) {
  const session::WatchPosition::Seen seen = position_.seen();
  const state::Machine& machine = member.node()->machine();
  if (seen.epoch == 0) return true;
  if (seen.revision > machine.revision()) return false;
  if (machine.epochs().at(seen.revision) != seen.epoch) {
    world_.verdict.fail(Invariant::kWatch, "revision " + std::to_string(seen.revision.value()) +
                                               ", which a watcher has seen, is of another epoch at " +
                                               member.name());
  }
  return true;
}

/// Of the newest revision that is seen with these and what lies before `next`; none: it is still to come.
std::uint64_t Watcher::epoch_of(const std::vector<Revision>& revisions, Revision next) {
  const Revision newest = revisions.empty() ? next.previous() : std::max(revisions.back(), next.previous());
  const state::Machine& machine = member_->node()->machine();
  return newest <= machine.revision() ? machine.epochs().at(newest) : 0;
}

void Watcher::open(Member& member) {
  member_ = &member;
  incarnation_ = member.incarnation();
  move_on_ = world_.schedule.now() + milliseconds(random_.between(100, 6000));
  // What was under way on the former connection is lost with it.
  ++connection_;
  sending_ = false;
  position_.resumed();
  taken_ = {};
  wanted_.from = position_.next();
  watch_ = member.node()->watches().open_config(wanted_, *this);
}

void Watcher::ready() {
  if (sending_) return;
  sending_ = true;
  on_connection(milliseconds(1), [this] { take(); });
}

/// Runs `what` at the member after a while, unless the connection or the member is gone by then.
void Watcher::on_connection(Duration delay, Callback<void()> what) {
  // Sometimes slow, so that it is left behind.
  if (random_.chance(5)) delay = milliseconds(random_.between(100, 1500));
  world_.schedule.after(delay, [this, connection = connection_, what = std::move(what)]() mutable {
    if (connection != connection_ || !member_) return;
    member_->run_if(incarnation_, [this, connection, what = std::move(what)]() mutable {
      if (connection == connection_) what();
    });
  });
}

void Watcher::take() {
  batch_ = member_->node()->watches().take_config(watch_, random_.between(1, 4000));
  sent_ = 0;
  world_.verdict.trace("watched", member_->name(), batch_.changes.size(), batch_.next.value());
  if (!batch_.changes.empty()) {
    if (batch_.changes.front().revision() == std::exchange(taken_, batch_.changes.back().revision())) {
      world_.verdict.fail(Invariant::kWatch, "a revision came in two batches");
    }
    return deliver();
  }
  if (batch_.ended) return begin_again(*batch_.ended);
  position_.take({}, batch_.next, epoch_of({}, batch_.next));
  expect_nothing_below(batch_.next);
  sending_ = false;
}

/// What comes next for it was compacted. It is told so, and where it can begin: that, and no more, it does
/// not get.
void Watcher::begin_again(const Error& ended) {
  if (ended.code != Errc::kCompacted && member_->disk().damaged()) {
    member_->node()->watches().close(watch_);
    member_ = nullptr;  // it resumes on any member
    return;
  }
  const state::Machine& machine = world_.oracle.machine();
  const Revision first = wanted_.previous
                             ? std::max(machine.first_watchable(), machine.first_readable().next())
                             : machine.first_watchable();
  const bool is_true =
      ended.code == Errc::kCompacted && position_.next() < ended.revision && ended.revision <= first;
  if (!is_true) {
    return world_.verdict.fail(Invariant::kWatch, "a watch from " + std::to_string(position_.next().value()) +
                                                      " on ended, and may begin again at " +
                                                      std::to_string(ended.revision.value()) + ": " +
                                                      ended.message);
  }
  if (has_missed_nothing()) {
    return world_.verdict.fail(Invariant::kWatch, "a watch of " + wanted_.range.begin + " from " +
                                                      std::to_string(position_.next().value()) +
                                                      " on ended, and the key has not changed");
  }
  world_.verdict.trace("watch ended", member_->name(), ended.revision.value());
  world_.verdict.count(Figure::kWatchEnded);
  member_->node()->watches().close(watch_);
  member_ = nullptr;
  from_ = ended.revision;
  position_ = session::WatchPosition(from_);
}

/// It watches one key, which is there as it was when it was told last. Members cannot tell where there are no
/// epochs yet, or behind a backup: a restored cluster's revisions are large.
bool Watcher::has_missed_nothing() const {
  const state::Machine& machine = world_.oracle.machine();
  const bool is_known =
      machine.epochs().at(position_.next()) != 0 && machine.revision() < Revision(UINT32_MAX);
  if (!wanted_.range.is_one_key() || !is_known) return false;
  const config::KeyValue* key = machine.config().find(wanted_.range.begin);
  return key && key->mod_revision() < position_.next();
}

/// One message of the watch stream: a part of the batch, which may end within a revision.
void Watcher::deliver() {
  std::size_t end = std::min(batch_.changes.size(), sent_ + random_.between(1, random_.chance(50) ? 1 : 5));
  bool last = end == batch_.changes.size();
  std::vector<Revision> revisions;
  for (std::size_t i = sent_; i < end; ++i) revisions.push_back(batch_.changes[i].revision());
  const Revision next = last ? batch_.next : batch_.changes[end].revision();
  std::size_t drop = position_.take(revisions, next, epoch_of(revisions, next));
  for (std::size_t i = sent_ + drop; i < end; ++i) expect(batch_.changes[i]);
  expect_nothing_below(next);
  sent_ = end;
  if (random_.chance(3)) move_on_ = world_.schedule.now();
  on_connection(world_.network.delay(), [this, last] {
    if (!last) return deliver();
    if (batch_.ended) return begin_again(*batch_.ended);
    take();
  });
}

void Watcher::expect(const config::Change& change) {
  const auto& all = world_.oracle.changes();
  while (seen_ < all.size() && !wants(all[seen_])) ++seen_;
  const auto is_expected = [&](const config::Change& next) {
    return change == (wanted_.previous ? next : config::Change(static_cast<const config::KeyValue&>(next)));
  };
  if (seen_ == all.size() || !is_expected(all[seen_])) {
    world_.verdict.fail(
        Invariant::kWatch,
        "a watcher of [" + wanted_.range.begin + ", " + wanted_.range.end + ") got " +
            std::string(change.key()) + " at " + std::to_string(change.revision().value()) + " where " +
            (seen_ == all.size()
                 ? std::string("nothing")
                 : std::string(all[seen_].key()) + " at " + std::to_string(all[seen_].revision().value())) +
            " comes next");
    return;
  }
  ++seen_;
}

/// It is told that it has everything below `next`.
void Watcher::expect_nothing_below(Revision next) {
  const auto& all = world_.oracle.changes();
  while (seen_ < all.size() && !wants(all[seen_])) ++seen_;
  if (seen_ == all.size() || all[seen_].revision() >= next) return;
  world_.verdict.fail(Invariant::kWatch, "a watcher of [" + wanted_.range.begin + ", " + wanted_.range.end +
                                             ") goes on at " + std::to_string(next.value()) +
                                             " without a change at " +
                                             std::to_string(all[seen_].revision().value()));
}

bool Watcher::wants(const config::Change& change) const {
  return change.revision() >= from_ && wanted_.wants(change);
}

bool Watcher::idle() const {
  const auto& all = world_.oracle.changes();
  return std::none_of(all.begin() + static_cast<std::ptrdiff_t>(seen_), all.end(),
                      [this](const auto& change) { return wants(change); });
}

void Watcher::check() {
  if (!idle()) world_.verdict.fail(Invariant::kWatch, "a watcher was not told of every change");
}

RegistryWatcher::RegistryWatcher(Surroundings surroundings, Random random)
    : world_(surroundings), random_(random) {}

void RegistryWatcher::start() { look_after(); }

bool RegistryWatcher::at_a_member() const {
  return member_ && find(world_.oracle.membership(), member_->id());
}

bool RegistryWatcher::idle() const { return alive() && at_a_member() && has_true_picture(); }

void RegistryWatcher::look_after() {
  world_.schedule.after(milliseconds(random_.between(50, 300)), [this] { look_after(); });
  const bool stays = finishing_ ? at_a_member() : world_.schedule.now() < move_on_;
  if (alive() && (stays || member_->paused())) return;
  if (alive()) member_->node()->watches().close(watch_);
  member_ = nullptr;
  Member& member = *world_.members[random_.below(world_.members.size())];
  if (!member.serves() || member.paused()) return;
  member_ = &member;
  incarnation_ = member.incarnation();
  move_on_ = world_.schedule.now() + milliseconds(random_.between(500, 6000));
  complete_ = false;
  picture_.clear();
  watch_ = member.node()->watches().open_registry("", *this);
}

void RegistryWatcher::ready() {
  world_.schedule.after(milliseconds(random_.between(1, 50)),
                        [this, watch = watch_, member = member_, incarnation = incarnation_] {
                          auto same = [this, watch, member, incarnation] {
                            return member_ == member && watch == watch_ && incarnation == incarnation_;
                          };
                          if (!same()) return;
                          member->run_if(incarnation, [this, same] {
                            if (same()) take();
                          });
                        });
}

void RegistryWatcher::take() {
  node::RegistryBatch batch = member_->node()->watches().take_registry(watch_, 256 * random_.between(1, 3));
  for (const node::InstanceChange& change : batch.changes) {
    if (change.instance) {
      picture_[change.key] = *change.instance;
    } else if (picture_.erase(change.key) == 0) {
      world_.verdict.fail(Invariant::kWatch,
                          "a registry watcher received the removal of an unknown instance");
    }
  }
  complete_ = batch.complete;
}

bool RegistryWatcher::has_true_picture() const {
  auto seen = picture_.begin();
  for (const auto& [key, instance] : world_.oracle.machine().registry().all()) {
    if (instance.removed) continue;
    if (seen == picture_.end() || seen->first != key) return false;
    registry::Instance told = (seen++)->second;
    told.marked = instance.marked;  // a mark that changes nothing else is no news
    if (told != instance) return false;
  }
  return complete_ && seen == picture_.end();
}

void RegistryWatcher::check() {
  if (!has_true_picture())
    world_.verdict.fail(Invariant::kWatch, "a registry watcher's picture is not what is listed");
}

}  // namespace holdfast::sim
