#include "tests/sim/catalog/catalog_client.h"

#include <utility>

namespace holdfast::sim {

CatalogClient::CatalogClient(Surroundings surroundings, Random& random)
    : world_(surroundings),
      random_(random.fork()),
      caller_(surroundings, random.fork()),
      stamps_(surroundings, caller_, random.fork(), milliseconds(1500)) {}

void CatalogClient::start() {
  stamps_.start();
  next();
}

void CatalogClient::next() {
  world_.after(milliseconds(random_.between(1, 60)), [this] {
    if (finishing_) return;
    busy_ = true;
    act();
  });
}

/// Consul's API has no stamps. Some commands have one anyway, so that checkpoints contain their replies.
void CatalogClient::run(state::Operation operation, OnReply done) {
  const bool is_stamped = stamps_.id() && random_.chance(30);
  caller_.call<state::ReplyBody>(
      {is_stamped ? session::Repeat::kStamped : session::Repeat::kNever, std::chrono::seconds(1), true,
       milliseconds(400)},
      [operation = std::move(operation)](const Attempt& attempt, Callback<void(state::Reply)> answered) {
        attempt.node.propose(operation, attempt.stamp, attempt.timeout, std::move(answered));
      },
      [this, done = std::move(done)](const state::Reply& reply) {
        if (done) done(reply);
        busy_ = false;
        next();
      });
}

}  // namespace holdfast::sim
