#include "tests/sim/member.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/quorum.h"
#include "tests/sim/member_process.h"

namespace holdfast::sim {

Member::Member(std::uint64_t number, Schedule& schedule, Clock clock, Network& network, Verdict& verdict,
               Random random, node::Options options, std::optional<raft::Membership> founders,
               DiskOptions disk, bool lax_links, Observer observer)
    : number_(number),
      schedule_(schedule),
      clock_(clock),
      network_(network),
      verdict_(verdict),
      random_(random),
      options_(std::move(options)),
      founders_(std::move(founders)),
      identity_(founders_),
      lax_links_(lax_links),
      disk_options_(disk),
      disk_(make_disk(schedule, random_.fork(), disk)),
      observer_(std::move(observer)) {
  options_.raft.info.data_id = data_id_of(id(), disk_number_);
}

Member::~Member() = default;

node::Node* Member::node() const { return process_ ? &process_->node() : nullptr; }
Service& Member::service() { return process_->service(); }
bool Member::paused() const { return process_ && process_->paused; }
raft::DiskSpace Member::space() const { return process_ ? process_->space : raft::DiskSpace::kEnough; }

const raft::Membership& Member::logged_membership() const { return newest_membership(disk_->issued()); }
const raft::Membership& Member::durable_membership() const { return newest_membership(disk_->durable()); }

const raft::Membership& Member::newest_membership(const StoredLog& log) const {
  static const raft::Membership kNobody;
  for (auto entry = log.entries.rbegin(); entry != log.entries.rend(); ++entry) {
    if (entry->membership) return *entry->membership;
  }
  if (log.base) return log.base_membership;
  return identity_ ? *identity_ : kNobody;
}

std::string Member::describe() const {
  if (!process_) return name() + " is down";
  raft::Status status = process_->node().status();
  const char* role = status.role == raft::Role::kLeader     ? " leads"
                     : status.role == raft::Role::kFollower ? " follows"
                                                            : " campaigns";
  return name() + role + " in term " + std::to_string(status.term.value()) + ", commit " +
         std::to_string(status.commit.value()) + (status.rolled_back ? ", an older copy" : "") +
         (status.in_doubt ? ", in doubt" : "") + (paused() ? ", paused" : "");
}

void Member::start() {
  if (process_ || !identity_ || ended_) return;
  verdict_.trace("start", name());
  if (refused_) return;
  if (!observer_.may_start(*this)) return start_again();
  options_.raft.lacks_state = disk_->checkpoint_damage() == Damage::kRows;
  const Backup* backup = identity_ == founders_ ? backup_.get() : nullptr;
  Result<Found> found = disk_->open(*identity_, backup, disk_events());
  if (!found) return cannot_start(found.error());
  if (options_.raft.lacks_state) {
    found->machine = std::make_unique<state::Machine>();
    found->restored.applied = found->restored.base_index;
  }
  ++incarnation_;
  options_.raft.info.state_index = found->restored.base_index;
  draw_run();
  process_ = std::make_unique<Process>(*this, *std::move(found));
  run([this] { process_->node().start(); });
  observer_.started(*this);
}

/// As storage/ does it, before the process promises anything.
void Member::draw_run() {
  runs_.emplace_back(random_.next() | 1);
  options_.raft.info.runs = runs_;
  if (!has_fixed_address_ && random_.chance(15))
    options_.raft.info.peer_address = name() + "." + std::to_string(incarnation_);
  options_.raft.info.founding = identity_ == founders_ ? raft::Founding::kNew : raft::Founding::kFounded;
  info_ = std::make_shared<const raft::PeerInfo>(options_.raft.info);
}

DiskEvents Member::disk_events() {
  DiskEvents events;
  events.failed = [this](const std::string& why) {
    verdict_.trace("disk failed", name() + ": " + why);
    disk_failed();
  };
  events.space_changed = [this](const node::Space& space) {
    verdict_.trace("space", name(), static_cast<int>(space.left));
    if (!process_) return;
    process_->run([this, space] {
      process_->space = space.left;
      process_->node().space_changed(space);
    });
  };
  events.lost = [this](const std::string& what) {
    verdict_.fail(Invariant::kDurability, name() + ": " + what);
  };
  return events;
}

/// As the server does: it says why, and ends. Whoever looks after it starts it again.
void Member::disk_failed() {
  if (!process_) return;
  const bool harmed = disk_->harmed();
  crash();
  if (disk_->damaged()) {
    refused_ = true;
  } else if (harmed) {
    start_again();
  } else {
    verdict_.fail(Invariant::kDurability, name() + ": gave up a disk that does nothing wrong");
  }
}

void Member::cannot_start(const Error& error) {
  verdict_.trace("cannot start", name() + ": " + error.message);
  if (disk_->damaged()) {
    refused_ = true;
  } else if (disk_->harmed() && error.code == Errc::kStorage) {
    disk_->crash();
    start_again();
  } else {
    verdict_.fail(Invariant::kDurability, name() + ": " + error.message);
  }
}

void Member::start_again() {
  schedule_.after(milliseconds(random_.between(50, 1000)), [this] { start(); });
}

/// As the server does it: at once, whatever is under way.
void Member::exit_and_restart(const char* reason) {
  verdict_.trace(reason, name());
  process_->paused = true;
  schedule_.after(Duration(0), [this, incarnation = incarnation_] {
    if (incarnation != incarnation_) return;
    crash();
    start_again();
  });
}

void Member::crash() {
  if (!process_) return;
  verdict_.trace("crash", name());
  process_.reset();
  disk_->crash();
}

void Member::upgrade() {
  options_.feature_level = state::kSupportedLevel;
  if (!process_) return;
  crash();
  start();
}

void Member::flip_bit() {
  if (disk_->flip_bit()) verdict_.trace("bit flipped", name());
}

void Member::damage_last_commit() {
  lost_.emplace(data_id(), disk_->durable());
  if (!disk_->damage_last_commit()) return;
  ++exchanges_;
  verdict_.trace("last commit damaged", name());
}

void Member::lose_files() {
  if (!serves() || paused() || has_lost_files()) return;
  verdict_.trace("files lost", name());
  run([this] {
    process_->node().withdraw("its files were moved");
    process_->has_lost_files = true;
  });
}

bool Member::has_lost_files() const { return process_ && process_->has_lost_files; }

void Member::stop() {
  if (!process_ || process_->paused) return;
  verdict_.trace("stop", name());
  // Like the server, the process abandons a last checkpoint that takes too long.
  schedule_.after(std::chrono::seconds(4), [this, incarnation = incarnation_] {
    if (incarnation != incarnation_ || !process_) return;
    crash();
    start_again();
  });
  run([this] {
    process_->node().stop([this, incarnation = incarnation_] {
      // Not from within its own call.
      schedule_.after(Duration(0), [this, incarnation] {
        if (incarnation != incarnation_ || !process_) return;
        verdict_.trace("stopped", name());
        process_.reset();
        disk_->close();
      });
    });
  });
}

void Member::begin_with_other_data() {
  lost_.emplace(data_id(), disk_->durable());
  ++exchanges_;
  ended_ = refused_ = false;
  copy_.reset();
}

void Member::wipe() {
  crash();
  verdict_.trace("wipe", name());
  begin_with_other_data();
  disk_->wipe();
  disk_number_ = ++disks_;
  options_.raft.info.data_id = data_id_of(id(), disk_number_);
  identity_.reset();
  runs_.clear();
  put_back_at_ = 0;
}

void Member::exchange_disk() {
  crash();
  verdict_.trace("disk exchanged", name());
  begin_with_other_data();
  away_ = std::exchange(disk_, make_disk(schedule_, random_.fork(), disk_options_));
  away_is_original_ = false;
  away_number_ = std::exchange(disk_number_, ++disks_);
  away_runs_ = std::exchange(runs_, {});
  away_put_back_at_ = std::exchange(put_back_at_, 0);
  options_.raft.info.data_id = data_id_of(id(), disk_number_);
  away_identity_ = std::exchange(identity_, founders_);
}

void Member::return_disk() {
  crash();
  verdict_.trace("disk returned", name());
  const bool was_clone = is_clone();
  begin_with_other_data();
  disk_ = std::move(away_);
  disk_number_ = away_number_;
  runs_ = std::move(away_runs_);
  put_back_at_ = was_clone ? runs_.size() : away_put_back_at_;
  identity_ = std::move(away_identity_);
  options_.raft.info.data_id = data_id_of(id(), disk_number_);
}

void Member::keep_copy() {
  if (!disk_->keep_copy()) return;
  copy_ = runs_;
  copy_was_alone_ = durable_membership().voters.size() == 1;
}

void Member::put_back() {
  verdict_.trace("put back", name());
  std::vector<raft::RunId> runs = copy_.value();
  begin_with_other_data();
  disk_->put_back();
  runs_ = std::move(runs);
  put_back_at_ = runs_.size();
}

void Member::accept_older_copy() {
  crash();
  verdict_.trace("older copy accepted", name());
  options_.raft.info.accepts_older_copy = true;
  start();
}

void Member::be_cloned() {
  verdict_.trace("cloned", name());
  std::vector<raft::RunId> runs = copy_.value();
  std::unique_ptr<Disk> clone = disk_->clone();
  begin_with_other_data();
  away_ = std::exchange(disk_, std::move(clone));
  away_is_original_ = true;
  away_number_ = disk_number_;
  away_runs_ = std::exchange(runs_, std::move(runs));
  away_identity_ = identity_;
  put_back_at_ = runs_.size();
}

void Member::copy_disk_of(Member& original) {
  original.disk_->keep_copy();
  disk_ = original.disk_->clone();
  runs_ = original.runs_;
  identity_ = original.identity_;
}

void Member::fix_peer_address(std::string address) {
  options_.raft.info.peer_address = std::move(address);
  has_fixed_address_ = true;
}

bool Member::is_forgetful(const raft::Membership& committed) const {
  const raft::Member* record = raft::find_member(committed, id());
  if (put_back_at_ == 0 || !record || record->data_id != data_id()) return false;
  const auto since = runs_.begin() + static_cast<std::ptrdiff_t>(put_back_at_);
  return record->rolled_back || std::find(since, runs_.end(), record->run) == runs_.end();
}

bool Member::is_lone_copy(const raft::Membership& committed) const {
  const std::vector<raft::Member>& voters = durable_membership().voters;
  const bool was_alone = voters.size() == 1 && voters[0].id == id();
  const raft::Member* record = raft::find_member(committed, id());
  const bool is_on_record = record && record->data_id == data_id() && !is_forgetful(committed);
  // Removing a copy and adding it again clears its rolled_back mark, even if the copy has received no entry.
  const bool is_learner = record && !raft::is_voter(committed, id());
  const bool was_added_again = is_learner && !durable_membership().is_joint();
  return put_back_at_ > 0 && was_alone && (!is_on_record || was_added_again);
}

void Member::join(raft::Membership cluster) {
  verdict_.trace("join", name());
  identity_ = std::move(cluster);
  start();
}

bool Member::has_promised(const std::string& data_id, Index index, Term term) const {
  const auto holds = [&](const StoredLog& log) { return log.base >= index || log.term_at(index) == term; };
  if (data_id == this->data_id() && holds(disk_->durable())) return true;
  const auto [first, last] = lost_.equal_range(data_id);
  return std::any_of(first, last, [&](const auto& lost) { return holds(lost.second); });
}

Greeting Member::greeting() const {
  Greeting greeting{id(), disk_number_, exchanges_, {}, {}, info_, nullptr, options_.feature_level};
  if (process_) {
    greeting.membership = process_->links.membership_index();
    greeting.settled_membership = process_->links.settled_membership();
    greeting.record = process_->links.members();
  }
  return greeting;
}

void Member::hear(const Greeting& from, raft::Message message) {
  Links::Arrival arrival = process_->links.hear(from);
  if (arrival == Links::Arrival::kOutdated) return;
  if (arrival == Links::Arrival::kNew) connected(from);
  if (arrival == Links::Arrival::kRefused) return refuse(from);
  process_->node().receive(std::move(message));
}

void Member::meet(const Greeting& other) {
  process_->node().peer_greeted(info_of(other));
  if (process_->links.hear(other) == Links::Arrival::kRefused) return refuse(other);
  connected(other);
}

/// As it says it to this member.
raft::PeerInfo Member::info_of(const Greeting& other) const {
  raft::PeerInfo info = *other.info;
  if (other.membership) info.founding = raft::Founding::kFounded;
  info.membership_index = other.membership;
  info.settled_membership = other.settled_membership;
  const raft::Member* record = other.record ? raft::find_member(*other.record, id()) : nullptr;
  if (record && record->data_id == data_id()) info.recorded_run = record->run;
  return info;
}

void Member::connected(const Greeting& other) {
  process_->node().peer_lost(other.member);
  process_->node().peer_connected(other.member, "client-n" + std::to_string(other.member.value()),
                                  info_of(other), other.feature_level);
}

void Member::refuse(const Greeting& other) {
  process_->node().peer_greeted(info_of(other));
  if (process_->links.connected(other.member)) lose(other.member);
  verdict_.trace("refuse", name(), other.member.value());
  observer_.refused(*this, other.member, process_->links.knows_other_disk(other));
}

void Member::lose(MemberId other) {
  process_->links.lose(other);
  process_->node().peer_lost(other);
}

bool Member::talks_to(const Greeting& other) const { return process_->links.talks_to(other); }

/// It ends if a majority refuses it, or, without a log, one that knows another disk of this founder; unless
/// somebody takes it in meanwhile who knows more.
void Member::refused_by(MemberId other, bool other_disk) {
  const auto is_unwanted = [this, other_disk] {
    const bool is_new = info_->founding == raft::Founding::kNew && !process_->links.membership_index();
    return (other_disk && is_new) || process_->links.is_refused(process_->node().membership());
  };
  process_->links.refused_by(other);
  if (!is_unwanted()) return;
  schedule_.after(options_.raft.election_timeout * 5, [this, is_unwanted, incarnation = incarnation_] {
    if (process_ && incarnation == incarnation_ && !ended_ && is_unwanted()) end_process();
  });
}

void Member::end_process() {
  verdict_.trace("ended", name());
  verdict_.count(Figure::kEnded);
  ended_ = true;
  // Not from within its own call.
  schedule_.after(Duration(0), [this, incarnation = incarnation_] {
    if (ended_ && incarnation == incarnation_) crash();
  });
}

void Member::pause() {
  if (process_) process_->paused = true;
}

void Member::resume() {
  if (process_ && process_->paused) process_->resume();
}

void Member::run(Callback<void()> what) {
  if (process_) process_->come(std::move(what));
}

void Member::run_if(std::uint64_t incarnation, Callback<void()> what) {
  if (incarnation == incarnation_) run(std::move(what));
}

}  // namespace holdfast::sim
