#include "tests/sim/rules/rule_clients.h"

#include <memory>
#include <utility>
#include <variant>

#include "tests/sim/catalog/names.h"

namespace holdfast::sim {

namespace {

constexpr std::uint64_t kRuleKeys = 4;
// Random numbers of this size are unique in a world, even together with those in its backup.
constexpr std::uint64_t kRuleNumbers = std::uint64_t{1} << 50;

std::string rule_folder(std::uint64_t number) {
  return std::string(kRuleKeyPrefix) + std::to_string(number % 2) + "/";
}
std::string rule_key(std::uint64_t number) { return rule_folder(number) + std::to_string(number); }

bool is_rule_violation(const state::Reply& reply) {
  return !reply && reply.error().reason == Reason::kRuleViolated;
}

}  // namespace

RuleOperator::RuleOperator(Surroundings surroundings, Random random)
    : world_(surroundings), random_(random.fork()), caller_(surroundings, random.fork()) {}

void RuleOperator::start() {
  world_.after(milliseconds(random_.between(1, 300)), [this] {
    if (finishing_) return;
    ++open_calls_;
    caller_.call<state::ReplyBody>(
        {session::Repeat::kHarmless, std::chrono::seconds(1)},
        [operation = draw_operation()](const Attempt& attempt, Callback<void(state::Reply)> answered) {
          attempt.node.propose(operation, {}, attempt.timeout, std::move(answered));
        },
        [this](const state::Reply&) { --open_calls_; });
    start();
  });
}

state::Operation RuleOperator::draw_operation() {
  const config::KeyRange scopes[] = {
      config::KeyRange::prefix(kRuleKeyPrefix), config::KeyRange::prefix(rule_folder(0)),
      config::KeyRange::prefix(rule_folder(1)), config::KeyRange::one(rule_key(0))};
  const config::KeyRange& scope = scopes[random_.below(std::size(scopes))];
  if (random_.chance(45)) return state::RemoveRule{scope};
  config::Rule rule;
  if (random_.chance(70))
    rule.type = random_.chance(60) ? config::Rule::Type::kInt : config::Rule::Type::kJson;
  if (rule.type == config::Rule::Type::kInt && random_.chance(40))
    (random_.chance(50) ? rule.min : rule.max) = std::to_string(kRuleNumbers / 2);
  rule.no_delete = rule.type == config::Rule::Type::kAny || random_.chance(25);
  return state::SetRule{scope, std::move(rule)};
}

RuleWriter::RuleWriter(Surroundings surroundings, Random random)
    : world_(surroundings),
      random_(random.fork()),
      caller_(surroundings, random.fork()),
      stamps_(surroundings, caller_, random.fork(), milliseconds(1500)),
      consul_session_(surroundings, caller_, random.fork()) {}

void RuleWriter::start() {
  stamps_.start();
  for (std::uint64_t parallel = random_.between(2, 4); parallel > 0; --parallel) next();
}

void RuleWriter::abandon() {
  stamps_.abandon();
  consul_session_.drop();
}

void RuleWriter::next() {
  world_.after(milliseconds(random_.between(1, 60)), [this] {
    if (finishing_) return;
    const LeaseId session = consul_session_.id();
    if (!session && random_.chance(30)) return create_session();
    if (session && random_.chance(3)) {
      consul_session_.drop();
      return send({state::RevokeLease{session}});
    }
    // The committed state can change before the release is applied.
    const std::string key = rule_key(random_.below(kRuleKeys));
    const config::KeyValue* const stored = world_.oracle.machine().config().find(key);
    const bool is_holder = stored != nullptr && stored->extras().holder == session;
    send(session && random_.chance(is_holder ? 80 : 3) ? draw_release(key) : draw_write());
  });
}

void RuleWriter::create_session() {
  const milliseconds ttl(random_.between(400, 1500));
  catalog::Session session{.name = "rules", .node = catalog_node_name(0), .deletes_keys = random_.chance(30)};
  send({state::CreateSession{std::move(session), ttl, catalog_node_address(0)}},
       [this, ttl, sent_at = world_.clock.now()](const state::Reply& reply) {
         if (reply) consul_session_.keep(std::get<state::LeaseGranted>(*reply).lease, ttl, sent_at);
       });
}

RuleWriter::Write RuleWriter::draw_write() {
  Write write{state::EditKeys{}};
  const std::uint64_t dice = random_.below(100);
  if (dice < 25) {
    const std::string key = rule_key(random_.below(kRuleKeys));
    write.operation = config::Put{key, draw_value(write), draw_lease(write, key), {}};
  } else if (dice < 45) {
    write.operation = config::Delete{draw_deletion(write), {}};
  } else if (dice < 65) {
    write.operation = draw_transaction(write, true);
  } else {
    state::EditKeys request;
    for (int left = random_.chance(80) ? 1 : 2; left > 0; --left) request.edits.push_back(draw_edit(write));
    write.operation = std::move(request);
  }
  return write;
}

RuleWriter::Write RuleWriter::draw_release(const std::string& key) {
  Write write{.operation = state::EditKeys{}, .is_release = true};
  state::KeyEdit release{.verb = state::KeyEdit::Verb::kUnlock,
                         .key = key,
                         .value = draw_value(write),
                         .flags = random_.next(),
                         .session = consul_session_.id()};
  world_.oracle.rules().release_sent(release);
  write.operation = state::EditKeys{{std::move(release)}};
  return write;
}

/// The first branch runs if a random key does not exist. Each branch has one step.
state::Transaction RuleWriter::draw_transaction(Write& write, bool may_nest) {
  state::Transaction transaction;
  transaction.compares.emplace_back().range = config::KeyRange::one(rule_key(random_.below(kRuleKeys)));
  for (std::vector<state::Step>* const steps : {&transaction.then, &transaction.otherwise}) {
    const std::string key = rule_key(random_.below(kRuleKeys));
    const std::uint64_t dice = random_.below(100);
    if (dice < 15 && may_nest) {
      steps->emplace_back(draw_transaction(write, false));
    } else if (dice < 35) {
      steps->emplace_back(state::DeleteStep{draw_deletion(write)});
    } else if (dice < 45) {
      steps->emplace_back(state::PutStep{key, {}, draw_lease(write, key), true, false});
    } else if (dice < 55) {
      steps->emplace_back(state::PutStep{key, draw_value(write), {}, false, true});
    } else {
      steps->emplace_back(state::PutStep{key, draw_value(write), draw_lease(write, key), false, false});
    }
  }
  return transaction;
}

state::KeyEdit RuleWriter::draw_edit(Write& write) {
  using enum state::KeyEdit::Verb;
  if (random_.chance(20)) {
    const config::KeyRange range = draw_deletion(write);
    return {range.is_one_key() ? kDelete : kDeleteTree, range.begin};
  }
  state::KeyEdit edit{kSet, rule_key(random_.below(kRuleKeys)), draw_value(write)};
  if (!consul_session_.id() || random_.chance(20)) return edit;
  edit.verb = kLock;
  edit.session = consul_session_.id();
  write.attachments.emplace_back(edit.key, edit.session);
  return edit;
}

Blob RuleWriter::draw_value(Write& write) {
  std::string value = std::to_string(random_.below(kRuleNumbers));
  if (random_.chance(35)) value = random_.chance(50) ? "x" + value : "[" + value + "]";
  write.values.push_back(value);
  return Blob(value);
}

config::KeyRange RuleWriter::draw_deletion(Write& write) {
  const std::uint64_t number = random_.below(kRuleKeys);
  if (random_.chance(15)) return config::KeyRange::prefix(rule_folder(number));
  write.deleted_keys.push_back(rule_key(number));
  return config::KeyRange::one(rule_key(number));
}

/// A Consul session is a lease too.
LeaseId RuleWriter::draw_lease(Write& write, const std::string& key) {
  if (random_.chance(65)) return {};
  const LeaseId lease = random_.chance(70) ? stamps_.id() : consul_session_.id();
  if (lease) write.attachments.emplace_back(key, lease);
  return lease;
}

void RuleWriter::send(Write write, std::function<void(const state::Reply&)> done) {
  ++open_calls_;
  const auto sent = std::make_shared<const Write>(std::move(write));  // owners: the call and its attempts
  const auto stamp = std::make_shared<state::Stamp>();                // likewise
  const bool is_stamped = stamps_.id() && random_.chance(70);
  caller_.call<state::ReplyBody>(
      {is_stamped ? session::Repeat::kStamped : session::Repeat::kNever, std::chrono::seconds(2), true,
       milliseconds(400)},
      [this, sent, stamp](const Attempt& attempt, Callback<void(state::Reply)> answered) {
        *stamp = attempt.stamp;
        propose(*sent, attempt, std::move(answered));
      },
      [this, sent, stamp, done = std::move(done)](const state::Reply& reply) {
        if (is_rule_violation(reply)) check_rejection(*sent, *stamp);
        if (done) done(reply);
        --open_calls_;
        next();
      });
}

void RuleWriter::propose(const Write& write, const Attempt& attempt, Callback<void(state::Reply)> answered) {
  const state::Machine& machine = attempt.node.machine();
  for (const std::string& key : write.deleted_keys) world_.oracle.rules().delete_arrived(key, machine);
  for (const auto& [key, lease] : write.attachments)
    world_.oracle.rules().attachment_arrived(key, lease, machine);
  auto decided = [this, was_applied = machine.remembers(attempt.stamp),
                  answered = std::move(answered)](state::Reply reply) mutable {
    if (was_applied && is_rule_violation(reply))
      world_.verdict.fail(Invariant::kHonestOutcome, "a rule rejects the retry of an applied write");
    // The call layer retries a write that waits for an undecided command. With this code, the client retries
    // too, instead of avoiding the member.
    if (!reply && reply.error().code == Errc::kUnavailable) reply.error().code = Errc::kNotCommitted;
    answered(std::move(reply));
  };
  attempt.node.propose(write.operation, attempt.stamp, attempt.timeout, std::move(decided));
}

void RuleWriter::check_rejection(const Write& write, const state::Stamp& stamp) {
  world_.verdict.count(Figure::kRuleViolated);
  if (write.is_release) world_.verdict.fail(Invariant::kRules, "a rule rejects the release of a key");
  for (const std::string& value : write.values) world_.oracle.write_refused(value);
  if (!stamp.session) return;
  if (world_.oracle.ran(stamp))
    world_.verdict.fail(Invariant::kHonestOutcome, "a rule rejects a write that has taken effect");
  world_.oracle.rules().write_rejected(stamp);
}

}  // namespace holdfast::sim
