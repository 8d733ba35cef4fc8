#include "rpc/protocols/http/v1/event_stream.h"

#include <algorithm>
#include <utility>

#include "base/json_string.h"
#include "base/limits.h"
#include "net/kj_time.h"
#include "node/earliest.h"
#include "rpc/methods/page.h"
#include "rpc/protocols/http/transport/response.h"
#include "rpc/protocols/http/v1/native_json.h"

namespace holdfast::rpc::http {

namespace {

// Between comments, so that proxies keep an idle connection open.
constexpr milliseconds kLongestSilence{15'000};
// Small events are written together up to this size.
constexpr std::size_t kStreamCapacityBytes = 64 * limits::kKiB;
constexpr std::size_t kEventOverheadBytes = 128;
constexpr std::size_t kEventEncodings = 2;  // Cap'n Proto and JSON
constexpr int kSourcesPerTurn = 16;

/// The JSON of a list in the event's parameters, which all watchers share.
std::shared_ptr<SharedText> json_of_list(const std::shared_ptr<EncodedEvent>& event, unsigned index,
                                         JsonWriter list) {
  auto encode = [writer = std::move(list)](std::string& out, std::size_t bytes) mutable {
    return writer.write(out, bytes);
  };
  return {event, &event->json_lists.try_emplace(index, std::move(encode)).first->second};
}

std::string event_head(std::string_view name) { return "event: " + std::string(name) + "\ndata: "; }

}  // namespace

capnp::DynamicStruct::Reader params_of(EncodedEvent& event) {
  return event.call.params().asReader().getAs<capnp::DynamicStruct>(event.method.getParamType());
}

EventStream::EventStream(const Client& client, std::size_t sources)
    : context_(client.context),
      connection_(client.options().share()),
      sources_(sources),
      backlog_(context_, connection_,
               [this](std::string_view piece) {
                 text_ += piece;
                 wake_writer();
               }),
      charge_(client.channel.accounts.responses),
      cluster_(context_.cluster_monitor, connection_, [this] {
        if (is_leader_event_due()) wake_writer();
      }) {
  context_.overload.add_stream();
}

void EventStream::enable_heartbeats(milliseconds requested, milliseconds longest) {
  requested_heartbeat_ = requested;
  longest_heartbeat_ = longest;
  heartbeat_ = context_.overload.heartbeat_interval(requested, longest);
}

kj::Promise<void> EventStream::wait_for_turn() {
  is_queued_ = true;
  heartbeat_ = std::max(requested_heartbeat_, longest_heartbeat_);
  auto turn = kj::newPromiseAndFulfiller<void>();
  context_.overload.when_turn([stream = kj::mv(turn.fulfiller)]() mutable {
    const bool is_open = stream->isWaiting();
    stream->fulfill();
    return is_open;
  });
  return turn.promise.then([this] { is_queued_ = false; });
}

kj::Promise<void> EventStream::respond(Client& client, Response& response,
                                       capnp::DynamicStruct::Reader started) {
  has_started_ = true;
  text_ = event_head("started");
  write_json(started, text_);
  text_ += "\n\n";
  auto out = start_stream(client.channel, response, content_headers("text/event-stream"));
  auto written = write_to(*out, client.channel.timer);
  return written.attach(kj::mv(out));
}

kj::Promise<void> EventStream::send(const std::shared_ptr<EncodedEvent>& event, std::string_view name,
                                    std::string_view id) {
  const auto params = params_of(*event);
  std::string text = event_head(name.empty() ? event->method.getProto().getName().cStr() : name) + '{';
  if (!id.empty()) write_json_string(id, text.append("\"id\":"));
  bool is_first = id.empty();
  const auto values = params.as<capnp::AnyStruct>();
  for (const FieldLayout& field : layout_of(params.getSchema()).fields) {
    if (field.value.kind == ValueKind::kStruct && field.in(values).isNull()) continue;
    text.append(field.label, std::exchange(is_first, false) ? 1 : 0);
    if (field.value.kind == ValueKind::kList) {
      backlog_.add(std::exchange(text, {}));
      backlog_.add(json_of_list(event, field.value.pointer, JsonWriter(values, field)));
    } else {
      JsonWriter(values, field).write(text);
    }
  }
  backlog_.add(text + "}\n\n");
  auto written = kj::newPromiseAndFulfiller<void>();
  queued_.push_back({EventShare(event, event->bytes, kEventEncodings), kj::mv(written.fulfiller)});
  queued_bytes_ += event->bytes + kEventOverheadBytes;
  backlog_.start();
  // A blocked writer does not update the charge.
  if (writing_bytes_ > 0 && queued_bytes_ > kStreamCapacityBytes) update_charge();
  return kj::mv(written.promise);
}

void EventStream::end_source() {
  if (--sources_ == 0) wake_writer();
}

kj::Promise<void> EventStream::write_to(kj::AsyncOutputStream& out, kj::Timer& timer) {
  auto write_more = [this, &out, &timer] { return write_to(out, timer); };
  writing_bytes_ = 0;
  if (text_.empty() && backlog_.empty()) {
    for (QueuedEvent& event : std::exchange(queued_, {})) event.written->fulfill();
    queued_bytes_ = 0;
    if (sources_ == 0) return kj::READY_NOW;
    schedule_waiting();
    if (is_leader_event_due()) {
      reported_leader_lost_ = !reported_leader_lost_;
      text_ = event_head(reported_leader_lost_ ? "leaderLost" : "leaderFound") + leader_data_ + "\n\n";
    }
  }
  update_charge();
  if (text_.empty()) {
    backlog_.resume();
    return wait_for_text(timer).then(kj::mv(write_more));
  }
  auto text = kj::heap<std::string>(std::exchange(text_, {}));
  writing_bytes_ = text->capacity();
  auto written = out.write(text->data(), text->size());
  return written.attach(kj::mv(text)).then(kj::mv(write_more));
}

kj::Promise<void> EventStream::wait_for_text(kj::Timer& timer) {
  auto awaited = kj::newPromiseAndFulfiller<void>();
  awaited_ = kj::mv(awaited.fulfiller);
  const milliseconds silence = heartbeat_ > milliseconds(0) ? heartbeat_ : kLongestSilence;
  // The heartbeats of all streams share the loop's wake-ups, and are never late for that.
  const Duration tick = std::min<Duration>(node::kIdleTick, silence / 5);
  const Instant now = context_.loop.recent();
  const Duration delay = node::next_tick(now + silence - tick, tick) - now;
  return awaited.promise.exclusiveJoin(timer.afterDelay(net::to_kj(delay)).then([this] {
    if (text_.empty() && backlog_.empty()) text_ = next_heartbeat();
  }));
}

std::string EventStream::next_heartbeat() {
  if (heartbeat_ == milliseconds(0) || is_queued_) return ":\n\n";
  const milliseconds interval =
      context_.overload.heartbeat_interval(requested_heartbeat_, longest_heartbeat_);
  if (std::exchange(heartbeat_, interval) == interval) return event_head("heartbeat") + "{}\n\n";
  return event_head("heartbeat") + "{\"heartbeatMs\":" + std::to_string(interval.count()) + "}\n\n";
}

void EventStream::wake_writer() {
  if (awaited_) awaited_->fulfill();
}

void EventStream::update_charge() {
  std::size_t bytes = writing_bytes_ + text_.capacity();
  if (!backlog_.empty()) {
    for (const QueuedEvent& event : queued_) bytes += event.memory.bytes();
  }
  charge_.set(bytes);
}

bool EventStream::is_leader_event_due() const {
  return cluster_.is_leader_lost() != reported_leader_lost_ && !leader_data_.empty();
}

bool EventStream::has_capacity() const { return has_started_ && queued_bytes_ < kStreamCapacityBytes; }

void EventStream::when_room(Callback<void()> then) {
  waiting_.push_back(std::move(then));
  schedule_waiting();
}

void EventStream::schedule_waiting() {
  if (waiting_.empty() || !has_capacity() || std::exchange(is_scheduled_, true)) return;
  context_.answers.add(connection_, kCostOfPage, lifetime_.guard([this] { serve_waiting(); }));
}

void EventStream::serve_waiting() {
  is_serving_ = true;
  for (int i = 0; i < kSourcesPerTurn && !waiting_.empty() && has_capacity(); ++i) {
    Callback<void()> then = std::move(waiting_.front());
    waiting_.pop_front();
    context_.answers.charge(1);
    then();
  }
  is_serving_ = is_scheduled_ = false;
  schedule_waiting();
}

}  // namespace holdfast::rpc::http
