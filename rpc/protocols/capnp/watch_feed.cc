#include "rpc/protocols/capnp/watch_feed.h"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "base/digest.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/capnp/conversions.h"
#include "schema/routing.h"

namespace holdfast::rpc {

namespace {

// Limits the load of thousands of watches that request progress events.
constexpr milliseconds kMinProgressInterval{100};

class KeysFeed final : public WatchFeed {
 public:
  using WatchFeed::WatchFeed;

  Result<std::shared_ptr<EncodedEvent>> next(ProtocolContext& context) override {
    if (!is_inside_batch()) take_batch(context);
    if (events_) return next_of_batch(context);
    if (ended_) return fail(*ended_);
    return nullptr;
  }
  bool is_inside_batch() const override { return events_ || ended_; }

 private:
  void take_batch(ProtocolContext& context) {
    node::ConfigBatch batch = watch().take_keys(kWatchBatchBytes);
    after_batch_ = batch.next;
    ended_ = std::move(batch.ended);
    if (batch.changes.empty() && (ended_ || (!has_just_caught_up(context) && !batch.progress))) return;
    events_ = context.key_events.share({std::move(batch.changes)});
    sent_of_batch_ = 0;
  }

  /// A watch that has scanned the history without a match reports its position once. Otherwise it would
  /// repeat the scan on the next member, starting from an old epoch.
  bool has_just_caught_up(const ProtocolContext& context) {
    return !std::exchange(is_caught_up_, after_batch_ > context.revision()) && is_caught_up_ &&
           resume_at_ < after_batch_;
  }

  /// As many of the batch's changes as fit in one message. If the event ends inside a revision, the client
  /// must resume from that revision.
  std::shared_ptr<EncodedEvent> next_of_batch(ProtocolContext& context) {
    auto event = encode_event(events_, sent_of_batch_);
    auto params = event->call.params().getAs<schema::Config::Watcher::ChangesParams>();
    sent_of_batch_ += params.getChanges().size();
    const auto& changes = events_->changes;
    const bool is_last = sent_of_batch_ == changes.size();
    resume_at_ = is_last ? after_batch_ : changes[sent_of_batch_].revision();
    const Revision seen = is_last ? resume_at_.previous() : changes[sent_of_batch_ - 1].revision();
    params.setMore(!is_last && seen == resume_at_);
    params.setNextRevision(resume_at_.value());
    params.setEpoch(context.epoch_at(seen));
    if (is_last) events_.reset();
    return event;
  }

  // The current batch.
  std::shared_ptr<KeyEvents> events_;  // null: all were sent; owners: see EventCache
  std::size_t sent_of_batch_ = 0;
  Revision after_batch_;
  std::optional<Error> ended_;

  Revision resume_at_ = start().revision.next();  // as last reported to the client
  bool is_caught_up_ = false;
};

class InstancesFeed final : public WatchFeed {
 public:
  using WatchFeed::WatchFeed;

  Result<std::shared_ptr<EncodedEvent>> next(ProtocolContext& context) override {
    node::RegistryBatch batch = watch().take_instances(kWatchBatchBytes);
    if (batch.ended) return fail(*std::move(batch.ended));
    Digest lost;
    for (const std::string& id : batch.lost) lost.add(id);
    const bool lost_changed = std::exchange(sent_lost_, lost).value() != lost.value();
    // A service without instances also gets a first event.
    if (batch.changes.empty() && !lost_changed && (sent_complete_ || !batch.complete)) return nullptr;
    auto event =
        encode_event(context.instance_events.share({std::move(batch.changes), std::move(batch.lost)}));
    auto params = event->call.params().getAs<schema::Registry::Watcher::ChangesParams>();
    params.setRevision(batch.revision.value());
    params.setComplete(batch.complete);
    params.setRouting(routing_to_wire(batch.routing));
    sent_complete_ = batch.complete;
    return event;
  }

 private:
  // Of the last event.
  bool sent_complete_ = false;
  Digest sent_lost_;
};

/// `newest`: the cluster's position, if the watch starts there. This member may not have reached it yet.
template <typename Feed>
kj::Promise<OpenedFeed> feed_of(kj::Promise<Result<Answer>> opening, const Position& newest = {}) {
  return opening.then([epoch = newest.epoch](Result<Answer> answer) -> OpenedFeed {
    if (!answer) return fail(std::move(answer.error()));
    auto& opened = std::get<OpenedWatch>(*answer);
    if (epoch != 0) opened.before.epoch = epoch;
    return std::unique_ptr<WatchFeed>(std::make_unique<Feed>(std::move(opened)));
  });
}

}  // namespace

kj::Promise<OpenedFeed> open_feed(ProtocolContext& context, WatchKeys request, const CallOptions& options) {
  if (request.options.from) return feed_of<KeysFeed>(ask(context, std::move(request), options));
  // A watch that waits for its start revision takes as much memory as an open watch.
  auto charge = context.watch_budget.reserve(options, request.name_bytes(), WatchBudget::Priority::kNormal);
  if (!charge) return OpenedFeed(fail(std::move(charge).error()));
  return ask(context, NewestRevision{}, options)
      .then([&context, request = std::move(request), options,
             charge = *std::move(charge)](Result<Answer> found) mutable -> kj::Promise<OpenedFeed> {
        charge.reset();
        if (!found) return OpenedFeed(fail(std::move(found.error())));
        const auto& newest = std::get<Position>(*found);
        request.options.from = newest.revision.next();
        return feed_of<KeysFeed>(ask(context, std::move(request), options), newest);
      });
}

kj::Promise<OpenedFeed> open_feed(ProtocolContext& context, WatchService request,
                                  const CallOptions& options) {
  return feed_of<InstancesFeed>(ask(context, std::move(request), options));
}

WatchKeys read_keys_watch(schema::Config::Range0::Reader range, Revision from, schema::Position::Reader seen,
                          schema::Config::WatchOptions::Reader options) {
  WatchKeys request{{read_range(range), from}};
  request.options.previous = options.getPrevious();
  request.options.no_puts = options.getNoPuts();
  request.options.no_deletes = options.getNoDeletes();
  if (options.getProgressMs() > 0) {
    request.options.progress = std::max(milliseconds(options.getProgressMs()), kMinProgressInterval);
  }
  for (const auto prefix : options.getFurtherPrefixes()) {
    if (request.options.further_ranges.size() > WatchKeys::kMaxFurtherRanges) break;  // validate() fails
    request.options.further_ranges.push_back(config::KeyRange::prefix(view_of(prefix)));
  }
  if (from) request.seen = {ClusterId(seen.getClusterId()), Revision(seen.getRevision()), seen.getEpoch()};
  request.options.resumes = request.seen.epoch != 0;
  return request;
}

}  // namespace holdfast::rpc
