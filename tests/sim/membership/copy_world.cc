#include "tests/sim/membership/copy_world.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/backup.h"
#include "tests/sim/broken_invariant.h"
#include "tests/sim/membership/handshake_network.h"

namespace holdfast::sim::automatic {

namespace {

constexpr const char* kOriginalPattern = "n{n}.production:2380";
constexpr const char* kCopyPattern = "n{n}.staging:2380";
constexpr milliseconds kCopyCallTimeout{2000};
// A silent connection closes after 5 s. The rest allows for the pauses between attempts and for slow links.
constexpr milliseconds kRejoinTimeout{15'000};
constexpr milliseconds kServeTimeout{30'000};

node::MemberPattern pattern_of(const char* address) { return {"n", address}; }

class CopyWorld {
 public:
  explicit CopyWorld(std::uint64_t seed) : random_(seed) {}
  Outcome run(bool trace);

 private:
  using Machines = std::vector<Machine*>;

  void live();
  // The scenarios.
  void copy_running_members();
  void copy_to_another_pattern();
  void move_to_another_pattern();
  void start_copy_while_original_is_down();
  void bootstrap_from_a_copy();
  void move_member();
  void roll_back_member();
  void run_rivals();

  Machine& add_machine(std::size_t ordinal, ClusterId cluster, std::size_t size, const char* pattern);
  Machine& copy_of(std::size_t ordinal, const char* pattern);
  Machine& snapshot_of(std::size_t ordinal);
  void switch_to(std::size_t ordinal, Machine& successor);
  void reboot_old_machine(Machine& old, Machine& current);
  void install();
  void adopt();
  void restart(Machine& machine, bool is_power_failure);
  void restart_some(const Machines& machines);
  void await_connections();
  void await_service();
  void await_records();
  void write_and_read();
  void check_keys(const Machine& machine, std::size_t writes);
  void check_accepted(const Machine& machine, const Machine& peer);
  void record(const char* event, const std::string& detail);
  void run_for(std::uint64_t least_ms, std::uint64_t most_ms);
  bool run_until(Duration timeout, const std::function<bool()>& is_done);

  Schedule schedule_;
  Verdict verdict_{schedule_};
  Random random_;
  Counts counts_;
  std::deque<Machine> machines_;
  HandshakeNetwork network_{schedule_, verdict_, counts_, random_.fork(), machines_};

  const std::size_t size_ = random_.chance(75) ? 3 : 5;
  bool is_automatic_ = true;
  bool may_accept_copies_ = false;  // a copy looks like a restart while its original is down
  Machines originals_;
  Machines rivals_;  // originals of one member, of which the cluster may choose any
  std::uint64_t writes_ = 0;
  std::vector<std::string> acknowledged_;  // by the originals, in order
  std::vector<std::string> keys_of_copies_;
  std::map<const Machine*, std::size_t> writes_read_;
};

Outcome CopyWorld::run(bool trace) {
  if (trace) verdict_.print_to(stdout);
  network_.on_accepted = [this](const Machine& machine, const Machine& peer) {
    check_accepted(machine, peer);
  };
  network_.on_proven_copy = [this](const Machine& machine) {
    record("proven copies", machine.label);
    const bool has_rival = std::erase(rivals_, &machine) != 0 && !rivals_.empty();
    if (machine.is_original && !has_rival)
      verdict_.fail(Invariant::kMembership, machine.label + " is marked as a copy");
  };
  try {
    live();
  } catch (const BrokenInvariant& broken) {
    verdict_.fail(Invariant::kAssertion, broken.what());
  }
  counts_["acknowledged writes"] = acknowledged_.size();
  return {verdict_.failure(), counts_, verdict_.trace_digest()};
}

void CopyWorld::live() {
  static constexpr std::array kScenarios = {
      &CopyWorld::copy_running_members,    &CopyWorld::copy_running_members,
      &CopyWorld::copy_to_another_pattern, &CopyWorld::copy_to_another_pattern,
      &CopyWorld::move_to_another_pattern, &CopyWorld::start_copy_while_original_is_down,
      &CopyWorld::bootstrap_from_a_copy,   &CopyWorld::move_member,
      &CopyWorld::roll_back_member,        &CopyWorld::run_rivals};
  network_.maintain();
  write_and_read();
  (this->*kScenarios.at(random_.below(kScenarios.size())))();
  network_.heal();
  await_connections();
  await_service();
  if (!verdict_.failure()) record("converged worlds", "");
}

/// The copies dial the originals, with the original options or as static members with their own addresses.
void CopyWorld::copy_running_members() {
  is_automatic_ = random_.chance(50);
  install();
  const char* const pattern = is_automatic_ || random_.chance(30) ? kOriginalPattern : kCopyPattern;
  Machines copies;
  for (std::size_t ordinal = 0, count = random_.chance(50) ? 1 : size_; ordinal < count; ++ordinal) {
    copies.push_back(&copy_of(ordinal, pattern));
    run_for(0, 300);
  }
  for (Machine* const copy : copies) {
    run_for(0, 2000);
    network_.start(*copy);
  }
  const auto is_marked = [](const Machine* copy) { return copy->is_marked; };
  const bool are_marked = run_until(kRejoinTimeout, [&] { return std::ranges::all_of(copies, is_marked); });
  // Copies with their own addresses can find each other before they have been challenged.
  if (!are_marked && (copies.size() == 1 || pattern == kOriginalPattern))
    verdict_.fail(Invariant::kProgress, "a copy that dials the original cluster is not proven");
  // Only the mark keeps a copy away while its original restarts, so the operator stops the other copies.
  for (Machine* const copy : copies) network_.crash(*copy, false);
  std::erase_if(copies, std::not_fn(is_marked));
  run_for(2000, 3000);
  copies.insert(copies.end(), originals_.begin(), originals_.end());
  restart_some(copies);
}

/// Both clusters run and restart independently.
void CopyWorld::copy_to_another_pattern() {
  install();
  Machines everybody = originals_;
  network_.stale_dns_percent = 20;
  // Like a read replica, such a member has no pattern, is not copied, and is dialed by both clusters.
  Machine& last = *originals_.back();
  const bool is_added_by_hand = random_.chance(50);
  if (is_added_by_hand) {
    record("members without a pattern", last.label);
    network_.crash(last, false);
    last.pattern.clear();
    last.configured.clear();
  }
  for (std::size_t ordinal = 0; ordinal < size_ - (is_added_by_hand ? 1 : 0); ++ordinal) {
    Machine& copy = *everybody.emplace_back(&copy_of(ordinal, kCopyPattern));
    if (is_added_by_hand) copy.configured.erase(last.member->name());
  }
  for (Machine* const machine : everybody) network_.start(*machine);
  run_for(1000, 5000);
  restart_some(everybody);
  restart_some(everybody);
}

void CopyWorld::move_to_another_pattern() {
  install();
  for (Machine* const original : originals_) network_.crash(*original, random_.chance(50));
  for (std::size_t ordinal = 0; ordinal < size_; ++ordinal) {
    Machine& moved = copy_of(ordinal, kCopyPattern);
    std::swap(moved.is_original, originals_[ordinal]->is_original);
    originals_[ordinal] = &moved;
  }
  for (Machine* const moved : originals_) {
    run_for(0, 2000);
    network_.start(*moved);
  }
  record("moved clusters", "");
}

/// The copy is accepted, and the original must evict it.
void CopyWorld::start_copy_while_original_is_down() {
  install();
  const std::size_t ordinal = random_.below(size_);
  Machine& original = *originals_[ordinal];
  Machine& copy = copy_of(ordinal, kOriginalPattern);
  const bool is_stale = random_.chance(50);
  if (is_stale) {
    restart(original, false);
    await_service();
    run_for(2000, 3000);  // until every member has the new run on record
    // The record alone must evict the copy, so the peers cannot dial the original.
    original.location.clear();
  }
  may_accept_copies_ = true;
  network_.crash(original, false);
  network_.start(copy);
  run_for(6000, 8000);
  network_.start(original);
  const auto is_heard = [&original](Machine* peer) {
    const auto& incoming = peer->links[original.member->id()].incoming;
    return peer == &original || (incoming && incoming->dialer == &original);
  };
  if (!run_until(kRejoinTimeout, [&] { return std::ranges::all_of(originals_, is_heard); }))
    verdict_.fail(Invariant::kProgress, "a copy locks " + original.label + " out");
  original.location = original.member->peer_address();
  record("copies that connected first", "");
}

/// A restore or a forced recovery with the original's addresses, which stale DNS mixes up with the original.
void CopyWorld::bootstrap_from_a_copy() {
  is_automatic_ = random_.chance(50);
  install();
  const bool is_forced = random_.chance(50);
  const Disk& disk = originals_.front()->member->disk();
  const std::vector<raft::Entry> entries(disk.durable().entries.begin(), disk.durable().entries.end());
  const auto backup = std::make_shared<Backup>();
  backup->checkpoint = backup_of(with_entries(*disk.checkpoint(), entries, backup->changes).value()).value();
  const std::size_t size = is_forced ? 1 : size_;
  Machines everybody = originals_;
  for (std::size_t ordinal = 0; ordinal < size; ++ordinal) {
    Machine& machine = *everybody.emplace_back(&add_machine(ordinal, ClusterId(2), size, kOriginalPattern));
    machine.member->restore_with(backup);
    network_.start(machine);
  }
  record(is_forced ? "forced copies" : "restored copies", "");
  network_.stale_dns_percent = 20;
  restart_some(everybody);
}

/// A stopped member's directory is copied to a new machine, and the old machine keeps its service enabled.
void CopyWorld::move_member() {
  is_automatic_ = random_.chance(30);
  install();
  const std::size_t ordinal = random_.below(size_);
  Machine& old = *originals_[ordinal];
  network_.crash(old, random_.chance(30));
  Machine& moved = snapshot_of(ordinal);
  record("moved members", old.label);
  switch_to(ordinal, moved);
  reboot_old_machine(old, moved);
  if (random_.chance(50)) return;
  record("returns to the old machine", old.label);
  network_.crash(moved, true);
  old.is_marked = false;
  switch_to(ordinal, old);
  reboot_old_machine(moved, old);
}

/// Only one process of the member runs at a time, so none may be marked.
void CopyWorld::roll_back_member() {
  is_automatic_ = random_.chance(30);
  install();
  const std::size_t ordinal = random_.below(size_);
  Machine& snapshot = snapshot_of(ordinal);
  restart(*originals_[ordinal], false);
  await_records();
  record("rollbacks", originals_[ordinal]->label);
  network_.crash(*originals_[ordinal], random_.chance(70));
  switch_to(ordinal, snapshot);
}

/// Supervisors keep restarting two machines of one member. At most one of them may be marked.
void CopyWorld::run_rivals() {
  is_automatic_ = false;
  install();
  const std::size_t ordinal = random_.below(size_);
  if (random_.chance(50)) network_.crash(*originals_[ordinal], random_.chance(50));
  const Machines both = {originals_[ordinal], &snapshot_of(ordinal)};
  both.back()->is_original = true;
  rivals_ = both;
  record("rivalries", both.front()->label);
  for (int round = 0; round < 12 && rivals_.size() == 2; ++round) {
    Machine& machine = *both[random_.below(2)];
    network_.crash(machine, random_.chance(30));
    run_for(10, 1500);
    network_.start(machine);
    run_for(10, 1500);
  }
  run_for(2000, 3000);  // until the refusals in transit have arrived
  for (Machine* const machine : both) network_.crash(*machine, false);
  if (!rivals_.empty()) switch_to(ordinal, *std::exchange(rivals_, {}).front());
}

/// A machine is an original if it is the first machine with its name. Other machines are in staging.
Machine& CopyWorld::add_machine(std::size_t ordinal, ClusterId cluster, std::size_t size,
                                const char* pattern) {
  const node::MemberPattern own = pattern_of(pattern);
  Machine& machine = machines_.emplace_back();
  machine.is_original = machines_.size() <= size_;
  machine.label = (machine.is_original ? "" : "copy of ") + own.name_of(ordinal);
  machine.cluster = cluster;
  machine.location = pattern_of(machine.is_original ? kOriginalPattern : kCopyPattern).address_of(ordinal);
  if (is_automatic_) machine.pattern = pattern;
  raft::Membership founders;
  for (std::size_t each = 0; each < size; ++each) {
    founders.voters.push_back(
        {MemberId(cluster.value() * 10 + each), own.name_of(each), own.address_of(each)});
    machine.configured.emplace(own.name_of(each), *parse_endpoint(own.address_of(each)));
  }
  node::Options options;
  options.cluster = cluster;
  options.name = own.name_of(ordinal);
  options.client_endpoint = "client-" + machine.location;
  options.raft.self = founders.voters[ordinal].id;
  options.raft.election_timeout = milliseconds(1000);
  options.raft.heartbeat_interval = milliseconds(250);
  const auto ignore = [](auto&&...) {};
  Member::Observer observer{ignore,
                            ignore,
                            ignore,
                            ignore,
                            [this, &machine](Member&) { network_.redial(machine); },
                            [](const Member&) { return true; },
                            [](MemberId) -> Member* { return nullptr; }};
  machine.member = std::make_unique<Member>(machines_.size(), schedule_, Clock(schedule_, 0),
                                            network_.messages(), verdict_, random_.fork(), options, founders,
                                            DiskOptions{.stall_percent = 0}, false, std::move(observer));
  machine.member->fix_peer_address(own.address_of(ordinal));
  return machine;
}

Machine& CopyWorld::copy_of(std::size_t ordinal, const char* pattern) {
  Machine& original = *originals_[ordinal];
  Machine& copy = add_machine(ordinal, original.cluster, size_, pattern);
  copy.member->copy_disk_of(*original.member);
  return copy;
}

/// A copy with the original's options, except that a static member may have its own address.
Machine& CopyWorld::snapshot_of(std::size_t ordinal) {
  Machine& copy = copy_of(ordinal, kOriginalPattern);
  if (!is_automatic_ && random_.chance(70)) copy.member->fix_peer_address(copy.location);
  return copy;
}

/// Makes `successor` the real member, which may start in a crash loop. Requires: its predecessor is down.
void CopyWorld::switch_to(std::size_t ordinal, Machine& successor) {
  Machine& predecessor = *std::exchange(originals_[ordinal], &successor);
  predecessor.is_original = false;
  successor.is_original = true;
  if (predecessor.location == successor.member->peer_address()) predecessor.location.clear();
  successor.location = successor.member->peer_address();
  may_accept_copies_ = true;  // a handshake of the predecessor can arrive late
  for (std::uint64_t crashes = random_.below(4); crashes > 0; --crashes) {
    network_.start(successor);
    run_for(10, 1500);
    network_.crash(successor, random_.chance(50));
  }
  network_.start(successor);
  await_records();
  may_accept_copies_ = false;
}

/// Once `old` has been refused, no restart of `current` or of its peers may let it in.
void CopyWorld::reboot_old_machine(Machine& old, Machine& current) {
  network_.start(old);
  run_until(kRejoinTimeout, [&old] { return old.is_marked; });
  run_for(2000, 3000);  // until no abandoned handshake is in transit
  network_.crash(old, false);
  restart_some(originals_);
  network_.crash(current, random_.chance(50));
  network_.start(old);
  run_for(4000, 7000);
  network_.start(current);
  await_records();
}

void CopyWorld::install() {
  for (std::size_t ordinal = 0; ordinal < size_; ++ordinal)
    originals_.push_back(&add_machine(ordinal, ClusterId(1), size_, kOriginalPattern));
  for (Machine* const original : originals_) network_.start(*original);
  await_service();
  if (is_automatic_) adopt();
  if (random_.chance(50)) restart_some(originals_);
  await_service();
  run_for(2000, 4000);  // until no abandoned handshake is in transit
  await_connections();
}

/// As the membership manager of the first leader does.
void CopyWorld::adopt() {
  const auto has_adopted = [](const Machine* machine) {
    return machine->member->durable_membership().desired_size != 0;
  };
  for (int attempt = 0; attempt < 30 && !std::ranges::all_of(originals_, has_adopted); ++attempt) {
    for (Machine* const original : originals_) {
      node::Node& node = *original->member->node();
      raft::Membership target = node.membership();
      if (!node.is_leader() || target.desired_size != 0) continue;
      target.desired_size = target.confirmed_size = static_cast<std::uint8_t>(size_);
      original->member->run([&] { node.change_membership(target, kCopyCallTimeout, [](const auto&) {}); });
    }
    run_for(1000, 1000);
  }
}

void CopyWorld::restart(Machine& machine, bool is_power_failure) {
  record(is_power_failure ? "power failures" : "restarts", machine.label);
  network_.crash(machine, is_power_failure);
  run_for(10, random_.chance(70) ? 500 : 7000);
  network_.start(machine);
  if (machine.is_original && network_.stale_dns_percent == 0) await_connections();
}

void CopyWorld::restart_some(const Machines& machines) {
  for (std::uint64_t left = random_.between(1, 3); left > 0; --left)
    restart(*machines[random_.below(machines.size())], random_.chance(60));
}

void CopyWorld::await_connections() {
  const auto are_all_connected = [this] {
    return std::ranges::all_of(originals_, [this](const Machine* a) {
      return std::ranges::all_of(originals_,
                                 [&](const Machine* b) { return a == b || network_.are_connected(*a, *b); });
    });
  };
  if (!run_until(kRejoinTimeout, are_all_connected))
    verdict_.fail(Invariant::kProgress, "the original members are not connected to each other");
}

void CopyWorld::await_service() {
  const std::size_t writes = acknowledged_.size();
  const auto has_read = [&](const Machine* machine) { return writes_read_[machine] > writes; };
  if (!run_until(kServeTimeout, [&] { return std::ranges::all_of(originals_, has_read); }))
    verdict_.fail(Invariant::kConvergence, "not every original member serves a new write");
}

/// Waits until every original has the current runs on record, and no abandoned handshake is in transit.
void CopyWorld::await_records() {
  await_connections();
  await_service();
  run_for(2000, 4000);
  await_connections();
}

/// Writes a new key through every leader, and reads from every original.
void CopyWorld::write_and_read() {
  schedule_.after(milliseconds(random_.between(100, 400)), [this] { write_and_read(); });
  for (Machine& machine : machines_) {
    machine.member->run([this, &machine] {
      node::Node& node = *machine.member->node();
      if (machine.is_original) {
        node.linearizable_read(kCopyCallTimeout,
                               [this, &machine, writes = acknowledged_.size()](const Result<void>& ready) {
                                 if (ready) check_keys(machine, writes);
                               });
      }
      if (!node.is_leader()) return;
      config::Put put;
      put.key = "k" + std::to_string(++writes_);
      if (!machine.is_original) keys_of_copies_.push_back(put.key);
      node.propose(put, {}, kCopyCallTimeout, [this, &machine, key = put.key](const state::Reply& reply) {
        if (reply && machine.is_original) acknowledged_.push_back(key);
      });
    });
  }
}

void CopyWorld::check_keys(const Machine& machine, std::size_t writes) {
  const config::ConfigTable& keys = machine.member->node()->machine().config();
  for (std::size_t write = 0; write < writes; ++write) {
    if (keys.find(acknowledged_[write]) == nullptr)
      return verdict_.fail(Invariant::kDurability,
                           machine.label + " lacks the acknowledged key " + acknowledged_[write]);
  }
  for (const std::string& key : keys_of_copies_) {
    if (keys.find(key) != nullptr)
      return verdict_.fail(Invariant::kOneCluster, machine.label + " has the key " + key + " of a copy");
  }
  writes_read_[&machine] = std::max(writes_read_[&machine], writes);
}

void CopyWorld::check_accepted(const Machine& machine, const Machine& peer) {
  if (machine.is_original && !peer.is_original && !may_accept_copies_)
    verdict_.fail(Invariant::kOneCluster, machine.label + " accepts the " + peer.label);
}

void CopyWorld::record(const char* event, const std::string& detail) {
  verdict_.trace(event, detail);
  ++counts_[event];
}

void CopyWorld::run_for(std::uint64_t least_ms, std::uint64_t most_ms) {
  run_until(milliseconds(random_.between(least_ms, most_ms)), [] { return false; });
}

/// Returns: true if the condition was met. Stops at the first failure.
bool CopyWorld::run_until(Duration timeout, const std::function<bool()>& is_done) {
  const Instant deadline = schedule_.now() + timeout;
  while (!verdict_.failure() && schedule_.now() < deadline) {
    if (is_done()) return true;
    schedule_.step();
  }
  return false;
}

}  // namespace

Outcome run_copy_world(std::uint64_t seed, bool trace) { return CopyWorld(seed).run(trace); }

}  // namespace holdfast::sim::automatic
