#pragma once

#include "node/node.h"
#include "tests/catch.h"
#include "tests/node/one_node.h"

namespace holdfast::node::memory_test {

using std::chrono::hours;
using std::chrono::seconds;

constexpr std::uint64_t kQuota = 1'000'000;
constexpr MemoryLimit kLimit{4 << 20, kQuota};

inline Options limited(HistoryLimits history = {}, std::size_t backlog_bytes = SIZE_MAX) {
  Options options = OneNode::options();
  options.bounds.memory = kLimit;
  options.bounds.checkpoint_backlog_bytes = backlog_bytes;
  options.history = history;
  return options;
}

inline config::Put put_of(const std::string& key, std::size_t bytes = 1000) {
  return {key, Blob(std::string(bytes, 'v')), {}, {}};
}
inline config::Delete delete_prefix(const std::string& prefix) {
  return {config::KeyRange::prefix(prefix), {}};
}

/// A cluster of one that leads, with a lease.
struct Leader : OneNode {
  explicit Leader(Options options = limited())
      : node(std::move(options), ports(), alone(), std::make_unique<state::Machine>()) {
    node.start();
    wait(seconds(4));
    lease = new_lease();
  }

  void wait(Duration time) { OneNode::pass(node, time); }
  void begin(state::Operation operation, std::optional<state::Reply>& reply, state::Stamp stamp = {},
             std::optional<state::Author> author = {}) {
    node.propose(
        std::move(operation), stamp, seconds(10),
        [&reply](state::Reply answer) { reply = std::move(answer); }, std::move(author));
  }
  state::Reply propose(state::Operation operation, state::Stamp stamp = {},
                       std::optional<state::Author> author = {}) {
    std::optional<state::Reply> reply;
    begin(std::move(operation), reply, stamp, std::move(author));
    settle();
    return reply.value();
  }
  bool is_rejected(state::Operation operation, std::optional<state::Author> author = {}) {
    const state::Reply reply = propose(std::move(operation), {}, std::move(author));
    return !reply && reply.error().code == Errc::kDiskFull;
  }
  /// Proposes make(name) with new names until the result is an error, which it returns.
  Error fill(const std::function<state::Operation(const std::string&)>& make,
             const std::optional<state::Author>& author = {}) {
    for (int i = 0; i < 50'000; ++i) {
      const state::Reply reply = propose(make("fill/" + std::to_string(++names)), {}, author);
      if (!reply) return reply.error();
    }
    FAIL("nothing was rejected");
    return {};
  }
  Error fill_with_keys(std::size_t bytes = 1000) {
    return fill([bytes](const std::string& name) { return put_of(name, bytes); });
  }
  Error fill_with_leases(milliseconds ttl, const std::optional<state::Author>& author = {}) {
    return fill([ttl](const std::string&) { return state::GrantLease{ttl}; }, author);
  }
  /// Afterward, every write that needs memory is rejected.
  void fill_completely() {
    fill_with_keys();
    fill_with_leases(seconds(30));
  }
  LeaseId new_lease() {
    return std::get<state::LeaseGranted>(propose(state::GrantLease{hours(1)}).value()).lease;
  }
  std::uint64_t percent_used() const { return node.memory().use.total() * 100 / kQuota; }

  lock::Acquire acquire(const std::string& name) const {
    lock::Acquire request;
    request.lock = name;
    request.lease = lease;
    return request;
  }
  /// Has a lease of its own.
  lock::Acquire candidate(const std::string& value) {
    lock::Acquire request{"election", new_lease(), lock::Mode::kCandidate, "", true, {}, 1};
    request.terms.value = value;
    return request;
  }
  /// Has a lease of its own.
  state::RegisterInstance worker(registry::Health health, const std::string& note) {
    state::RegisterInstance request = instance("shared");
    request.is_shared = true;
    request.instance.lease = new_lease();
    request.instance.health = health;
    request.instance.note = note;
    return request;
  }
  state::RegisterInstance instance(const std::string& id) const {
    state::RegisterInstance request{"web", {}};
    request.instance.id = id;
    request.instance.address = "10.0.0.1";
    request.instance.lease = lease;
    return request;
  }

  Node node;
  LeaseId lease;
  int names = 0;
};

/// The names that Leader::fill() uses have a quota.
struct LeaderWithQuota : Leader {
  static constexpr std::uint64_t kTeamBytes = 20'000;
  static constexpr std::uint64_t kClaimBytes = kTeamBytes + (256 << 10);

  LeaderWithQuota() { set_quota(false); }

  void set_quota(bool warns_only) {
    state::SetQuota set{"team", {{}, kTeamBytes, warns_only}};
    for (const char* scope : {"keys:fill/", "services:fill/", "locks:fill/"})
      set.quota.scopes.push_back(parse_right("write", scope).value());
    REQUIRE(propose(set));
  }
  std::uint64_t used() const {
    const state::Tables& tables = node.machine().tables();
    return state::used_bytes(tables, *tables.quotas.find("team"));
  }
  lock::Acquire run(const std::string& once) {
    lock::Acquire request = acquire("fill/" + once);
    request.terms.once = once;
    return request;
  }
};

}  // namespace holdfast::node::memory_test
