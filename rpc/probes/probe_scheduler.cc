#include "rpc/probes/probe_scheduler.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "registry/catalog/catalog_table.h"
#include "state/operations/change_catalog.h"

namespace holdfast::rpc {

namespace {

// How often leadership and the members' connections are examined while any check exists.
constexpr milliseconds kRefreshInterval{250};
// A scan reads every check, so the pause after a scan grows with their number.
constexpr milliseconds kMinScanPause{20};
constexpr Duration kScanPausePerCheck{25};
// Separates the first runs of the checks that one scan finds, for example after an election.
constexpr Duration kFirstRunSpacing{500};
// Runs that are due within this time start together, which saves wakeups of both threads.
constexpr milliseconds kRunGranularity{10};
constexpr milliseconds kMinCheckInterval{1000};
constexpr milliseconds kMaxCheckInterval = std::chrono::days(365);
constexpr milliseconds kProbeRetryDelay{2000};
constexpr milliseconds kMaxAbsence{30'000};
constexpr milliseconds kSecondOpinionMargin{3000};
constexpr milliseconds kMemberEndpointsLifetime{250};
constexpr milliseconds kProbeWarningInterval = std::chrono::minutes(1);

milliseconds interval_of(const catalog::Check& check) {
  return std::clamp(check.interval, kMinCheckInterval, kMaxCheckInterval);
}

bool is_same_definition(const catalog::Check& one, const catalog::Check& other) {
  return &one == &other || (one.revisions.created == other.revisions.created && one.kind == other.kind &&
                            one.interval == other.interval && one.probe == other.probe);
}

const char* check_status_name(catalog::Health status) {
  if (status == catalog::Health::kPassing) return "passing";
  return status == catalog::Health::kWarning ? "warning" : "critical";
}

}  // namespace

ProbeScheduler::ProbeScheduler(const Ports& ports, std::unique_ptr<ProbeExecutor> executor, LogSink& logging,
                               Settings settings)
    : loop_(ports.loop),
      ports_(ports),
      logging_(logging),
      settings_(std::move(settings)),
      random_(settings_.seed),
      calls_(ports.calls),
      executor_(std::move(executor)) {
  ports_.prober = [this](catalog::Shared<catalog::Check> check, Callback<void(ProbeOutcome)> done) {
    // On any other member, a check of a member's own host would reach the wrong host.
    if (check->probe.is_local) return;
    executor_->run(std::move(check), member_endpoints(), [done = std::move(done)](auto outcome) mutable {
      if (outcome) done(*std::move(outcome));
    });
  };
}

ProbeScheduler::~ProbeScheduler() {
  ports_.prober = {};
  if (subscription_) ports_.node.changes().unsubscribe(*subscription_);
}

void ProbeScheduler::refresh() {
  const catalog::CatalogTable& table = ports_.node.machine().catalog();
  const bool has_checks = !table.rows().checks.all().empty();
  // Without checks there are no refreshes, so leadership could change unnoticed.
  const bool is_leading = has_checks && ports_.node.is_serving_leader();
  if (std::exchange(is_leading_, is_leading) != is_leading) {
    scanned_changes_.reset();
    last_reached_.clear();
    leading_since_ = loop_.now();
  }
  if (is_leading_) track_absences();

  const Revision index = table.index(catalog::Topic::kChecks);
  if (scanned_changes_ != table.check_changes() || scanned_index_ != index) {
    if (loop_.now() < next_scan_) return refresh_at(next_scan_);
    scanned_changes_ = table.check_changes();
    scanned_index_ = index;
    scan();
  }
  if (has_checks) refresh_at(loop_.now() + kRefreshInterval);
  if (subscription_) return;
  const std::string topic = catalog::topic_key(catalog::Topic::kChecks);
  subscription_ =
      ports_.node.changes().subscribe({node::Subject::Kind::kCatalog, nullptr, topic}, Revision(), [this] {
        subscription_.reset();
        refresh_at(next_scan_);
      });
}

void ProbeScheduler::refresh_at(Instant when) {
  refresh_ = loop_.after(std::max(when - loop_.now(), Duration(0)), [this] { refresh(); });
}

void ProbeScheduler::track_absences() {
  const raft::Membership& membership = ports_.node.membership();
  for (const auto* part : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    for (const raft::Member& member : *part) {
      if (ports_.node.reaches(member.id)) last_reached_[member.name] = loop_.now();
    }
  }
}

/// The leader also keeps tasks for the checks of the other members' hosts, but only to notice an absence.
bool ProbeScheduler::is_responsible(const catalog::Key& key, const catalog::Check& check) const {
  return check.is_probe() && (is_leading_ || (check.probe.is_local && key.first == ports_.identity.name));
}

void ProbeScheduler::scan() {
  const auto& checks = ports_.node.machine().catalog().rows().checks.all();
  const Instant now = loop_.now();
  Duration delay{0};
  auto task = tasks_.begin();
  for (const auto& [key, check] : checks) {
    if (!is_responsible(key, *check)) continue;
    if (task == tasks_.end() || task->second.check != check) {
      while (task != tasks_.end() && task->first < key) task = remove(task);
      const bool exists = task != tasks_.end() && task->first == key;
      if (!exists || !is_same_definition(*task->second.check, *check)) {
        task = tasks_.try_emplace(exists ? remove(task) : task, key);
        task->second.key = key;
        task->second.witness = random_.below(raft::kMaxVoters);
        schedule(task->second, now + delay % interval_of(*check));
        delay += kFirstRunSpacing;
      }
      task->second.check = check;
    }
    ++task;
  }
  while (task != tasks_.end()) task = remove(task);
  next_scan_ = now + kMinScanPause + kScanPausePerCheck * static_cast<Duration::rep>(checks.size());
}

ProbeScheduler::Tasks::iterator ProbeScheduler::remove(Tasks::iterator task) {
  if (const auto& due = task->second.due) agenda_.erase(*due);
  return tasks_.erase(task);
}

catalog::Shared<catalog::Check> ProbeScheduler::stored_check(const Task& task) const {
  auto stored = ports_.node.machine().catalog().check(task.key);
  return stored && is_same_definition(*stored, *task.check) ? stored : nullptr;
}

void ProbeScheduler::schedule(Task& task, Instant when) {
  if (task.due) agenda_.erase(*task.due);
  task.due = agenda_.emplace(when, &task);
  if (when + kRunGranularity < wakeup_time_) wake_at(when);
}

void ProbeScheduler::schedule_next(Task& task) {
  Duration interval = interval_of(*task.check);
  // Checks that were registered together would otherwise always run together.
  if (!std::exchange(task.is_spread, true))
    interval -= Duration(random_.below(static_cast<std::uint64_t>(interval.count()) / 2));
  schedule(task, task.last_run.value_or(loop_.now()) + interval);
}

void ProbeScheduler::wake_at(Instant when) {
  wakeup_time_ = when;
  wakeup_ = loop_.after(std::max(when - loop_.now(), Duration(0)), [this] { run_due(); });
}

void ProbeScheduler::run_due() {
  const Instant now = loop_.now();
  wakeup_time_ = Instant::min();  // keeps schedule() from setting the timer
  while (!agenda_.empty() && agenda_.begin()->first <= now) {
    Task& task = *agenda_.extract(agenda_.begin()).mapped();
    task.due.reset();
    run(task);
  }
  wakeup_time_ = kNever;
  if (!agenda_.empty()) wake_at(std::max(agenda_.begin()->first, now + kRunGranularity));
}

void ProbeScheduler::run(Task& task) {
  const Instant now = loop_.now();
  const catalog::Check& check = *task.check;
  const std::string& node = task.key.first;
  if (check.probe.is_local && node != ports_.identity.name) {
    const auto reached = last_reached_.find(node);
    const Instant limit = (reached == last_reached_.end() ? leading_since_ : reached->second) + kMaxAbsence;
    if (now < limit) return schedule(task, limit);
    task.last_run = now;
    return conclude(task, ProbeOutcome::member_away(node, kMaxAbsence));
  }
  task.last_run = now;
  executor_->run(
      task.check, member_endpoints(), task.lifetime.guard([this, &task](std::optional<ProbeOutcome> outcome) {
        if (outcome && outcome->kind == ProbeOutcome::Kind::kUnreachable && !task.check->probe.is_local)
          return ask_other_member(task, *std::move(outcome), 0);
        conclude(task, std::move(outcome));
      }));
}

const MemberEndpoints& ProbeScheduler::member_endpoints() {
  if (member_endpoints_ && loop_.recent() < member_endpoints_expire_) return member_endpoints_;
  std::vector<Endpoint> endpoints = settings_.listening;
  const auto add = [&endpoints](const std::string& text) {
    if (auto endpoint = parse_endpoint(text)) endpoints.push_back(*std::move(endpoint));
  };
  const raft::Membership& membership = ports_.node.membership();
  for (const auto* part : {&membership.voters, &membership.outgoing_voters, &membership.learners}) {
    for (const raft::Member& member : *part) add(member.peer_address);
  }
  for (const auto& [id, member] : ports_.node.machine().members()) add(member.client_endpoint);
  member_endpoints_ = std::make_shared<const std::vector<Endpoint>>(std::move(endpoints));
  member_endpoints_expire_ = loop_.now() + kMemberEndpointsLifetime;
  return member_endpoints_;
}

/// The same member is asked again as long as it reaches the target. Otherwise the status would alternate when
/// only some of the members reach the target.
void ProbeScheduler::ask_other_member(Task& task, ProbeOutcome own, std::size_t attempts) {
  std::vector<OtherMembers::Target> others;
  for (const auto& [id, member] : ports_.node.machine().members()) {
    if (id != ports_.identity.member && ports_.node.reaches(id))
      others.push_back({id, member.name, member.client_endpoint});
  }
  if (attempts >= others.size()) return conclude(task, std::move(own));

  CallOptions options;
  options.timeout = probe_timeout(task.check->probe) + kProbeLookupWait + kSecondOpinionMargin;
  options.reach = Reach::kThisMember;
  task.second_opinion = ports_.others.call(
      others[task.witness % others.size()], RunProbe{task.key}, options, options.timeout,
      [this, &task, own = std::move(own), attempts](ForwardResult reply) mutable {
        auto* const other = reply.answer ? std::get_if<ProbeOutcome>(&*reply.answer) : nullptr;
        const bool has_tried = other != nullptr && other->kind != ProbeOutcome::Kind::kNotAllowed;
        if (has_tried && other->kind == ProbeOutcome::Kind::kCompleted)
          return conclude(task, std::move(*other));
        ++task.witness;
        if (has_tried) return conclude(task, std::move(own));
        ask_other_member(task, std::move(own), attempts + 1);
      });
}

void ProbeScheduler::conclude(Task& task, std::optional<ProbeOutcome> outcome) {
  task.second_opinion.reset();
  if (!outcome) {
    if (is_warning_due()) {
      logging_.write(LogLevel::kWarn, "check_not_run",
                     {{"node", task.key.first},
                      {"check", task.key.second},
                      {"error", "this member is out of file descriptors, threads or memory"}});
    }
    return schedule(task, loop_.now() + kProbeRetryDelay);
  }
  schedule_next(task);
  const auto stored = stored_check(task);
  if (!stored) return;
  const bool was_queued = task.unsent.has_value();
  task.last_outcome = outcome->kind;
  task.unsent = task.results.add(*stored, *std::move(outcome), settings_.unreachable_after);
  if (!task.unsent || was_queued) return;
  unsent_.push_back(task.key);
  if (!std::exchange(is_reporting_, true)) report_ = loop_.after(Duration(0), [this] { report(); });
}

/// One report is in flight at a time. The results that arrive in the meantime form the next one.
void ProbeScheduler::report() {
  catalog::ReportProbes batch;
  std::vector<catalog::Key> keys;
  for (; !unsent_.empty() && keys.size() < catalog::ReportProbes::kMaxResults; unsent_.pop_front()) {
    const auto found = tasks_.find(unsent_.front());
    if (found == tasks_.end()) continue;
    Task& task = found->second;
    auto result = std::exchange(task.unsent, std::nullopt);
    const auto stored = stored_check(task);
    if (!result || !stored) continue;
    result->check = task.key;
    result->modified = stored->revisions.modified;
    log_result(task, *stored, *result);
    keys.push_back(task.key);
    batch.results.push_back(*std::move(result));
  }
  is_reporting_ = !keys.empty();
  if (!is_reporting_) return;
  calls_.ask(state::ChangeCatalog{std::move(batch)}, {},
             [this, keys = std::move(keys)](const Result<Answer>& answer) {
               if (!answer) retry(keys);
               report_ = loop_.after(Duration(0), [this] { report(); });
             });
}

/// Runs the checks of a failed report again soon, however long their interval is.
void ProbeScheduler::retry(const std::vector<catalog::Key>& keys) {
  const Instant when = loop_.now() + kProbeRetryDelay;
  for (const catalog::Key& key : keys) {
    const auto found = tasks_.find(key);
    if (found == tasks_.end()) continue;
    Task& task = found->second;
    if (task.due && (*task.due)->first > when) schedule(task, when);
  }
}

void ProbeScheduler::log_result(const Task& task, const catalog::Check& stored,
                                const catalog::ProbeResult& result) {
  const auto& [node, id] = task.key;
  if (task.last_outcome == ProbeOutcome::Kind::kNotAllowed) {
    if (!is_warning_due()) return;
    logging_.write(LogLevel::kWarn, "check_not_allowed",
                   {{"node", node}, {"check", id}, {"output", result.output}});
  } else if (result.status != stored.status && !stored.output.empty()) {
    logging_.write(LogLevel::kInfo, "check_changed",
                   {{"node", node},
                    {"check", id},
                    {"status", check_status_name(result.status)},
                    {"output", result.output}});
  }
}

bool ProbeScheduler::is_warning_due() {
  if (loop_.now() < next_warning_) return false;
  next_warning_ = loop_.now() + kProbeWarningInterval;
  return true;
}

}  // namespace holdfast::rpc
