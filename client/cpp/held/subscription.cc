#include "client/cpp/held/subscription.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {
using session::Decision;
using session::Outcome;

/// A member that ended the watch sooner than this was no good, and the pauses go on growing.
constexpr Duration kServedWell = std::chrono::seconds(1);

session::Retry fresh_retry(Instant deadline) {
  return {session::Repeat::kRead, deadline,
          Random(static_cast<std::uint64_t>(now().time_since_epoch().count()))};
}

bool may_recover(Errc code) { return is_safe_to_retry(code) || is_unknown(code); }
}  // namespace

milliseconds pause_after_denial(milliseconds previous) {
  return std::clamp<milliseconds>(previous * 2, std::chrono::seconds(1), std::chrono::seconds(5));
}

Subscription::Subscription(Engine& engine, std::uint64_t number, std::string what)
    : engine_(engine),
      number_(number),
      what_(std::move(what)),
      retry_(fresh_retry(engine.call_deadline())),
      serving_(kj::READY_NOW) {}

Subscription::~Subscription() noexcept(false) = default;

kj::Promise<Result<void>> Subscription::begin(IfUnavailable if_unavailable) {
  if_unavailable_ = if_unavailable;
  auto beginning = kj::newPromiseAndFulfiller<Result<void>>();
  beginning_ = kj::mv(beginning.fulfiller);
  start_serving();
  return kj::mv(beginning.promise);
}

void Subscription::begin_in_background() {
  begun_ = true;
  retry_ = fresh_retry(kNever);
  start_serving();
}

void Subscription::start_serving() {
  serving_ = serve().eagerlyEvaluate([this](kj::Exception&& exception) {
    give_up({Errc::kCorrupt, exception.getDescription().cStr(), {}});
  });
}

void Subscription::stop() {
  over_ = true;
  unsubscribed();
  engine_.discard(number_);
}

void Subscription::close() {
  if (!std::exchange(over_, true)) {
    unsubscribed();
    finish({Errc::kCancelled, "the client was closed", {}});
  }
}

void Subscription::ended(Error error) {
  if (member_ended_.get() != nullptr) {
    member_ended_->fulfill(std::move(error));
  }
}

kj::Promise<void> Subscription::serve() {
  if (over_) {
    return kj::READY_NOW;
  }
  if (engine_.login().is_due()) {
    return engine_.login().ensure().then(
        [this](Result<void> done) { return done ? serve() : again(nullptr, std::move(done.error())); });
  }
  // Once it has begun it goes on for ever.
  Instant deadline = begun_ ? kNever : retry_.deadline();
  return engine_.calls()
      .link_for_watch(rejections_, deadline)
      .then([this](Result<kj::Own<Link>> link) -> kj::Promise<void> {
        if (!link) {
          return again(nullptr, std::move(link.error()));
        }
        if (auto supported = (*link)->check_level(); !supported)
          return again(nullptr, std::move(supported.error()));
        return serve_over(kj::mv(*link));
      });
}

kj::Promise<void> Subscription::serve_over(kj::Own<Link> link) {
  using Handle = std::expected<schema::Handle::Client, LinkFailure>;
  auto member_ended = kj::newPromiseAndFulfiller<Error>();
  member_ended_ = kj::mv(member_ended.fulfiller);
  Link& used = *link;
  sent_at_ = now();
  const milliseconds limit = attempt_timeout();
  auto subscribed =
      kj::evalNow([this, &used, limit]() {
        return subscribe(Attempt{used, engine_.login().token(), session::member_timeout(limit), {}});
      })
          .then(
              [](Result<schema::Handle::Client> handle) -> Handle {
                if (!handle) return std::unexpected(LinkFailure::response(std::move(handle.error())));
                return kj::mv(*handle);
              },
              [](kj::Exception&& exception) -> Handle {
                return std::unexpected(LinkFailure::silence(exception.getDescription().cStr()));
              })
          .exclusiveJoin(engine_.loop().timer().afterDelay(delay(Duration(limit))).then([]() -> Handle {
            return std::unexpected(LinkFailure::silence("no response in time"));
          }));
  if (engine_.calls().has_choice()) {
    // A watch can need a quorum, so a partitioned member would hold the request until the timeout.
    subscribed = subscribed.exclusiveJoin(
        member_failed(used).then([](LinkFailure why) -> Handle { return std::unexpected(std::move(why)); }));
  }
  return subscribed
      .then([this, &used,
             ended = kj::mv(member_ended.promise)](Handle handle) mutable -> kj::Promise<LinkFailure> {
        if (!handle) {
          return std::move(handle.error());
        }
        served_since_ = now();
        denial_pause_ = {};
        rejections_ = 0;
        begun_ = true;
        if (beginning_.get() != nullptr) {
          beginning_->fulfill({});
          beginning_ = nullptr;
        }
        return ended.then([](Error error) { return LinkFailure::response(std::move(error)); })
            .exclusiveJoin(member_failed(used))
            .attach(kj::mv(*handle));
      })
      // attach() would keep the link's socket open during all later attempts.
      .then([this, link = kj::mv(link)](LinkFailure failure) mutable {
        unsubscribed();
        return again(link.get(), std::move(failure.error), failure.action);
      });
}

milliseconds Subscription::attempt_timeout() const {
  if (begun_) return engine_.options().call_timeout;
  return std::chrono::ceil<milliseconds>(attempt_limit(
      std::max<Duration>(retry_.deadline() - now(), milliseconds(1)), engine_.calls().has_choice()));
}

kj::Promise<LinkFailure> Subscription::member_failed(Link& link) {
  return engine_.calls().has_choice() ? link.stalled() : link.useless();
}

kj::Promise<void> Subscription::again(Link* link, Error error, session::MemberAction action) {
  if (over_) {
    return kj::READY_NOW;
  }
  const bool logs_in_again = engine_.login().retries_after(error.code, sent_at_);
  if (!logs_in_again) attempt_failed(error);
  if (logs_in_again || (begun_ && engine_.login().awaits_rotation(error))) {
    error.code = Errc::kUnavailable;
    link = nullptr;  // the member is not to blame
  }
  if (begun_ && error.code == Errc::kPermissionDenied &&
      outlasts_denial({error.code, what_ + ": " + error.message, {}})) {
    denial_pause_ = pause_after_denial(denial_pause_);
    return engine_.loop().timer().afterDelay(delay(denial_pause_)).then([this]() { return serve(); });
  }
  if (!may_recover(error.code)) {
    give_up(std::move(error));
    return kj::READY_NOW;
  }
  if (error.code == Errc::kOverloaded || rejections_ > 0) ++rejections_;
  if (link != nullptr && error.code == Errc::kOverloaded) {
    engine_.calls().watch_rejected(*link);  // only this watch moves
  } else if (link != nullptr) {
    engine_.calls().failed(*link, action, error.message);
  }
  Instant at = now();
  if (served_since_ != kNever && at - served_since_ > kServedWell) {
    retry_ = fresh_retry(kNever);
    served_since_ = kNever;
  }
  Decision decision = retry_.after(Outcome::error(error.code), at);
  if (decision.action == Decision::Action::kAgain) {
    return engine_.loop().timer().afterDelay(delay(at, decision.at)).then([this]() { return serve(); });
  }
  if (!begun_ && if_unavailable_ == IfUnavailable::kGoOn) {
    begun_ = true;
    beginning_->fulfill(Result<void>(fail(Errc::kUnavailable, what_ + ": " + error.message)));
    beginning_ = nullptr;
  }
  if (begun_) {
    retry_ = fresh_retry(kNever);
    return serve();
  }
  give_up({Errc::kUnavailable, std::move(error.message), {}});
  return kj::READY_NOW;
}

void Subscription::give_up(Error error) {
  over_ = true;
  unsubscribed();
  error.message = what_ + ": " + error.message;
  if (beginning_.get() != nullptr) {
    auto beginning = kj::mv(beginning_);
    beginning->fulfill(Result<void>(fail(std::move(error))));
    engine_.discard(number_);
    return;
  }
  finish(std::move(error));
}

}  // namespace holdfast::sdk
