#include "tests/sim/service_owner.h"

#include <utility>
#include <variant>

namespace holdfast::sim {

namespace {

constexpr const char* kService = "owned";
constexpr const char* kInstance = "one";  // of all owners: they take each other's place

}  // namespace

ServiceOwner::ServiceOwner(Surroundings surroundings, Random random)
    : world_(surroundings),
      random_(random.fork()),
      caller_(surroundings, random.fork()),
      lease_(surroundings, caller_, random.fork()) {}

void ServiceOwner::next() {
  world_.after(milliseconds(random_.between(5, 200)), [this] {
    if (finishing_) return;
    busy_ = true;
    if (random_.chance(30)) return operate();
    // It stood still for longer than its lease.
    if (random_.chance(20)) lease_.drop();
    if (lease_.id()) return add();
    lease_.grant(milliseconds(random_.between(300, 2000)),
                 [this](Result<LeaseId> lease) { lease ? add() : again(); });
  });
}

void ServiceOwner::again() {
  busy_ = false;
  next();
}

void ServiceOwner::operate() {
  const auto ignore = [](const state::Reply&) {};
  if (random_.chance(30)) return run(state::DeregisterInstance{kService, kInstance, {}}, false, ignore);
  run(state::SetMaintenance{kService, kInstance, random_.chance(60)}, false, ignore);
}

void ServiceOwner::add() {
  state::RegisterInstance wish{kService, {}, registered_at_};
  wish.instance.id = kInstance;
  wish.instance.address = "10.0.0.1";
  wish.instance.port = 80;  // the port of the checked instances
  wish.instance.lease = lease_.id();
  run(std::move(wish), true, [this](const state::Reply& reply) {
    if (reply) {
      registered_at_ = std::get<state::Done>(*reply).revision;
    } else if (reply.error().code == Errc::kInstanceNotFound) {
      registered_at_ = {};  // somebody starts it again
    }
  });
}

void ServiceOwner::run(state::Operation operation, bool names_lease,
                       std::function<void(const state::Reply&)> done) {
  caller_.call<state::ReplyBody>(
      {session::Repeat::kHarmless, std::chrono::seconds(2), names_lease},
      [operation = std::move(operation)](const Attempt& attempt, Callback<void(state::Reply)> answered) {
        attempt.node.propose(operation, attempt.stamp, attempt.timeout, std::move(answered));
      },
      [this, done = std::move(done)](const state::Reply& reply) {
        done(reply);
        again();
      });
}

}  // namespace holdfast::sim
