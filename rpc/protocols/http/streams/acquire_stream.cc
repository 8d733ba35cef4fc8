#include <algorithm>
#include <cstddef>
#include <utility>

#include "rpc/events/queue_position.h"
#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/http/streams/stream_request.h"

namespace holdfast::rpc::http {

namespace {

using AcquireEvents = schema::Streams::AcquireEvents;

/// Every grant moves every waiter. The pause grows with the position, so the events per second for one lock
/// grow much more slowly than its queue, however often the lock is granted.
kj::Duration pause_at(std::size_t position) {
  constexpr std::size_t kLeastMs = 20;
  constexpr std::size_t kMostMs = 5'000;
  return static_cast<std::int64_t>(std::min(kLeastMs + 2 * position, kMostMs)) * kj::MILLISECONDS;
}

/// Sends `queued` whenever the position has changed.
class PositionReporter {
 public:
  PositionReporter(const StreamRequest& request, const AcquireLock& acquire, const CallOptions& options)
      : request_(request), position_(request.client.context.queue_position(acquire, options)) {}

  /// Never resolves.
  kj::Promise<Result<Answer>> run() {
    auto changed = kj::newPromiseAndFulfiller<void>();
    changed_ = kj::mv(changed.fulfiller);
    position_.on_change(lifetime_.guard([this] { changed_->fulfill(); }));
    return report()
        .then([this] { return request_.client.channel.timer.afterDelay(pause_at(reported_)); })
        .then([changed = kj::mv(changed.promise)]() mutable { return kj::mv(changed); })
        .then([this] { return wait_for_turn(); })
        .then([this] { return run(); });
  }

 private:
  kj::Promise<void> report() {
    const std::size_t position = position_.read();
    if (position == 0 || std::exchange(reported_, position) == position) return kj::READY_NOW;
    const auto event = new_event<AcquireEvents>("queued");
    event->call.params().initAs<AcquireEvents::QueuedParams>().setPosition(position);
    return request_.stream.send(event);
  }

  kj::Promise<void> wait_for_turn() {
    auto turn = kj::newPromiseAndFulfiller<void>();
    turn_ = kj::mv(turn.fulfiller);
    request_.stream.when_room(lifetime_.guard([this] { turn_->fulfill(); }));
    return kj::mv(turn.promise);
  }

  const StreamRequest& request_;
  kj::Own<kj::PromiseFulfiller<void>> changed_;
  kj::Own<kj::PromiseFulfiller<void>> turn_;
  QueuePosition position_;
  std::size_t reported_ = 0;
  node::Lifetime lifetime_;
};

std::shared_ptr<EncodedEvent> last_event(const Result<Answer>& answer) {
  if (!answer) {
    auto event = new_event<AcquireEvents>("ended", answer.error().message.size());
    write_error(answer.error(), event->call.params().initAs<AcquireEvents::EndedParams>().initError());
    return event;
  }
  const auto& grant = std::get<node::Grant>(*answer);
  auto event = new_event<AcquireEvents>("granted");
  auto params = event->call.params().initAs<AcquireEvents::GrantedParams>();
  params.setToken(grant.token.value());
  params.setRevision(grant.revision.value());
  params.setOuterLease(grant.outer_lease.value());
  return event;
}

}  // namespace

kj::Promise<void> run_acquire(const StreamRequest& request, const AcquireLock& acquire) {
  const CallOptions options = request.options(/*lasts=*/false);
  auto stopped = request.client.channel.when_closing().then([]() -> Result<Answer> {
    return fail(
        Errc::kUnknown,
        "this member is stopping, and the request may still be queued; repeat or cancel it on another "
        "member");
  });
  auto reporter = kj::heap<PositionReporter>(request, acquire, options);
  auto reporting = reporter->run();
  return ask(request.client.context, acquire, options)
      .exclusiveJoin(kj::mv(stopped))
      .exclusiveJoin(reporting.attach(kj::mv(reporter)))
      .then([&stream = request.stream](const Result<Answer>& answer) {
        stream.end_source();
        return stream.send(last_event(answer));
      });
}

}  // namespace holdfast::rpc::http
