#include "tests/sim/membership/pod.h"

#include <utility>
#include <variant>

#include "node/membership/admission.h"
#include "tests/sim/membership/site.h"
#include "tests/sim/service.h"

namespace holdfast::sim::automatic {

namespace {

// The values that server/ uses.
constexpr milliseconds kLobbyPause{300};
constexpr int kElectionTimeoutsOfSilence = 3;

}  // namespace

std::string Pod::name() const { return site_.pattern.name_of(ordinal_); }

std::string Pod::describe() const {
  const std::string data = volume_ ? volume_->identity.data_id : "empty";
  const std::string state =
      member() ? member()->describe() : name() + (waiting_ ? " waits: " + reason_ : " is down");
  return state + " (" + data + ", count " + std::to_string(member_count) + ")";
}

void Pod::create(std::size_t count) {
  exists_ = true;
  member_count = count;
  site_.network.publish_address(ordinal_);
  site_.schedule.after(site_.draw_time(0, 2000), [this] { start(); });
}

void Pod::destroy() {
  exists_ = false;
  terminate();
}

void Pod::start() {
  if (!exists_ || process_) return;
  process_.emplace();
  if (volume_) return start_node();
  await_admission({name(), site_.pattern.address_of(ordinal_)});
}

void Pod::crash(Duration downtime) {
  process_.reset();
  manager_.reset();
  if (volume_) volume_->member->crash();
  is_paused_ = is_terminating_ = false;
  delayed_.clear();
  waiting_.reset();
  departure_.reset();
  site_.schedule.after(downtime, [this] { start(); });
}

void Pod::terminate() {
  if (!member() || is_paused_) return crash(site_.draw_time(100, 2000));
  is_terminating_ = true;
  if (!member()->node()->is_stopping()) member()->stop();
}

void Pod::pause() {
  if (!process_) return;
  is_paused_ = true;
  if (member()) member()->pause();
}

void Pod::resume() {
  is_paused_ = false;
  if (member()) member()->resume();
  for (Callback<void()>& task : std::exchange(delayed_, {})) after(site_.draw_time(0, 2), std::move(task));
}

void Pod::attach(Volume* volume, Duration downtime) {
  crash(downtime);
  if (volume_) volume_->state = Volume::State::kDetached;
  volume_ = volume;
  if (volume_) volume_->state = Volume::State::kAttached;
}

void Pod::attach_removed(Volume& volume) {
  attach(&volume, Duration(0));
  process_.emplace();
  await_admission(volume.identity);
}

void Pod::run(Callback<void()> task) {
  if (!process_) return;
  if (is_paused_) return delayed_.push_back(std::move(task));
  if (member()) return member()->run(std::move(task));
  task();
}

void Pod::after(Duration delay, Callback<void()> task) {
  site_.schedule.after(delay,
                       process_->guard([this, task = std::move(task)]() mutable { run(std::move(task)); }));
}

void Pod::receive_inquiry(const node::MemberReport& inquiry, Callback<void(node::MemberReport)> respond) {
  if (member()) return manager_->receive_inquiry(inquiry, std::move(respond));
  if (waiting_) respond(*waiting_);
}

void Pod::ask(std::size_t count, const node::MemberReport& self, Callback<void(node::MemberReports)> done) {
  site_.checker.inquiry_sent(ordinal_, self);
  auto receive = [this, done = std::move(done)](node::MemberReports reports) mutable {
    run([done = std::move(done), reports = std::move(reports)]() mutable { done(std::move(reports)); });
  };
  site_.network.ask(ordinal_, count, self, process_->guard(std::move(receive)));
}

void Pod::await_admission(node::MemberReport self) {
  self.is_running = self.has_leader = false;
  waiting_ = std::move(self);
  reason_.clear();
  ask_for_admission();
}

void Pod::ask_for_admission() {
  waiting_->member_count = member_count;
  ask(member_count, *waiting_, [this](const node::MemberReports& reports) {
    const node::Admission admission = node::decide_admission(site_.pattern, *waiting_, reports);
    if (const auto* const join = std::get_if<node::Join>(&admission)) return admit(join->leader);
    if (const auto* const bootstrap = std::get_if<node::Bootstrap>(&admission))
      return admit(bootstrap->proposal ? *bootstrap->proposal : site_.new_cluster(waiting_->member_count));
    const std::string& reason = std::get<node::KeepWaiting>(admission).reason;
    if (std::exchange(reason_, reason) != reason) site_.verdict.trace("waiting", name() + ": " + reason);
    after(kLobbyPause, [this] { ask_for_admission(); });
  });
}

/// `cluster` is the report of a leader, or of an initial member.
void Pod::admit(const node::MemberReport& cluster) {
  waiting_.reset();
  site_.checker.admitted(*this, cluster);
  if (volume_) set_aside();
  after(site_.draw_time(1, 100), [this, cluster] {
    volume_ = &site_.create_volume(ordinal_, cluster, cluster.committed);
    site_.record(cluster.committed ? "joins" : "bootstraps", name() + " " + volume_->identity.data_id);
    start_node();
  });
  on_admission(*this);
}

void Pod::set_aside() {
  site_.checker.setting_aside(*volume_);
  std::exchange(volume_, nullptr)->state = Volume::State::kSetAside;
}

void Pod::start_node() {
  Member& member = *volume_->member;
  volume_->start = ++site_.starts;
  if (member.has_identity()) {
    member.start();
  } else {
    member.join(*volume_->joined);
  }
  if (!member.up()) return;  // The member has failed the world.
  member.service().context().member_pattern = site_.pattern;
  node::MembershipManager::Options options{
      volume_->identity, site_.pattern, kElectionTimeoutsOfSilence * site_.node_options.raft.election_timeout,
      site_.random.next()};
  node::MembershipManager::Ports ports{
      [&member] { return member.now(); }, [this] { return member_count; },
      [this](const std::vector<std::string>& addresses, const node::MemberReport& self,
             Callback<void(node::MemberReports)> done) {
        ask(addresses.size(), self, [this, done = std::move(done)](node::MemberReports reports) mutable {
          if (this->member()) done(std::move(reports));
        });
      },
      [this, &member] {
        site_.record("departures", name());
        departure_ = manager_->report();
        member.stop();
      }};
  manager_ = std::make_unique<node::MembershipManager>(std::move(options), std::move(ports), *member.node(),
                                                       logging_);
  after(node::MembershipManager::kTickInterval, [this] { tick(); });
}

void Pod::tick() {
  if (!member()) return node_stopped();
  manager_->tick();
  after(node::MembershipManager::kTickInterval, [this] { tick(); });
}

void Pod::node_stopped() {
  if (is_terminating_) return crash(site_.draw_time(100, 2000));
  if (!departure_) return site_.verdict.fail(Invariant::kProgress, name() + " has exited without a reason");
  manager_.reset();
  const node::MemberReport departed = *std::exchange(departure_, std::nullopt);
  const bool was_written = departed.data == node::DataState::kWritten;
  if (was_written != volume_->is_written) return start_node();
  if (was_written) return await_admission(departed);
  set_aside();
  await_admission({name(), site_.pattern.address_of(ordinal_)});
}

}  // namespace holdfast::sim::automatic
