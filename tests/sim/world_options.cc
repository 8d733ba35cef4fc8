#include <initializer_list>

#include "tests/sim/clients/client_world.h"
#include "tests/sim/world.h"

namespace holdfast::sim {

namespace {

FaultOptions draw_faults(Random& random, Duration election_timeout) {
  FaultOptions faults;
  faults.election_timeout = election_timeout;
  // Some worlds have hardly a quiet moment.
  faults.between = milliseconds(random.chance(40) ? random.between(40, 200) : random.between(150, 1500));
  if (random.chance(15)) faults.wipe = 20;
  for (std::uint64_t* weight :
       {&faults.crash, &faults.crash_all, &faults.stop, &faults.pause, &faults.crash_leader,
        &faults.oversleep, &faults.usurp, &faults.partition, &faults.clog, &faults.slow_disk,
        &faults.hand_over, &faults.wipe, &faults.failing_disk, &faults.full_disk, &faults.flipped_bit,
        &faults.older_copy, &faults.empty_disks}) {
    if (random.chance(40)) *weight = 0;
  }
  // And in some, leaders are deposed again and again without hearing of it.
  if (random.chance(25)) {
    faults = {.between = faults.between,
              .election_timeout = election_timeout,
              .crash = 1,
              .crash_leader = 1,
              .crash_all = 0,
              .stop = 0,
              .pause = 0,
              .oversleep = 4,
              .usurp = 4,
              .partition = 1,
              .clog = 1,
              .slow_disk = 0,
              .hand_over = 0,
              .wipe = 0,
              .failing_disk = 0,
              .full_disk = 0,
              .flipped_bit = 0,
              .older_copy = 0,
              .empty_disks = 0};
    faults.between = milliseconds(random.between(300, 900));
  }
  return faults;
}

NetworkOptions draw_network(Random& random) {
  NetworkOptions network;
  network.slowest = milliseconds(random.between(1, 20));
  if (random.chance(30)) return network;
  network.loss_percent = static_cast<double>(random.below(random.chance(20) ? 31 : 12));
  network.duplicate_percent = static_cast<double>(random.below(random.chance(30) ? 51 : 20));
  network.straggler_percent = static_cast<double>(random.below(15));
  return network;
}

node::Options draw_node(Random& random, bool large_checkpoint) {
  node::Options node;
  node.checkpoint_interval = milliseconds(random.between(150, 2500));
  node.checkpoint_after_bytes = random.chance(30) ? 2000 : 1 << 20;
  node.history_memory_bytes = random.chance(50) ? random.below(3000) : 1 << 20;
  node.log_entries_kept = random.below(60);
  // Most leaders keep so little that who was away for a moment has to be sent a checkpoint, in many pieces.
  node.log_bytes_kept = random.chance(70) ? random.below(random.chance(50) ? 2000 : 20'000) : 64 << 20;
  if (random.chance(50)) node.log_entries_kept = random.below(10);
  if (random.chance(40)) node.checkpoint_interval = milliseconds(random.between(100, 400));
  // A large checkpoint in small pieces, each overtaken by others, would take all day.
  node.snapshot_piece_bytes = large_checkpoint ? random.between(16'384, 65'536) : random.between(64, 4096);
  node.snapshot_patience = milliseconds(random.between(2000, 10'000));
  node.raft.max_append_bytes = random.chance(30) ? 300 : 1 << 20;
  node.raft.max_appends_in_flight = random.between(1, 64);
  if (random.chance(30)) node.raft.max_bytes_in_flight = random.between(200, 4000);
  if (random.chance(20)) node.raft.max_uncommitted_bytes = random.between(500, 5000);
  node.raft.promotion_lag = random.chance(50) ? random.below(40) : 1000;
  if (random.chance(50)) node.checkpoint_config_rows = random.between(1, 8);
  return node;
}

/// Tiny ones now and then: who runs into them is refused, or reads history.
void draw_bounds(Random& random, bool large_values, node::Bounds& bounds) {
  if (random.chance(15)) bounds.proposals = random.between(1, 4);
  // What a client sends fits at least alone.
  if (random.chance(15)) bounds.proposal_bytes = large_values ? 1 << 19 : random.between(3000, 8000);
  if (random.chance(30)) bounds.watch_queue_bytes = random.between(200, 3000);
}

/// Some clusters begin with the state of another one.
void draw_old_cluster(Random& random, WorldOptions& options) {
  if (!random.chance(12)) return;
  options.old_cluster = random.next() | 1;
  options.is_survivor = random.chance(25);
  if (options.is_survivor) options.voters = 1;
  options.mistaken_backup = options.voters > 1 && random.chance(25);
  // A rejection that another message has overtaken can cost a follower a further snapshot, which must not
  // take half a minute.
  if (draw_options(options.old_cluster).large_values) options.node.snapshot_piece_bytes += 16'384;
}

/// Histories are short here, and so are their limits.
void draw_history(Random& random, WorldOptions& options) {
  options.compacting_clients = random.chance(40);
  if (random.chance(30)) options.node.history.age = milliseconds(random.between(100, 2000));
  if (random.chance(30)) options.node.history.bytes = random.between(300, 10'000);
}

/// Half of the worlds keep the members they began with, but for lost disks.
ChurnOptions draw_churn(Random& random) {
  ChurnOptions churn;
  churn.spares = 1;
  if (random.chance(50)) return churn;
  churn.spares = random.between(1, 4);
  churn.between = milliseconds(random.between(60, 800));
  for (std::uint64_t* weight :
       {&churn.add, &churn.promote, &churn.remove, &churn.replace, &churn.demote, &churn.several}) {
    if (random.chance(25)) *weight = 0;
  }
  if (random.chance(25)) {
    churn.many_hands = true;
    churn.between = milliseconds(random.between(10, 60));
    churn.several = churn.replace = 4;
  }
  return churn;
}

/// Some clusters grow from one member, whose data is put back to when it was alone.
void draw_growth(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x960596059605);  // its own: all other worlds stay as they are
  if (!random.chance(6)) return;
  options.voters = 1;
  options.old_cluster = 0;
  options.trouble = milliseconds(random.between(5000, 9000));
  options.churn = {.between = milliseconds(random.between(20, 60)), .spares = random.between(2, 4)};
  options.churn.remove = options.churn.replace = options.churn.demote = options.churn.several = 0;
  options.faults.between = milliseconds(random.between(150, 600));
  options.faults.crash = 6;
  options.faults.older_copy = 12;
}

/// Most worlds have clients that rely on versions.
void draw_versions(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x7e5107e5107e510);  // its own: all other worlds stay as they are
  if (random.chance(40)) return;
  options.transactors = static_cast<int>(random.between(1, 2));
  options.past_readers = static_cast<int>(random.between(1, 2));
  options.compacting_clients |= random.chance(30);
}

/// Some worlds have services that an operator looks after.
void draw_services(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x5e7f1ce5e7f1ce);  // its own: all other worlds stay as they are
  if (random.chance(25)) options.service_owners = static_cast<int>(random.between(1, 2));
}

/// Some worlds have users and roles.
void draw_users(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0xa07ba07ba07b);  // its own: all other worlds stay as they are
  if (random.chance(20)) options.users = static_cast<int>(random.between(2, 4));
}

/// Some worlds have shared locks, semaphores, elections, or runs that are made once.
void draw_lock_modes(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x10c510c510c5);  // its own: all other worlds stay as they are
  if (!random.chance(30)) return;
  const auto any_kind = [&random] { return static_cast<Locker::Kind>(random.between(1, 4)); };
  options.lockers_with_modes.assign(random.between(4, 5), any_kind());
  options.lockers_with_modes.push_back(any_kind());
}

/// Some worlds have instances with checks. Those with lock modes do not: their rare events need the time.
void draw_checks(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x4ea174ea174ea17);  // its own: all other worlds stay as they are
  if (!options.lockers_with_modes.empty() || !random.chance(25)) return;
  options.checked_instances = static_cast<int>(random.between(3, 5));
}

/// Some of the worlds without lock modes and checks have nested locks.
void draw_nesting(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x2e572e572e57);  // its own: all other worlds stay as they are
  if (options.lockers_with_modes.empty() && options.checked_instances == 0 && random.chance(20))
    options.lockers_with_modes.assign(random.between(4, 5), Locker::Kind::kOuter);
}

/// Some worlds have an operator who cleans up. Most of them have runs or users too.
void draw_cleanup(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0xc1ea2c1ea2);  // a separate generator leaves the other worlds unchanged
  if (!random.chance(15)) return;
  options.has_cleanup = true;
  if (options.lockers_with_modes.empty() && options.checked_instances == 0)
    options.lockers_with_modes.assign(random.between(3, 4), Locker::Kind::kRuns);
  if (options.users == 0 && random.chance(25)) options.users = 2;
}

/// Every lock mode meets the pause after a restore.
void draw_lock_pause(std::uint64_t seed, WorldOptions& options) {
  if (options.old_cluster == 0 || options.lockers_with_modes.empty()) return;
  Random random(seed ^ 0x9a05e9a05e);
  options.node.min_lock_pause = milliseconds(random.between(100, 1000));
  options.node.max_lock_pause = 2 * options.node.min_lock_pause;
}

/// A world with a catalog has fewer other clients, so that its time goes to the catalog.
void draw_catalog(std::uint64_t seed, WorldOptions& options) {
  if (seed < kFirstCatalogSeed || seed > kLastCatalogSeed) return;
  Random random(seed ^ 0xca7a109ca7a109);
  options.session_clients = static_cast<int>(random.between(2, 3));
  options.writers = 1;
  options.lockers = options.loyal_clients = options.service_owners = options.users = 0;
  options.lockers_with_modes.clear();
  // The backup must contain a catalog too.
  if (options.old_cluster != 0) options.old_cluster = random.between(kFirstCatalogSeed, kLastCatalogSeed);
}

/// A world with rules has few other clients, so that its time goes to the rules.
void draw_rules(std::uint64_t seed, WorldOptions& options) {
  if (seed < kFirstRuleSeed || seed > kLastRuleSeed) return;
  Random random(seed ^ 0x201e5201e5);
  options.rule_writers = static_cast<int>(random.between(2, 3));
  options.writers = options.watchers = 1;
  options.lockers = options.loyal_clients = options.service_owners = options.users = 0;
  options.transactors = options.past_readers = options.checked_instances = 0;
  options.lockers_with_modes.clear();
  // The backup must contain rules too.
  if (options.old_cluster != 0) options.old_cluster = random.between(kFirstRuleSeed, kLastRuleSeed);
}

/// Some clusters start with the data of an older release, and some get a rolling upgrade.
void draw_upgrade(std::uint64_t seed, WorldOptions& options) {
  Random random(seed ^ 0x01d1e7e101d);
  // The old data has neither a catalog nor rules, and is written only to the model of a disk.
  const bool has_old_data = seed < kFirstCatalogSeed && !options.disk.sqlite;
  if (has_old_data && random.chance(options.old_cluster != 0 ? 30 : 12)) {
    constexpr std::uint16_t kReleased[] = {4, 5, 9, 10, 11, 12, 13};
    options.old_level = kReleased[random.below(std::size(kReleased))];
    if (options.old_cluster != 0 || options.voters < 3 || !random.chance(30)) return;
    options.migrates_without_a_member = true;
    options.network.loss_percent = options.network.straggler_percent = options.disk.stall_percent = 0;
  } else if (options.old_cluster == 0 && random.chance(10)) {  // a backup may need the newest level
    options.node.feature_level = kOldestServedLevel;
    options.upgrade_after = options.trouble / 3;
    if (random.chance(50)) options.upgrade_pause = options.trouble / 20;
  }
}

/// With the server's default timeouts.
WorldOptions draw_drill(std::uint64_t seed) {
  Random random(seed);
  WorldOptions options;
  options.drill = static_cast<Drill>(1 + seed % 4);
  options.voters = random.chance(60) ? 3 : 5;
  options.trouble = milliseconds(random.between(3000, 4000));
  options.election_timeout = milliseconds(800);
  options.heartbeats_per_election_timeout = 8;
  options.disk.stall_percent = 0;
  options.network.loss_percent = options.network.duplicate_percent = options.network.straggler_percent = 0;
  options.node.checkpoint_interval = std::chrono::seconds(1);
  if (options.drill == Drill::kDamagedCheckpoint) {
    options.node.log_bytes_kept = options.node.log_entries_kept = 0;
    options.node.snapshot_patience = std::chrono::seconds(5);
  }
  return options;
}

}  // namespace

WorldOptions draw_options(std::uint64_t seed) {
  if (seed >= kFirstDrillSeed && seed <= kLastDrillSeed) return draw_drill(seed);
  if (seed >= kFirstClientSeed && seed <= kLastClientSeed) return draw_client_world(seed);
  Random random(seed ^ 0x5eed5eed5eed5eed);
  WorldOptions options;
  constexpr std::size_t kVoters[] = {1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 7};
  options.voters = kVoters[random.below(std::size(kVoters))];
  options.writers = static_cast<int>(random.between(1, 5));
  options.lockers = static_cast<int>(random.between(0, 5));
  options.loyal_clients = static_cast<int>(random.below(4));
  options.watchers = static_cast<int>(random.between(1, 3));
  options.trouble = milliseconds(random.between(2000, 6000));
  options.election_timeout = milliseconds(random.between(200, 600));
  options.heartbeats_per_election_timeout = static_cast<int>(random.between(3, 8));
  options.large_values = random.chance(10);
  if (random.chance(70)) options.drift_permille = kMostDriftPermille;
  if (random.chance(30)) options.session_window = random.between(1, 3);
  options.disk.slowest = milliseconds(random.between(1, 15));
  options.disk.stall_percent = static_cast<double>(random.below(3));
  options.faults = draw_faults(random, options.election_timeout);
  options.network = draw_network(random);
  options.disk.sqlite = random.chance(10);
  options.node = draw_node(random, options.large_values || options.disk.sqlite);
  options.churn = draw_churn(random);
  draw_history(random, options);
  draw_old_cluster(random, options);
  options.lax_links = random.chance(40);
  if (!options.disk.sqlite) options.faults.flipped_bit = 0;
  options.faults.sqlite = options.disk.sqlite;
  if (!options.disk.sqlite) draw_bounds(random, options.large_values, options.node.bounds);
  options.node.raft.listen_first = options.election_timeout;
  draw_growth(seed, options);
  draw_versions(seed, options);
  draw_services(seed, options);
  draw_users(seed, options);
  draw_lock_modes(seed, options);
  draw_checks(seed, options);
  draw_nesting(seed, options);
  draw_cleanup(seed, options);
  draw_catalog(seed, options);
  draw_rules(seed, options);
  draw_lock_pause(seed, options);
  draw_upgrade(seed, options);
  if (random.chance(50)) options.node.raft.commit_news_delay = milliseconds(random.between(1, 100));
  options.disk.tears = options.voters > 1 && random.chance(25);
  if (options.disk.tears) options.faults.damaged_commit = 6;
  if (!options.disk.sqlite && random.chance(15)) options.faults.damaged_checkpoint = 6;
  if (options.large_values && random.chance(50))
    options.node.bounds.installation_bytes = random.below(1 << 19);
  if (random.chance(8)) options.faults.lost_files = 8;
  if (random.chance(30))
    options.node.bounds.registry_pause_per_watcher = milliseconds(random.between(25, 200));
  if (random.chance(25))
    options.turns = {std::chrono::microseconds(random.between(20, 300)), random.between(1, 4)};
  return options;
}

}  // namespace holdfast::sim
