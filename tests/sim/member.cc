#include "tests/sim/member.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "node/lifetime.h"
#include "raft/quorum.h"
#include "tests/sim/passed_calls.h"
#include "tests/sim/service.h"

namespace holdfast::sim {

/// The ports of one incarnation; everything that is under way dies with it.
class Member::Process final : public node::Loop,
                              public node::LogStore,
                              public node::CheckpointStore,
                              public node::SnapshotStore,
                              public node::Transport {
 public:
  Process(Member& member, Found found)
      : links(member.lax_links_),
        member_(member),
        node_(options_of(member), {*this, *this, *this, *this, *this, logging_}, std::move(found.restored),
              std::move(found.machine)),
        others_(member, member.schedule_, member.network_, member.observer_.find),
        service_({*this, [this](Duration delay, Callback<void()> task) { after(delay, std::move(task)); },
                  others_},
                 node_, {{}, member.id(), member.name(), {}}, Random(member.runs_.back().value())) {}

  node::Node& node() { return node_; }
  Service& service() { return service_; }
  bool paused = false;
  raft::DiskSpace space = raft::DiskSpace::kEnough;
  Links links;

  void run(Callback<void()> what) {
    if (paused) {
      waiting_.push_back(std::move(what));
      return;
    }
    what();
    member_.observer_.after_step(member_);
  }
  /// What comes from outside waits in a socket of its own.
  void come(Callback<void()> what) {
    if (!paused) return run(std::move(what));
    sockets_.push_back(std::move(what));
  }
  void resume() {
    paused = false;
    // What a loop looks at first when it wakes is chance: its timers, or what has come.
    if (std::exchange(alarm_missed_, false)) {
      Duration late = member_.random_.chance(50) ? Duration(0) : milliseconds(2);
      member_.schedule_.after(late, guarded([this] { node_.on_alarm(); }));
    }
    for (auto& what : std::exchange(waiting_, {})) {
      member_.schedule_.after(Duration(0), guarded(std::move(what)));
    }
    // And which socket it reads first: what came last may be heard before what came first.
    const bool in_order = member_.random_.chance(50);
    for (std::size_t left = sockets_.size(); left > 0; --left) {
      std::size_t next = in_order ? sockets_.size() - left : member_.random_.below(left);
      if (!in_order) std::swap(sockets_[next], sockets_[left - 1]);
      member_.schedule_.after(Duration(0), guarded(std::move(sockets_[in_order ? next : left - 1])));
    }
    sockets_.clear();
  }

  // node::Loop
  Instant now() const override { return member_.clock_.now(); }
  void post(Callback<void()> task) override {
    member_.schedule_.after(Duration(0), guarded(std::move(task)));
  }
  void set_alarm(Instant when) override {
    alarm_ = when;
    member_.schedule_.at(member_.clock_.when(std::max(when, Instant())), lifetime_.guard([this, when] {
      if (alarm_ != when) return;  // another one replaced it
      alarm_ = kNever;
      alarm_missed_ = paused;
      if (!paused) run([this] { node_.on_alarm(); });
    }));
  }

  // node::LogStore
  void write(std::optional<raft::HardState> hard_state, std::vector<raft::Entry> entries,
             Callback<void()> durable) override {
    member_.observer_.before_write(member_, hard_state, entries);
    member_.disk_->write_log(hard_state, std::move(entries), guarded(std::move(durable)));
  }
  void compact(Index through, Term term, const raft::Membership& at_base) override {
    member_.verdict_.count(Figure::kCompacted);
    member_.disk_->compact_log(through, term, at_base);
  }
  void keep_from(Index first) override { member_.disk_->keep_log_from(first); }
  void read_entries(Index first, std::size_t most_bytes,
                    Callback<void(std::vector<raft::Entry>)> done) override {
    member_.disk_->read_log(
        first, most_bytes, [this, done = std::move(done)](std::vector<raft::Entry> entries) mutable {
          if (!entries.empty()) member_.verdict_.count(Figure::kReadFromLog);
          run([entries = std::move(entries), done = std::move(done)]() mutable { done(std::move(entries)); });
        });
  }

  // node::CheckpointStore
  void write(std::vector<RowChange> rows, std::vector<node::HistoryPack> history) override {
    member_.disk_->write_checkpoint(std::move(rows), std::move(history));
  }
  void commit(Index applied, Callback<void()> durable) override {
    member_.disk_->commit_checkpoint(applied, guarded(std::move(durable)));
  }
  void read_history(Revision from, std::size_t most_bytes,
                    Callback<void(std::vector<node::HistoryRow>)> result) override {
    member_.disk_->read_history(
        from, most_bytes, [this, done = std::move(result)](std::vector<node::HistoryRow> rows) mutable {
          run([rows = std::move(rows), done = std::move(done)]() mutable { done(std::move(rows)); });
        });
  }
  void visit_history(Revision from, Visit visit, Callback<void()> done) override {
    member_.disk_->visit_history(from, std::move(visit), [this, done = std::move(done)]() mutable {
      run([done = std::move(done)]() mutable { done(); });
    });
  }
  void drop_history(Revision first) override { member_.disk_->drop_history(first); }
  std::uint64_t room_bytes() const override { return member_.disk_->room_bytes(); }
  void set_priority(Priority priority) override { member_.disk_->set_checkpoint_priority(priority); }
  bool is_stalled() const override { return member_.disk_->is_checkpoint_stalled(); }
  void withdraw(Callback<void(std::vector<RowChange>)> withdrawn) override {
    member_.disk_->withdraw_checkpoint(in_process(std::move(withdrawn)));
  }
  bool is_damaged() const override { return member_.disk_->checkpoint_damage() != Damage::kNone; }
  bool is_unwritable() const override { return member_.disk_->is_checkpoint_unwritable(); }

  // node::SnapshotStore
  void make(Callback<void(Result<node::SnapshotFile>)> done) override {
    member_.disk_->make_snapshot(in_process(std::move(done)));
  }
  void read(Index index, std::uint64_t offset, std::size_t most_bytes,
            Callback<void(Result<Blob>)> done) override {
    member_.disk_->read_snapshot(index, offset, most_bytes, in_process(std::move(done)));
  }
  void release(Index index) override { member_.disk_->release_snapshot(index); }
  void begin(node::SnapshotFile file, Callback<void(Result<std::uint64_t>)> next_offset) override {
    member_.disk_->begin_file(std::move(file), in_process(std::move(next_offset)));
  }
  void write(std::uint64_t offset, Blob bytes, Callback<void(Result<std::uint64_t>)> next_offset) override {
    member_.disk_->write_file(offset, std::move(bytes), in_process(std::move(next_offset)));
  }
  void discard() override { member_.disk_->discard_file(); }
  void install(raft::Snapshot at, std::shared_ptr<node::CheckpointLoader> into,
               Callback<void(Result<void>)> done) override {
    member_.disk_->install(std::move(at), std::move(into),
                           in_process<Result<void>>([this, repairs = is_damaged(),
                                                     done = std::move(done)](Result<void> result) mutable {
                             if (result && repairs) member_.verdict_.count(Figure::kRepaired);
                             if (result) member_.verdict_.count(Figure::kCheckpoint);
                             done(std::move(result));
                           }));
  }

  // node::Transport
  void send(raft::Message message) override {
    member_.observer_.before_send(member_, message);
    member_.network_.send(member_.greeting(), std::move(message));
  }
  void set_members(const raft::Membership& membership, node::MembershipIndex index) override {
    links.set_members(membership, index);
  }
  void reconnect(MemberId other) override {
    post([this, other] {
      member_.lose(other);
      member_.observer_.started(member_);
    });
  }

 private:
  static node::Options options_of(Member& member) {
    node::Options options = member.options_;
    options.raft.seed = member.random_.next();
    options.state_differs = [&member](const Error&) {
      // The checker compares every state with the oracle's, so this one is as it should be.
      member.verdict_.fail(Invariant::kStateMachineSafety,
                           member.name() + ": gives up a state that is right");
    };
    options.diverged = [&member](const Error&) { member.exit_and_restart("diverged"); };
    options.unrepairable = [&member](const Error&) { member.exit_and_restart("unrepairable"); };
    options.reload = [&member](Instant) {
      member.verdict_.count(Figure::kReloaded);
      member.exit_and_restart("reload");
    };
    return options;
  }
  /// A completion, run in the process as soon as it can.
  template <typename Value>
  Callback<void(Value)> in_process(Callback<void(Value)> done) {
    return lifetime_.guard([this, done = std::move(done)](Value value) mutable {
      run([value = std::move(value), done = std::move(done)]() mutable { done(std::move(value)); });
    });
  }
  void after(Duration delay, Callback<void()> task) {
    member_.schedule_.at(member_.clock_.when(now() + delay), guarded(std::move(task)));
  }
  Callback<void()> guarded(Callback<void()> what) {
    return lifetime_.guard([this, what = std::move(what)]() mutable { run(std::move(what)); });
  }

  Member& member_;
  NullLogSink logging_;
  Instant alarm_ = kNever;
  bool alarm_missed_ = false;             // it came while the process stood still
  std::deque<Callback<void()>> waiting_;  // while it stands still: its own completions
  std::deque<Callback<void()>> sockets_;  // and what has come for it
  node::Lifetime lifetime_;
  node::Node node_;
  PassedCalls others_;
  Service service_;
};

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
  if (options_.raft.lacks_state && options_.feature_level < state::level::kRepair) return start_again();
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

void Member::stop() {
  if (!process_ || process_->paused) return;
  verdict_.trace("stop", name());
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
