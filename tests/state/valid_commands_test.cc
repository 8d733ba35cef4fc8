#include <set>

#include "base/limits.h"
#include "state/command.h"
#include "tests/catch.h"
#include "tests/state/random_commands.h"

namespace holdfast::state {
namespace {

/// Puts into an operation what no type keeps out: numbers that are no enumerator, and too much of anything.
struct Distort {
  Random& random;

  void operator()(RegisterInstance& wish) {
    if (random.chance(20)) wish.instance.health = static_cast<registry::Health>(random.below(256));
    if (random.chance(10)) wish.instance.check.kind = static_cast<registry::Check::Kind>(random.below(256));
    if (random.chance(10))
      wish.instance.check.timeout = milliseconds(static_cast<std::int64_t>(random.next()));
    if (random.chance(10)) wish.instance.tags.resize(random.below(2 * limits::kMaxTags), "tag");
    if (random.chance(10)) {
      for (std::uint64_t i = random.below(2 * limits::kMaxMetadataPairs); i > 0; --i)
        wish.instance.metadata[std::to_string(i)] = std::string(random.below(5000), 'x');
    }
  }
  void operator()(MarkInstance& mark) {
    if (random.chance(20)) mark.health = static_cast<registry::Health>(random.below(256));
  }
  void operator()(lock::Acquire& wish) {
    if (random.chance(20)) wish.mode = static_cast<lock::Mode>(random.below(256));
    if (random.chance(10)) wish.wait = milliseconds(static_cast<std::int64_t>(random.next()));
  }
  void operator()(EndLeases& end) {
    if (random.chance(20)) end.leases.resize(random.below(2 * limits::kExpiryBatch));
  }
  void operator()(TimeOutWaiters& time_out) {
    const lock::OverdueWaiter waiter{std::string(random.below(300), 'x'), LeaseId(1), random.next()};
    if (random.chance(50)) time_out.waiters.resize(random.below(2 * limits::kExpiryBatch), waiter);
  }
  void operator()(config::Put& put) {
    if (random.chance(2)) put.value = Blob(std::string(random.below(2 * limits::kMostRequestBytes), 'x'));
    if (random.chance(2)) put.key = std::string(random.below(100'000), 'x');
  }
  void operator()(RaiseFeatureLevel& raise) {
    if (random.chance(50)) raise.level = static_cast<std::uint16_t>(random.next());
  }
  void operator()(Transaction& transaction) {
    if (random.chance(10)) {
      transaction.compares.push_back({config::KeyRange::one("key-1"),
                                      static_cast<Compare::Target>(random.below(256)),
                                      static_cast<Compare::Relation>(random.below(256)), 0, Blob()});
    }
    if (random.chance(2)) {
      transaction.then.resize(random.below(2 * limits::kMostTransactionOperations), ReadStep{});
    }
    if (!random.chance(20)) return;
    for (std::uint64_t i = random.below(2 * limits::kMostTransactionNesting); i > 0; --i) {
      transaction = Transaction{{}, {std::move(transaction)}, {}};
    }
  }
  void operator()(ChangeCatalog& change) {
    if (auto* const report = std::get_if<catalog::ReportTtl>(&change.edit); report && random.chance(20))
      report->status = static_cast<registry::Health>(random.below(256));
    auto* const registration = std::get_if<catalog::Register>(&change.edit);
    if (registration == nullptr) return;
    if (random.chance(10)) registration->node.name = random.chance(50) ? "" : "a/b";
    if (random.chance(5)) registration->service.resize(random.below(3));
    for (catalog::Check& check : registration->checks) {
      if (random.chance(10)) check.kind = static_cast<catalog::Check::Kind>(random.below(8));
      if (random.chance(10)) check.status = static_cast<registry::Health>(random.below(256));
      if (random.chance(5)) check.id.clear();
    }
  }
  void operator()(CreateSession& create) {
    if (random.chance(20)) create.session.node = random.chance(50) ? "" : "a/b";
    if (random.chance(20)) create.lease_ttl = milliseconds(static_cast<std::int64_t>(random.next()));
  }
  void operator()(EditKeys& edit) {
    if (random.chance(10)) edit.edits.front().verb = static_cast<KeyEdit::Verb>(random.below(256));
    if (random.chance(10)) edit.edits.front().key = std::string(random.below(2 * limits::kMaxKeyBytes), 'x');
  }
  void operator()(SetQuota& set) {
    if (random.chance(10)) set.quota.scopes.front().kind = static_cast<Right::Kind>(random.below(256));
    if (random.chance(10)) set.quota.scopes.resize(random.below(2 * kMaxQuotaScopes));
  }
  void operator()(SetRule& set) {
    if (random.chance(10)) set.rule.type = static_cast<config::Rule::Type>(random.below(256));
    if (random.chance(10)) set.rule.allowed.resize(random.below(2 * config::Rule::kMaxAllowedValues));
  }
  void operator()(RevokeLeases& revoke) {
    if (random.chance(20)) revoke.leases.resize(random.below(2 * RevokeLeases::kMaxLeases));
  }
  void operator()(auto&) {}
};

}  // namespace

TEST_CASE("whatever may be proposed can be encoded, decoded and applied by every member") {
  const Blob raise = encode(Command{{}, {}, RaiseFeatureLevel{kSupportedLevel}}).value();
  std::set<std::size_t> valid_kinds;
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    INFO("seed " << seed);
    Random random(seed);
    RandomCommands commands(seed, true);
    Machine machine;
    machine.apply(Index(1), raise);
    for (int i = 0; i < 1000; ++i) {
      Command command = commands.next(machine);
      std::visit(Distort{random}, command.operation);
      if (const auto valid = validate(command.operation); !valid) {
        const Errc code = valid.error().code;
        REQUIRE((code == Errc::kInvalidArgument || code == Errc::kLimitExceeded));
        ++refused;
        continue;
      }
      valid_kinds.insert(command.operation.index());
      const auto bytes = encode(command);
      REQUIRE(bytes);
      const auto decoded = decode(*bytes);
      REQUIRE(decoded);
      REQUIRE(encode(*decoded).value() == *bytes);
      REQUIRE_FALSE(machine.apply(machine.applied().next(), *bytes).not_understood);
      Machine fresh;
      fresh.apply(Index(1), raise);
      REQUIRE_FALSE(fresh.apply(Index(2), *bytes).not_understood);
    }
  }
  CHECK(valid_kinds.size() == std::variant_size_v<Operation>);
  CHECK(refused > 500);
}

}  // namespace holdfast::state
