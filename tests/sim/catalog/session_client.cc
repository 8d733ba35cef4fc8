#include "tests/sim/catalog/session_client.h"

#include <iterator>
#include <utility>
#include <variant>

#include "tests/sim/catalog/names.h"

namespace holdfast::sim {

SessionClient::SessionClient(Surroundings surroundings, Random random, int number)
    : CatalogClient(surroundings, random),
      lease_(surroundings, caller(), random.fork()),
      name_("holder" + std::to_string(number)) {}

void SessionClient::abandon() {
  CatalogClient::abandon();
  lease_.drop();
}

void SessionClient::act() {
  if (!session_ || (!lease_.id() && random().chance(50))) return create_session();
  // The oracle checks the response to this renewal.
  if (random().chance(30)) lease_.ask(session_, milliseconds(300), [](const Result<bool>&) {});
  if (random().chance(3)) lease_.drop();
  const std::uint64_t dice = random().below(100);
  if (dice < 50) return acquire();
  if (dice < 80) return edit_keys();
  if (dice < 94) return write_without_session();
  lease_.drop();
  run(state::RevokeLease{session_});
}

void SessionClient::create_session() {
  const std::uint64_t node = random().below(kCatalogNodes);
  const milliseconds ttl(random().between(200, 1200));
  catalog::Session session{
      .name = name_, .node = catalog_node_name(node), .deletes_keys = random().chance(40)};
  if (random().chance(75)) session.lock_delay = std::chrono::microseconds(random().between(1, 600'000));
  if (random().chance(50)) session.node_checks.emplace_back(catalog::kAgentCheckId);
  for (const auto& [key, check] : machine().catalog().rows().checks.all()) {
    if (key.first != session.node || random().chance(check->status == catalog::Health::kCritical ? 90 : 40))
      continue;
    (check->service_id.empty() ? session.node_checks : session.service_checks).push_back(key.second);
  }
  run(state::CreateSession{std::move(session), ttl, catalog_node_address(node)},
      [this, ttl, sent_at = world().clock.now()](const state::Reply& reply) {
        if (!reply) return;
        session_ = std::get<state::LeaseGranted>(*reply).lease;
        lease_.keep(session_, ttl, sent_at);
      });
}

void SessionClient::acquire() {
  const state::KeyEdit edit = draw_edit(state::KeyEdit::Verb::kLock);
  run(state::EditKeys{{edit}}, [this, edit](const state::Reply& reply) {
    if (!reply) return;
    const auto& edited = std::get<state::KeysEdited>(*reply);
    if (!edited.failures.empty()) return;
    const Keys& keys = world().oracle.versions().at(edited.revision);
    const auto stored = keys.find(edit.key);
    if (stored == keys.end() || stored->second.extras().holder != edit.session ||
        edited.results.size() != 1 || edited.results.front().extras() != stored->second.extras()) {
      world().verdict.fail(Invariant::kHonestOutcome,
                           "an acknowledged acquire is not in the log: " + edit.key);
    }
  });
}

void SessionClient::edit_keys() {
  using enum state::KeyEdit::Verb;
  static constexpr state::KeyEdit::Verb kVerbs[] = {
      kSet, kSet, kSet, kLock, kLock, kUnlock, kUnlock, kUnlock, kDelete, kCheckSession, kDeleteTree};
  state::EditKeys request;
  if (random().chance(15)) request.edits.push_back(draw_edit(random().chance(70) ? kCas : kDeleteCas));
  for (std::uint64_t left = random().chance(70) ? 1 : random().between(2, 3); left > 0; --left)
    request.edits.push_back(draw_edit(kVerbs[random().below(std::size(kVerbs))]));
  run(std::move(request));
}

void SessionClient::write_without_session() {
  std::string key = draw_key();
  if (random().chance(10)) return run(config::Delete{config::KeyRange::one(key), {}});
  if (random().chance(30)) {
    state::Transaction transaction;
    transaction.then.emplace_back(state::PutStep{std::move(key), new_value(), {}, false, false});
    return run(std::move(transaction));
  }
  // A session is a lease, so a key can also be attached to it.
  run(config::Put{std::move(key), new_value(), random().chance(25) ? session_ : LeaseId(), {}});
}

state::KeyEdit SessionClient::draw_edit(state::KeyEdit::Verb verb) {
  state::KeyEdit edit{.verb = verb, .key = draw_key(), .session = session_};
  const config::KeyValue* const present = machine().config().find(edit.key);
  if (present != nullptr) edit.index = present->mod_revision();
  if (edit.is_tree()) edit.key = kSessionKeyPrefix;
  if (!edit.is_put()) return edit;
  const bool repeats = present != nullptr && random().chance(20);
  edit.value = repeats ? present->shared_value() : new_value();
  edit.flags = repeats ? present->extras().flags : random().below(2);
  return edit;
}

std::string SessionClient::draw_key() {
  return std::string(kSessionKeyPrefix) + std::to_string(random().below(3));
}

Blob SessionClient::new_value() { return Blob(name_ + "-" + std::to_string(++values_)); }

}  // namespace holdfast::sim
