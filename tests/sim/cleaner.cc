#include "tests/sim/cleaner.h"

#include <string>
#include <utility>

namespace holdfast::sim {

namespace {

std::string draw_quota_name(Random& random) { return random.chance(70) ? "keys" : "jobs"; }

}  // namespace

state::RevokeLeases draw_bulk_revocation(Random& random, const state::Machine& machine) {
  state::RevokeLeases revoke{{LeaseId(random.between(1, 100))}, random.chance(40)};
  for (const auto& [id, lease] : machine.leases().all()) {
    if (random.chance(revoke.force ? 20 : 50)) revoke.leases.push_back(id);
  }
  return revoke;
}

Cleaner::Cleaner(Surroundings surroundings, Random random)
    : world_(surroundings), random_(random.fork()), caller_(surroundings, random.fork()) {}

void Cleaner::start() {
  if (finishing_) return;
  world_.after(milliseconds(random_.between(1, 250)), [this, operation = draw_operation()] {
    if (!finishing_) send(operation);
    start();
  });
}

state::Operation Cleaner::draw_operation() {
  const std::uint64_t dice = random_.below(100);
  if (dice < 45) return draw_bulk_revocation(random_, world_.oracle.machine());
  if (dice < 65) {
    return state::ForgetRuns{random_.chance(70) ? "j" : "other",
                             milliseconds(random_.chance(30) ? 0 : random_.below(2000))};
  }
  if (dice < 90) return draw_quota();
  return state::RemoveQuota{draw_quota_name(random_)};
}

/// Most limits are so small that a few keys or runs reach them.
state::SetQuota Cleaner::draw_quota() {
  const std::string name = draw_quota_name(random_);
  const std::string prefix = name == "jobs" ? "job" : random_.chance(70) ? "/k/" : "/k/1";
  const Right scope{name == "jobs" ? Right::Kind::kLocks : Right::Kind::kKeys, Right::kWrite, prefix,
                    end_of_prefix(prefix)};
  return {name, {{scope}, random_.between(300, 5000), random_.chance(15)}};
}

void Cleaner::send(state::Operation operation) {
  ++open_calls_;
  caller_.call<state::ReplyBody>(
      {session::Repeat::kHarmless, std::chrono::seconds(2)},
      [operation = std::move(operation)](const Attempt& attempt, Callback<void(state::Reply)> answered) {
        attempt.node.propose(operation, {}, attempt.timeout, std::move(answered));
      },
      [this](const state::Reply&) { --open_calls_; });
}

}  // namespace holdfast::sim
