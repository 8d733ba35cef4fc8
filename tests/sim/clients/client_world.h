#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/sim/clients/instance_client.h"
#include "tests/sim/clients/line.h"
#include "tests/sim/clients/lock_client.h"

namespace holdfast::sim {

class World;
struct WorldOptions;

/// Returns: the cluster for a seed from kFirstClientSeed on.
WorldOptions draw_client_world(std::uint64_t seed);

/// Runs the decisions of the C++ library against the cluster of a World, and checks what applications see.
/// The clients outlive a restore, which replaces that cluster.
/// Ref: docs/internals/simulator.md, "The client protocol"
class ClientWorld {
 public:
  explicit ClientWorld(World& first);
  ~ClientWorld();

  void run();

 private:
  void make_clients();
  void run_faults();
  void rest_lockers();
  void change_a_line();
  void revoke_leases(Line& line);
  LineFaults draw_line_faults();
  void upgrade_members(World& cluster, Duration after);
  void restore(Index backup_index);
  void run_slow_links();
  void run_overload();
  void report_overload();
  void run_slow_recovery();
  void run_pause();
  std::vector<LeaseId> leases_with_claims() const;
  void check_all_expired(const std::vector<LeaseId>& leases, const std::string& when);
  void check_no_instance_expired(const std::string& when);
  void heal_and_check();
  void check_progress();
  void check_health();

  /// Checks the holders and the claims after every event. Returns: done().
  bool run_until(Duration most, const std::function<bool()>& done);
  void run_for(Duration time);
  void check_holders();
  void check_single_holders();
  void check_claims();
  void started_work(const LockClient& client);
  void lost_lock(const LockClient& client);
  /// Whether the current cluster lists the client's claim as a holder with the client's token.
  bool holds(const LockClient& client) const;
  /// Whether the client's grant may be the old cluster's, and its last confirmation too.
  bool may_rely_on_old_cluster() const;
  bool has_lock_pause() const;
  Instant now() const { return stage_.schedule.now(); }

  World* cluster_;
  std::deque<std::unique_ptr<World>> restored_;
  Random random_;
  Stage stage_;
  const milliseconds ttl_;
  std::deque<Line> lines_;
  std::deque<LockClient> lockers_;
  std::deque<InstanceClient> instances_;

  bool has_faults_ = false;
  bool are_resting_ = false;
  bool is_healed_ = false;
  const Line* impaired_ = nullptr;  ///< stays bad after the other faults have ended
  Instant restored_at_ = kNever;
  Instant busy_until_ = Instant::min();  ///< as an overloaded member reports it
  std::map<std::string, Token> highest_tokens_;
  std::set<lock::RunKey> started_runs_;
  /// Since when the cluster has each claim that its client has finished with, by lease and attempt.
  std::map<std::pair<LeaseId, std::uint64_t>, Instant> unwanted_since_;
};

}  // namespace holdfast::sim
