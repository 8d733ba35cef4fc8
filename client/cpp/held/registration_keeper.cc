#include "client/cpp/held/registration_keeper.h"

#include <kj/timer.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "base/text.h"
#include "base/unicode.h"
#include "client/cpp/calls/errors.h"
#include "client/cpp/calls/registry_requests.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/checks/check_rules.h"
#include "client/cpp/checks/probe.h"
#include "client/cpp/clock.h"
#include "net/connect.h"

namespace holdfast::sdk {

namespace {
/// Between two tries to register again: each of them already takes the time of a call.
constexpr milliseconds kBetweenRegistrations{200};
constexpr milliseconds kBetweenMarks{500};
constexpr milliseconds kProbeTimeout{1000};
constexpr milliseconds kBetweenProbes{100};

bool rejects_properties(Errc code) {
  return code == Errc::kInvalidArgument || code == Errc::kLimitExceeded || code == Errc::kNotEnabled;
}

kj::Promise<bool> accepts_connections(net::EventLoop& loop, const Endpoint& address) {
  auto outcome = kj::newPromiseAndFulfiller<bool>();
  auto connector = kj::heap<net::Connector>(loop, address, kProbeTimeout,
                                            [&done = *outcome.fulfiller](Result<net::Socket> socket) {
                                              // TCP connects a socket to itself if it happens to get the port
                                              // that it calls.
                                              done.fulfill(socket && socket->local() != socket->remote());
                                            });
  return outcome.promise.attach(kj::mv(connector), kj::mv(outcome.fulfiller));
}
}  // namespace

RegistrationKeeper::RegistrationKeeper(Engine& engine, std::uint64_t number, std::string service,
                                       client::Instance instance, client::RegisterOptions options)
    : engine_(engine),
      number_(number),
      service_(std::move(service)),
      options_(std::move(options)),
      instance_(before_first_check(std::move(instance))),
      registration_(options_.re_register),
      lease_state_(make_fork_safe<LeaseState>(LeaseId(), Instant::min())),
      is_warming_up_(options_.warm_up > milliseconds(0) && instance_.health != client::Health::kCritical) {}

RegistrationKeeper::~RegistrationKeeper() {
  if (checker_) checker_->close(milliseconds(0));
}

kj::Promise<Result<Registered>> RegistrationKeeper::begin() {
  if (auto prepared = prepare_check(); !prepared) {
    halt();
    engine_.discard(number_);
    return Result<Registered>(fail(std::move(prepared.error())));
  }
  const Result<void> available = options_.outlast_outages ? engine_.check_known_outage() : Result<void>();
  auto first = available ? register_once()
                         : kj::Promise<Result<void>>(
                               Result<void>(fail(Errc::kUnavailable, named(available.error().message))));
  return first.then([this](Result<void> done) -> Result<Registered> {
    const bool waits = !done && options_.outlast_outages && !is_over_ && may_pass(done.error());
    if (auto going = done || waits ? start_check() : done; !going) {
      is_over_ = true;
      registration_.stop();
      revoke_later();
      engine_.discard(number_);
      return fail(std::move(going.error()));
    }
    if (waits) {
      engine_.start_fell_back();
      report(Event::kOutage,
             done.error().message + "; the instance will be registered once the cluster is available");
    }
    is_catching_up_ = false;
    catch_up();
    observing_ = kj::joinPromises(kj::arr(warm_up(now() + clamp_limit(options_.warm_up)), report_outages()))
                     .eagerlyEvaluate(nullptr);
    return Registered{number_, service_, lease_state_, checker_};
  });
}

kj::Promise<Result<void>> RegistrationKeeper::register_once() {
  Instant start = now();
  Instant deadline = engine_.call_deadline();
  std::string what = "register \"" + service_ + "/" + instance_.id + "\": grant a lease";
  return grant_lease(engine_.caller(), std::move(what), options_.ttl, deadline)
      .then([this, start, deadline](Result<Granted> granted) -> kj::Promise<Result<void>> {
        if (!granted) {
          // Without its lease nothing was registered.
          Error& error = granted.error();
          error.code = is_unknown(error.code) ? Errc::kUnavailable : error.code;
          return Result<void>(fail(std::move(error)));
        }
        registration_.use(std::make_shared<session::Lease>(granted->lease, granted->ttl, start));
        lease_state_->renew(lease(), registration_.lease()->until());
        const auto renewed = [this](const session::Renewed& news) {
          const State before = registration_.state();
          registration_.renewed(news);
          follow(before, {Errc::kInstanceNotFound,
                          named("it was deregistered, or another process registered the same ID"),
                          {}});
        };
        engine_.keeper().keep(registration_.lease(),
                              {lease_state_, [this](Error why) { lease_lost(std::move(why)); }, renewed});
        return look_for_predecessor(deadline).then(
            [this, deadline] { return register_under_lease(deadline); });
      });
}

kj::Promise<void> RegistrationKeeper::look_for_predecessor(Instant deadline) {
  if (!options_.on_event || registration_.has_registered()) {
    return kj::READY_NOW;
  }
  auto looked = resolve(engine_, service_, {.id = instance_.id})
                    .then([this](Result<std::vector<client::Instance>> found) {
                      if (!found) return;
                      for (const client::Instance& other : *found) {
                        const bool joins = options_.shared && other.workers > 0 &&
                                           other.address == instance_.address && other.port == instance_.port;
                        if (other.id == instance_.id && !joins)
                          predecessor_ = Endpoint{other.address, other.port}.to_string();
                      }
                    });
  // It is only for a message: registering keeps half of the time.
  return looked.exclusiveJoin(engine_.loop().timer().afterDelay(delay(now(), deadline) / 2));
}

kj::Promise<Result<void>> RegistrationKeeper::in_turn(kj::Function<kj::Promise<Result<void>>()> write) {
  auto outcome = kj::newPromiseAndFulfiller<Result<void>>();
  writes_ = writes_.then(kj::mv(write))
                .then([done = kj::mv(outcome.fulfiller)](Result<void> result) mutable {
                  done->fulfill(std::move(result));
                })
                .eagerlyEvaluate([](kj::Exception&&) {});
  return outcome.promise.catch_([why = named("the registration ended while the request was pending")](
                                    kj::Exception&&) { return Result<void>(fail(Errc::kUnknown, why)); });
}

kj::Promise<Result<void>> RegistrationKeeper::register_under_lease(Instant deadline) {
  return in_turn([this, deadline] { return send_own_instance(deadline); });
}

kj::Promise<Result<void>> RegistrationKeeper::send_own_instance(Instant deadline) {
  return send_registration(with_present_health(instance_), deadline)
      .then([this, deadline](Result<void> done) -> kj::Promise<Result<void>> {
        if (done) before_update_.reset();
        if (done || !before_update_ || !rejects_properties(done.error().code)) return done;
        engine_.warn(
            named("the update was rejected, so the previous properties remain: " + done.error().message));
        instance_ = *std::exchange(before_update_, std::nullopt);
        static_cast<void>(start_check());
        return send_own_instance(deadline);
      });
}

kj::Promise<Result<void>> RegistrationKeeper::send_in_order(Write write, Send send) {
  const session::Registration::Request request = registration_.begin(write);
  return send(request).then([this, request](Result<Revision> done) -> Result<void> {
    if (done) {
      registration_.succeeded(request, *done);
      if (request.write == Write::kRegistration && registration_.state() == State::kRegistered) listed();
      return {};
    }
    const Error& error = done.error();
    if (error.code == Errc::kLeaseNotFound && request.lease == lease()) {
      engine_.keeper().drop(request.lease);
      lease_lost(error);
    } else {
      const State before = registration_.state();
      registration_.failed(request, error.code);
      follow(before, error);
    }
    return fail(error);
  });
}

kj::Promise<Result<void>> RegistrationKeeper::send_registration(client::Instance instance, Instant deadline) {
  if (!lease()) {
    return Result<void>(
        fail(Errc::kLeaseNotFound, named("its lease expired or was revoked before it was registered")));
  }
  auto send = [this, instance = std::move(instance),
               deadline](const session::Registration::Request& request) {
    return register_instance(engine_, service_, instance, request.lease, request.registered_at, deadline,
                             options_.shared, request.sequence);
  };
  return send_in_order(Write::kRegistration, std::move(send));
}

kj::Promise<Result<void>> RegistrationKeeper::update(client::Instance instance) {
  instance.id = instance_.id;
  instance.check = instance_.check;
  instance.health = instance_.health;
  instance.note = instance_.note;
  return in_turn([this, instance = std::move(instance), deadline = engine_.call_deadline()] {
    return send_update(instance, deadline);
  });
}

kj::Promise<Result<void>> RegistrationKeeper::send_update(client::Instance instance, Instant deadline) {
  if (registration_.state() == State::kLeasing)
    return finish_update(instance, fail(Errc::kUnavailable, named("it currently has no lease")));
  // Others may have marked it, or its ttl check may have run out: only the registry knows its health.
  return resolve(engine_, service_, {.with_removed = true, .id = instance_.id})
      .then([this, instance,
             deadline](Result<std::vector<client::Instance>> found) -> kj::Promise<Result<void>> {
        if (!found) return Result<void>(fail(std::move(found.error())));
        const auto own = std::find_if(found->begin(), found->end(), [this](const client::Instance& one) {
          return one.id == instance_.id && lease() &&
                 (one.lease.value == lease().value() || (options_.shared && one.workers > 0));
        });
        if (own == found->end()) {
          return Result<void>(fail(Errc::kInstanceNotFound, named("it is not currently registered")));
        }
        // The health of a shared instance may be another worker's report.
        if (options_.shared || registration_.lacks_health())
          return send_registration(with_present_health(instance), deadline);
        client::Instance next = instance;
        next.health = own->health;
        next.note = own->note;
        return send_registration(std::move(next), deadline);
      })
      .then([this, instance](Result<void> done) { return finish_update(instance, std::move(done)); });
}

Result<void> RegistrationKeeper::finish_update(const client::Instance& instance, Result<void> sent) {
  if (sent) {
    before_update_.reset();
    instance_ = instance;
    return start_check();
  }
  // kDiskFull is a rejection by a serving cluster, for example because of a quota.
  const bool is_outage = may_pass(sent.error()) && sent.error().code != Errc::kDiskFull;
  if (!is_outage || registration_.state() == State::kStopped) return sent;
  if (!before_update_) before_update_ = instance_;
  instance_ = instance;
  registration_.require(Write::kRegistration);
  catch_up();
  if (auto started = start_check(); !started) return started;
  return fail(Errc::kUnknown, sent.error().message + "; the update will be sent again");
}

kj::Promise<Result<void>> RegistrationKeeper::mark(client::CheckResult result) {
  // Refused here: it would spoil every later registration.
  if (result.health > client::Health::kCritical || result.note.size() > limits::kMaxNameBytes ||
      !is_utf8(result.note)) {
    return Result<void>(
        fail(Errc::kInvalidArgument,
             named("the health must be passing, warning or critical, with a note of at most " +
                   std::to_string(limits::kMaxNameBytes) + " bytes of UTF-8")));
  }
  if (registration_.state() == State::kStopped) {
    return Result<void>(fail(Errc::kInstanceNotFound, named("it is no longer registered")));
  }
  marked_ = std::move(result);
  marked_at_ = now();
  registration_.require(Write::kHealth);
  return in_turn([this, deadline = engine_.call_deadline()] { return send_health(deadline); });
}

kj::Promise<Result<void>> RegistrationKeeper::send_health(Instant deadline) {
  if (!registration_.lacks_health()) return Result<void>();  // the write before has carried it
  if (!lease()) {
    return Result<void>(
        fail(Errc::kUnknown,
             named("it currently has no lease; the health update takes effect once it is registered again")));
  }
  auto send = [this, health = present_health(), deadline](const session::Registration::Request& request) {
    return mark_instance(engine_, service_, instance_.id, health, request.lease, deadline, request.sequence)
        .then([](Result<void> done) -> Result<Revision> {
          if (!done) return fail(std::move(done).error());
          return Revision();
        });
  };
  return send_in_order(Write::kHealth, std::move(send))
      .then([this, was_retrying = is_catching_up_](Result<void> done) {
        if (done) return done;
        if (!was_retrying && registration_.due() == Write::kHealth && !may_pass(done.error()))
          report(Event::kOutage, done.error().message + "; retrying");
        if (is_safe_to_retry(done.error().code)) done.error().code = Errc::kUnknown;  // it is sent again
        return done;
      });
}

client::CheckResult RegistrationKeeper::present_health() const {
  if (!marked_) return {is_warming_up_ ? client::Health::kCritical : instance_.health, instance_.note};
  const client::HealthCheck& check = instance_.check;
  if (check.kind == client::HealthCheck::Kind::kTtl && now() - marked_at_ > check.interval) {
    return {client::Health::kCritical, "not marked in time"};
  }
  return *marked_;
}

client::Instance RegistrationKeeper::with_present_health(client::Instance instance) const {
  client::CheckResult present = present_health();
  instance.health = present.health;
  instance.note = std::move(present.note);
  return instance;
}

Result<void> RegistrationKeeper::prepare_check() {
  using Kind = client::HealthCheck::Kind;
  const Kind kind = instance_.check.kind;
  if (kind != Kind::kExec && (options_.check_function || !options_.check_command.empty())) {
    return fail(Errc::kInvalidArgument, named("a check command or function requires a check of kind exec"));
  }
  if (kind == Kind::kNone || kind == Kind::kTtl) return {};
  client::CheckerOptions options{.command = options_.check_command,
                                 .function = options_.check_function,
                                 .at_once = 1,
                                 .calls_link_local = true};  // its owner has named the address
  if (auto valid = Probe::validate(instance_, options); !valid) {
    return fail(valid.error().code, named(valid.error().message));
  }
  options.on_change = [&engine = engine_, number = number_] {
    engine.loop().post([&engine, number] {
      if (auto* keeper = engine.find<RegistrationKeeper>(number)) keeper->check_changed();
    });
  };
  checker_ = std::make_shared<client::Checker>(service_, std::move(options));
  return {};
}

Result<void> RegistrationKeeper::start_check() {
  if (!checker_) return {};
  const auto started = checker_->start(with_present_health(instance_));
  if (!started) return fail(Errc::kUnavailable, named(started.error().message));
  return {};
}

void RegistrationKeeper::check_changed() {
  auto result = checker_->result(instance_.id);
  if (!result || registration_.state() == State::kStopped) return;
  constexpr std::array kWords = {"passes", "warns", "fails"};
  report(Event::kHealthChanged,
         named(std::string("its check ") + kWords.at(static_cast<std::size_t>(result->health)) +
               (result->note.empty() ? "" : ": " + result->note)));
  engine_.spawn(mark(*std::move(result)).ignoreResult());
}

void RegistrationKeeper::listed() {
  is_loss_logged_ = false;
  if (!std::exchange(is_listed_, true)) {
    report(Event::kListed, named("it is registered"));
  }
  if (const std::string other = std::exchange(predecessor_, ""); !other.empty()) {
    report(Event::kReplacedAnother,
           named("it replaces another process with the same ID, at " + other +
                 "; if that process is still running, it registers again when this one exits"));
  }
}

kj::Promise<void> RegistrationKeeper::warm_up(Instant end) {
  if (!is_warming_up_ || registration_.state() == State::kStopped) {
    return kj::READY_NOW;
  }
  const Endpoint address{instance_.address, instance_.port};
  return accepts_connections(engine_.loop(), address)
      .then([this, address, end](bool accepts) -> kj::Promise<void> {
        if (!accepts && now() < end) {
          return engine_.loop().timer().afterDelay(delay(Duration(kBetweenProbes))).then([this, end] {
            return warm_up(end);
          });
        }
        if (!accepts) {
          report(Event::kNotAccepting, named(address.to_string() + " does not accept connections after " +
                                             duration_text(options_.warm_up) +
                                             "; making the instance available to clients anyway"));
        }
        is_warming_up_ = false;
        if (!marked_) registration_.require(Write::kRegistration);
        catch_up();
        return kj::READY_NOW;
      });
}

kj::Promise<void> RegistrationKeeper::report_outages() {
  if (!options_.on_event) {
    return kj::READY_NOW;
  }
  return engine_.loop().timer().afterDelay(delay(Duration(options_.ttl) / 3)).then([this] {
    if (registration_.state() == State::kRegistered) {
      if (lease_state_->is_safe()) {
        if (!is_listed_) listed();
      } else if (std::exchange(is_listed_, false)) {
        report(Event::kOutage, named("its lease cannot be renewed: " + engine_.keeper().describe()));
      }
    }
    return report_outages();
  });
}

bool RegistrationKeeper::may_pass(const Error& error) const {
  const bool is_passing =
      is_unknown(error.code) || is_safe_to_retry(error.code) || error.code == Errc::kLeaseNotFound;
  return is_passing && !engine_.calls().is_refused();
}

void RegistrationKeeper::lease_lost(Error why) {
  const State before = registration_.state();
  registration_.lease_lost();
  lease_state_->suspend();
  why.message = named(why.message);
  follow(before, std::move(why));
}

void RegistrationKeeper::follow(State before, Error why) {
  const State state = registration_.state();
  if (state != before && registration_.has_registered()) {
    is_listed_ = false;
    if (state == State::kStopped) return stop(std::move(why));
    if (state == State::kReplaced || (state == State::kLeasing && before != State::kRegistering)) tell(why);
  }
  catch_up();
}

void RegistrationKeeper::catch_up() {
  if (registration_.due() == Write::kNone || std::exchange(is_catching_up_, true)) return;
  catching_up_ = kj::evalLater([this] { return send_due(); }).eagerlyEvaluate(nullptr);
}

kj::Promise<void> RegistrationKeeper::send_due() {
  if (registration_.due() == Write::kRegistration)
    return register_again().then([this] { return send_due(); });
  is_catching_up_ = registration_.due() == Write::kHealth;
  if (!is_catching_up_) return kj::READY_NOW;
  return engine_.loop()
      .timer()
      .afterDelay(delay(Duration(kBetweenMarks)))
      .then([this] { return in_turn([this] { return send_health(engine_.call_deadline()); }); })
      .then([this](const Result<void>&) { return send_due(); });
}

kj::Promise<void> RegistrationKeeper::register_again() {
  const bool had_lease = bool(lease());
  return (had_lease ? register_under_lease(engine_.call_deadline()) : register_once())
      .then([this, had_lease](Result<void> done) -> kj::Promise<void> {
        if (registration_.state() == State::kStopped && !had_lease) revoke_later();  // nobody else knows it
        if (done) is_rejection_logged_ = false;
        if (done || registration_.due() != Write::kRegistration) return kj::READY_NOW;
        if (done.error().code == Errc::kDiskFull && !std::exchange(is_rejection_logged_, true))
          engine_.warn(named("the registration was rejected, and will be retried: " + done.error().message));
        const bool was_taken = registration_.has_registered();
        const bool awaits_rotation = was_taken && engine_.login().awaits_rotation(done.error());
        // One that was taken before outlasts a refused certificate: a renewed one brings it back.
        if (!awaits_rotation &&
            (was_taken ? is_access_refusal(done.error().code) : !may_pass(done.error()))) {
          revoke_later();
          stop({is_access_refusal(done.error().code) ? Errc::kPermissionDenied : Errc::kInvalidArgument,
                std::move(done.error().message),
                {}});
          return kj::READY_NOW;
        }
        const Duration pause = awaits_rotation ? kRotationRetryInterval : kBetweenRegistrations;
        return engine_.loop().timer().afterDelay(delay(pause));
      });
}

void RegistrationKeeper::tell(const Error& why) {
  if (!std::exchange(is_loss_logged_, true)) engine_.warn("lost the registration: " + why.message);
  if (options_.on_lost) {
    engine_.notify([on_lost = options_.on_lost, told = to_public(why)]() { on_lost(told); });
  }
}

void RegistrationKeeper::report(Event type, const std::string& message) {
  if (options_.on_event) {
    engine_.notify(
        [on_event = options_.on_event, event = client::RegistrationEvent{type, message, {lease().value()}}] {
          on_event(event);
        });
  }
}

std::string RegistrationKeeper::named(const std::string& message) const {
  return "instance \"" + service_ + "/" + instance_.id + "\": " + message;
}

void RegistrationKeeper::stop(Error why) {
  registration_.stop();
  if (checker_) checker_->close(milliseconds(0));
  lease_state_->lose(why);
  tell(why);
}

void RegistrationKeeper::halt() {
  is_over_ = true;
  registration_.stop();
  if (checker_) checker_->close(milliseconds(0));
  catching_up_ = nullptr;
  observing_ = nullptr;
  writes_ = kj::READY_NOW;
}

kj::Promise<Result<void>> RegistrationKeeper::end(std::optional<milliseconds> limit) {
  halt();
  if (!lease()) {
    engine_.discard(number_);
    return Result<void>(
        fail(Errc::kLeaseNotFound,
             named("it was no longer registered because its lease had expired or was revoked")));
  }
  const milliseconds longest = engine_.options().call_timeout;
  const Instant deadline = now() + std::min(limit.value_or(longest), longest);
  return send_deregistration(deadline).then([this](Result<void> done) {
    revoke_later();
    engine_.discard(number_);
    return done;
  });
}

void RegistrationKeeper::close() {
  if (is_over_) return;
  halt();
  lease_state_->lose({Errc::kCancelled, "the client was closed", {}});
  if (!lease()) return;
  // An instance that only goes with its lease counts as lost, and resolvers may go on calling it.
  const Instant deadline = engine_.call_deadline();
  const LeaseId own = lease();
  auto deregistered = send_deregistration(deadline);
  engine_.keeper().drop(own);
  registration_.lease_lost();
  engine_.remote_release(deregistered.then([&engine = engine_, own, deadline](const Result<void>&) {
    return revoke_lease(engine.caller(), own, deadline).ignoreResult();
  }));
}

kj::Promise<Result<void>> RegistrationKeeper::send_deregistration(Instant deadline) {
  const auto request = registration_.begin(Write::kNone);
  return deregister(engine_, service_, instance_.id, request.lease, deadline, request.sequence, end_reason_);
}

void RegistrationKeeper::revoke_later() {
  lease_state_->suspend();
  if (const LeaseId own = lease()) {
    engine_.keeper().drop(own);
    registration_.lease_lost();
    Instant over = now() + std::max<Duration>(options_.ttl, engine_.options().call_timeout);
    engine_.remote_release(revoke_lease(engine_.caller(), own, over).ignoreResult());
  }
}

}  // namespace holdfast::sdk
