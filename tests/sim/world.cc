#include "tests/sim/world.h"

#include <algorithm>
#include <typeinfo>
#include <utility>
#include <variant>

#include "tests/sim/auth/users.h"
#include "tests/sim/broken_invariant.h"
#include "tests/sim/catalog/catalog_agent.h"
#include "tests/sim/catalog/names.h"
#include "tests/sim/catalog/session_client.h"
#include "tests/sim/checked_instance.h"
#include "tests/sim/cleaner.h"
#include "tests/sim/clients/client_world.h"
#include "tests/sim/past_reader.h"
#include "tests/sim/rules/rule_clients.h"
#include "tests/sim/service_owner.h"
#include "tests/sim/transactor.h"

namespace holdfast::sim {

namespace {
// Far more than any world needs; one that has no end must be found out.
constexpr std::uint64_t kMostEvents = 3'000'000;

/// Logins aside, which last longer than a world.
std::size_t count_leases(const state::Machine& machine) {
  const auto& all = machine.leases().all();
  return static_cast<std::size_t>(std::count_if(
      all.begin(), all.end(), [](const auto& one) { return one.second.owner != lease::kOfLogin; }));
}
}  // namespace

World::World(std::uint64_t seed, WorldOptions options) : World(seed, std::move(options), nullptr) {}
World::World(std::uint64_t seed, WorldOptions options, World& previous)
    : World(seed, std::move(options), &previous) {}
World::~World() = default;

World::World(std::uint64_t seed, WorldOptions options, World* previous)
    : options_(std::move(options)),
      random_(seed),
      schedule_(previous != nullptr ? previous->schedule_ : own_schedule_),
      verdict_(previous != nullptr ? previous->verdict_ : own_verdict_),
      network_(schedule_, verdict_, random_.fork(), options_.network,
               [this](const Greeting& from, raft::Message message) { deliver(from, std::move(message)); }),
      faults_(schedule_, network_, verdict_, oracle_, members_, random_.fork(), options_.faults) {}

raft::Membership World::first_membership() const {
  raft::Membership membership;
  for (std::size_t i = 1; i <= options_.voters; ++i) {
    membership.voters.push_back({MemberId(i), "n" + std::to_string(i), "peer" + std::to_string(i)});
  }
  return membership;
}

void World::make_members() {
  const raft::Membership membership = first_membership();
  if (options_.old_cluster != 0) backup_ = options_.old_level != 0 ? old_backup() : old_cluster();
  oracle_.found(membership, backup_.get());
  oracle_.limit_history(options_.node.history);
  for (const raft::Member& founder : membership.voters) make_member(founder, membership);
  for (std::size_t i = 0; i < options_.churn.spares; ++i) {
    std::size_t number = members_.size() + 1;
    make_member({MemberId(number), "n" + std::to_string(number), "peer" + std::to_string(number)}, {});
  }
  for (std::size_t i = 0; i < options_.voters; ++i) members_[i]->restore_with(backup_);
  if (backup_ && options_.mistaken_backup) mistake_backup();
  if (!backup_ && options_.old_level != 0 && !options_.disk.sqlite) write_old_logs();
}

void World::make_member(const raft::Member& each, std::optional<raft::Membership> founders) {
  node::Options options = options_.node;
  options.name = each.name;
  options.client_endpoint = "client-" + each.name;
  options.raft.self = each.id;
  // Some do not know the time.
  if (random_.chance(80) || options_.drill != Drill::kNone)
    options.wall_clock = [this, id = each.id] { return true_wall_time() + clock_errors_[id]; };
  options.raft.election_timeout = options_.election_timeout;
  options.raft.heartbeat_interval = options_.election_timeout / options_.heartbeats_per_election_timeout;
  Member::Observer observer{
      [this](Member& member) { checker_.after_step(member); },
      [this](const Member& member, const auto& hard_state, const auto& entries) {
        checker_.before_write(member, hard_state, entries);
      },
      [this](const Member& member, const raft::Message& message) { checker_.before_send(member, message); },
      [this](const Member& member, MemberId refused, bool other_disk) {
        schedule_.after(network_.delay(), [this, by = member.id(), refused, other_disk] {
          Member* other = find(members_, refused);
          if (other && network_.connected(by, refused))
            other->run([other, by, other_disk] { other->refused_by(by, other_disk); });
        });
      },
      [this](Member& member) { connect_soon(member); },
      [this](const Member& member) {
        if (is_stopped_) return false;
        return !member.is_lone_copy(oracle_.membership()) ||
               !who_can_tell(members_, network_, member).empty();
      },
      [this](MemberId id) { return find(members_, id); }};
  members_.push_back(std::make_unique<Member>(
      members_.size() + 1, schedule_, Clock(schedule_, draw_drift()), network_, verdict_, random_.fork(),
      options, std::move(founders), options_.disk, options_.lax_links, std::move(observer)));
  members_.back()->set_turns(options_.turns);
}

/// Over a connection that both would have.
void World::deliver(const Greeting& from, raft::Message message) {
  Member* sender = find(members_, message.from);
  Member* receiver = find(members_, message.to);
  if (!receiver->up() || (sender->up() && !sender->talks_to(receiver->greeting()))) return;
  receiver->run(
      [receiver, from, message = std::move(message)]() mutable { receiver->hear(from, std::move(message)); });
}

void World::make_actors() {
  auto surroundings = [this] {
    return Surroundings{schedule_,
                        network_,
                        verdict_,
                        oracle_,
                        members_,
                        Clock(schedule_, draw_drift()),
                        options_.large_values,
                        options_.session_window,
                        options_.compacting_clients,
                        options_.careless_clients,
                        options_.has_cleanup};
  };
  for (int i = 0; i < options_.writers; ++i) {
    actors_.push_back(std::make_unique<Writer>(surroundings(), random_.fork(), i));
  }
  for (int i = 0; i < options_.lockers; ++i) {
    actors_.push_back(std::make_unique<Locker>(surroundings(), random_.fork(), i));
  }
  for (int i = 0; i < options_.loyal_clients; ++i) {
    actors_.push_back(std::make_unique<LoyalClient>(surroundings(), random_.fork()));
  }
  for (int i = 0; i < options_.watchers; ++i) {
    actors_.push_back(std::make_unique<Watcher>(surroundings(), random_.fork()));
  }
  actors_.push_back(std::make_unique<RegistryWatcher>(surroundings(), random_.fork()));
  actors_.push_back(std::make_unique<Operator>(surroundings(), random_.fork(), options_.churn));
  for (int i = 0; i < options_.transactors; ++i) {
    actors_.push_back(std::make_unique<Transactor>(surroundings(), random_.fork(), i));
  }
  for (int i = 0; i < options_.past_readers; ++i) {
    actors_.push_back(std::make_unique<PastReader>(surroundings(), random_.fork()));
  }
  for (int i = 0; i < options_.service_owners; ++i) {
    actors_.push_back(std::make_unique<ServiceOwner>(surroundings(), random_.fork()));
  }
  for (int number = 0; const Locker::Kind kind : options_.lockers_with_modes) {
    actors_.push_back(std::make_unique<Locker>(surroundings(), random_.fork(), number++, kind));
  }
  for (int i = 0; i < options_.checked_instances; ++i) {
    actors_.push_back(std::make_unique<CheckedInstance>(surroundings(), random_.fork(), i));
  }
  for (std::uint64_t i = 0; options_.session_clients > 0 && i < kCatalogNodes; ++i) {
    actors_.push_back(std::make_unique<CatalogAgent>(surroundings(), random_.fork(), i));
  }
  for (int i = 0; i < options_.session_clients; ++i) {
    actors_.push_back(std::make_unique<SessionClient>(surroundings(), random_.fork(), i));
  }
  if (options_.has_cleanup) actors_.push_back(std::make_unique<Cleaner>(surroundings(), random_.fork()));
  for (int i = 0; i < options_.rule_writers; ++i) {
    actors_.push_back(std::make_unique<RuleWriter>(surroundings(), random_.fork()));
  }
  if (options_.rule_writers > 0)
    actors_.push_back(std::make_unique<RuleOperator>(surroundings(), random_.fork()));
  if (options_.users == 0) return;
  const Surroundings of_users = surroundings();
  for (auto& actor : make_users(of_users, random_.fork(), options_.users))
    actors_.push_back(std::move(actor));
}

WallTime World::true_wall_time() const {
  return std::chrono::seconds(kBackupMade + 1000) +
         std::chrono::duration_cast<WallTime>(schedule_.now().time_since_epoch());
}

int World::draw_drift() {
  auto most = static_cast<std::uint64_t>(options_.drift_permille);
  return static_cast<int>(random_.below(2 * most + 1)) - options_.drift_permille;
}

WorldResult World::run() {
  try {
    live();
  } catch (const BrokenInvariant& broken) {
    verdict_.fail(Invariant::kAssertion, broken.what());
  } catch (const std::bad_variant_access&) {
    verdict_.fail(Invariant::kHonestOutcome, "a client was answered with another command's outcome");
  }
  return {verdict_.failure(),  verdict_.trace_digest(),  events_,
          oracle_.committed(), oracle_.changes().size(), verdict_.figures()};
}

void World::begin() {
  make_members();
  make_actors();
  if (options_.migrates_without_a_member && oracle_.has_begun())
    migrate_without(*members_[options_.voters - 1]);
  for (auto& member : members_) member->start();
  for (auto& actor : actors_) actor->start();
  tell_connections();
  if (options_.drill == Drill::kNone) faults_.begin();
  if (options_.upgrade_after) schedule_.after(*options_.upgrade_after, [this] { upgrade(); });
}

void World::begin_cluster() {
  oracle_.skip_health_model();
  make_members();
  for (auto& member : members_) member->start();
  tell_connections();
}

void World::upgrade() {
  if (oracle_.machine().feature_level() == options_.node.feature_level) verdict_.count(Figure::kUpgraded);
  Duration delay = {};
  for (auto& member : members_) {
    // A member that joins or returns later must support the level that the others may have reached.
    if (options_.upgrade_pause == Duration() || !find(oracle_.membership(), member->id())) {
      member->upgrade();
    } else {
      schedule_.after(delay += options_.upgrade_pause, [&member] { member->upgrade(); });
    }
  }
}

void World::live() {
  if (options_.client_drill != ClientDrill::kNone) {
    client_world_ = std::make_unique<ClientWorld>(*this);
    return client_world_->run();
  }
  begin();
  run_for(options_.trouble);
  if (options_.drill != Drill::kNone) run_drill();
  heal();
  if (makes_progress()) return come_to_rest();
  if (Member* const survivor = survivor_by_status(members_, oracle_.membership()))
    return force_new_cluster(*survivor);
  if (accept_older_copies() && makes_progress()) return come_to_rest();
  verdict_.fail(Invariant::kProgress,
                "healed, but nothing was committed for 20 election timeouts" + standing());
}

void World::connect_soon(Member& member) {
  // Before it has listened for long enough, whatever happens meanwhile.
  if (member.is_lone_copy(oracle_.membership())) {
    verdict_.count(Figure::kLoneCopy);
    for (Member* other : who_can_tell(members_, network_, member))
      member.run([&member, other] { member.meet(other->greeting()); });
  }
  for (const auto& other : members_) {
    schedule_.after(network_.delay() * 2, [this, &member, &other] { tell_connection(member, *other); });
    schedule_.after(network_.delay() * 2, [this, &member, &other] { tell_connection(*other, member); });
  }
}

/// Connections come and go with the members and the network; each member is told what it would notice.
void World::tell_connections() {
  schedule_.after(milliseconds(random_.between(50, 300)), [this] { tell_connections(); });
  Member& a = any_member();
  tell_connection(a, any_member());
}

void World::tell_connection(Member& a, Member& b) {
  if (a.id() == b.id() || !a.up()) return;
  bool reached = b.up() && network_.connected(a.id(), b.id()) && network_.connected(b.id(), a.id());
  // The other one's word first: it may not let this one in.
  if (reached && !b.talks_to(a.greeting())) return b.run([&a, &b] { b.meet(a.greeting()); });
  a.run([&a, &b, reached] {
    if (reached && b.up()) {
      a.meet(b.greeting());
    } else {
      a.lose(b.id());
    }
  });
}

void World::heal() {
  static constexpr auto has_no_repair = [](Member& member) {
    return member.disk().is_checkpoint_unwritable() && member.logged_membership().voters.size() == 1;
  };
  verdict_.trace("heal", "");
  faults_.end();
  network_.calm();
  for (auto& member : members_) {
    if (member->disk_is_away()) return_disk(members_, oracle_, *member);
    member->disk().calm();
    // A majority without a state needs an operator.
    if (member->disk().checkpoint_damage() == Damage::kRows)
      member->disk().set_checkpoint_damage(Damage::kHistory);
    if (!member->serves() || member->has_lost_files() || has_no_repair(*member)) member->crash();
    member->resume();
    if (find(oracle_.membership(), member->id())) member->revive();
    member->start();
  }
  // What was being stopped as it was healed comes back too.
  for (int i = 1; i < 200; ++i) {
    schedule_.after(milliseconds(100) * i, [this] {
      for (auto& member : members_) {
        if (has_no_repair(*member)) member->crash();  // the other voters may be removed after the healing
        if (find(oracle_.membership(), member->id())) member->revive();
        member->start();
      }
    });
  }
  // Chance may have told two of them nothing of each other for long.
  for (int i = 1; i < 10; ++i) {
    schedule_.after(std::chrono::seconds(2) * i, [this] {
      for (auto& a : members_) {
        for (auto& b : members_) tell_connection(*a, *b);
      }
    });
  }
}

/// As the manual says it, if the others cannot commit without them. Returns: are there any?
bool World::accept_older_copies() {
  bool found = false;
  for (const auto& member : members_) {
    if (!member->up() || !(member->node()->status().rolled_back || member->node()->status().in_doubt))
      continue;
    member->accept_older_copy();
    found = true;
  }
  return found;
}

bool World::makes_progress() {
  const Index before = oracle_.committed();
  const auto has_committed = [&] { return oracle_.committed() > before; };
  // No follower can catch up while all members with the committed entries have a damaged checkpoint.
  const auto can_send_snapshot = [&](const auto& member) {
    return member->disk().checkpoint_damage() == Damage::kNone && member->up() &&
           member->node()->status().last >= before;
  };
  run_until(Faults::kDamageTime,
            [&] { return has_committed() || std::ranges::any_of(members_, can_send_snapshot); });
  return run_until(options_.election_timeout * 20, has_committed);
}

void World::come_to_rest() {
  for (auto& actor : actors_) actor->finish();
  auto idle = [&] {
    return std::all_of(actors_.begin(), actors_.end(), [](const auto& actor) { return actor->idle(); }) &&
           converged();
  };
  auto checks_over = [&] { return oracle_.health().is_at_rest(); };
  // A large checkpoint that goes in small pieces takes most of a minute (seed 990002219).
  if (!run_until(std::chrono::seconds(90), idle))
    verdict_.fail(Invariant::kConvergence, "healed, but it does not come to rest" + standing());
  if (verdict_.failure()) return;
  if (!run_until(std::chrono::seconds(20), checks_over))
    verdict_.fail(Invariant::kHealth, "an instance that nobody marks is not made critical, or not removed");
  auto catalog_at_rest = [&] { return oracle_.catalog_checker().is_at_rest(); };
  if (!run_until(std::chrono::seconds(20), catalog_at_rest))
    verdict_.fail(Invariant::kCatalog, "a TTL check does not expire, or an instance is not unlisted");
  // A claim whose client could not reach anybody may last as long as its lease.
  auto unclaimed = [&] { return oracle_.machine().locks().all().empty(); };
  if (!run_until(std::chrono::seconds(8), unclaimed))
    verdict_.fail(Invariant::kNoOrphan, "a claim was left that nobody wants");

  // What nobody keeps ends on low disks, too: that is what their reserve is for.
  const bool low = random_.chance(50);
  for (auto& member : members_) {
    if (low) member->disk().run_low();
  }
  for (std::size_t i = count_leases(oracle_.machine()); low && i > 0; --i) {
    verdict_.count(Figure::kLowLeases);
  }
  for (auto& actor : actors_) actor->abandon();
  auto empty = [&] { return count_leases(oracle_.machine()) == 0; };
  if (!run_until(std::chrono::seconds(20), empty))
    verdict_.fail(Invariant::kNoOrphan,
                  std::string("a lease that nobody keeps does not end") + (low ? ", with low disks" : ""));
  for (auto& member : members_) member->disk().empty();
  if (!run_until(std::chrono::seconds(20), idle))
    verdict_.fail(Invariant::kConvergence, "emptied, but it does not come to rest" + standing());
  run_for(milliseconds(500));
  // A late write may have come in this while, and a watcher may be slow.
  if (!run_until(std::chrono::seconds(20), [&] { return checks_over() && catalog_at_rest() && idle(); }))
    verdict_.fail(Invariant::kConvergence, "emptied, but it does not stay at rest");
  if (!run_until(std::chrono::seconds(20), [this] { return !keeper_of_history(); }))
    verdict_.fail(Invariant::kDiskSpace,
                  "history that was compacted stays on the disk of " + keeper_of_history()->name());
  if (verdict_.failure()) return;
  for (const auto& [key, instance] : oracle_.machine().registry().all()) {
    if (instance.lease) verdict_.fail(Invariant::kNoOrphan, "an instance outlived its lease");
  }
  for (auto& actor : actors_) actor->check();
}

std::string World::standing() const {
  std::string text = "; " + describe(oracle_.membership()) + " is in force, commit " +
                     std::to_string(oracle_.committed().value());
  for (const auto& member : members_) text += "; " + member->describe();
  for (std::size_t i = 0; i < actors_.size(); ++i) {
    const Actor& actor = *actors_[i];
    if (!actor.idle()) text += "; actor " + std::to_string(i) + ", a " + typeid(actor).name() + ", is busy";
  }
  return text;
}

bool World::converged() const {
  const raft::Membership& now = oracle_.membership();
  auto all = [this](const std::vector<raft::Member>& members) {
    return std::all_of(members.begin(), members.end(), [this](const auto& each) { return in_step(each); });
  };
  return !now.is_joint() && all(now.voters) && all(now.learners);
}

const Member* World::keeper_of_history() const {
  const Revision first = oracle_.machine().first_watchable();
  const auto keeps = [&](const auto& member) {
    const StoredCheckpoint* checkpoint = member->serves() ? member->disk().checkpoint() : nullptr;
    if (!checkpoint || checkpoint->history.empty() || !find(oracle_.membership(), member->id())) return false;
    // Some of it may be kept for readers.
    const Revision needed = std::min(first, member->node()->past_reads().index().needed());
    return checkpoint->history.begin()->second.last < needed;
  };
  const auto found = std::find_if(members_.begin(), members_.end(), keeps);
  return found == members_.end() ? nullptr : found->get();
}

bool World::in_step(const raft::Member& recorded) const {
  const Member* member = find(members_, recorded.id);
  const bool is_found =
      member && (member->peer_address().empty() || member->peer_address() == recorded.peer_address);
  return is_found && member->serves() && member->data_id() == recorded.data_id &&
         member->node()->machine().applied() == oracle_.committed();
}

bool World::run_until(Duration most, const std::function<bool()>& done) {
  Instant end = schedule_.now() + most;
  while (!verdict_.failure() && schedule_.now() < end) {
    if (done()) return true;
    schedule_.step();
    if (++events_ > kMostEvents) verdict_.fail(Invariant::kProgress, "it goes round in circles");
  }
  return verdict_.failure() || done();
}

void World::run_for(Duration time) {
  run_until(time, [] { return false; });
}

}  // namespace holdfast::sim
