#include "client/cpp/held/config_watch.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "client/cpp/calls/config_requests.h"
#include "client/cpp/calls/errors.h"
#include "net/capnp/compatibility.h"
#include "net/capnp/direct_host.h"

namespace holdfast::sdk {

namespace {

/// Where nothing changes, a watch asks all the same how far it has come: from there it can go on at another
/// member, when the revision that it began with was compacted long ago.
constexpr milliseconds kPositionInterval = std::chrono::minutes(1);

milliseconds progress_interval(const client::WatchOptions& options) {
  if (options.progress <= milliseconds(0)) {
    return kPositionInterval;
  }
  return std::min<milliseconds>(options.progress, std::chrono::hours(24));
}

std::size_t weight_of(const client::KeyValue& entry) { return entry.key.size() + entry.value.size(); }

}  // namespace

/// The member cancels its pending call when the watch ends.
class ConfigWatch::Receiver final : public net::CancellableServer<schema::Config::Watcher> {
 public:
  explicit Receiver(std::shared_ptr<Tie> tie) : tie_(std::move(tie)) {}

  kj::Promise<void> changes(ChangesContext context) override {
    if (tie_->watch == nullptr) {
      return kj::READY_NOW;
    }
    return tie_->watch->receive(context.getParams());
  }
  kj::Promise<void> ended(EndedContext context) override {
    if (tie_->watch != nullptr) {
      tie_->watch->ended(read_error(context.getParams().getError()));
    }
    return kj::READY_NOW;
  }

 private:
  const std::shared_ptr<Tie> tie_;  // owners: this receiver and the watch
};

ConfigWatch::ConfigWatch(Engine& engine, std::uint64_t number, const std::string& key,
                         client::WatchOptions options, std::uint64_t epoch,
                         std::vector<std::string> further_prefixes)
    : Subscription(engine, number, "watch \"" + abbreviated(key) + "\""),
      options_(options),
      range_(KeyRange::of(key, options.prefix)),
      further_prefixes_(std::move(further_prefixes)),
      start_(options.from_revision),
      position_(start_) {
  if (epoch != 0) position_.served({ClusterId(), start_.previous(), epoch});
}

ConfigWatch::~ConfigWatch() noexcept(false) { cut_tie(); }

kj::Promise<Result<schema::Handle::Client>> ConfigWatch::subscribe(const Attempt& attempt) {
  unsubscribed();
  tie_ = std::make_shared<Tie>(Tie{this});
  position_.resumed();
  auto request = attempt.link.config().watchRequest();
  attempt.fill(request.initCall());
  range_.fill(request.initRange());
  request.setStartRevision(position_.next().value());
  const session::WatchPosition::Seen seen = position_.seen();
  auto told = request.initSeen();
  told.setClusterId(seen.cluster.value());
  told.setRevision(seen.revision.value());
  told.setEpoch(seen.epoch);
  auto options = request.initOptions();
  options.setPrevious(options_.previous);
  options.setNoPuts(!options_.puts);
  options.setNoDeletes(!options_.deletes);
  options.setProgressMs(static_cast<std::uint32_t>(progress_interval(options_).count()));
  auto further = options.initFurtherPrefixes(static_cast<unsigned>(further_prefixes_.size()));
  for (unsigned i = 0; i < further.size(); ++i) further.set(i, as_data(further_prefixes_[i]));
  request.setClientName(as_text(engine().client_name()));
  request.setWatcher(net::host(kj::heap<Receiver>(tie_)));
  return send(ask_for_outcome<schema::Handle::Client>(
      kj::mv(request), [this, tie = tie_](schema::Config::Watching::Reader watching) {
        if (tie->watch == this) {
          begun(watching);
        }
        return watching.getHandle();
      }));
}

void ConfigWatch::begun(schema::Config::Watching::Reader watching) {
  watch_id_ = string_of(watching.getWatchId());
  if (!start_) {
    start_ = Revision(watching.getStartRevision());
    // A watch from now on is pinned: at another member it goes on from here.
    position_.take({}, start_);
  }
  auto before = watching.getSeen();
  position_.served({ClusterId(before.getClusterId()), Revision(before.getRevision()), before.getEpoch()});
}

void ConfigWatch::unsubscribed() { cut_tie(); }

void ConfigWatch::cut_tie() {
  if (tie_) {
    tie_->watch = nullptr;
    tie_.reset();
  }
  waiting_.clear();
}

void ConfigWatch::on_room() {
  for (auto& waiting : std::exchange(waiting_, {})) {
    waiting->fulfill();
  }
}

kj::Promise<void> ConfigWatch::receive(schema::Config::Watcher::ChangesParams::Reader params) {
  const auto changes = params.getChanges();
  std::vector<Revision> revisions;
  for (const auto change : changes) revisions.emplace_back(change.getEntry().getModRevision());
  const Revision next = std::max(Revision(params.getNextRevision()), Revision(1));
  const std::size_t drop = position_.take(revisions, next, params.getEpoch());
  std::vector<WatchItem> items;
  for (auto i = static_cast<unsigned>(drop); i < changes.size(); ++i) {
    const Revision after = i + 1 < changes.size() ? revisions[i + 1] : next;
    items.push_back({read_event(changes[i]), after.previous().value()});
    begun_ = after == revisions[i] ? after : Revision();
  }
  const bool is_progress = options_.progress > milliseconds(0) && changes.size() == 0;
  if (drop == changes.size() && (is_progress || (begun_ && next > begun_))) {
    items.push_back({std::nullopt, next.previous().value()});
    if (next > begun_) {
      begun_ = {};
    }
  }
  if (!deliver(std::move(items))) {
    return kj::READY_NOW;
  }
  auto room = kj::newPromiseAndFulfiller<void>();
  waiting_.push_back(kj::mv(room.fulfiller));
  return kj::mv(room.promise);
}

QueuedWatch::QueuedWatch(Engine& engine, std::uint64_t number, const std::string& key,
                         client::WatchOptions options, std::shared_ptr<WatchQueue> queue)
    : ConfigWatch(engine, number, key, options), queue_(std::move(queue)) {}

bool QueuedWatch::deliver(std::vector<WatchItem> items) {
  bool full = false;
  for (WatchItem& item : items) {
    std::size_t weight = sizeof(item);
    if (item.event) {
      weight += weight_of(item.event->entry) + (item.event->previous ? weight_of(*item.event->previous) : 0);
    }
    full = queue_->push(std::move(item), weight);
  }
  return full;
}

void QueuedWatch::finish(Error error) { queue_->finish(to_public(std::move(error))); }

}  // namespace holdfast::sdk
