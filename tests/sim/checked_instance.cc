#include "tests/sim/checked_instance.h"

#include <utility>
#include <variant>

namespace holdfast::sim {

namespace {

constexpr const char* kCheckedService = "checked";

}  // namespace

CheckedInstance::CheckedInstance(Surroundings surroundings, Random random, int number)
    : world_(surroundings),
      random_(random.fork()),
      caller_(surroundings, random.fork()),
      lease_(surroundings, caller_, random.fork()),
      number_(number) {}

void CheckedInstance::next() {
  const bool falls_silent = is_registered_ && random_.chance(8);
  if (falls_silent && random_.chance(50)) lease_.drop();
  world_.after(milliseconds(falls_silent ? random_.between(300, 1500) : random_.between(10, 150)), [this] {
    if (finishing_) return;
    busy_ = true;
    if (is_returning_ && random_.chance(90)) return add(registered_at_);
    if (!is_registered_ || random_.chance(4)) return begin_again();
    if (instance_.lease && !lease_.id()) return come_back();
    if (instance_.lease && random_.chance(8)) return lose_lease();
    if (random_.chance(6)) return add();
    if (random_.chance(5)) return operate();
    mark();
  });
}

void CheckedInstance::again() {
  busy_ = false;
  next();
}

/// As a process that is started, with other options than the last time.
void CheckedInstance::begin_again() {
  using Kind = registry::Check::Kind;
  instance_ = {};
  instance_.id = std::to_string(random_.chance(25) ? 0 : number_);
  instance_.address = "10.0.0.1";
  instance_.port = 80;
  instance_.strict_health = random_.chance(20);
  if (random_.chance(40)) instance_.health = registry::Health::kCritical;
  instance_.check.kind = random_.chance(60) ? Kind::kTtl : Kind::kTcp;
  instance_.check.interval = milliseconds(random_.between(150, 600));
  if (random_.chance(85)) instance_.check.remove_after = milliseconds(random_.between(100, 500));
  is_registered_ = is_returning_ = false;
  if (random_.chance(35)) return add();
  const auto add_under = [this](Result<LeaseId> lease) {
    if (!lease) return again();
    instance_.lease = *lease;
    add();
  };
  if (lease_.id() && random_.chance(50)) return add_under(lease_.id());
  lease_.grant(milliseconds(random_.between(300, 1500)), add_under);
}

/// A revocation is faster than an expiry, for which few worlds have the time.
void CheckedInstance::lose_lease() {
  lease_.drop();
  run(state::RevokeLease{instance_.lease}, [](const state::Reply&) {});
}

/// The same process, under a new lease.
void CheckedInstance::come_back() {
  if (random_.chance(60)) instance_.health = registry::Health::kCritical;
  lease_.grant(milliseconds(random_.between(300, 1500)), [this](Result<LeaseId> lease) {
    if (!lease) return again();
    instance_.lease = *lease;
    add(registered_at_);
  });
}

void CheckedInstance::add(Revision earlier) {
  run(state::RegisterInstance{kCheckedService, instance_, earlier, !instance_.lease},
      [this, earlier](const state::Reply& reply) {
        is_registered_ = reply.has_value();
        is_returning_ = earlier && !reply && reply.error().code == Errc::kNotHolder;
        if (reply) registered_at_ = std::get<state::Done>(*reply).revision;
      });
}

void CheckedInstance::mark() {
  if (random_.chance(25)) instance_.health = static_cast<registry::Health>(random_.below(3));
  const std::string note = random_.chance(20) ? "slow" : "";
  run(state::MarkInstance{kCheckedService, instance_.id, instance_.health, note, instance_.lease},
      [this, sent = world_.schedule.now()](const state::Reply& reply) {
        if (reply) return world_.oracle.health().mark_acknowledged({kCheckedService, instance_.id}, sent);
        if (random_.chance(40)) is_registered_ = false;
      });
}

void CheckedInstance::operate() {
  const auto ignore = [](const state::Reply&) {};
  if (random_.chance(30)) return run(state::DeregisterInstance{kCheckedService, instance_.id, {}}, ignore);
  run(state::SetMaintenance{kCheckedService, instance_.id, random_.chance(60)}, ignore);
}

void CheckedInstance::run(state::Operation operation, std::function<void(const state::Reply&)> done) {
  caller_.call<state::ReplyBody>(
      {session::Repeat::kHarmless, std::chrono::seconds(2)},
      [operation = std::move(operation)](const Attempt& attempt, Callback<void(state::Reply)> answered) {
        attempt.node.propose(operation, attempt.stamp, attempt.timeout, std::move(answered));
      },
      [this, done = std::move(done)](const state::Reply& reply) {
        done(reply);
        again();
      });
}

}  // namespace holdfast::sim
