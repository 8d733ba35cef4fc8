#include "client/cpp/calls/config_requests.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

using session::Repeat;

RangeCursor::RangeCursor(std::string_view prefix, client::GetOptions options, std::string_view from)
    : what_("get \"" + abbreviated(prefix) + "\""), options_(options), rest_(KeyRange::of_prefix(prefix)) {
  if (from.empty()) return;
  const KeyRange first = KeyRange::of_key(from);
  if (options.sort_by == client::SortBy::kKey && options.descending) {
    rest_.end = rest_.end.empty() ? first.end : std::min(rest_.end, first.end);
  } else {
    rest_.begin = std::max(rest_.begin, first.begin);
  }
  if (!rest_.end.empty()) rest_.begin = std::min(rest_.begin, rest_.end);
}

kj::Promise<Result<client::GetResult>> RangeCursor::next(Engine& engine, Instant deadline) {
  auto page = engine.caller().call<Page>({what_, Repeat::kRead, deadline}, [this](const Attempt& attempt) {
    auto request = attempt.link.config().getRequest();
    attempt.fill(request.initCall());
    fill(request.initGet());
    return ask_for_outcome<Page>(kj::mv(request), [](schema::Config::Range::Reader range) {
      return Page{read_found(range), range.getEpoch()};
    });
  });
  return page.then([this](Result<Page> read) -> Result<client::GetResult> {
    if (!read) return fail(std::move(read.error()));
    return advance(std::move(*read));
  });
}

/// A later page begins after the last key that was read or, in any other order, after so many keys.
void RangeCursor::fill(schema::Config::Get::Builder get) const {
  fill_get(get, rest_, options_);
  if (read_ == 0) return;
  get.setSkip(options_.sort_by == client::SortBy::kKey ? 0 : read_);
  get.setLimit(options_.limit == 0 ? 0 : options_.limit - read_);
  get.setRevision(options_.revision != 0 ? options_.revision : revision_);
  get.setEpoch(epoch_);
  get.setUncounted(true);
}

client::GetResult RangeCursor::advance(Page page) {
  client::GetResult& result = page.result;
  if (read_ == 0) {
    revision_ = result.revision;
    epoch_ = page.epoch;
    count_ = result.count;
  }
  result.revision = revision_;
  result.epoch = epoch_;
  result.count = count_;
  result.more = result.more && !result.entries.empty();  // an empty page cannot be followed by another
  read_ += result.entries.size();
  is_at_end_ = !result.more || options_.count_only || (options_.limit != 0 && read_ >= options_.limit);
  if (!is_at_end_ && options_.sort_by == client::SortBy::kKey) {
    const std::string& last = result.entries.back().key;
    if (options_.descending) {
      rest_.end = last;
    } else {
      rest_.begin = last + '\0';
    }
  }
  return std::move(result);
}

namespace {

/// All pages of a prefix as one result, within the time of one call.
class PagedGet {
 public:
  PagedGet(Engine& engine, const std::string& prefix, client::GetOptions options)
      : engine_(engine),
        start_(prefix, options),
        is_of_newest_(options.revision == 0),
        deadline_(engine.call_deadline()),
        cursor_(start_) {}

  kj::Promise<Result<client::GetResult>> run() {
    return cursor_.next(engine_, deadline_)
        .then([this](Result<client::GetResult> page) -> kj::Promise<Result<client::GetResult>> {
          if (!page) {
            if (!has_lost_revision(page.error().code) || now() >= deadline_) return page;
            cursor_ = start_;
            entries_.clear();
            return run();
          }
          std::move(page->entries.begin(), page->entries.end(), std::back_inserter(entries_));
          if (!cursor_.is_at_end()) return run();
          page->entries = std::move(entries_);
          return page;
        });
  }

 private:
  /// A later page cannot be read as of the first one's revision, which the user did not choose: it is
  /// compacted, or another member answers that does not have it yet.
  bool has_lost_revision(Errc code) const {
    return !entries_.empty() && is_of_newest_ && (code == Errc::kCompacted || code == Errc::kFutureRevision);
  }

  Engine& engine_;
  const RangeCursor start_;
  const bool is_of_newest_;
  const Instant deadline_;
  RangeCursor cursor_;
  std::vector<client::KeyValue> entries_;  ///< of all pages so far
};

/// A removal of a key or a range, in as many steps as it takes; each is a call of its own.
class Removal {
 public:
  Removal(Engine& engine, std::string key, client::DeleteOptions options)
      : engine_(engine),
        what_("delete \"" + abbreviated(key) + "\""),
        options_(options),
        range_(KeyRange::of(key, options.prefix)),
        deadline_(engine.call_deadline()) {}

  kj::Promise<Result<client::DeleteResult>> run() {
    return step().then([this](Result<Step> step) -> kj::Promise<Result<client::DeleteResult>> {
      if (!step) {
        return Result<client::DeleteResult>(fail(failed(std::move(step.error()))));
      }
      done_.revision = step->revision;
      done_.deleted += step->deleted;
      if (!step->more) {
        return Result<client::DeleteResult>(done_);
      }
      return run();
    });
  }

 private:
  struct Step {
    std::uint64_t revision = 0;
    std::uint64_t deleted = 0;
    bool more = false;
  };

  kj::Promise<Result<Step>> step() {
    return engine_.caller().call<Step>({what_, Repeat::kNever, deadline_}, [this](const Attempt& attempt) {
      auto request = attempt.link.config().deleteRequest();
      attempt.fill(request.initCall());
      auto removal = request.initDelete();
      range_.fill(removal.initRange());
      removal.setConditional(options_.if_revision.has_value());
      removal.setExpected(options_.if_revision.value_or(0));
      removal.setPartial(!options_.atomic);
      return ask_for_outcome<Step>(kj::mv(request), [](schema::Config::Deleted::Reader deleted) {
        return Step{deleted.getRevision(), deleted.getDeleted(), deleted.getMore()};
      });
    });
  }

  /// What went before has had its effect, whatever became of this step.
  Error failed(Error error) const {
    if (done_.deleted == 0) {
      return error;
    }
    return {Errc::kUnknown,
            "deleted " + std::to_string(done_.deleted) + " keys, then failed: " + error.message,
            error.revision};
  }

  Engine& engine_;
  const std::string what_;
  const client::DeleteOptions options_;
  const KeyRange range_;
  const Instant deadline_;
  client::DeleteResult done_;
};

}  // namespace

void fill_get(schema::Config::Get::Builder get, const KeyRange& range, const client::GetOptions& options) {
  range.fill(get.initRange());
  get.setLimit(options.limit);
  get.setKeysOnly(options.keys_only);
  get.setCountOnly(options.count_only);
  get.setSerializable(options.serializable);
  get.setRevision(options.revision);
  get.setSortBy(static_cast<schema::Config::SortBy>(options.sort_by));
  get.setDescending(options.descending);
  get.setMinModRevision(options.min_mod_revision);
  get.setMaxModRevision(options.max_mod_revision);
  get.setMinCreateRevision(options.min_create_revision);
  get.setMaxCreateRevision(options.max_create_revision);
}

client::GetResult read_found(schema::Config::Range::Reader range) {
  client::GetResult result;
  result.revision = range.getRevision();
  result.count = range.getCount();
  result.more = range.getMore();
  result.epoch = range.getEpoch();
  const auto entries = range.getEntries();
  result.entries.reserve(entries.size());
  for (const auto entry : entries) {
    result.entries.push_back(read_key_value(entry));
  }
  return result;
}

client::KeyValue read_key_value(schema::Config::KeyValue::Reader entry) {
  const std::chrono::sys_time<milliseconds> changed{milliseconds(entry.getChangedMs())};
  return {string_of(entry.getKey()),
          string_of(entry.getValue()),
          entry.getCreateRevision(),
          entry.getModRevision(),
          entry.getVersion(),
          {entry.getLease()},
          changed,
          string_of(entry.getChangedBy()),
          entry.getFlags(),
          {entry.getSession()}};
}

client::WatchEvent read_event(schema::Config::Change::Reader change) {
  using Type = client::WatchEvent::Type;
  client::WatchEvent event{change.getDeleted() ? Type::kDelete : Type::kPut,
                           read_key_value(change.getEntry())};
  if (change.hasPrevious()) {
    event.previous = read_key_value(change.getPrevious());
  }
  return event;
}

namespace {

using PutResult = Result<std::uint64_t>;

std::string describe_put(const std::string& key) { return "put \"" + abbreviated(key) + "\""; }

kj::Promise<PutResult> send_put(Engine& engine, std::string key, std::string value,
                                client::PutOptions options, Instant deadline) {
  Request about{describe_put(key), Repeat::kNever, deadline, bool(options.lease)};
  return engine.caller().call<std::uint64_t>(
      std::move(about), [key = std::move(key), value = std::move(value), options](const Attempt& attempt) {
        auto request = attempt.link.config().putRequest();
        attempt.fill(request.initCall());
        auto put = request.initPut();
        put.setKey(as_data(key));
        put.setValue(as_data(value));
        put.setLease(options.lease.value);
        put.setConditional(options.if_revision.has_value());
        put.setExpected(options.if_revision.value_or(0));
        return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                              [](schema::Done::Reader done) { return done.getRevision(); });
      });
}

/// Writes the key under a new lease that is never renewed.
kj::Promise<PutResult> put_expiring(Engine& engine, const std::string& key, const std::string& value,
                                    client::PutOptions options, milliseconds ttl, Instant deadline) {
  auto write = [&engine, key, value, options, ttl,
                deadline](Result<Granted> granted) mutable -> kj::Promise<PutResult> {
    if (!granted) {
      if (is_unknown(granted.error().code)) granted.error().code = Errc::kUnavailable;  // no key was written
      return PutResult(fail(std::move(granted.error())));
    }
    options.lease = {granted->lease.value()};
    auto finish = [&engine, key, value, options, ttl, deadline,
                   lease = granted->lease](PutResult written) -> kj::Promise<PutResult> {
      if (written || is_unknown(written.error().code)) return written;
      if (written.error().code != Errc::kLeaseNotFound) {
        engine.remote_release(revoke_lease(engine.caller(), lease, engine.call_deadline()).ignoreResult());
        return written;
      }
      if (now() < deadline) return put_expiring(engine, key, value, options, ttl, deadline);
      return PutResult(
          fail(Errc::kUnavailable, describe_put(key) + ": the TTL expired before the key was written"));
    };
    return send_put(engine, key, value, options, deadline).then(std::move(finish));
  };
  return grant_lease(engine.caller(), describe_put(key), ttl, deadline).then(std::move(write));
}

}  // namespace

kj::Promise<Result<std::uint64_t>> put(Engine& engine, std::string key, std::string value,
                                       client::PutOptions options) {
  if (!options.ttl)
    return send_put(engine, std::move(key), std::move(value), options, engine.call_deadline());
  const auto invalid = [&key](const std::string& why) {
    return PutResult(fail(Errc::kInvalidArgument, describe_put(key) + ": " + why));
  };
  if (options.lease) return invalid("the options ttl and lease cannot be combined");
  if (*options.ttl < limits::kMinLeaseTtl) {
    return invalid("the TTL must be at least " + duration_text(limits::kMinLeaseTtl) +
                   "; omit it for a key that does not expire");
  }
  return put_expiring(engine, key, value, options, *options.ttl, engine.call_deadline());
}

kj::Promise<Result<client::GetResult>> get(Engine& engine, std::string key, client::GetOptions options) {
  if (!options.prefix) {
    Request about{"get \"" + abbreviated(key) + "\"", Repeat::kRead, engine.call_deadline()};
    return engine.caller().call<client::GetResult>(
        std::move(about), [range = KeyRange::of_key(key), options](const Attempt& attempt) {
          auto request = attempt.link.config().getRequest();
          attempt.fill(request.initCall());
          fill_get(request.initGet(), range, options);
          return ask_for_outcome<client::GetResult>(kj::mv(request), read_found);
        });
  }
  auto paged = kj::heap<PagedGet>(engine, key, options);
  auto& running = *paged;
  return running.run().attach(kj::mv(paged));
}

kj::Promise<Result<client::DeleteResult>> remove(Engine& engine, std::string key,
                                                 client::DeleteOptions options) {
  auto removal = kj::heap<Removal>(engine, std::move(key), options);
  auto& running = *removal;
  return running.run().attach(kj::mv(removal));
}

kj::Promise<Result<std::uint64_t>> compact(Engine& engine, std::uint64_t first) {
  return engine.caller().call<std::uint64_t>(
      {"compact the history", Repeat::kNever, engine.call_deadline()}, [first](const Attempt& attempt) {
        auto request = attempt.link.config().compactRequest();
        attempt.fill(request.initCall());
        request.setFirstRevision(first);
        return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                              [](schema::Done::Reader done) { return done.getRevision(); });
      });
}

using session::Repeat;

namespace {

using Events = std::vector<client::WatchEvent>;

/// Past changes do not change, so the pages need no common revision: each begins where the last one ended,
/// which may be among the changes of one revision.
class PagedHistory {
 public:
  PagedHistory(Engine& engine, std::string key, client::HistoryOptions options)
      : engine_(engine),
        what_("history of \"" + abbreviated(key) + "\""),
        options_(std::move(options)),
        range_(KeyRange::of(key, options_.prefix)),
        deadline_(engine.call_deadline()) {}

  kj::Promise<Result<Events>> run() {
    return page().then([this](Result<Page> page) -> kj::Promise<Result<Events>> {
      if (!page && page.error().code == Errc::kCompacted && last_) {
        return Result<Events>(std::move(events_));  // the history was compacted up to here meanwhile
      }
      if (!page) {
        return Result<Events>(fail(std::move(page.error())));
      }
      if (page->events.empty()) return Result<Events>(std::move(events_));
      last_ = Position{page->events.back().entry.mod_revision, page->events.back().entry.key};
      if (!collect(std::move(page->events)) || !page->more) return Result<Events>(std::move(events_));
      if (!options_.by.empty()) deadline_ = engine_.call_deadline();
      return run();
    });
  }

 private:
  struct Page {
    Events events;
    bool more = false;
  };
  struct Position {
    std::uint64_t revision = 0;
    std::string key;
  };

  /// Keeps the changes that match. Returns false once the limit or `since` is reached.
  bool collect(Events changes) {
    for (client::WatchEvent& change : changes) {
      if (options_.since) {
        if (count_of(change.entry.changed) == 0) continue;  // its time is unknown
        if (change.entry.changed < *options_.since) return false;
      }
      if (!options_.by.empty() && change.entry.changed_by != options_.by) continue;
      events_.push_back(std::move(change));
      if (events_.size() == options_.limit) return false;
    }
    return true;
  }

  kj::Promise<Result<Page>> page() {
    return engine_.caller().call<Page>({what_, Repeat::kRead, deadline_}, [this](const Attempt& attempt) {
      auto request = attempt.link.config().changesRequest();
      attempt.fill(request.initCall());
      range_.fill(request.initRange());
      request.setLimit(options_.limit == 0 || !options_.by.empty() ? 0 : options_.limit - events_.size());
      request.setBefore(options_.before);
      if (last_) {
        request.setBefore(last_->revision);
        request.setAfter(as_data(last_->key));
      }
      return ask_for_outcome<Page>(kj::mv(request), [](schema::Config::ChangeList::Reader list) {
        Page page{{}, list.getMore()};
        for (const auto change : list.getChanges()) {
          page.events.push_back(read_event(change));
        }
        return page;
      });
    });
  }

  Engine& engine_;
  const std::string what_;
  const client::HistoryOptions options_;
  const KeyRange range_;
  Instant deadline_;
  std::optional<Position> last_;  ///< the last change that was read, whether it matched or not
  Events events_;
};

}  // namespace

kj::Promise<Result<Events>> history(Engine& engine, std::string key, client::HistoryOptions options) {
  auto paged = kj::heap<PagedHistory>(engine, std::move(key), std::move(options));
  auto& running = *paged;
  return running.run().attach(kj::mv(paged));
}

kj::Promise<Result<std::uint64_t>> revision_at(Engine& engine, WallTime time) {
  return engine.caller().call<std::uint64_t>(
      {"find the revision at a given time", Repeat::kRead, engine.call_deadline()},
      [time](const Attempt& attempt) {
        auto request = attempt.link.config().revisionAtRequest();
        attempt.fill(request.initCall());
        request.setTimeMs(static_cast<std::uint64_t>(std::max<std::int64_t>(time.count(), 0)));
        return ask_for_outcome<std::uint64_t>(kj::mv(request),
                                              [](schema::Done::Reader done) { return done.getRevision(); });
      });
}

}  // namespace holdfast::sdk
