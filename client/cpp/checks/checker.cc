#include <kj/common.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>
#include <tuple>
#include <utility>

#include "client/cpp/calls/errors.h"
#include "client/cpp/checks/check_rules.h"
#include "client/cpp/checks/probe.h"
#include "client/cpp/clock.h"
#include "client/cpp/owner_process.h"
#include "holdfast/health_check.h"

namespace holdfast::sdk {

/// The user's function with its calls under way, also those for instances whose check was stopped.
class CountedFunction {
 public:
  explicit CountedFunction(std::function<client::CheckResult()> function) : function_(std::move(function)) {}

  client::CheckResult call() {
    std::unique_lock hold(mutex_);
    if (is_closed_) return {client::Health::kCritical, ""};
    ++calls_;
    hold.unlock();
    const auto count_down = kj::defer([this] {
      const std::lock_guard guard(mutex_);
      --calls_;
      returned_.notify_all();
    });
    return function_();
  }

  /// No call begins after it.
  void close(CheckClock::time_point deadline) {
    std::unique_lock hold(mutex_);
    is_closed_ = true;
    returned_.wait_until(hold, deadline, [this] { return calls_ == 0; });
  }

 private:
  const std::function<client::CheckResult()> function_;
  std::mutex mutex_;
  std::condition_variable returned_;
  // Guarded by mutex_.
  std::size_t calls_ = 0;
  bool is_closed_ = false;
};

}  // namespace holdfast::sdk

namespace holdfast::client {

/// Its threads take the check that is due first. They are detached, so that closing need not wait.
class Checker::State : public std::enable_shared_from_this<State> {
 public:
  State(std::string service, CheckerOptions options)
      : service_(std::move(service)), options_(std::move(options)) {
    owner_.claim();
    if (!options_.function) return;
    function_ = std::make_shared<sdk::CountedFunction>(std::move(options_.function));
    options_.function = [function = function_] { return function->call(); };
  }

  bool is_forked() const { return owner_.is_forked(); }
  bool is_closed() const { return is_closed_; }
  Result<void> start(const Instance& instance);
  void stop(const std::string& id);
  std::optional<CheckResult> result(const std::string& id);
  void close(milliseconds limit);

 private:
  using Clock = sdk::CheckClock;

  struct Entry {
    Entry(const std::string& service, const Instance& checked, const CheckerOptions& options)
        : instance(checked),
          check(sdk::with_defaults(checked.check)),
          probe(service, checked, options),
          damping(check),
          is_starting(sdk::awaits_first_check(checked)) {}

    const Instance instance;
    const HealthCheck check;
    const Clock::time_point began = Clock::now();
    sdk::Probe probe;  ///< of the thread that has taken the entry from the queue
    sdk::Damping damping;
    bool is_starting;  ///< it was just registered, and has not passed yet
    std::optional<CheckResult> result = {};
  };

  void work();
  /// Returns: the time between this run's beginning and the next one's.
  Duration record(Entry& entry, CheckResult found) const;
  void enqueue(Clock::time_point due, const std::shared_ptr<Entry>& entry);

  const std::string service_;
  CheckerOptions options_;                          ///< constant after construction
  std::shared_ptr<sdk::CountedFunction> function_;  // owners: this and the calls; null: there is none
  sdk::OwnerProcess owner_;
  std::atomic<bool> is_closed_ = false;

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::map<std::string, std::shared_ptr<Entry>> entries_;  // owners: this, and a thread while it runs one
  std::multimap<Clock::time_point, std::weak_ptr<Entry>> queue_;
  std::size_t threads_ = 0;
  bool is_timed_ = false;  ///< one thread waits for the queue's first; the others need not wake for it
};

Result<void> Checker::State::start(const Instance& instance) {
  if (auto valid = sdk::Probe::validate(instance, options_); !valid) {
    return tl::unexpected(sdk::to_public(std::move(valid.error())));
  }
  const auto target = [](const Instance& one) {
    return std::tie(one.address, one.port, one.ports, one.check);
  };
  const std::lock_guard guard(mutex_);
  if (is_closed_) return tl::unexpected(Error{Errc::kInvalidArgument, "the checker is closed"});
  const auto present = entries_.find(instance.id);
  if (present != entries_.end() && target(present->second->instance) == target(instance)) return {};
  if (threads_ == 0 || (threads_ < options_.at_once && threads_ <= entries_.size())) {
    try {
      std::thread([self = shared_from_this()] { self->work(); }).detach();
      ++threads_;
    } catch (const std::system_error& failure) {
      const std::string why = std::string("cannot start a thread for the health check: ") + failure.what();
      if (threads_ == 0) return tl::unexpected(Error{Errc::kUnavailable, why});
    }
  }
  enqueue(Clock::now(), entries_[instance.id] = std::make_shared<Entry>(service_, instance, options_));
  return {};
}

void Checker::State::stop(const std::string& id) {
  const std::lock_guard guard(mutex_);
  entries_.erase(id);
}

std::optional<CheckResult> Checker::State::result(const std::string& id) {
  const std::lock_guard guard(mutex_);
  const auto found = entries_.find(id);
  return found == entries_.end() ? std::nullopt : found->second->result;
}

void Checker::State::close(milliseconds limit) {
  const auto deadline = Clock::now() + sdk::clamp_limit(limit);
  std::unique_lock hold(mutex_);
  is_closed_ = true;
  changed_.notify_all();
  changed_.wait_until(hold, deadline, [this] { return threads_ == 0; });
  hold.unlock();
  if (function_) function_->close(deadline);
}

void Checker::State::work() {
  std::unique_lock hold(mutex_);
  while (!is_closed_) {
    const auto at = Clock::now();
    if (queue_.empty() || is_timed_) {
      changed_.wait(hold);
    } else if (const auto due = queue_.begin()->first; due > at) {
      is_timed_ = true;
      changed_.wait_until(hold, due);
      is_timed_ = false;
    } else if (const auto entry = queue_.extract(queue_.begin()).mapped().lock()) {
      changed_.notify_one();
      hold.unlock();
      CheckResult found = entry->probe.run(is_closed_);
      hold.lock();
      if (!is_closed_) enqueue(at + record(*entry, std::move(found)), entry);
    }
  }
  --threads_;
  changed_.notify_all();
}

Duration Checker::State::record(Entry& entry, CheckResult found) const {
  const bool fails = found.health == Health::kCritical;
  const auto age = std::chrono::duration_cast<Duration>(Clock::now() - entry.began);
  // The quick runs of a start fail as a rule: the reason is news once runs at the interval would agree.
  const bool is_early = entry.is_starting && fails && age / entry.check.interval + 1 < entry.check.failures;
  if (entry.damping.confirms(found.health) && !is_early &&
      (!entry.result || entry.result->health != found.health)) {
    entry.is_starting = entry.is_starting && fails;
    entry.result = std::move(found);
    if (options_.on_change) options_.on_change();
  }
  if (!entry.is_starting) return entry.check.interval;
  return sdk::pause_while_starting(fails ? age : Duration(0), entry.check.interval);
}

void Checker::State::enqueue(Clock::time_point due, const std::shared_ptr<Entry>& entry) {
  const auto place = queue_.emplace(due, entry);
  if (place == queue_.begin()) changed_.notify_all();
}

Checker::Checker(std::string service, CheckerOptions options)
    : state_(sdk::make_fork_safe<State>(std::move(service), std::move(options))) {}

Checker::~Checker() {
  if (!state_->is_closed()) close();
}

Result<void> Checker::start(const Instance& instance) {
  if (state_->is_forked()) return tl::unexpected(sdk::made_before_fork());
  return state_->start(instance);
}

void Checker::stop(const std::string& id) {
  if (!state_->is_forked()) state_->stop(id);
}

std::optional<CheckResult> Checker::result(const std::string& id) const {
  return state_->is_forked() ? std::nullopt : state_->result(id);
}

void Checker::close(milliseconds limit) {
  if (!state_->is_forked()) state_->close(limit);
}

}  // namespace holdfast::client
