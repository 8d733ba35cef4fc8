#include "bench/fleet/watches.h"

#include <utility>
#include <vector>

#include "base/text.h"

namespace holdfast::bench::fleet {
namespace {

constexpr milliseconds kHeartbeat{500};
constexpr milliseconds kDiscoveryHeartbeat{5000};
constexpr milliseconds kOpenTimeout{5000};
constexpr milliseconds kHealthyAfter{1000};
constexpr milliseconds kConsolidateAfter{1000 + 10 * kWatchCount};
constexpr milliseconds kBatchDelay{25};
constexpr milliseconds kStartQuietTime{100};
constexpr milliseconds kMaxDeferral{1000};

}  // namespace

Watches::Watches(Context& context, Router& router, Services services)
    : context_(context),
      router_(router),
      services_(std::move(services)),
      opening_(context.loop),
      consolidation_(context.loop),
      ended_retry_(context.loop),
      rebalancing_(context.loop) {
  add(added_++, /*is_deferred=*/true);
}

void Watches::follow(std::string_view range) {
  next_revision_ = json_number(range, "revision") + 1;
  epoch_ = json_number(range, "epoch");
  add(added_++, /*is_deferred=*/true);
}

const std::string* Watches::next_service() const {
  return added_ < kWatchCount ? &services_[added_ - kFirstResolver] : nullptr;
}

void Watches::resolve(bool has_list, Callback<void()> started) {
  if (added_ + 1 == kWatchCount) quiet_at_ = context_.loop.now() + kStartQuietTime;
  add(added_++, /*is_deferred=*/has_list);
  if (has_list) return started();
  resolver_started_ = std::move(started);
}

void Watches::add(std::size_t watch, bool is_deferred) {
  if (!is_deferred) {
    deferred_until_ = {};
  } else if (pending_.none()) {
    deferred_until_ = context_.loop.now() + kMaxDeferral;
  }
  pending_.set(watch);
  schedule_opening();
  consolidation_.set_after(kConsolidateAfter, [this] { consolidate(); });
}

/// Pending watches wait briefly for streams that are still opening, so that they can share a stream.
void Watches::schedule_opening() {
  if (pending_.none()) return;
  Instant when = std::max({retry_at_, context_.loop.now(), std::min(deferred_until_, quiet_at_)});
  int opening = 0;
  for (const Stream& stream : streams_) {
    if ((stream.watches & ~current_).none()) continue;
    ++opening;
    when = std::max(when, stream.opened_at + opening * opening * kBatchDelay);
  }
  opening_.set(when, [this] { open_pending(); });
}

void Watches::open_pending() {
  Set batch = std::exchange(pending_, {});
  deferred_until_ = {};
  const bool absorbs = (batch & ~was_ended_).any();  // A retry must not interrupt the other watches.
  for (auto newest = streams_.rbegin(); absorbs && newest != streams_.rend(); ++newest) {
    if (newest->watches.count() > batch.count() || !can_reopen(*newest)) break;
    batch |= close(*newest);
  }
  open(batch);
}

void Watches::open(Set batch) {
  const Instant now = context_.loop.now();
  const Route route = router_.avoid_overload();
  if (router_.overloaded_until(route) > now) {
    pending_ |= batch;
    retry_at_ = std::max(router_.overloaded_until(route), now + context_.back_off_in_background(pause_));
    return schedule_opening();
  }
  std::vector<std::string> requests;
  for (std::size_t watch = 0; watch < kWatchCount; ++watch) {
    if (batch[watch]) requests.push_back(request_for(watch));
  }
  const milliseconds heartbeat = batch == Set().set(kClusterWatch) ? kDiscoveryHeartbeat : kHeartbeat;
  const std::string fields = R"("heartbeatMs":)" + std::to_string(heartbeat.count()) + R"(,"watches":[)" +
                             joined(requests, ",") + "]";

  streams_.remove_if([](const Stream& stream) { return stream.watches.none(); });
  Stream& stream = streams_.emplace_back(Stream{std::make_unique<Connection>(context_), batch, now});
  stream.connection->expect_events(
      [this, &stream](std::string_view name, std::string_view data) { on_event(stream, name, data); });
  stream.connection->post(route, "streams/watch", fields, kOpenTimeout,
                          [this, &stream](const Response& response) { on_failure(stream, response); });
  stream.connection->set_silence_limit(3 * heartbeat);
}

/// The stream stays in the list, because the caller may be a callback of its connection.
Watches::Set Watches::close(Stream& stream) {
  stream.connection->close();
  stream.leave_at = kNever;
  current_ &= ~stream.watches;
  return std::exchange(stream.watches, {});
}

void Watches::consolidate() {
  if (streams_.size() > 1 && !reopen_all())
    consolidation_.set_after(kConsolidateAfter, [this] { consolidate(); });
}

bool Watches::can_reopen(const Stream& stream) const {
  return (stream.watches & ~current_).none() && stream.leave_at == kNever && !router_.is_failing();
}

bool Watches::reopen_all() {
  for (const Stream& stream : streams_) {
    if (pending_.any() || !can_reopen(stream)) return false;
  }
  Set batch;
  for (Stream& stream : streams_) batch |= close(stream);
  if (batch.any()) open(batch);
  return true;
}

std::string Watches::request_for(std::size_t watch) const {
  const std::string start = R"({"id":")" + std::to_string(watch) + R"(",)";
  if (watch == kClusterWatch) return start + R"("cluster":{}})";
  if (watch == kKeysWatch) {
    return start + R"("keys":{"options":{"progressMs":5000},"range":{"prefix":"/bench/fleet/"},)" +
           R"("seen":{"clusterId":)" + std::to_string(cluster_id_) + R"(,"epoch":)" + std::to_string(epoch_) +
           R"(,"revision":)" + std::to_string(next_revision_ - 1) + R"(},"startRevision":)" +
           std::to_string(next_revision_) + "}}";
  }
  return start + R"("service":{"linearizable":true,"routable":true,"service":")" +
         services_[watch - kFirstResolver] + R"("}})";
}

void Watches::on_event(Stream& stream, std::string_view name, std::string_view data) {
  const Instant now = context_.loop.recent();
  if (name == "started" || name == "heartbeat") {
    const milliseconds interval(json_number(data, "heartbeatMs"));
    if (interval.count() > 0) stream.connection->set_silence_limit(3 * interval);
  } else if (name == "leaderLost") {
    // If the previous member had no leader either, the cluster is probably holding an election.
    stream.leave_at = std::exchange(is_leaderless_, true) ? now + kHeartbeat : now;
  } else if (name == "leaderFound") {
    stream.leave_at = kNever;
  } else if (name == "ended") {
    return on_watch_ended(stream, data);
  } else {
    on_watch_event(name, data);
    was_ended_ &= ~current_;
    schedule_opening();
  }
  if (now >= stream.leave_at) return on_failure(stream, {});
  if (stream.leave_at == kNever && now - stream.opened_at >= kHealthyAfter) on_healthy(stream);
}

void Watches::on_watch_event(std::string_view name, std::string_view data) {
  const std::size_t watch = json_number(data, "id");
  if (name == "watching" && watch == kKeysWatch) {
    cluster_id_ = json_number(data, "clusterId");
    current_.set(watch);
  } else if (name == "keys") {
    next_revision_ = json_number(data, "nextRevision");
    epoch_ = json_number(data, "epoch");
    for (; !data.empty(); take_until(data, R"("value":)")) {
      if (const std::uint64_t value = json_number(data, "value")) context_.setting_received(value);
    }
  } else if (name == "cluster") {
    current_.set(kClusterWatch);
  } else if (name == "service" && watch < added_ && !current_[watch] &&
             json_text(data, "complete") == "true") {
    current_.set(watch);
    if (watch + 1 == added_ && resolver_started_) std::exchange(resolver_started_, {})();
  }
}

void Watches::on_watch_ended(Stream& stream, std::string_view data) {
  context_.last_error = data;
  if (blames_member(data)) router_.leave(stream.connection->route());
  const std::size_t watch = json_number(data, "id");
  current_.reset(watch);
  if (stream.watches.reset(watch).none()) close(stream);
  if (stream.is_healthy) ended_pause_ = {};
  if (ended_.none())
    ended_retry_.set_after(context_.back_off_in_background(ended_pause_), [this] { retry_ended(); });
  ended_.set(watch);
  was_ended_.set(watch);
}

void Watches::retry_ended() {
  for (std::size_t watch = 0; watch < kWatchCount; ++watch) {
    if (ended_[watch]) add(watch);
  }
  ended_.reset();
}

void Watches::on_healthy(Stream& stream) {
  if (router_.succeeded(stream.connection->route())) hurry();
  if (std::exchange(stream.is_healthy, true)) return;
  pause_ = {};
  is_leaderless_ = false;
  if (!std::exchange(has_failed_over_, false)) return;
  rebalancing_.set_after(context_.between(std::chrono::minutes(1), std::chrono::minutes(5)), [this] {
    router_.rebalance();
    reopen_all();
  });
}

void Watches::on_failure(Stream& stream, const Response& response) {
  const bool has_other_address = record_failure(router_, *stream.connection, response);
  pending_ |= close(stream);
  deferred_until_ = {};
  // Streams that were open together count as one failure.
  if (stream.opened_at >= failed_at_) {
    const bool skips_pause = stream.is_healthy || has_other_address || response.retry_after() > Duration(0);
    failed_at_ = context_.loop.now();
    retry_at_ = skips_pause ? failed_at_ : failed_at_ + context_.back_off_in_background(pause_);
    has_failed_over_ = true;
    rebalancing_.cancel();
  }
  schedule_opening();
}

void Watches::hurry() {
  retry_at_ = std::min(retry_at_, context_.loop.now() + context_.between({}, milliseconds(1000)));
  schedule_opening();
}

}  // namespace holdfast::bench::fleet
