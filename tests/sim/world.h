#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/limits.h"
#include "base/random.h"
#include "tests/sim/actors.h"
#include "tests/sim/backup.h"
#include "tests/sim/checker.h"
#include "tests/sim/faults.h"
#include "tests/sim/locker.h"
#include "tests/sim/member.h"
#include "tests/sim/network.h"
#include "tests/sim/operator.h"
#include "tests/sim/oracle.h"

namespace holdfast::sim {

/// A single partial failure in an otherwise healthy world, so that its effect on availability can be checked.
enum class Drill { kNone, kSlowDisks, kHungDisk, kWrongClock, kDamagedCheckpoint };

/// What a ClientWorld does. kNone: the world has the other clients.
enum class ClientDrill { kNone, kFaults, kSlowLinks, kOverload };

class ClientWorld;

/// What kind of world a seed makes.
struct WorldOptions {
  std::size_t voters = 3;
  int writers = 2;
  int lockers = 2;
  std::vector<Locker::Kind> lockers_with_modes;
  int loyal_clients = 1;
  int watchers = 2;
  int transactors = 0;
  int past_readers = 0;
  int service_owners = 0;
  int checked_instances = 0;
  int session_clients = 0;  ///< with any, each node of the catalog has an agent too
  int rule_writers = 0;     ///< with any, an operator changes the rules of their keys
  /// All members start with `node.feature_level`, and are upgraded after this time.
  std::optional<Duration> upgrade_after;
  Duration upgrade_pause = {};  ///< between two members. Zero upgrades all members together.
  int users = 0;                ///< clients that need rights; with any, there is an administrator too
  Duration trouble = std::chrono::seconds(8);  ///< before everything is healed
  FaultOptions faults;
  ChurnOptions churn;
  Duration election_timeout = milliseconds(400);
  int heartbeats_per_election_timeout = 10;
  node::Options node;  ///< checkpoints, history, log entries kept
  NetworkOptions network;
  DiskOptions disk;
  Turns turns;
  bool large_values = false;                              ///< which fill queues and pages
  int drift_permille = 0;                                 ///< of each clock from the world's, at most
  std::uint64_t session_window = limits::kSessionWindow;  ///< writes that a client has open at a time
  bool lax_links = false;  ///< members let in everybody, and rely on the core's rules alone
  bool compacting_clients = false;
  /// The cluster is founded with what another one leaves, of this seed. Zero: with nothing.
  std::uint64_t old_cluster = 0;
  bool is_survivor = false;      ///< what its last member has, committed or not; else a backup
  bool mistaken_backup = false;  ///< one founder begins with another one at first
  /// The disks, or with `old_cluster` the backup, are of a release with this level. Zero: of this release.
  std::uint16_t old_level = 0;
  bool migrates_without_a_member = false;  ///< the last voter starts only after the migration
  bool careless_clients = false;
  /// An operator revokes leases and tokens, forgets runs and sets quotas. Some runs have a short retention.
  bool has_cleanup = false;
  Drill drill = Drill::kNone;  ///< replaces the random faults
  ClientDrill client_drill = ClientDrill::kNone;
};

/// The seeds in this range have a catalog, sessions and held keys. Other seeds have none.
constexpr std::uint64_t kFirstCatalogSeed = 1'000'000'000'001;
constexpr std::uint64_t kLastCatalogSeed = 2'000'000'000'000;
/// The seeds in this range run a drill.
constexpr std::uint64_t kFirstDrillSeed = 3'000'000'000'001;
constexpr std::uint64_t kLastDrillSeed = 4'000'000'000'000;
/// The seeds in this range run a ClientWorld.
constexpr std::uint64_t kFirstClientSeed = 5'000'000'000'001;
constexpr std::uint64_t kLastClientSeed = 6'000'000'000'000;
/// The seeds in this range have rules for keys. Other seeds have none.
constexpr std::uint64_t kFirstRuleSeed = 7'000'000'000'001;
constexpr std::uint64_t kLastRuleSeed = 8'000'000'000'000;

WorldOptions draw_options(std::uint64_t seed);

struct WorldResult {
  std::optional<Failure> failure;
  std::uint64_t trace_digest = 0;
  std::uint64_t events = 0;
  Index committed;
  std::size_t changes = 0;
  Figures figures{};
};

/// A cluster and its clients in one thread, without real time, from one seed: trouble, then healing, then
/// rest; with every promise checked after each step. See docs/internals/simulator.md.
class World {
 public:
  World(std::uint64_t seed, WorldOptions options);
  /// A cluster that follows `previous` in the same time, and reports to the same verdict.
  World(std::uint64_t seed, WorldOptions options, World& previous);
  ~World();
  WorldResult run();
  /// Every event as a line.
  void print_to(std::FILE* out) {
    out_ = out;
    verdict_.print_to(out);
  }

 private:
  friend class ClientWorld;

  World(std::uint64_t seed, WorldOptions options, World* previous);
  void live();
  void begin();
  /// Starts the members, but no clients and no faults.
  void begin_cluster();
  /// Stops all members permanently. Returns: a backup that was taken at a committed index.
  Result<Backup> stop_for_restore(Index index);
  void upgrade();
  std::shared_ptr<const Backup> old_cluster();
  Result<Backup> leave(bool with_log);
  Result<Backup> left_by(Member& member, bool with_log) const;
  void force_new_cluster(Member& survivor);
  void check_survivor(const Member& survivor);
  void mistake_backup();
  void make_members();
  void make_member(const raft::Member& member, std::optional<raft::Membership> founders);
  void deliver(const Greeting& from, raft::Message message);
  void make_actors();
  int draw_drift();

  void tell_connections();
  void connect_soon(Member& member);
  /// What `a` would notice of its connection with `b`, as it is now.
  void tell_connection(Member& a, Member& b);
  void heal();
  bool makes_progress();
  bool accept_older_copies();
  void come_to_rest();
  WallTime true_wall_time() const;

  // See migration.cc.
  std::shared_ptr<const Backup> old_backup();
  void write_old_logs();
  void migrate_without(const Member& absent);

  // See drills.cc.
  void run_drill();
  void slow_down_disks(Member& leader);
  void hang_disk(Member& member);
  void skew_clock(Member& leader);
  void damage_checkpoint(Member& leader, Member& follower);
  void fail_repairs(Member& member);
  void withhold_room(Member& member);

  /// Runs until `done` or the time is over. Returns: done().
  bool run_until(Duration most, const std::function<bool()>& done);
  void run_for(Duration time);
  bool in_step(const raft::Member& member) const;
  /// A member in force that has some on its disk that cannot be watched any more. Null: there is none.
  const Member* keeper_of_history() const;
  Member& any_member() { return *members_[random_.below(members_.size())]; }
  raft::Membership first_membership() const;
  bool converged() const;
  /// For people: who is where, and who is busy.
  std::string standing() const;

  WorldOptions options_;
  Random random_;
  Schedule own_schedule_;
  Verdict own_verdict_{own_schedule_};
  Schedule& schedule_;
  Verdict& verdict_;
  bool is_stopped_ = false;
  Oracle oracle_{schedule_, verdict_};
  std::uint64_t events_ = 0;
  std::map<MemberId, milliseconds> clock_errors_;
  std::FILE* out_ = nullptr;
  std::shared_ptr<const Backup> backup_;        // owners: the founders' disks too
  std::vector<std::unique_ptr<Actor>> actors_;  // outlive the nodes that call them
  std::unique_ptr<ClientWorld> client_world_;   // likewise
  std::vector<std::unique_ptr<Member>> members_;
  Checker checker_{schedule_, verdict_, oracle_, members_};
  Network network_;
  Faults faults_;
};

}  // namespace holdfast::sim
