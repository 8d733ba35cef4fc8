#include "state/held_keys.h"

#include <algorithm>

#include "state/tables.h"

namespace holdfast::state {

namespace {

constexpr std::chrono::nanoseconds kMaxLockDelay = std::chrono::minutes(1);
// A release is a put, so the key's value enters the history again.
constexpr std::size_t kMaxReleasedBytes = 64 << 20;
constexpr std::size_t kReleaseBytes = 256;

void release_key(Tables& tables, const config::KeyValue& held, const catalog::Session& session) {
  const std::string key(held.key());
  tables.lost_key_locks.push_back({timeline::Type::kKeyLockLost, {}, key, session.name, session.node});
  if (session.lock_delay.count() > 0) {
    const auto delay = std::chrono::ceil<milliseconds>(std::min(session.lock_delay, kMaxLockDelay));
    tables.lock_delays.delay(key, catalog::time_after(tables.time, delay));
  }
  if (session.deletes_keys) {
    static_cast<void>(tables.config.remove({config::KeyRange::one(key), {}}, tables.config_moment(),
                                           tables.config_changes));
    return;
  }
  config::KeyValue::Extras extras = held.extras();
  extras.holder = {};
  tables.config.put({key, held.shared_value(), held.lease(), {}}, extras, tables.config_moment(),
                    tables.config_changes);
}

}  // namespace

void end_catalog_sessions(Tables& tables, const std::vector<LeaseId>& leases) {
  std::size_t bytes = 0;
  for (const LeaseId lease : leases) {
    const catalog::Shared<catalog::Session> session = tables.catalog.session(lease);
    if (!session) continue;
    while (tables.config.held_by(lease) != nullptr && bytes < kMaxReleasedBytes) {
      const config::KeyValue held = *tables.config.find(*tables.config.held_by(lease)->begin());
      bytes += kReleaseBytes + held.text_bytes();
      release_key(tables, held, *session);
    }
    tables.catalog_editor().end_session(lease, tables.config.held_by(lease) == nullptr);
  }
  tables.lock_delays.prune(tables.time, bytes / kReleaseBytes);
}

}  // namespace holdfast::state
