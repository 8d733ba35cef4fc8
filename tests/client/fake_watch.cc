#include "tests/client/fake_watch.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace holdfast::fake {

namespace {

// A large revision is cut.
constexpr std::size_t kChangesPerCall = 2;

capnp::Data::Reader bytes(const std::string& value) {
  return {reinterpret_cast<const capnp::byte*>(value.data()), value.size()};
}

class Feed {
 public:
  Feed(World& world, schema::Config::WatchParams::Reader params, std::uint64_t from)
      : world_(world),
        watcher_(params.getWatcher()),
        begin_(text(params.getRange().getBegin())),
        end_(text(params.getRange().getEnd())),
        next_(from) {
    const auto options = params.getOptions();
    previous_ = options.getPrevious();
    no_puts_ = options.getNoPuts();
    no_deletes_ = options.getNoDeletes();
  }

  /// `self`: keeps this as long as it runs.
  kj::Promise<void> run(std::shared_ptr<Feed> self) {
    const auto due = find_due();
    const bool is_progress = due.empty() && world_.tells_progress && told_ <= world_.revision;
    auto again = [self = std::move(self)](auto&&...) { return self->run(self); };
    if (due.empty() && !is_progress) return world_.changed().then(std::move(again));
    return tell(due).then(std::move(again));
  }

 private:
  std::vector<std::size_t> find_due() const {
    std::vector<std::size_t> due;
    for (std::size_t i = 0; i < world_.history.size(); ++i) {
      const Entry& change = world_.history[i];
      const bool in_range = change.key >= begin_ && (end_.empty() || change.key < end_);
      if (change.mod_revision >= next_ && in_range && !(change.deleted ? no_deletes_ : no_puts_)) {
        due.push_back(i);
      }
    }
    due.erase(due.begin(), due.begin() + static_cast<std::ptrdiff_t>(std::min(told_of_next_, due.size())));
    return due;
  }

  kj::Promise<void> tell(const std::vector<std::size_t>& due) {
    const std::size_t count = std::min(kChangesPerCall, due.size());
    auto request = watcher_.changesRequest();
    auto list = request.initChanges(static_cast<unsigned>(count));
    const std::uint64_t next =
        count < due.size() ? world_.history[due[count]].mod_revision : world_.revision + 1;
    std::size_t told = next == next_ ? told_of_next_ : 0;
    for (unsigned i = 0; i < count; ++i) {
      const Entry& change = world_.history[due[i]];
      list[i].setDeleted(change.deleted);
      write_entry(change, list[i].initEntry());
      if (const Entry* before = previous_ ? find_replaced(due[i]) : nullptr) {
        write_entry(*before, list[i].initPrevious());
      }
      told += change.mod_revision == next ? 1 : 0;
    }
    request.setNextRevision(next);
    world_.fed += count;
    next_ = next;
    told_of_next_ = told;
    told_ = next;
    return request.send().ignoreResult();
  }

  const Entry* find_replaced(std::size_t change) const {
    const auto& history = world_.history;
    for (std::size_t i = change; i-- > 0;) {
      if (history[i].key == history[change].key) return history[i].deleted ? nullptr : &history[i];
    }
    return nullptr;
  }

  World& world_;
  schema::Config::Watcher::Client watcher_;
  const std::string begin_;
  const std::string end_;
  bool previous_ = false;
  bool no_puts_ = false;
  bool no_deletes_ = false;
  std::uint64_t next_;
  std::size_t told_of_next_ = 0;
  std::uint64_t told_ = 0;
};

}  // namespace

void write_entry(const Entry& entry, schema::Config::KeyValue::Builder built) {
  built.setKey(bytes(entry.key));
  built.setValue(bytes(entry.value));
  built.setCreateRevision(entry.create_revision);
  built.setModRevision(entry.mod_revision);
  built.setVersion(entry.version);
}

kj::Promise<void> feed_watcher(World& world, schema::Config::WatchParams::Reader params, std::uint64_t from) {
  auto feed = std::make_shared<Feed>(world, params, from);  // owner: its own promises
  return feed->run(feed);
}

}  // namespace holdfast::fake
