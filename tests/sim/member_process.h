#pragma once

#include <algorithm>
#include <deque>
#include <utility>

#include "node/lifetime.h"
#include "raft/quorum.h"
#include "tests/sim/member.h"
#include "tests/sim/passed_calls.h"
#include "tests/sim/service.h"

namespace holdfast::sim {

/// The ports of one incarnation; everything that is under way dies with it.
class Member::Process final : public node::Loop,
                              public node::LogStore,
                              public node::CheckpointStore,
                              public node::SnapshotStore,
                              public node::Transport,
                              public LogSink {
 public:
  Process(Member& member, Found found)
      : links(member.lax_links_),
        member_(member),
        node_(options_of(member), {*this, *this, *this, *this, *this, *this}, std::move(found.restored),
              std::move(found.machine)),
        others_(member, member.schedule_, member.network_, member.observer_.find),
        service_({*this, [this](Duration delay, Callback<void()> task) { after(delay, std::move(task)); },
                  others_},
                 node_, {{}, member.id(), member.name(), {}}, Random(member.runs_.back().value())) {}

  node::Node& node() { return node_; }
  Service& service() { return service_; }
  bool paused = false;
  bool has_lost_files = false;
  raft::DiskSpace space = raft::DiskSpace::kEnough;
  Links links;

  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override {
    member_.verdict_.log(member_.name(), event, fields);
  }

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
    member_.schedule_.after(member_.turns_.length, guarded(std::move(task)));
  }
  std::size_t slice(std::size_t usual) const override { return std::min(usual, member_.turns_.most_items); }
  void set_alarm(Instant when) override {
    alarm_ = when;
    // An alarm that is already due must not overtake the posted tasks.
    const Instant next_turn = member_.schedule_.now() + member_.turns_.length;
    member_.schedule_.at(std::max(member_.clock_.when(std::max(when, Instant())), next_turn),
                         lifetime_.guard([this, when] {
                           if (alarm_ != when) return;  // a newer alarm was set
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
  std::uint64_t file_bytes() const override { return member_.disk_->checkpoint_file_bytes(); }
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
    options.outdated = [&member](const Error& error) {
      // The feature level can rise in the entry after a removal, and the removed member may still receive it.
      if (raft::is_member(member.logged_membership(), member.id()))
        member.verdict_.fail(Invariant::kStateMachineSafety, member.name() + ": " + error.message);
      member.exit_and_restart("outdated");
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
  Instant alarm_ = kNever;
  bool alarm_missed_ = false;             // it came while the process stood still
  std::deque<Callback<void()>> waiting_;  // while it stands still: its own completions
  std::deque<Callback<void()>> sockets_;  // and what has come for it
  node::Lifetime lifetime_;
  node::Node node_;
  PassedCalls others_;
  Service service_;
};

}  // namespace holdfast::sim
