#include <algorithm>
#include <bit>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "rpc/call_sequence.h"
#include "rpc/methods/page.h"
#include "rpc/methods/watch.h"
#include "rpc/protocols/etcd/api/watch.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"

namespace holdfast::rpc::etcd {

namespace {

/// etcd's Watch: one stream for many watches. Each is taken from as long as little waits for the client.
/// Requests are answered in order, and wait for the same room.
///
/// A message that has no events and neither creates nor cancels promises that everything up to its revision
/// was told.
///
/// etcd's clients never reopen a canceled watch, so a watch for which this member has no capacity is delayed.
/// The established watches continue, unless the stream ends so that its client tries another member.
class WatchStream final : public Work {
 public:
  WatchStream(const Invocation& invocation, Responder& responder);
  ~WatchStream() override;

  void receive(const google::protobuf::Message& message) override;
  void requests_ended() override;

 private:
  struct Watched;

  void serve();
  void confirm();
  void await_own_writes();
  Result<void> create(const pb::WatchCreateRequest& asked);
  Result<void> open(std::int64_t id, const pb::WatchCreateRequest& asked, config::KeyRange range);
  Duration progress_interval(std::int64_t id) const;
  void refuse_watch(std::string_view reason);
  void cancel(std::int64_t id);

  void handle(pb::WatchRequest request);
  void serve_in_order();
  bool is_shortage(const Error& error) const;
  void wait_for_capacity(const Error& shortage);
  void redirect(const Error& shortage);
  std::size_t watches_of_connection() const { return caller_->link ? caller_->link->dependents.watches : 0; }

  void take_turn(Watched& watched);
  void tell_held_back();
  void tell(Watched& watched, std::size_t most_bytes);
  void send_changes(const Watched& watched, const std::shared_ptr<KeyEvents>& batch);
  void watch_ended(std::int64_t id, const Error& why);
  void request_progress();
  void tell_progress();

  void wait_for_room();
  void room();
  void forget(std::int64_t id);
  void end(const Status& status);

  pb::WatchResponse response(std::int64_t id, Revision revision) const;
  CallOptions options() const;
  Revision newest() const { return context_.revision(); }

  ProtocolContext& context_;
  Responder& responder_;
  const std::shared_ptr<const Caller> caller_;
  const bool resumes_watches_;
  const bool accepts_progress_;
  bool is_over_ = false;
  bool requests_ended_ = false;

  std::deque<pb::WatchRequest> requests_;  // not answered yet
  std::size_t request_bytes_ = 0;
  // Of the requests, so many came before this was the cluster's newest revision.
  std::size_t confirmed_ = 0;
  Revision confirmed_at_;
  bool is_confirming_ = false;
  std::size_t past_fence_ = 0;  // the number of requests that have already waited at the ReadFence
  bool is_at_fence_ = false;

  std::list<pb::WatchRequest>
      delayed_;  // a watch that waits for capacity, and the requests that must follow it
  std::size_t delayed_bytes_ = 0;
  Duration waited_{0};  // for capacity, by all watches so far
  const WatchRedirects::History redirects_;
  std::unique_ptr<Loop::Timer> retry_;

  std::map<std::int64_t, std::unique_ptr<Watched>> watches_;
  std::int64_t next_id_ = 0;
  std::int64_t told_last_ = -1;  // by tell_progress()
  bool waits_for_room_ = false;
  std::deque<std::int64_t> held_back_;  // watches that have something to take, and wait for room

  CallSequence calls_;
  node::Lifetime lifetime_;
};

// Of the stream, not of one watch.
constexpr std::int64_t kNoWatch = -1;
// For a watch from now on to hear how far the cluster is. Without a leader it begins where this member is.
constexpr milliseconds kConfirmTimeout{2000};
// What fragments stay below.
constexpr std::size_t kMaxFragmentBytes = 2 * limits::kMiB;
// Of telling all watches, before their progress; then others have a turn.
constexpr milliseconds kMaxTurn{5};
constexpr Duration kCapacityRetryInterval = WatchRedirects::kFirstPause;
// A stream without watches reports the shortage after this time, even if no other member has capacity.
// etcd's Go client retries within 100 ms, so the member sets the pace.
constexpr milliseconds kMaxEmptyStreamWait{5000};
// Only a client that does not wait for its responses can reach this limit.
constexpr std::size_t kMaxDelayedBytes = limits::kMiB;

bool is_empty(const config::KeyRange& range) { return !range.end.empty() && range.end <= range.begin; }

bool begins_now(const pb::WatchRequest& request) {
  return request.has_create_request() && request.create_request().start_revision() == 0;
}

bool refers_to_now(const pb::WatchRequest& request) {
  return begins_now(request) || request.has_progress_request();
}

/// Go's client logs in again on exactly these texts.
std::string why_not_opened(const Error& error) {
  if (!is_access_refusal(error.code)) return "etcdserver: " + error.message;
  const std::string code = error.code == Errc::kNotLoggedIn    ? "InvalidArgument"
                           : error.code == Errc::kInvalidToken ? "Unauthenticated"
                                                               : "PermissionDenied";
  return "rpc error: code = " + code + " desc = " + status_of(error).message;
}

/// What it takes while it waits.
std::size_t cost_of(const pb::WatchRequest& request) { return sizeof(request) + request.ByteSizeLong(); }

/// At most what it takes in a message.
std::size_t event_bytes(const config::KeyValue& key) {
  constexpr std::size_t kNumbers = 64;
  return key ? key.key().size() + key.value().size() + kNumbers : 0;
}

/// The index after the last change of the fragment that starts at `first`.
std::size_t end_of_fragment(const std::vector<config::Change>& changes, std::size_t first) {
  std::size_t bytes = 0;
  for (std::size_t last = first; last < changes.size(); ++last) {
    bytes += event_bytes(changes[last]) + event_bytes(changes[last].before);
    if (last > first && bytes >= kMaxFragmentBytes) return last;
  }
  return changes.size();
}

struct WatchStream::Watched final : private Watch::Listener {
  Watched(WatchStream& stream_in, std::int64_t id_in, const pb::WatchCreateRequest& asked,
          std::shared_ptr<Watch> watch_in)
      : stream(stream_in), id(id_in), fragment(asked.fragment()), watch(std::move(watch_in)) {
    watch->tell(*this);
  }

  void ready() override { stream.take_turn(*this); }

  WatchStream& stream;
  const std::int64_t id;
  const bool fragment;
  const std::shared_ptr<Watch> watch;  // owner: this
};

WatchStream::WatchStream(const Invocation& invocation, Responder& responder)
    : context_(invocation.context),
      responder_(responder),
      caller_(invocation.caller),
      resumes_watches_(invocation.resumes_watches),
      accepts_progress_(invocation.accepts_progress),
      redirects_(context_.watch_redirects.history_of(*caller_)),
      calls_(context_) {}

WatchStream::~WatchStream() = default;

/// Of the calls that it makes.
CallOptions WatchStream::options() const {
  CallOptions options;
  options.timeout = kConfirmTimeout;
  options.caller = caller_;
  options.protocol = Protocol::kEtcd;
  options.at_once = true;
  return options;
}

pb::WatchResponse WatchStream::response(std::int64_t id, Revision revision) const {
  pb::WatchResponse response;
  write_header(context_, revision, *response.mutable_header());
  response.set_watch_id(id);
  return response;
}

// --- Requests ---

void WatchStream::receive(const google::protobuf::Message& message) {
  if (is_over_) return;
  const auto& request = static_cast<const pb::WatchRequest&>(message);
  request_bytes_ += cost_of(request);
  if (request_bytes_ > limits::kMaxConnectionCallBytes) return end(refusals::kTooManyRequests.status());
  requests_.push_back(request);
  serve();
}

void WatchStream::requests_ended() {
  requests_ended_ = true;
  if (!is_over_ && requests_.empty() && delayed_.empty() && watches_.empty()) end({});
}

void WatchStream::serve() {
  while (!is_over_ && !is_at_fence_ && !requests_.empty()) {
    if (!responder_.has_room()) return wait_for_room();
    // The caller's login or right may be newer than what this member has.
    const bool needs_right = requests_.front().has_create_request() && context_.has_users();
    if (confirmed_ == 0 && (needs_right || refers_to_now(requests_.front()))) return confirm();
    const bool has_waited = confirmed_ > 0 || past_fence_ > 0;
    if (!has_waited && requests_.front().has_create_request() && context_.read_fence.is_closed())
      return await_own_writes();
    pb::WatchRequest request = std::move(requests_.front());
    requests_.pop_front();
    request_bytes_ -= cost_of(request);
    if (confirmed_ > 0) --confirmed_;
    if (past_fence_ > 0) --past_fence_;
    handle(std::move(request));
  }
  if (requests_ended_) requests_ended();
}

/// A watch from now on begins after every write that was acknowledged before its request came, also on a
/// member that does not have them yet.
void WatchStream::confirm() {
  if (std::exchange(is_confirming_, true)) return;
  calls_.ask(NewestRevision{}, options(), [this, covered = requests_.size()](Result<Answer> newest) {
    is_confirming_ = false;
    confirmed_ = covered;
    if (newest) confirmed_at_ = std::max(confirmed_at_, std::get<Position>(*newest).revision);
    serve();
  });
}

void WatchStream::await_own_writes() {
  is_at_fence_ = true;
  context_.read_fence.hold(ReadFence::kMaxHold, lifetime_.guard([this, covered = requests_.size()] {
    is_at_fence_ = false;
    past_fence_ = covered;
    serve();
  }));
}

/// Errors: a shortage, in which case nothing was sent. The client receives any other rejection.
Result<void> WatchStream::create(const pb::WatchCreateRequest& asked) {
  const std::string first_key(1, '\0');
  config::KeyRange range = range_of(asked.key().empty() ? first_key : asked.key(), asked.range_end());
  Result<void> answered;
  if (is_empty(range)) {
    refuse_watch("mvcc: watcher range is empty");
  } else if (asked.watch_id() == 0) {
    while (watches_.contains(next_id_)) ++next_id_;
    answered = open(next_id_, asked, std::move(range));
    if (answered) ++next_id_;
  } else if (watches_.contains(asked.watch_id())) {
    refuse_watch("mvcc: duplicate watch ID provided on the WatchStream");
  } else {
    answered = open(asked.watch_id(), asked, std::move(range));
  }
  return answered;
}

Result<void> WatchStream::open(std::int64_t id, const pb::WatchCreateRequest& asked, config::KeyRange range) {
  const Revision now = asked.start_revision() == 0 ? std::max(newest(), confirmed_at_) : newest();
  pb::WatchResponse created = response(id, now);
  created.set_created(true);
  if (asked.start_revision() < 0) {
    responder_.send(created);
    pb::WatchResponse canceled = response(id, {});
    canceled.set_canceled(true);
    const Revision first = std::max(context_.first_watchable(), Revision(1));
    canceled.set_compact_revision(static_cast<std::int64_t>(first.value()));
    responder_.send(canceled);
    return {};
  }
  WatchKeys request{{std::move(range), now.next()}};
  node::ConfigWatchOptions& wanted = request.options;
  if (asked.start_revision() != 0) wanted.from = Revision(static_cast<std::uint64_t>(asked.start_revision()));
  wanted.previous = asked.prev_kv();
  for (const int filter : asked.filters()) {
    wanted.no_puts |= filter == pb::WatchCreateRequest::NOPUT;
    wanted.no_deletes |= filter == pb::WatchCreateRequest::NODELETE;
  }
  if (asked.progress_notify()) wanted.progress = progress_interval(id);
  // A watch of one key resumes without progress, and its program often expects an event in every response.
  wanted.stays_resumable = accepts_progress_ && !wanted.range.is_one_key();
  // etcd never compacts its newest revision, so a watch from that revision must open.
  std::vector<config::Change> recovered;
  if (wanted.from == newest() && wanted.from < context_.first_watchable()) {
    recovered = context_.newest_changes.find(wanted);
    wanted.from = wanted.from.next();
  }
  if (redirects_.is_returning && context_.watch_redirects.take_owed_watch(*caller_))
    request.priority = WatchBudget::Priority::kHigh;
  Result<void> answered;
  // Answered at once: there is nothing to compare.
  calls_.ask(std::move(request), options(), [&, this](Result<Answer> opened) {
    if (!opened && is_shortage(opened.error())) {
      answered = fail(std::move(opened).error());
      return;
    }
    if (!opened) return refuse_watch(why_not_opened(opened.error()));
    responder_.send(created);
    watches_[id] = std::make_unique<Watched>(*this, id, asked, std::get<OpenedWatch>(*opened).watch);
    if (!recovered.empty()) send_changes(*watches_[id], context_.key_events.share({std::move(recovered)}));
  });
  return answered;
}

/// Up to a tenth longer, so that watches that were opened together are not all told at once.
Duration WatchStream::progress_interval(std::int64_t id) const {
  constexpr std::uint64_t kSteps = 16;
  const Duration interval = context_.limits.watch_progress;
  const auto step = (options().connection() + static_cast<std::uint64_t>(id)) % kSteps;
  return interval + interval * static_cast<Duration::rep>(step) / (10 * static_cast<Duration::rep>(kSteps));
}

void WatchStream::refuse_watch(std::string_view reason) {
  pb::WatchResponse refused = response(kNoWatch, newest());
  refused.set_created(true);
  refused.set_canceled(true);
  refused.set_cancel_reason(reason.data(), reason.size());
  responder_.send(refused);
}

void WatchStream::cancel(std::int64_t id) {
  if (watches_.erase(id) == 0) return;
  pb::WatchResponse canceled = response(id, newest());
  canceled.set_canceled(true);
  responder_.send(canceled);
}

// --- Waiting for capacity ---

/// Requests that concern only established watches overtake a delayed watch.
void WatchStream::handle(pb::WatchRequest request) {
  if (request.has_progress_request()) return request_progress();
  if (request.has_cancel_request() && watches_.contains(request.cancel_request().watch_id())) {
    cancel(request.cancel_request().watch_id());
  } else {
    delayed_bytes_ += cost_of(request);
    delayed_.push_back(std::move(request));
  }
  serve_in_order();
}

/// Clients match each `created` response with their oldest request.
void WatchStream::serve_in_order() {
  while (!is_over_ && !delayed_.empty()) {
    const pb::WatchRequest& request = delayed_.front();
    if (request.has_cancel_request()) cancel(request.cancel_request().watch_id());
    const Result<void> answered =
        request.has_create_request() ? create(request.create_request()) : Result<void>();
    if (!answered) {
      const bool is_full = delayed_bytes_ - cost_of(request) > kMaxDelayedBytes;
      return is_full ? redirect(answered.error()) : wait_for_capacity(answered.error());
    }
    delayed_bytes_ -= cost_of(request);
    delayed_.pop_front();
  }
}

/// Streams that used several members share one connection after a restart, and can exceed its limit together.
bool WatchStream::is_shortage(const Error& error) const {
  constexpr std::size_t kLimit = limits::kMaxWatchesPerConnection;
  return error.code == Errc::kOverloaded || (error.code == Errc::kLimitExceeded &&
                                             watches_of_connection() >= kLimit && watches_.size() < kLimit);
}

void WatchStream::wait_for_capacity(const Error& shortage) {
  if (retry_) return;
  const bool can_move = watches_.empty() || resumes_watches_;
  if (can_move && context_.watch_redirects.try_redirect(*caller_, redirects_, watches_.size(), waited_))
    return redirect(shortage);
  if (watches_.empty() && waited_ >= kMaxEmptyStreamWait) return end({Code::kUnavailable, shortage.message});
  retry_ = context_.loop.after(kCapacityRetryInterval, [this] {
    // The fair queue also keeps the timer from being destroyed by its own task.
    context_.answers.add(options().share(), 1, lifetime_.guard([this] {
      retry_.reset();
      waited_ += kCapacityRetryInterval;
      serve_in_order();
      if (requests_ended_) requests_ended();
    }));
  });
}

void WatchStream::redirect(const Error& shortage) {
  // Only a new connection gets past a load balancer. It also restarts a client's own rotation, often at the
  // same member, so the redirects of a stream alternate. Each redirect doubles the pause.
  const auto attempt =
      std::bit_width(static_cast<std::uint64_t>(redirects_.pause / WatchRedirects::kFirstPause));
  const bool drains = watches_.empty() || attempt % 2 == 0;
  // Other watches would keep a drained connection open, so the client's connections would accumulate.
  if (drains && watches_of_connection() <= watches_.size()) responder_.drain_connection();
  end({Code::kUnavailable, shortage.message});
}

// --- What the watches are told ---

void WatchStream::take_turn(Watched& watched) {
  if (held_back_.empty() && responder_.has_room()) return tell(watched, kWatchBatchBytes);
  if (held_back_.empty()) wait_for_room();
  held_back_.push_back(watched.id);
}

/// Serves the watches that waited for room, one per turn, as long as there is room.
void WatchStream::tell_held_back() {
  if (held_back_.empty()) return;
  context_.answers.add(options().share(), kCostOfPage, lifetime_.guard([this] {
    context_.answers.charge(1);
    if (held_back_.empty()) return;
    if (!responder_.has_room()) return wait_for_room();
    const auto found = watches_.find(held_back_.front());
    held_back_.pop_front();
    if (found != watches_.end()) tell(*found->second, kWatchBatchBytes);
    tell_held_back();
  }));
}

void WatchStream::tell(Watched& watched, std::size_t most_bytes) {
  node::ConfigBatch batch = watched.watch->take_keys(most_bytes);
  if (!batch.changes.empty()) {
    send_changes(watched, context_.key_events.share({std::move(batch.changes)}));
  } else if (batch.progress && batch.next > Revision(1)) {
    responder_.send(response(watched.id, batch.next.previous()));
  }
  if (batch.ended) watch_ended(watched.id, *batch.ended);
}

void WatchStream::send_changes(const Watched& watched, const std::shared_ptr<KeyEvents>& batch) {
  const std::vector<config::Change>& changes = batch->changes;
  pb::WatchResponse rest = response(watched.id, changes.back().revision());
  for (std::size_t first = 0, last = 0; first < changes.size(); first = last) {
    last = watched.fragment ? end_of_fragment(changes, first) : changes.size();
    rest.set_fragment(last < changes.size());
    responder_.send(rest, WatchEvents::of(batch, first, last));
  }
}

void WatchStream::watch_ended(std::int64_t id, const Error& why) {
  // etcd's clients resume a broken stream on another member, but give up a canceled watch.
  // A new stream carries the client's current credentials.
  if (why.code == Errc::kUnavailable || why.code == Errc::kInvalidToken)
    return end({Code::kUnavailable, why.message});
  pb::WatchResponse ended = response(id, {});
  ended.set_canceled(true);
  if (why.code == Errc::kCompacted) {
    ended.set_compact_revision(static_cast<std::int64_t>(why.revision.value()));
  } else {
    ended.set_cancel_reason(status_of(why).message);
  }
  responder_.send(ended);
  forget(id);
}

/// The response covers every write that was acknowledged before the request. A member that cannot catch up in
/// time sends no response, like an etcd member whose watches are behind.
void WatchStream::request_progress() {
  auto respond = lifetime_.guard([this, needed = confirmed_at_] {
    if (newest() < needed) return;
    // After what its connection's watches are to be told already.
    context_.answers.add(options().share(), 1, lifetime_.guard([this] { tell_progress(); }));
  });
  if (newest() >= confirmed_at_) return respond();
  context_.read_fence.acknowledge_write(confirmed_at_);
  context_.read_fence.hold(ReadFence::kMaxHold, std::move(respond));
}

/// Told only if every watch was told everything up to it, and none begins later; who was not answered asks
/// again. What is still to be told is told here: under a steady load there is always something. It goes on
/// after the watch that was told last: the first ones would take all the room of a slow client.
void WatchStream::tell_progress() {
  if (is_over_) return;
  const Instant end = context_.loop.now() + kMaxTurn;
  for (std::size_t left = watches_.size(); left > 0 && !watches_.empty(); --left) {
    auto next = watches_.upper_bound(told_last_);
    if (next == watches_.end()) next = watches_.begin();
    if (!responder_.has_room() || context_.loop.now() >= end) return;
    told_last_ = next->first;
    Watched& watched = *next->second;
    if (watched.watch->position() <= newest()) tell(watched, limits::kMaxReadPageBytes);
  }
  const bool all_told = std::all_of(watches_.begin(), watches_.end(), [this](const auto& watched) {
    return watched.second->watch->position() == newest().next();
  });
  // Only Go's client is known not to apply the progress to a watch that is still delayed.
  if (!delayed_.empty() && !resumes_watches_) return;
  if (all_told && !is_over_) responder_.send(response(kNoWatch, newest()));
}

// --- The stream ---

void WatchStream::wait_for_room() {
  if (std::exchange(waits_for_room_, true)) return;
  responder_.when_room(lifetime_.guard([this] { room(); }));
}

void WatchStream::room() {
  waits_for_room_ = false;
  serve();
  tell_held_back();
}

void WatchStream::forget(std::int64_t id) {
  watches_.erase(id);
  if (requests_ended_) requests_ended();
}

void WatchStream::end(const Status& status) {
  is_over_ = true;
  watches_.clear();
  responder_.end(status);
}

std::unique_ptr<Work> watch(const Invocation& invocation, Responder& responder,
                            const google::protobuf::Message*) {
  return std::make_unique<WatchStream>(invocation, responder);
}

}  // namespace

Methods watch_methods() {
  static const Method methods[] = {
      {"etcdserverpb.Watch", "Watch", pb::WatchRequest::default_instance(), true, true, &watch}};
  return methods;
}

}  // namespace holdfast::rpc::etcd
