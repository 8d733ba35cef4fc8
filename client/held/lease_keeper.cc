#include "client/held/lease_keeper.h"

#include <kj/timer.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <asio/error.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <cstdint>
#include <system_error>
#include <utility>

#include "base/limits.h"
#include "client/calls/call.h"
#include "client/calls/exchange.h"
#include "client/calls/wire.h"
#include "client/clock.h"

namespace holdfast::sdk {

namespace {

int open_timer() {
  const int descriptor = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
  if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "timerfd_create");
  return descriptor;
}

}  // namespace

class BootAlarm::State : public std::enable_shared_from_this<State> {
 public:
  State(asio::io_context& io, Callback<void()> due) : timer_(io, open_timer()), due_(std::move(due)) {}

  void set(Instant when) {
    constexpr std::int64_t kSecond = 1'000'000'000;
    const std::int64_t left = std::max<std::int64_t>(delay(now(), when) / kj::NANOSECONDS, 1);  // 0 stops it
    const itimerspec time{{}, {left / kSecond, left % kSecond}};
    ::timerfd_settime(timer_.native_handle(), 0, &time, nullptr);
    if (!std::exchange(waits_, true)) wait();
  }

  void cancel() {
    due_ = {};
    asio::error_code ignored;
    timer_.close(ignored);
  }

 private:
  void wait() {
    timer_.async_wait(asio::posix::stream_descriptor::wait_read,
                      [self = shared_from_this()](asio::error_code error) {
                        if (!error && self->due_) self->on_ready();
                      });
  }

  void on_ready() {
    std::uint64_t times = 0;
    // Nothing to read: it was set again after it had rung.
    if (::read(timer_.native_handle(), &times, sizeof(times)) < 0) return wait();
    waits_ = false;
    due_();
  }

  asio::posix::stream_descriptor timer_;
  Callback<void()> due_;
  bool waits_ = false;
};

BootAlarm::BootAlarm(asio::io_context& io, Callback<void()> due)
    : state_(std::make_shared<State>(io, std::move(due))) {}
BootAlarm::~BootAlarm() { state_->cancel(); }

void BootAlarm::set(Instant when) { state_->set(when); }

LeaseKeeper::LeaseKeeper(net::EventLoop& loop, Channel& channel, Login& login)
    : loop_(loop), channel_(channel), login_(login), tasks_(*this), alarm_(loop.io(), [this]() {
        armed_ = kNever;
        tasks_.add(kj::evalLater([this]() { tick(); }));
      }) {}

void LeaseKeeper::keep(LeaseId lease, milliseconds ttl, Instant sent_at, std::shared_ptr<LeaseState> state,
                       Callback<void(Error)> on_lost) {
  kept_.insert_or_assign(lease, Kept{.safety = session::SafeUntil(ttl, sent_at),
                                     .state = std::move(state),
                                     .on_lost = std::move(on_lost)});
  arm_at(kept_.at(lease).safety.due());
}

void LeaseKeeper::transfer(std::shared_ptr<LeaseState> state, Callback<void(Error)> on_lost) {
  const auto found = kept_.find(state->lease());
  if (found == kept_.end()) return;
  Kept& kept = found->second;
  state->extend(kept.safety.until());
  kept.strict = false;
  kept.state = std::move(state);
  kept.on_lost = std::move(on_lost);
}

void LeaseKeeper::expose(LeaseId lease) {
  const auto found = kept_.find(lease);
  if (found != kept_.end() && found->second.state) found->second.state->expose();
}

void LeaseKeeper::insist(LeaseId lease) {
  if (auto found = kept_.find(lease); found != kept_.end()) {
    found->second.strict = true;
    arm_at(found->second.safety.until());
  }
}

void LeaseKeeper::expect_instance(LeaseId lease, Callback<void()> on_missing) {
  if (auto found = kept_.find(lease); found != kept_.end()) {
    found->second.registered = now();
    found->second.on_missing = std::move(on_missing);
  }
}

void LeaseKeeper::drop(LeaseId lease) {
  if (auto found = kept_.find(lease); found != kept_.end()) {
    auto waiting = std::move(found->second.waiting);
    kept_.erase(found);
    for (auto& fulfiller : waiting) {
      fulfiller->fulfill(false);
    }
  }
}

kj::Promise<bool> LeaseKeeper::confirmed(LeaseId lease) {
  auto found = kept_.find(lease);
  if (found == kept_.end()) {
    return false;
  }
  auto waiting = kj::newPromiseAndFulfiller<bool>();
  found->second.waiting.push_back(kj::mv(waiting.fulfiller));
  return kj::mv(waiting.promise);
}

void LeaseKeeper::tick() {
  Instant at = now();
  lose_unsafe(at);
  send_due(at);
  arm();
}

void LeaseKeeper::lose_unsafe(Instant at) {
  std::vector<LeaseId> unsafe;
  for (const auto& [lease, kept] : kept_) {
    if (kept.strict && !kept.safety.is_safe(at)) {
      unsafe.push_back(lease);
    }
  }
  for (LeaseId lease : unsafe) {
    lose(lease, {Errc::kUnavailable,
                 "no keepalive was acknowledged in time: the lease may have expired; " + describe(),
                 {}});
  }
}

void LeaseKeeper::send_due(Instant at) {
  auto is_due = [at](const auto& entry) { return entry.second.safety.due() <= at; };
  while (std::any_of(kept_.begin(), kept_.end(), is_due)) {
    std::vector<LeaseId> batch;
    Duration patience = Duration::max();
    for (auto& [lease, kept] : kept_) {
      // What is due soon goes along.
      bool soon = kept.safety.due() != kNever && kept.safety.due() <= at + kept.safety.patience();
      if (soon && batch.size() < limits::kMaxLeasesPerCall) {
        batch.push_back(lease);
        patience = std::min(patience, kept.safety.patience());
        kept.safety.sent();
      }
    }
    tasks_.add(send(std::move(batch), patience));
  }
}

void LeaseKeeper::arm() {
  Instant next = kNever;
  for (const auto& [lease, kept] : kept_) {
    next = std::min(next, kept.safety.due());
    if (kept.strict) {
      next = std::min(next, kept.safety.until());
    }
  }
  arm_at(next);
}

void LeaseKeeper::arm_at(Instant time) {
  if (time >= armed_) return;
  armed_ = time;
  alarm_.set(time);
}

kj::Promise<void> LeaseKeeper::send(std::vector<LeaseId> batch, Duration patience) {
  login_.look_again();  // so that warn mode stops listing a client that only renews leases
  auto patient = std::chrono::duration_cast<milliseconds>(patience);
  return channel_.link(now() + patience)
      .then([this, batch, patient](Result<kj::Own<Link>> linked) -> kj::Promise<void> {
        if (!linked) {
          failed(batch);
          return kj::READY_NOW;
        }
        auto link = kj::mv(*linked);
        auto& used = *link;
        Instant sent_at = now();
        auto request = link->leases().keepAliveRequest();
        Attempt{used, login_.token(), std::max(patient, milliseconds(1)), {}}.fill(request.initCall());
        auto leases = request.initLeases(static_cast<unsigned>(batch.size()));
        for (unsigned i = 0; i < leases.size(); ++i) {
          leases.set(i, batch[i].value());
        }
        using Renewals = Result<std::vector<Renewal>>;
        return sdk::send(ask_for_outcome<std::vector<Renewal>>(kj::mv(request), &read_renewals))
            .catch_([](kj::Exception&& exception) -> Renewals {
              return fail(Errc::kUnknown, exception.getDescription().cStr());
            })
            .exclusiveJoin(loop_.timer().afterDelay(delay(Duration(patient))).then([]() -> Renewals {
              return fail(Errc::kUnknown, "no response to a keepalive");
            }))
            .then([this, batch, sent_at, &used](Renewals renewals) {
              const bool is_refused = !renewals && is_access_refusal(renewals.error().code);
              refusal_ = is_refused ? renewals.error().message : "";
              if (renewals && renewals->size() == batch.size()) {
                acknowledged(batch, *renewals, sent_at);
              } else if (is_refused) {
                refused(batch, std::move(renewals.error()), sent_at);
              } else {
                // A member without a leader cannot confirm anything: another may.
                channel_.leave(used, renewals ? "invalid response to a keepalive" : renewals.error().message);
                failed(batch);
              }
            })
            .attach(kj::mv(link));
      })
      .then([this]() { tick(); });
}

std::vector<LeaseKeeper::Renewal> LeaseKeeper::read_renewals(schema::Leases::KeptAlive::Reader kept) {
  const auto ttls = kept.getTtlMs();
  const auto instances = kept.getInstances();
  std::vector<Renewal> renewals;
  for (unsigned i = 0; i < ttls.size(); ++i) {
    // Below feature level 6 nobody counts them.
    const bool is_missing = i < instances.size() && instances[i] == 0;
    renewals.push_back({milliseconds(ttls[i]), !is_missing});
  }
  return renewals;
}

void LeaseKeeper::acknowledged(const std::vector<LeaseId>& batch, const std::vector<Renewal>& renewals,
                               Instant sent_at) {
  for (std::size_t i = 0; i < batch.size(); ++i) {
    auto found = kept_.find(batch[i]);
    if (found == kept_.end()) {
      continue;
    }
    Kept& kept = found->second;
    if (renewals[i].ttl == milliseconds(0)) {
      lose(batch[i], {Errc::kLeaseNotFound, "the lease has expired or was revoked", {}});
      continue;
    }
    kept.safety.acknowledged(sent_at, renewals[i].ttl);
    if (kept.state) {
      kept.state->extend(kept.safety.until());
    }
    for (auto& fulfiller : std::exchange(kept.waiting, {})) {
      fulfiller->fulfill(true);
    }
    if (!renewals[i].has_instance && kept.on_missing && sent_at > kept.registered) {
      kept.on_missing();
    }
  }
}

void LeaseKeeper::failed(const std::vector<LeaseId>& batch) {
  Instant at = now();
  for (LeaseId lease : batch) {
    if (auto found = kept_.find(lease); found != kept_.end()) {
      found->second.safety.failed(at);
    }
  }
}

void LeaseKeeper::refused(const std::vector<LeaseId>& batch, Error why, Instant sent_at) {
  failed(batch);
  // A user needs no permission to renew the user's own leases.
  if (why.code == Errc::kPermissionDenied) login_.user_removed();
  if (!login_.retries_after(why.code, sent_at)) return give_up(batch, why);
  tasks_.add(login_.ensure().then([this, batch](Result<void> done) {
    if (!done && is_access_refusal(done.error().code)) give_up(batch, done.error());
  }));
}

/// A member that serves has refused them, so nothing extends these leases, and none will say that they ended.
void LeaseKeeper::give_up(const std::vector<LeaseId>& batch, const Error& why) {
  login_.awaits_rotation(why);  // reports the rejection; keepalives are retried in any case
  const Instant at = now();
  for (const LeaseId lease : batch) {
    const auto found = kept_.find(lease);
    if (found != kept_.end() && !found->second.safety.is_safe(at))
      lose(lease, {Errc::kLeaseNotFound, "the lease cannot be renewed: " + why.message, {}});
  }
}

void LeaseKeeper::lose(LeaseId lease, Error why) {
  auto node = kept_.extract(lease);
  if (node.empty()) {
    return;
  }
  Kept& kept = node.mapped();
  for (auto& fulfiller : kept.waiting) {
    fulfiller->fulfill(false);
  }
  if (kept.on_lost) {
    kept.on_lost(std::move(why));
  }
}

}  // namespace holdfast::sdk
