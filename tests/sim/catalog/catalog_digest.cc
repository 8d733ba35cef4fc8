#include "tests/sim/catalog/catalog_digest.h"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "base/digest.h"

namespace holdfast::sim {

namespace {

class FieldDigest {
 public:
  void add(const auto&... fields) { (add_field(fields), ...); }
  std::uint64_t value() const { return digest_.value(); }

 private:
  void add_field(const std::string& text) { digest_.add(std::string_view(text)); }
  void add_field(const catalog::Key& key) { add(key.first, key.second); }
  void add_field(const catalog::Revisions& revisions) { add(revisions.created, revisions.modified); }
  void add_field(const std::optional<ClusterTime>& time) { add(time.value_or(ClusterTime::min())); }
  void add_field(const auto& number) {
    if constexpr (requires { number.count(); }) {
      digest_.add(static_cast<std::uint64_t>(number.count()));
    } else if constexpr (requires { number.value(); }) {
      digest_.add(number.value());
    } else {
      digest_.add(static_cast<std::uint64_t>(number));
    }
  }

  Digest digest_;
};

}  // namespace

std::uint64_t catalog_digest(const state::Machine& machine) {
  const catalog::CatalogTable& table = machine.catalog();
  const catalog::CatalogTable::Rows& rows = table.rows();
  FieldDigest digest;
  for (const auto& [name, node] : rows.nodes.all())
    digest.add(name, node->address, node->has_agent, node->is_permanent, node->revisions);
  for (const auto& [key, service] : rows.services.all())
    digest.add(key, service->name, service->address, service->port, service->unlisted_since,
               service->revisions);
  for (const auto& [key, check] : rows.checks.all()) {
    digest.add(key, check->service_id, check->kind, check->status, check->output, check->interval,
               check->deregister_after, check->probe.target, check->reported, check->critical_since,
               check->grace, check->unreachable_at, check->revisions, table.sessions_of(key).size());
  }
  for (const auto& [id, session] : rows.sessions.all()) {
    const auto* const held = machine.config().held_by(id);
    digest.add(id, session->node, session->deletes_keys, session->lock_delay, session->created,
               held != nullptr ? held->size() : 0);
  }
  for (const auto& [topic, revision] : rows.indexes.all()) digest.add(topic, revision);
  for (const auto& [key, end] : machine.tables().lock_delays.rows().all()) digest.add(key, end);
  for (const auto& [name, failing] : table.all_failing())
    digest.add(name, failing.unreachable.size(), failing.unlisted.size(), failing.has_passing,
               failing.fails_open);
  if (const catalog::CatalogTable::Deadline* const next = table.next_deadline()) {
    const auto& [time, due, key] = *next;
    digest.add(time, due, key);
  }
  digest.add(table.memory_bytes());
  return digest.value();
}

}  // namespace holdfast::sim
