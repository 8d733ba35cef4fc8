#include "client/cpp/calls/call.h"

#include <algorithm>
#include <memory>

#include "base/limits.h"
#include "client/cpp/calls/caller.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

using session::Decision;
using session::MemberAction;
using session::Outcome;
using session::Repeat;

namespace {

constexpr int kMostLogins = 2;
constexpr milliseconds kRewritePollInterval{100};

/// With another member to try, no attempt takes more than half of what is left; but each gets a fair chance.
constexpr milliseconds kFairChance{500};
/// A call unanswered for so long makes the caller ask whether the member is there at all; a process that is
/// stopped keeps its connections, and says nothing.
constexpr milliseconds kProbeAfter{250};
constexpr Duration kLongestAttempt = std::chrono::hours(24);

Request with_stamp(Request request, bool have_sessions) {
  if (request.repeat == Repeat::kNever && have_sessions && !request.is_login) {
    request.repeat = Repeat::kStamped;
  }
  return request;
}

}  // namespace

Duration attempt_limit(Duration left, bool may_try_elsewhere) {
  if (!may_try_elsewhere) {
    return left;
  }
  return std::max<Duration>(left / 2, std::min<Duration>(left, kFairChance));
}

void Attempt::fill(schema::Call::Builder call) const {
  call.setTimeoutMs(static_cast<std::uint32_t>(std::min(timeout, limits::kMaxCallTimeout).count()));
  call.setSession(stamp.session.value());
  call.setSequence(stamp.sequence);
  call.setAcknowledgedBelow(stamp.acknowledged_below);
  if (!token.empty()) call.setToken(as_text(token));
}

/// What came of an attempt, and whether the member is to blame.
struct Call::Got {
  Outcome outcome;
  std::optional<Error> error;
  bool silent = false;  ///< the connection broke, or nothing came in time

  static Got answer(std::optional<Error> error) {
    if (!error) return {};
    const Outcome outcome = Outcome::error(error->code);
    return {outcome, std::move(error)};
  }
  static Got silence(std::string why) {
    return {{Outcome::Kind::kLost}, Error{Errc::kUnknown, std::move(why), {}}, true};
  }
  /// It did not leave this process.
  static Got not_sent(const kj::Exception& exception) {
    return {
        {Outcome::Kind::kNotSent}, Error{Errc::kUnavailable, exception.getDescription().cStr(), {}}, true};
  }
  static Got exception(const kj::Exception& exception) {
    if (exception.getType() == kj::Exception::Type::UNIMPLEMENTED) {
      return answer(unknown_call());  // it did nothing
    }
    if (auto refusal = access_refusal_in(exception)) return answer(std::move(refusal));
    return silence(exception.getDescription().cStr());
  }
};

Call::Call(Caller& caller, Request request)
    : caller_(caller),
      request_(with_stamp(std::move(request), caller.stamps_ != nullptr)),
      retry_(request_.repeat, request_.deadline, caller.random_.fork()) {}

Call::~Call() noexcept(false) {
  if (link.isLinked()) caller_.sent_.remove(*this);
}

template <typename T, typename Next>
void Call::when(kj::Promise<T> promise, Next next) {
  auto bug = [this](kj::Exception&& exception) {
    give(named(Errc::kCorrupt, exception.getDescription().cStr()));
  };
  caller_.tasks_.add(waits_.wrap(promise.then(std::move(next)).catch_(std::move(bug))));
}

void Call::begin() {
  if (request_.repeat != Repeat::kStamped || stamp_.get() != nullptr) {
    return attempt();
  }
  stamp_ = caller_.stamps_->try_begin();
  if (stamp_.get() != nullptr) {
    return attempt();
  }
  when(caller_.stamps_->begin(request_.deadline), [this](Result<kj::Own<Stamps::Open>> open) {
    if (!open && open.error().code == Errc::kDiskFull) {
      // A full cluster grants no session but still accepts deletes, so the write is sent once without a
      // stamp.
      request_.repeat = Repeat::kNever;
      retry_ = session::Retry(request_.repeat, request_.deadline, caller_.random_.fork());
      return attempt();
    }
    if (!open) {
      return give(named(open.error().code, open.error().message));
    }
    stamp_ = kj::mv(*open);
    attempt();
  });
}

void Call::await_login() {
  auto late =
      caller_.loop_.timer().afterDelay(delay(now(), request_.deadline)).then([this]() -> Result<void> {
        return fail(Errc::kUnavailable,
                    "no member accepted the login in time: " + caller_.channel_.describe());
      });
  when(caller_.login_.ensure().exclusiveJoin(kj::mv(late)), [this](Result<void> done) {
    if (done) return attempt();
    if (retry_after_rewrite(done.error().code)) return;
    give(retry_.ambiguous() ? unknown(done.error().message) : named(done.error().code, done.error().message));
  });
}

bool Call::retry_after_rewrite(Errc code) {
  const bool has_time = now() + kRewritePollInterval + kFairChance < request_.deadline;
  if (request_.is_login || !has_time || !caller_.login_.awaits_rewrite(code)) return false;
  when(caller_.loop_.timer().afterDelay(delay(kRewritePollInterval)), [this] { attempt(); });
  return true;
}

void Call::attempt() {
  link_ = nullptr;
  if (!request_.is_login) {
    if (caller_.login_.is_due()) return await_login();
    caller_.login_.look_again();
  }
  // After a suspect member, link() waits for a running probe.
  if (!has_suspected_) link_ = caller_.channel_.current();
  if (link_.get() != nullptr) {
    return send();
  }
  when(caller_.channel_.link(request_.deadline), [this](Result<kj::Own<Link>> linked) {
    if (!linked) {
      // The channel has tried until the deadline.
      return give(retry_.ambiguous() ? unknown(linked.error().message)
                                     : named(Errc::kUnavailable, linked.error().message));
    }
    link_ = kj::mv(*linked);
    send();
  });
}

void Call::send() {
  if (auto supported = link_->check_level(request_.feature_level); !supported)
    return attempted(Got::answer(std::move(supported.error())));
  const Instant start = now();
  const Duration left = std::clamp<Duration>(request_.deadline - start, Duration(0), kLongestAttempt);
  limit_ = attempt_limit(left, request_.repeat != Repeat::kNever && caller_.channel_.has_choice());
  limit_ = std::clamp(2 * link_->round_trip(), limit_, left);
  may_leave_ = limit_ < left;
  token_of_ = start;
  Attempt attempt{*link_, caller_.login_.token(), session::member_timeout(limit_), {}, retry_.ambiguous()};
  if (stamp_.get() != nullptr) {
    attempt.stamp = stamp_->stamp();
  }
  std::optional<Error> refused;
  const auto exception = kj::runCatchingExceptions([&] {
    auto request = prepare(attempt);
    if (request) {
      question_.emplace(kj::mv(*request), static_cast<net::DirectQuestion::Listener&>(*this));
    } else {
      refused = std::move(request.error());
    }
  });
  KJ_IF_MAYBE (thrown, exception) {
    const bool is_lost = thrown->getType() == kj::Exception::Type::DISCONNECTED;
    return attempted(is_lost ? Got::not_sent(*thrown) : Got::exception(*thrown));
  }
  if (refused) {
    return attempted(Got::answer(std::move(refused)));
  }
  sent_at_ = caller_.loop_.now();
  caller_.watch(*this, sent_at_ + std::min<Duration>(limit_, kProbeAfter));
}

void Call::answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader results) {
  caller_.sent_.remove(*this);
  Got got;
  if (failure == nullptr) {
    failure = kj::runCatchingExceptions([&] { got = Got::answer(read(results)); });
  }
  KJ_IF_MAYBE (exception, failure) {
    got = Got::exception(*exception);
  }
  attempted(std::move(got));
}

Instant Call::check_silence(Instant at) {
  if (at >= sent_at_ + limit_) {
    const auto ms = std::chrono::duration_cast<milliseconds>(limit_).count();
    lost("no response within " + std::to_string(ms) + " ms");
    return kNever;
  }
  if (may_leave_ && at >= sent_at_ + kProbeAfter) {
    if (link_->is_silent() || link_->is_abandoned()) {
      lost("the member does not respond");
      return kNever;
    }
    link_->ask_if_there();
  }
  return std::min<Instant>(sent_at_ + limit_, at + kProbeAfter);
}

void Call::lost(std::string why) {
  caller_.sent_.remove(*this);
  attempted(Got::silence(std::move(why)));
}

void Call::attempted(Got got) {
  question_.reset();
  const bool lease_gone =
      got.outcome.kind == Outcome::Kind::kError && got.outcome.code == Errc::kLeaseNotFound;
  if (stamp_.get() == nullptr || !lease_gone) {
    return decide(std::move(got));
  }
  if (request_.names_lease) {
    return ask_whose_lease(std::move(got));
  }
  got.outcome = {Outcome::Kind::kSessionGone};
  decide(std::move(got));
}

/// "No such lease" under a stamp may speak of the session or of the lease that the request names.
void Call::ask_whose_lease(Got got) {
  auto asked = link_->leases().keepAliveRequest();
  Attempt{*link_, caller_.login_.token(), kFairChance, {}}.fill(asked.initCall());
  asked.initLeases(1).set(0, stamp_->session().value());
  using Kind = Outcome::Kind;
  auto session = asked.send().then(
      [](auto&& response) {
        const auto outcome = response.getOutcome();
        if (!outcome.isOk() || outcome.getOk().getTtlMs().size() != 1) return Kind::kLost;
        return outcome.getOk().getTtlMs()[0] == 0 ? Kind::kSessionGone : Kind::kError;
      },
      [](kj::Exception&&) { return Kind::kLost; });
  auto silence = caller_.loop_.timer().afterDelay(delay(kFairChance)).then([] { return Kind::kLost; });
  when(session.exclusiveJoin(kj::mv(silence)), [this, got = std::move(got)](Kind kind) mutable {
    if (kind != Kind::kError) got.outcome = {kind};
    decide(std::move(got));
  });
}

void Call::decide(Got got) {
  if (!got.error) {
    // Other calls may be serializable, and succeed without a leader.
    if (has_suspected_ || stamp_.get() != nullptr) caller_.channel_.served(*link_);
    return give(std::nullopt);
  }
  if (!request_.is_login && logins_ < kMostLogins &&
      caller_.login_.retries_after(got.error->code, token_of_)) {
    ++logins_;
    return await_login();
  }
  if (retry_after_rewrite(got.error->code)) return;
  const Instant at = now();
  const Decision decision = retry_.after(got.outcome, at);
  const bool no_good = decision.elsewhere && got.outcome.kind == Outcome::Kind::kError &&
                       got.outcome.code != Errc::kOverloaded && got.outcome.code != Errc::kNotCommitted &&
                       got.error->reason != Reason::kLocksPaused && caller_.channel_.has_choice();
  if (got.silent || no_good) {
    const auto action = got.silent ? MemberAction::kLeave : session::action_after(got.outcome.code);
    has_suspected_ = has_suspected_ || action == MemberAction::kSuspect;
    caller_.channel_.failed(*link_, action, got.error->message);
  }
  if (!got.silent) {
    last_answer_ = got.error->message;
  } else if (!last_answer_.empty()) {
    got.error->message += "; previous error: " + last_answer_;
  }
  switch (decision.action) {
    case Decision::Action::kGiveAnswer:
      return give(std::move(got.error));
    case Decision::Action::kGiveUnavailable:
      return give(named(Errc::kUnavailable, got.error->message));
    case Decision::Action::kGiveUnknown:
      return give(unknown(got.error->message));
    case Decision::Action::kAgain:
      break;
  }
  if (decision.new_session) {
    caller_.stamps_->ended(stamp_->session());
    stamp_ = nullptr;
  }
  link_ = nullptr;
  when(caller_.loop_.timer().afterDelay(delay(at, decision.at)), [this] { begin(); });
}

void Call::give(std::optional<Error> error) {
  finish(std::move(error));
  // Only now may the service forget the outcome of this stamp.
  stamp_ = nullptr;
  link_ = nullptr;
}

Error Call::named(Errc code, const std::string& message) const {
  return {code, request_.what + ": " + message, {}};
}

Error Call::unknown(const std::string& message) const {
  return named(Errc::kUnknown, "the request may have taken effect, or may still take effect: " + message);
}

}  // namespace holdfast::sdk
