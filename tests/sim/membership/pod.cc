#include "tests/sim/membership/pod.h"

#include <utility>
#include <variant>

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
  plan_start(std::nullopt);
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
  plan_start(volume.identity);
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
  // A response can also show the leader that this process is not the recorded member (seed 20270416458).
  if (member()) site_.checker.inquiry_sent(ordinal_, manager_->report());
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

void Pod::plan_start(std::optional<node::MemberReport> departed) {
  server::Options options;
  options.name = name();
  options.automatic.address = site_.pattern.address;
  options.peer_advertise = *parse_endpoint(site_.pattern.address_of(ordinal_));
  facts_ = {};
  facts_.nonce = std::to_string(++site_.clusters);
  planner_.emplace(std::move(options), server::Restart{std::move(departed), false, {}}, facts_);
  reason_.clear();
  is_new_round_ = true;
  perform_next();
}

void Pod::perform_next() {
  facts_.now = site_.schedule.now();
  facts_.member_count = member_count;
  std::visit([this](const auto& action) { perform(action); }, planner_->next());
}

void Pod::perform(const server::action::Inspect& /*inspect*/) {
  facts_.directory = {};
  if (volume_) {
    facts_.directory.member = {volume_->stored, volume_->stored.membership, volume_->identity.peer_address,
                               !volume_->has_data()};
  }
  perform_next();
}

void Pod::perform(const server::action::ReadBackups& /*read*/) { perform_next(); }

void Pod::perform(const server::action::AskPeers& inquiry) {
  waiting_ = inquiry.self;
  if (std::exchange(is_new_round_, false)) site_.checker.round_started(ordinal_);
  ask(inquiry.addresses.size(), inquiry.self, [this](node::MemberReports reports) {
    facts_.reports = std::move(reports);
    perform_next();
  });
}

void Pod::perform(const server::action::Wait& wait) {
  if (std::exchange(reason_, wait.reason) != wait.reason)
    site_.verdict.trace("waiting", name() + ": " + wait.reason);
  is_new_round_ = true;
  after(kLobbyPause, [this] { perform_next(); });
}

void Pod::perform(const server::action::Resume& /*resume*/) { start_node(); }

void Pod::perform(const server::action::Create& create) {
  waiting_.reset();
  site_.checker.admitted(*this, create.identity);
  after(site_.draw_time(1, 100), [this, identity = create.identity] {
    volume_ = &site_.create_volume(ordinal_, identity);
    site_.record(volume_->joined ? "joins" : "bootstraps", name() + " " + volume_->identity.data_id);
    start_node();
  });
  on_admission(*this);
}

void Pod::perform(const server::action::Action& other) {
  const auto* const refusal = std::get_if<server::action::Refuse>(&other);
  site_.verdict.fail(Invariant::kProgress,
                     name() + " cannot start: " + (refusal ? refusal->error.message : "unexpected action"));
}

void Pod::perform(const server::action::SetAside& /*set_aside*/) {
  site_.checker.setting_aside(*volume_);
  std::exchange(volume_, nullptr)->state = Volume::State::kSetAside;
  perform_next();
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
  plan_start(was_written == volume_->is_written ? std::optional(departed) : std::nullopt);
}

}  // namespace holdfast::sim::automatic
