#pragma once

#include <kj/async.h>

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/served_level.h"
#include "schema/api.capnp.h"

/// The service as the SDK's tests need it: one state behind any number of members, no replication, no time.
/// Leases end when the test says so. Touched on the service's thread only.
namespace holdfast::fake {

inline std::string text(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}
inline std::string text(capnp::Text::Reader data) { return {data.begin(), data.size()}; }

struct Entry {
  std::string key;
  std::string value;
  std::uint64_t create_revision = 0;
  std::uint64_t mod_revision = 0;
  std::uint64_t version = 0;
  bool deleted = false;
};

struct Stamped {
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t acknowledged_below = 0;
};

struct Claim {
  std::uint64_t lease = 0;
  std::uint64_t attempt = 0;
  std::uint64_t token = 0;  ///< zero: waits
  std::string owner;
  /// Calls that wait for the grant; zero: the claim is gone.
  std::vector<kj::Own<kj::PromiseFulfiller<std::uint64_t>>> calls;
};

struct InstanceRow {
  std::string address;
  std::vector<std::string> tags;
  std::uint64_t lease = 0;
  schema::Registry::Health health = schema::Registry::Health::PASSING;
  std::string note = {};
  std::string zone = {};
};

class World {
 public:
  std::uint64_t cluster = 77;
  // The levels are only reported.
  std::uint16_t feature_level = kOldestServedLevel;      ///< of the cluster
  std::uint16_t max_feature_level = kOldestServedLevel;  ///< of every member
  std::uint64_t revision = 1;
  std::uint64_t next_index = 100;
  std::uint64_t next_token = 0;
  std::uint64_t compacted_below = 0;
  std::map<std::string, Entry> entries;
  std::vector<Entry> history;
  std::map<std::uint64_t, std::uint64_t> leases;  ///< to TTL in ms
  std::map<std::uint64_t, std::uint64_t> sequences;  ///< of each lease's last write to the registry
  std::map<std::string, std::deque<Claim>> locks;
  std::map<std::string, std::map<std::string, InstanceRow>> services;
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> outcomes;  ///< (session, sequence)
  std::vector<Stamped> stamps;          ///< of every write that came, also when it was answered from outcomes
  std::uint64_t executed = 0;           ///< writes that really ran
  std::uint32_t last_timeout_ms = 0;    ///< of a write
  std::uint64_t fed = 0;                ///< changes sent to watchers
  bool tells_progress = false;          ///< to watchers, whenever something else changes
  std::uint64_t max_message_bytes = 0;  ///< that members say they take
  std::string backup;                   ///< what one has, but for its last line
  int backups = 0;                      ///< that clients read

  /// Runs a write at most once. Returns: its revision.
  template <typename F>
  Result<std::uint64_t> once(schema::Call::Reader call, F run) {
    stamps.push_back({call.getSession(), call.getSequence(), call.getAcknowledgedBelow()});
    last_timeout_ms = call.getTimeoutMs();
    if (call.getSession() == 0) {
      ++executed;
      return run();
    }
    if (!leases.contains(call.getSession())) {
      return fail(Errc::kLeaseNotFound, "no such session");
    }
    auto key = std::make_pair(call.getSession(), call.getSequence());
    if (auto found = outcomes.find(key); found != outcomes.end()) {
      return found->second;
    }
    ++executed;
    Result<std::uint64_t> result = run();
    if (result) {
      outcomes[key] = *result;
    }
    return result;
  }

  Result<std::uint64_t> put(const std::string& key, const std::string& value,
                            std::optional<std::uint64_t> expected);
  std::uint64_t remove(const std::string& begin, const std::string& end, std::uint64_t& count);
  /// `wanted`: its number; zero: any.
  Result<std::uint64_t> grant(std::uint64_t ttl_ms, std::uint64_t wanted) {
    if (leases.contains(wanted)) return fail(Errc::kLeaseExists, "there is such a lease");
    const std::uint64_t lease = wanted != 0 ? wanted : ++next_index;
    leases[lease] = ttl_ms;
    return lease;
  }
  /// How many are registered under the lease.
  std::uint32_t instances_of(std::uint64_t lease) const;
  /// Everything attached goes with it. Returns: false if there is none.
  bool end_lease(std::uint64_t lease);
  void drop_claim(const std::string& lock, std::uint64_t lease, std::uint64_t token);
  void grant_first(std::deque<Claim>& claims);

  /// Done at the next change of the configuration or the registry.
  kj::Promise<void> changed();
  void tell();

 private:
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> listeners_;
};

}  // namespace holdfast::fake
