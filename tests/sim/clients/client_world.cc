#include "tests/sim/clients/client_world.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "tests/sim/cleaner.h"
#include "tests/sim/world.h"

namespace holdfast::sim {

namespace {

/// The holds of a healthy client last up to three TTLs, and a deaf client blocks a lock for two.
constexpr int kTtlsForProgress = 40;

}  // namespace

WorldOptions draw_client_world(std::uint64_t seed) {
  Random random(seed ^ 0xc11e27c11e27);
  WorldOptions options;
  const std::uint64_t kind = seed % 10;
  options.client_drill = kind == 0   ? ClientDrill::kSlowLinks
                         : kind == 5 ? ClientDrill::kOverload
                                     : ClientDrill::kFaults;
  options.voters = random.chance(35) ? 1 : 3;
  options.trouble = milliseconds(random.between(3000, 7000));
  options.election_timeout = milliseconds(200);
  options.heartbeats_per_election_timeout = 4;
  options.node.raft.listen_first = options.election_timeout;
  options.disk.slowest = milliseconds(2);
  options.disk.stall_percent = 0;
  options.network = {.slowest = milliseconds(1), .straggler_percent = 0};
  options.churn.spares = 0;
  if (options.client_drill != ClientDrill::kFaults) return options;
  options.drift_permille = kMostDriftPermille;
  options.faults = {.between = milliseconds(random.between(800, 4000)),
                    .election_timeout = options.election_timeout,
                    .pause = 6,
                    .wipe = 0,
                    .failing_disk = 0,
                    .full_disk = 0,
                    .flipped_bit = 0,
                    .older_copy = 0,
                    .empty_disks = 0};
  if (random.chance(25)) options.node.feature_level = kOldestServedLevel;
  options.has_cleanup = random.chance(25);
  if (random.chance(50)) options.node.max_lock_pause = std::chrono::minutes(1);
  return options;
}

ClientWorld::ClientWorld(World& first)
    : cluster_(&first),
      random_(first.random_.fork()),
      stage_{first.schedule_, first.verdict_, &first.members_, &first.oracle_},
      ttl_(random_.between(600, 1200)) {}

ClientWorld::~ClientWorld() = default;

void ClientWorld::run() {
  cluster_->options_.node.busy_until = [this](Instant) { return busy_until_; };
  cluster_->begin_cluster();
  run_until(std::chrono::seconds(5),
            [this] { return stage_.oracle->machine().feature_level() >= kOldestServedLevel; });
  make_clients();
  switch (cluster_->options_.client_drill) {
    case ClientDrill::kSlowLinks:
      run_slow_links();
      break;
    case ClientDrill::kOverload:
      random_.chance(35) ? run_pause() : run_overload();
      break;
    default:
      run_faults();
  }
  heal_and_check();
}

void ClientWorld::make_clients() {
  const auto new_line = [this]() -> Line& {
    return lines_.emplace_back(stage_, random_.fork(), cluster_->draw_drift());
  };
  const LockClient::Observer observer{[this](const LockClient& client) { started_work(client); },
                                      [this](const LockClient& client) { lost_lock(client); }};
  for (std::uint64_t i = random_.between(3, 5); i > 0; --i) {
    Line& line = new_line();
    lockers_.emplace_back(line, random_.fork(), i, ttl_, observer).start();
  }
  if (random_.chance(50)) lockers_[1].enclose(lockers_[2]);
  for (std::uint64_t i = random_.between(2, 4); i > 0; --i) {
    Line& line = new_line();
    instances_.emplace_back(line, random_.fork(), i, ttl_, i > 2 || random_.chance(30)).start();
  }
}

// --- Faults

void ClientWorld::run_faults() {
  has_faults_ = true;
  const Duration trouble = cluster_->options_.trouble;
  cluster_->faults_.begin();
  if (cluster_->options_.has_cleanup)
    revoke_leases(lines_.emplace_back(stage_, random_.fork(), cluster_->draw_drift()));
  for (Line& line : lines_) line.faults = draw_line_faults();
  change_a_line();
  if (random_.chance(60)) upgrade_members(*cluster_, trouble / 3);
  run_for(trouble / 2);
  const Index backup_index = stage_.oracle->committed();
  if (random_.chance(30)) rest_lockers();
  run_for(trouble * static_cast<int>(random_.between(1, 8)) / 10);
  if (are_resting_ || random_.chance(40)) restore(backup_index);
  while (has_lock_pause() && restored_at_ != kNever && !stage_.verdict.failure() && random_.chance(30)) {
    // Mostly a backup from the pause, while the holders of the first cluster are still at work.
    run_for(ttl_ * static_cast<int>(random_.between(2, 10)) / 10);
    restore(stage_.oracle->committed());
  }
  run_for(trouble / 4);
}

/// The backup then contains claims whose leases are spares at the time of the restore. A client gives up a
/// spare that it cannot renew, so the lines are healed.
void ClientWorld::rest_lockers() {
  are_resting_ = true;
  for (Line& line : lines_) line.faults = {.duplicate_percent = line.faults.duplicate_percent};
  for (LockClient& locker : lockers_) {
    if (random_.chance(70)) locker.rest();
  }
}

void ClientWorld::change_a_line() {
  stage_.schedule.after(milliseconds(random_.between(50, 700)), [this] {
    if (is_healed_ || are_resting_) return;
    LineFaults& faults = lines_[random_.below(lines_.size())].faults;
    // A slow link that breaks leaves its client with the oldest possible confirmation.
    const bool breaks = faults.one_way > ttl_ / 10 && !faults.drops_requests && random_.chance(40);
    if (!breaks) faults = draw_line_faults();
    faults.drops_requests |= breaks;
    change_a_line();
  });
}

/// An operator's requests, whose lists of leases are stale.
void ClientWorld::revoke_leases(Line& line) {
  const state::RevokeLeases revoke = draw_bulk_revocation(random_, stage_.oracle->machine());
  line.after(milliseconds(random_.between(20, 600)), [this, &line, revoke] {
    if (is_healed_) return;
    line.attempt(revoke, [](const Result<rpc::Answer>&) {});
    revoke_leases(line);
  });
}

LineFaults ClientWorld::draw_line_faults() {
  LineFaults faults;
  if (random_.chance(35)) faults.one_way = ttl_ * static_cast<int>(random_.between(2, 30)) / 100;
  if (random_.chance(30)) faults.loss_percent = static_cast<double>(random_.between(1, 25));
  if (random_.chance(60)) faults.duplicate_percent = static_cast<double>(random_.between(5, 50));
  faults.drops_requests = random_.chance(8);
  faults.drops_responses = random_.chance(15);
  faults.buffers_streams = random_.chance(25);
  faults.sends_bursts = random_.chance(70);
  return faults;
}

/// One member at a time, so that both versions run together.
void ClientWorld::upgrade_members(World& cluster, Duration after) {
  if (cluster.options_.node.feature_level == state::kSupportedLevel) return;
  for (const auto& member : cluster.members_) {
    after += milliseconds(random_.between(100, 600));
    stage_.schedule.after(after, [this, one = member.get()] {
      if (!is_healed_) one->upgrade();
    });
  }
}

void ClientWorld::restore(Index backup_index) {
  Result<Backup> backup = cluster_->stop_for_restore(backup_index);
  if (!backup)
    return stage_.verdict.fail(Invariant::kRestored, "there is no backup: " + backup.error().message);
  restored_at_ = now();
  stage_.verdict.trace("restore", "", backup_index.value());
  stage_.verdict.count(Figure::kClientsRestored);
  run_for(random_.chance(60) ? milliseconds(random_.between(1, 200)) : ttl_ * 3 / 2);

  WorldOptions options = cluster_->options_;
  const auto machine = load(backup->checkpoint).value();
  if (machine->feature_level() > options.node.feature_level)
    options.node.feature_level = state::kSupportedLevel;
  // The minimum stands for the default TTL. A backup that has recorded a TTL must not depend on it.
  if (has_lock_pause())
    options.node.min_lock_pause =
        machine->tables().lock_ttl.value() > milliseconds(0) ? milliseconds(1) : ttl_;
  cluster_ = restored_.emplace_back(std::make_unique<World>(random_.next(), options, *cluster_)).get();
  cluster_->backup_ = std::make_shared<const Backup>(*std::move(backup));
  cluster_->begin_cluster();
  stage_.members = &cluster_->members_;
  stage_.oracle = &cluster_->oracle_;
  for (Line& line : lines_) {
    if (random_.chance(60)) line.faults = {};
  }
  if (random_.chance(50)) upgrade_members(*cluster_, {});
}

/// Without other faults, no client may lose anything.
void ClientWorld::run_slow_links() {
  run_for(ttl_);
  for (Line& line : lines_) {
    line.faults.one_way = Duration(ttl_) * static_cast<int>(random_.between(60, 100)) / 600;
    line.faults.buffers_streams = random_.chance(50);
  }
  run_for(cluster_->options_.trouble);
  check_progress();
}

/// The members read no request for longer than a TTL. A registration survives that, and a lease whose client
/// has died expires although the overload continues.
void ClientWorld::run_overload() {
  run_for(2 * ttl_);
  has_faults_ = true;  // a holder cannot know of the grace period
  const bool is_reported = cluster_->members_.size() > 1 && random_.chance(50);
  busy_until_ = is_reported ? Instant::min() : kNever;
  if (is_reported) report_overload();
  stage_.overloaded_until = now() + ttl_ * 5 / 4;
  run_for(2 * ttl_);
  check_no_instance_expired("while its renewals are unread");
  if (random_.chance(50)) run_slow_recovery();
  const LeaseId silent = instances_.back().lease();
  lines_.back().faults.drops_requests = true;
  if (!run_until(ttl_ * 9 / 4, [&] { return !stage_.oracle->machine().leases().is_live(silent); }))
    stage_.verdict.fail(Invariant::kNoOrphan,
                        "an overload keeps the lease of a dead client for over two TTLs");
  stage_.verdict.count(Figure::kOverloads);
  busy_until_ = Instant::min();
}

/// The overloaded members admit one instance after the other, which takes longer than one extra TTL. The
/// leases of the lock clients get no more than that TTL, although other overdue leases keep returning.
void ClientWorld::run_slow_recovery() {
  const std::vector<LeaseId> silent = leases_with_claims();
  for (Line& line : lines_) line.faults.drops_requests = true;
  const Instant start = now();
  run_for(ttl_ * 11 / 10);
  for (std::size_t i = lockers_.size(); i < lines_.size(); ++i) {
    lines_[i].faults.drops_requests = false;
    run_for(ttl_ * 2 / 5);
  }
  run_for(std::max(Duration(0), start + ttl_ * 9 / 4 - now()));
  check_all_expired(silent, "after two TTLs of an overload");
  for (Line& line : lines_) line.faults.drops_requests = false;
  run_for(3 * ttl_);
  check_no_instance_expired("while the members admit other overdue instances");
}

/// All members are frozen for longer than two TTLs, as with their virtual machines. A running instance
/// survives that, and the lease of a client that has died expires one TTL after the members have resumed.
void ClientWorld::run_pause() {
  run_for(2 * ttl_);
  has_faults_ = true;
  const std::vector<LeaseId> silent = leases_with_claims();
  for (std::size_t i = 0; i < lockers_.size(); ++i) lines_[i].faults.drops_requests = true;
  for (const auto& member : cluster_->members_) member->pause();
  run_for(2 * ttl_ + milliseconds(random_.between(500, 3000)));
  for (const auto& member : cluster_->members_) member->resume();
  // A new leader starts every TTL again.
  const Duration election =
      cluster_->members_.size() > 1 ? 6 * cluster_->options_.election_timeout : Duration(0);
  run_for(ttl_ * 9 / 8 + election);
  check_all_expired(silent, "one TTL after a pause");
  run_for(ttl_);
  check_no_instance_expired("because the members were paused");
}

std::vector<LeaseId> ClientWorld::leases_with_claims() const {
  std::vector<LeaseId> leases;
  for (const auto& [id, lease] : stage_.oracle->machine().leases().all()) {
    if (stage_.oracle->machine().locks().attached_to(id) != nullptr) leases.push_back(id);
  }
  return leases;
}

void ClientWorld::check_all_expired(const std::vector<LeaseId>& leases, const std::string& when) {
  for (const LeaseId lease : leases) {
    if (stage_.oracle->machine().leases().is_live(lease))
      stage_.verdict.fail(Invariant::kNoOrphan, "a dead lock client still has its lease " + when);
  }
}

void ClientWorld::check_no_instance_expired(const std::string& when) {
  for (const InstanceClient& instance : instances_) {
    if (instance.lost_leases() > 0)
      stage_.verdict.fail(Invariant::kLeaseLowerBound, instance.id() + " expires " + when);
  }
}

void ClientWorld::report_overload() {
  if (is_healed_) return;
  for (const auto& member : cluster_->members_)
    member->run([one = member.get()] { one->node()->report_overload(milliseconds(300)); });
  stage_.schedule.after(milliseconds(100), [this] { report_overload(); });
}

// --- After the faults

void ClientWorld::heal_and_check() {
  if (stage_.verdict.failure()) return;
  cluster_->heal();
  is_healed_ = true;
  for (Line& line : lines_) line.faults = {.buffers_streams = line.faults.buffers_streams};
  for (InstanceClient& instance : instances_) instance.settle();
  for (LockClient& locker : lockers_) locker.stop_giving_up();
  run_for(Line::kLatestCopy + 2 * ttl_);
  // The latest copy of a forced revocation may stop a lease that has a whole TTL left.
  if (cluster_->options_.has_cleanup) run_for(2 * ttl_);
  if (are_resting_) run_for(2 * ttl_);
  for (LockClient& locker : lockers_) locker.wake();
  has_faults_ = false;
  check_health();
  check_progress();

  for (Line& line : lines_) line.faults = {};
  for (LockClient& locker : lockers_) locker.finish();
  for (InstanceClient& instance : instances_) instance.finish();
  const state::Machine& machine = stage_.oracle->machine();
  if (!run_until(10 * ttl_, [&] { return machine.leases().all().empty(); }))
    stage_.verdict.fail(Invariant::kNoOrphan, "a lease remains after all clients have finished");
}

/// One client's link stays too bad to work with. That client must not block the others.
void ClientWorld::check_progress() {
  if (Line& line = lines_.front(); is_healed_ && random_.chance(70)) {
    impaired_ = &line;
    if (random_.chance(60)) {
      line.faults.drops_responses = true;
    } else {
      line.faults.one_way = ttl_ * 31 / 100;
      line.faults.has_jitter = false;
    }
  }
  std::vector<std::uint64_t> before;
  for (LockClient& locker : lockers_) {
    locker.stop_giving_up();
    before.push_back(locker.grants());
  }
  const auto blocked = [&]() -> const LockClient* {
    for (std::size_t i = 0; i < lockers_.size(); ++i) {
      if (&lockers_[i].line() != impaired_ && lockers_[i].grants() < before[i] + 3) return &lockers_[i];
    }
    return nullptr;
  };
  if (!run_until(kTtlsForProgress * ttl_, [&] { return blocked() == nullptr; }) && !stage_.verdict.failure())
    stage_.verdict.fail(Invariant::kProgress, blocked()->name() + " does not get lock " + blocked()->lock());
}

void ClientWorld::check_health() {
  for (const InstanceClient& client : instances_) {
    const registry::Instance* const listed =
        stage_.oracle->machine().registry().find(InstanceClient::kService, client.id());
    std::vector<registry::Share> reports;
    if (listed != nullptr) {
      reports = listed->shares;
      if (reports.empty()) reports.push_back({listed->lease, listed->health});
    }
    const auto own = std::ranges::find(reports, client.lease(), &registry::Share::lease);
    if (own == reports.end()) {
      stage_.verdict.fail(Invariant::kProgress, client.id() + " is not registered");
    } else if (own->health != client.health()) {
      stage_.verdict.fail(Invariant::kHealth,
                          client.id() + " does not have the health that it reported last");
    }
  }
}

// --- At all times

bool ClientWorld::run_until(Duration most, const std::function<bool()>& done) {
  return cluster_->run_until(most, [&] {
    check_holders();
    if (is_healed_) check_claims();
    return done();
  });
}

void ClientWorld::run_for(Duration time) {
  run_until(time, [] { return false; });
}

bool ClientWorld::holds(const LockClient& client) const {
  const session::Claim& claim = *client.claim();
  const lock::LockTable& locks = stage_.oracle->machine().locks();
  const auto* const listed = locks.claim_of(client.lock(), claim.lease()->id());
  if (listed == nullptr || !listed->holds) return false;
  const bool is_downgrading = claim.downgrade() == session::Claim::Downgrade::kUncertain;
  return Token(listed->number) == claim.token() || (is_downgrading && Token(listed->number) > claim.token());
}

/// The old cluster's last response is on its way for less than a third of a TTL.
bool ClientWorld::may_rely_on_old_cluster() const {
  return now() >= restored_at_ && now() < restored_at_ + ttl_ * 4 / 3;
}

bool ClientWorld::has_lock_pause() const { return cluster_->options_.node.max_lock_pause > milliseconds(0); }

/// Compares the clients with each other, because their grants may come from different clusters.
void ClientWorld::check_single_holders() {
  std::map<std::string, const LockClient*> holders;
  for (const LockClient& client : lockers_) {
    if (!client.is_safe()) continue;
    if (const auto [first, is_only] = holders.emplace(client.lock(), &client); !is_only) {
      stage_.verdict.fail(Invariant::kMutualExclusion, first->second->name() + " and " + client.name() +
                                                           " are both sure of " + client.lock() +
                                                           " after a restore");
    }
  }
}

void ClientWorld::check_holders() {
  if (may_rely_on_old_cluster()) {
    if (has_lock_pause()) check_single_holders();
    return;
  }
  for (const LockClient& client : lockers_) {
    if (!client.is_safe()) continue;
    if (!holds(client))
      stage_.verdict.fail(Invariant::kMutualExclusion,
                          client.name() + " is sure of " + client.lock() + " without holding it");
  }
}

/// A claim that its client has finished with lasts at most as long as its cleanup and its lease.
void ClientWorld::check_claims() {
  const auto is_wanted = [this](const auto& listed) {
    return std::ranges::any_of(lockers_, [&listed](const LockClient& client) {
      const session::Claim* const claim = client.claim();
      return claim != nullptr && claim->attempt() == listed.attempt && claim->lease() &&
             claim->lease()->id() == listed.lease;
    });
  };
  const auto check = [&](const std::string& name, const auto& listed) {
    if (is_wanted(listed)) return;
    const Instant since = unwanted_since_.try_emplace({listed.lease, listed.attempt}, now()).first->second;
    if (now() - since > 3 * ttl_ + std::chrono::seconds(1))
      stage_.verdict.fail(Invariant::kNoOrphan,
                          listed.owner + " has finished with a claim that stays on " + name);
  };
  for (const auto& [name, lock] : stage_.oracle->machine().locks().all()) {
    for (const auto& [token, holder] : lock.holders) check(name, holder);
    for (const auto& [ticket, waiter] : lock.queue.waiters()) check(name, waiter);
  }
}

void ClientWorld::started_work(const LockClient& client) {
  const Token token = client.claim()->token();
  Token& highest = highest_tokens_[client.lock()];
  const bool is_delayed = now() >= restored_at_ && now() < restored_at_ + ttl_ / 3 && !holds(client);
  if (token <= highest && !is_delayed)
    stage_.verdict.fail(Invariant::kTokenOrder, client.name() + " receives a lower token of " +
                                                    client.lock() + " than an earlier holder");
  highest = std::max(highest, token);
  // A restore forgets runs, like any other write.
  const std::string& run = client.terms().once;
  if (run.empty() || (restored_at_ != kNever && client.run_due() <= restored_at_)) return;
  const bool is_recorded =
      stage_.oracle->machine().locks().runs().all().contains(lock::RunKey(client.lock(), run));
  if (!started_runs_.emplace(client.lock(), run).second || !is_recorded)
    stage_.verdict.fail(Invariant::kExactlyOnce,
                        client.name() + " starts a run that another client may start too");
}

void ClientWorld::lost_lock(const LockClient& client) {
  const bool is_refuted = client.claim()->lease()->state() == session::Lease::State::kRefuted;
  if (is_refuted) stage_.verdict.count(Figure::kHoldRefuted);
  const bool has_cause =
      has_faults_ || &client.line() == impaired_ || client.terms().at_most > milliseconds(0);
  if (!has_cause || (is_refuted && holds(client)))
    stage_.verdict.fail(Invariant::kNoFalseLoss,
                        client.name() + " loses " + client.lock() + " without a cause");
}

}  // namespace holdfast::sim
