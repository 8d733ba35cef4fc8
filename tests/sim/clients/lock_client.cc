#include "tests/sim/clients/lock_client.h"

#include <utility>
#include <variant>

namespace holdfast::sim {

namespace {
constexpr milliseconds kRequestPause{20};
constexpr milliseconds kWatchDelay{60};
constexpr milliseconds kIdleCheck{100};
}  // namespace

LockClient::LockClient(Line& line, Random random, std::uint64_t number, milliseconds ttl, Observer observer)
    : line_(line),
      random_(random),
      name_("locker" + std::to_string(number)),
      ttl_(ttl),
      enqueues_(random_.chance(60)),
      observer_(std::move(observer)),
      attempt_((number + 1) << 32) {}

bool LockClient::is_safe() const {
  return claim_ && claim_->state() == State::kHeld && claim_->lease()->safe_for(line_.now()) > Duration(0);
}

void LockClient::enclose(LockClient& inner) {
  inner_ = &inner;
  inner.outer_ = this;
}

void LockClient::finish() {
  is_finishing_ = true;
  if (claim_ && claim_->is_pending()) end();
}

void LockClient::pause() {
  ++step_;
  claim_.reset();
  line_.after(milliseconds(random_.between(1, random_.chance(70) ? 5 : 300)), [this] {
    if (is_finishing_) return;
    is_resting_ ? line_.after(ttl_, [this] { pause(); }) : begin();
  });
}

void LockClient::draw_request() {
  // A claim that is left behind on the rare lock is not replaced soon by the next request.
  const char* const name = random_.chance(8) ? "rare" : random_.chance(70) ? "busy" : "quiet";
  request_ = {name, {}, lock::Mode::kExclusive, name_, !gives_up_ || random_.chance(85), {}};
  if (outer_ != nullptr && outer_->is_safe() && outer_->lock() == "busy" && outer_->request_.also.empty()) {
    if (std::exchange(enclosing_token_, outer_->claim_->token()) != outer_->claim_->token()) {
      request_.lock = "quiet";
      request_.terms.inside = {outer_->claim_->lease()->id()};
    }
  }
  if (lock() == "busy" && random_.chance(15)) request_.also = {"quiet"};
  if (!gives_up_) return;
  if (random_.chance(25)) {
    const Instant now = line_.stage().schedule.now();
    run_due_ = now - now.time_since_epoch() % ttl_;
    request_.terms.once = std::to_string(now.time_since_epoch() / ttl_);
  }
  if (random_.chance(10)) request_.terms.at_most = ttl_ / 2;
}

void LockClient::begin() {
  draw_request();
  claim_.emplace(++attempt_, request_.queue && !terms().once.empty());
  if (const Renewer::Lease idle = std::exchange(idle_, nullptr)) {
    const bool is_usable = idle->safe_for(line_.now()) > Duration(ttl_) / 2;
    is_usable ? use(idle, true) : renewer_.revoke(idle->id(), ttl_);
  }
  if (random_.chance(15)) {
    line_.after(milliseconds(random_.between(1, 600)), [this, attempt = attempt_] {
      if (gives_up_ && attempt == attempt_ && claim_ && claim_->is_pending()) end();
    });
  }
  advance();
}

void LockClient::use(const Renewer::Lease& lease, bool is_reused) {
  if (is_reused) line_.stage().verdict.count(Figure::kLeaseReused);
  claim_->use(lease, is_reused);
  const auto lost = [this] {
    claim_->lost();
    if (claim_->state() == State::kRestarting || claim_->state() == State::kLost) advance();
  };
  const auto renewed = [this](const session::Renewed& news) {
    const State before = claim_->state();
    claim_->renewed(news, line_.now());
    const State state = claim_->state();
    if (state == State::kGranted && before != state) line_.stage().verdict.count(Figure::kGrantInRenewal);
    if (state == State::kGranted || (state == State::kRequesting && before != state)) advance();
  };
  renewer_.keep(lease, {lost, renewed});
}

void LockClient::advance() {
  ++step_;
  if (claim_->accept(line_.now())) return work();
  line_.stage().verdict.trace("claim", name_ + " " + lock(), static_cast<int>(claim_->state()),
                              claim_->token().value());
  switch (claim_->state()) {
    case State::kLeasing:
      return renewer_.grant(ttl_, [this, number = step_](const Renewer::Lease& lease) {
        if (number != step_) return renewer_.revoke(lease->id(), ttl_);
        use(lease, false);
        advance();
      });
    case State::kRequesting:
    case State::kWaiting:
      return request();
    case State::kGranted:
      if (line_.now() < claim_->give_back_at())
        line_.at(claim_->give_back_at(), in_this_step([this] { advance(); }));
      return;
    case State::kStartingRun:
      return start_run();
    case State::kRestarting:
      line_.stage().verdict.count(Figure::kClaimRestarted);
      withdraw();
      return advance();
    default:
      observer_.lost_lock(*this);
      return end();
  }
}

void LockClient::request() {
  lock::Acquire acquire = request_;
  acquire.lease = claim_->lease()->id();
  acquire.terms.defers_run = claim_->defers_run();
  acquire.attempt = claim_->attempt();
  acquire.sequence = claim_->sequence();
  claim_->request_sent();
  line_.attempt(rpc::AcquireLock{acquire, enqueues_ && acquire.queue},
                in_this_step([this](const Result<rpc::Answer>& answer) { answered(answer); }));
}

void LockClient::answered(const Result<rpc::Answer>& answer) {
  if (!Line::is_definite(answer)) return line_.after(kRequestPause, in_this_step([this] { request(); }));
  if (!answer) {
    const Errc error = answer.error().code;
    claim_->request_failed();
    if (!claim_->rejected(error)) return advance();
    return claim_->finish_rejected(error, line_.now()) ? keep_idle() : end();
  }
  if (const auto& grant = std::get<node::Grant>(*answer); grant.token) {
    claim_->granted(grant.token, line_.now(), grant.is_run_started);
    return advance();
  }
  claim_->queued();
  await_watch();
}

/// While the line buffers streams, only renewals report the grant.
void LockClient::await_watch() {
  line_.after(kWatchDelay,
              in_this_step([this] { line_.faults.buffers_streams ? await_watch() : request(); }));
}

void LockClient::start_run() {
  line_.call(lock::StartRun{lock(), claim_->token()}, claim_->give_back_at(),
             in_this_step([this](const Result<rpc::Answer>& answer) {
               if (answer) claim_->run_started();
               !answer && claim_->run_rejected(answer.error().code) ? end() : advance();
             }));
}

void LockClient::work() {
  ++grants_;
  renewer_.watch_for_lapse(claim_->lease()->id());
  line_.stage().verdict.trace("holds", name_ + " " + lock(), claim_->token().value());
  observer_.started_work(*this);
  const auto longest = static_cast<std::uint64_t>(random_.chance(20) ? 3 * ttl_.count() : 40);
  line_.after(milliseconds(random_.between(1, longest)), in_this_step([this] { end_work(); }));
  if (terms().at_most == milliseconds(0)) return;
  line_.after(terms().at_most, in_this_step([this] {
                claim_->maximum_hold_ended();
                if (claim_->state() != State::kLost) return;
                const state::ReleaseLock release{lock(), claim_->token()};
                const bool has_delay = terms().delay > milliseconds(0);
                advance();  // The work stops.
                if (!has_delay) line_.call(release, line_.now() + ttl_, [](const Result<rpc::Answer>&) {});
              }));
}

void LockClient::end_work() {
  // A later hold may reuse the lease, but does not enclose the request.
  const bool encloses = inner_ != nullptr && inner_->enclosing_token_ == claim_->token();
  if (encloses && inner_->claim_ && inner_->terms().inside == std::vector{claim_->lease()->id()})
    return line_.after(kRequestPause, in_this_step([this] { end_work(); }));
  random_.chance(20) ? downgrade() : release();
}

void LockClient::downgrade() {
  claim_->set_downgrade(session::Claim::Downgrade::kUncertain);
  const rpc::DowngradeLock request{{lock(), claim_->lease()->id(), claim_->token()}};
  line_.call(request, line_.now() + ttl_, in_this_step([this](const Result<rpc::Answer>& answer) {
               if (!answer) return release();
               claim_->set_downgrade(session::Claim::Downgrade::kDone, std::get<node::Grant>(*answer).token);
               line_.after(milliseconds(random_.between(1, 100)), in_this_step([this] { release(); }));
             }));
}

void LockClient::release() {
  claim_->begin_release();
  line_.call(state::ReleaseLock{lock(), claim_->token()}, line_.now() + ttl_,
             in_this_step([this](const Result<rpc::Answer>& answer) {
               const bool is_reusable = Line::is_definite(answer) && claim_->released(line_.now());
               if (!answer || !is_reusable) return end();
               keep_idle();
             }));
}

void LockClient::keep_idle() {
  idle_ = claim_->lease();
  idle_since_ = line_.now();
  renewer_.keep(idle_, {});
  check_idle();
  pause();
}

void LockClient::check_idle() {
  line_.after(kIdleCheck, [this, attempt = attempt_] {
    if (attempt != attempt_) return;
    if (line_.now() < idle_->idle_until(idle_since_, !is_finishing_)) return check_idle();
    if (idle_->state() == session::Lease::State::kRefuted) line_.stage().verdict.count(Figure::kSpareRefuted);
    renewer_.revoke(std::exchange(idle_, nullptr)->id(), ttl_);
  });
}

void LockClient::withdraw() {
  using First = session::Cleanup::First;
  if (claim_->lease()) renewer_.drop(claim_->lease()->id());
  const session::Cleanup cleanup = claim_->withdraw();
  if (!cleanup.lease) return;
  if (cleanup.first == First::kNothing) return renewer_.revoke(cleanup.lease, ttl_);
  const rpc::Request first =
      cleanup.first == First::kRelease
          ? rpc::Request(state::ReleaseLock{lock(), claim_->token()})
          : rpc::Request(state::CancelAcquire{lock(), cleanup.lease, claim_->attempt(), cleanup.sequence});
  line_.call(first, line_.now() + ttl_,
             [this, cleanup](const Result<rpc::Answer>&) { renewer_.revoke(cleanup.lease, ttl_); });
}

void LockClient::end() {
  withdraw();
  pause();
}

}  // namespace holdfast::sim
