#include "server/probes/probe_runner.h"

#include <deque>
#include <map>
#include <system_error>
#include <utility>

#include "net/alarm.h"
#include "server/probes/probe_run.h"

namespace holdfast::server {

namespace {

constexpr milliseconds kSlowRun{1000};
// Shorter than the shortest interval, so that each run of a check sees a new lookup.
constexpr milliseconds kLookupLifetime{500};
constexpr std::size_t kMaxCachedHosts = 16'384;

}  // namespace

/// The state of the runner's thread.
class ProbeRunner::Worker {
 public:
  Worker(ProbeRunner& runner, net::EventLoop& loop, CurlClient& curl)
      : runner_(runner),
        max_runs_(runner.settings_.max_runs),
        hosts_(loop, {kLookupLifetime, rpc::kProbeLookupWait, kMaxCachedHosts, 4 * max_runs_}),
        tools_{loop, curl, hosts_, runner.settings_.allowed},
        retry_(loop) {}

  net::EventLoop& loop() { return tools_.loop; }

  void take_submitted() {
    std::unique_lock lock(runner_.mutex_);
    for (Job& job : std::exchange(runner_.submitted_, {})) waiting_.push_back(std::move(job));
    lock.unlock();
    start_runs();
  }

 private:
  struct Running {
    Job job;
    Instant started;
    std::unique_ptr<ProbeRun> run;
  };
  using Runs = std::map<std::uint64_t, Running>;  // by job ID, which for runs_ is the order of their start

  bool is_full() const { return runs_.size() + slow_runs_.size() >= max_runs_; }

  void start_runs() {
    // Slow runs go first, because a steady supply of new jobs would otherwise starve them.
    while (!waiting_slow_.empty() && !is_full() && slow_runs_.size() < max_runs_ / 2)
      start(waiting_slow_, slow_runs_);
    while (!waiting_.empty() && (!is_full() || demote_oldest())) start(waiting_, runs_);
    if (!waiting_.empty()) retry_.set(runs_.begin()->second.started + kSlowRun, [this] { start_runs(); });
  }

  /// Requires: is_full(), which implies that runs_ is not empty.
  bool demote_oldest() {
    Running& oldest = runs_.begin()->second;
    if (loop().now() < oldest.started + kSlowRun) return false;
    if (slow_runs_.size() < max_runs_ / 2 && waiting_slow_.empty()) {
      slow_runs_.insert(runs_.extract(runs_.begin()));  // it can continue, but that frees no slot
      return demote_oldest();
    }
    waiting_slow_.push_back(std::move(oldest.job));
    runs_.erase(runs_.begin());
    return true;
  }

  void start(std::deque<Job>& queue, Runs& runs) {
    Job job = std::move(queue.front());
    queue.pop_front();
    const std::uint64_t id = job.id;
    auto run = std::make_unique<ProbeRun>(tools_, job.check, job.members, [this, id](auto outcome) {
      runs_.erase(id);
      slow_runs_.erase(id);
      runner_.complete(id, std::move(outcome));
      start_runs();
    });
    run->start();
    runs.emplace(id, Running{std::move(job), loop().now(), std::move(run)});
  }

  ProbeRunner& runner_;
  const std::size_t max_runs_;
  HostCache hosts_;
  ProbeTools tools_;
  net::Alarm retry_;
  std::deque<Job> waiting_;
  std::deque<Job> waiting_slow_;
  Runs runs_;
  Runs slow_runs_;
};

ProbeRunner::~ProbeRunner() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
    if (worker_ != nullptr) worker_->loop().stop();
  }
  if (thread_.joinable()) thread_.join();
}

void ProbeRunner::run(catalog::Shared<catalog::Check> check, rpc::MemberEndpoints members, Done done) {
  callbacks_.emplace(++last_id_, std::move(done));
  {
    const std::lock_guard lock(mutex_);
    submitted_.push_back({last_id_, std::move(check), std::move(members)});
    if (worker_ != nullptr && submitted_.size() == 1)
      worker_->loop().post([worker = worker_] { worker->take_submitted(); });
    if (std::exchange(is_started_, true)) return;
  }
  if (thread_.joinable()) thread_.join();  // it has given up
  try {
    thread_ = std::thread([this] { work(); });
  } catch (const std::system_error&) {
    give_up();
  }
}

void ProbeRunner::work() {
  std::optional<net::EventLoop> loop;
  std::unique_ptr<CurlClient> curl;
  try {
    curl = CurlClient::open(loop.emplace(), settings_.ca_file);
  } catch (const std::system_error&) {
    return give_up();  // asio needs descriptors too
  }
  if (!curl) return give_up();

  Worker worker(*this, *loop, *curl);
  {
    const std::lock_guard lock(mutex_);
    if (is_stopping_) return;
    worker_ = &worker;
  }
  worker.take_submitted();
  loop->run();
  const std::lock_guard lock(mutex_);
  worker_ = nullptr;
}

void ProbeRunner::give_up() {
  const std::lock_guard lock(mutex_);
  for (const Job& job : std::exchange(submitted_, {})) complete(job.id, std::nullopt);
  is_started_ = false;
}

void ProbeRunner::complete(std::uint64_t id, std::optional<rpc::ProbeOutcome> outcome) {
  loop_.post(lifetime_.guard([this, id, outcome = std::move(outcome)]() mutable {
    callbacks_.extract(id).mapped()(std::move(outcome));
  }));
}

}  // namespace holdfast::server
