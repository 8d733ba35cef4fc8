#include "holdfast/recipes.h"

#include <cxxabi.h>
#include <kj/timer.h>

#include <algorithm>
#include <condition_variable>
#include <cstdlib>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "base/random.h"
#include "base/text.h"
#include "client/cpp/client_impl.h"
#include "client/cpp/clock.h"
#include "client/cpp/held/guards.h"
#include "client/cpp/held/operation.h"

namespace holdfast::client {

namespace {

constexpr milliseconds kStopFlagInterval{100};
constexpr milliseconds kFirstCampaignPause{100};
constexpr milliseconds kLongestCampaignPause{5000};

/// Cancels a call of lead() when the client closes or the stop flag is set. Thread: the I/O thread.
class LeadCanceller final : public sdk::Task {
 public:
  LeadCanceller(sdk::Engine& engine, std::uint64_t /*number*/, std::stop_source cancel,
                const std::atomic<bool>* flag)
      : timer_(engine.loop().timer()), cancel_(std::move(cancel)) {
    if (flag != nullptr) polling_ = poll(*flag).eagerlyEvaluate(nullptr);
  }
  /// The engine does not close a task that was created while the client was closing.
  ~LeadCanceller() noexcept(false) override { cancel_.request_stop(); }

  void close() override {
    polling_ = nullptr;
    cancel_.request_stop();
  }

 private:
  kj::Promise<void> poll(const std::atomic<bool>& flag) {
    if (!flag)
      return timer_.afterDelay(sdk::delay(kStopFlagInterval)).then([this, &flag] { return poll(flag); });
    cancel_.request_stop();
    return kj::READY_NOW;
  }

  kj::Timer& timer_;
  std::stop_source cancel_;
  kj::Promise<void> polling_ = nullptr;
};

bool is_temporary_failure(Errc code) {
  return code == Errc::kUnavailable || code == Errc::kOverloaded || code == Errc::kUnknown;
}

/// Requires: an exception is being handled.
std::string exception_type() {
  const std::type_info* const type = abi::__cxa_current_exception_type();
  const std::unique_ptr<char, decltype(&std::free)> name(
      type != nullptr ? abi::__cxa_demangle(type->name(), nullptr, nullptr, nullptr) : nullptr, &std::free);
  return name ? name.get() : "exception";
}

/// Runs the work, and reports its error with the release, unless the work was asked to stop.
template <typename Work>
Result<void> run_reported(Lock& lock, const Work& work, const std::stop_token& stop = {}) {
  const auto report = [&](std::string type) {
    if (detail::LockAccess::is_given_up(lock) || lock.has_end_reason()) return;
    stop.stop_requested() ? lock.set_end_reason({}) : lock.mark_failed(std::move(type));
  };
  try {
    Result<void> result = work();
    if (!result && result.error().code != Errc::kCancelled) report("holdfast::client::Error");
    return result;
  } catch (...) {
    report(exception_type());
    throw;
  }
}

bool is_still_held(const Lock& lock) { return !detail::LockAccess::is_given_up(lock) && lock.is_safe(); }
bool failed_with(const Result<void>& result, Errc code) { return !result && result.error().code == code; }

/// As run_reported(), for work that has already ended. An exception becomes an error.
Result<void> report_end(Lock& lock, const std::exception_ptr& thrown, const Result<void>& result,
                        const std::stop_token& stop) {
  const auto replay = [&] {
    if (thrown) std::rethrow_exception(thrown);
    return result;
  };
  try {
    return run_reported(lock, replay, stop);
  } catch (const tl::bad_expected_access<Error>& failure) {
    return tl::unexpected(failure.error());
  } catch (const std::exception& failure) {
    return tl::unexpected(Error{Errc::kInternal, failure.what()});
  } catch (...) {
    return tl::unexpected(Error{Errc::kInternal, "the work threw " + exception_type()});
  }
}

struct WorkEnd {
  Result<void> result;
  bool is_interrupted = false;  ///< the work was asked to stop, or ended without its lock
  bool is_lost = false;
};

/// Starts the work, and calls `next` when the work has ended and the lock is released.
template <typename Guard>
void start_work(Guard guard, const CallbackClient::Work<Guard>& work, const std::stop_token& stop,
                std::function<void(WorkEnd)> next) {
  const auto held = std::make_shared<Guard>(std::move(guard));  // owners: the copies of `done`
  const auto done = [held, stop, next = std::move(next)](const std::exception_ptr& thrown,
                                                         const Result<void>& result) {
    Lock lock = std::move(*held);
    const Result<void> ended = report_end(lock, thrown, result, stop);
    if (!is_still_held(lock)) {
      const bool is_lost = !detail::LockAccess::is_given_up(lock);
      // After a maximum hold time, the release frees the lock. It starts before `next` can close the client.
      if (is_lost) CallbackClient::release(std::move(lock), [](const Result<void>&) {});
      return next({ended, true, is_lost});
    }
    CallbackClient::release(std::move(lock),
                            [next, ended, is_stopped = stop.stop_requested()](const Result<void>& released) {
                              next({ended, is_stopped, failed_with(released, Errc::kNotHolder)});
                            });
  };
  try {
    work(*held, stop, done);
  } catch (...) {
    done(std::current_exception(), {});
  }
}

/// One call of lead(), owned by its current step. Ref: docs/internals/client-protocol.md#recipes.
/// Thread: one step at a time, on the I/O thread or on the thread where the work ends.
class LeadLoop : public std::enable_shared_from_this<LeadLoop> {
 public:
  LeadLoop(std::shared_ptr<sdk::Runtime> runtime, sdk::LockWish request,
           CallbackClient::Work<Leadership> work, CallbackClient::Done<void> done)
      : runtime_(std::move(runtime)),
        request_(std::move(request)),
        work_(std::move(work)),
        done_(std::move(done)) {}

  CallbackClient::Cancel start(const LeadOptions& options) {
    request_.options = {.ttl = options.ttl, .owner = options.owner, .lock_delay = options.lock_delay};
    request_.outlasts_close = true;
    CallbackClient::Cancel cancel = [source = cancel_]() mutable { source.request_stop(); };
    cancel_on_stop_.emplace(options.stop, cancel);
    const auto add_canceller = [this, flag = options.stop_flag](sdk::Engine& engine) {
      canceller_ = engine.next_number();
      engine.make<LeadCanceller>(canceller_, cancel_, flag);
      return holdfast::Result<void>();
    };
    sdk::start_call<void>(runtime_, add_canceller, holdfast::Errc::kCancelled,
                          [self = shared_from_this()](const Result<void>& started) {
                            started ? self->campaign() : self->done_(started);
                          });
    return cancel;
  }

 private:
  void campaign() {
    if (cancel_.stop_requested())
      return finish(tl::unexpected(Error{Errc::kCancelled, named("the call was cancelled")}));
    std::stop_source stop;
    request_.interrupt = [stop]() mutable { stop.request_stop(); };
    interrupt_on_cancel_.emplace(cancel_.get_token(), request_.interrupt);
    const auto acquire = [this](auto done) {
      return detail::LockAccess::acquire<Leadership>(runtime_, request_, std::move(done));
    };
    sdk::start_step<Leadership>(cancel_.get_token(), acquire,
                                [self = shared_from_this(), stop](Result<Leadership> elected) {
                                  elected ? self->start_term(*std::move(elected), stop.get_token())
                                          : self->campaign_failed(elected.error());
                                });
  }

  void campaign_failed(const Error& error) {
    if (cancel_.stop_requested()) return campaign();
    if (is_temporary_failure(error.code) || error.code == Errc::kCancelled || error.code == Errc::kDiskFull)
      return pause_after(error);
    finish(tl::unexpected(error));
  }

  void start_term(Leadership leadership, const std::stop_token& stop) {
    const auto self = shared_from_this();
    if (cancel_.stop_requested())
      return CallbackClient::release(std::move(leadership),
                                     [self](const Result<void>&) { self->campaign(); });
    start_work(std::move(leadership), work_, stop, [self, elected_at = sdk::now()](const WorkEnd& end) {
      if (sdk::now() - elected_at > kLongestCampaignPause) self->pause_ = kFirstCampaignPause;
      self->term_ended(end);
    });
  }

  void term_ended(const WorkEnd& end) {
    if (end.result) return end.is_interrupted ? campaign() : finish({});
    const Error& error = end.result.error();
    if (end.is_interrupted) {
      if (error.code != Errc::kNotHolder && error.code != Errc::kCancelled)
        warn_(named("the work failed while it was stopping: " + error.message));
      return campaign();
    }
    // kNotHolder: the work has lost another lock, for example in an outage.
    if (is_temporary_failure(error.code) || error.code == Errc::kNotHolder) return pause_after(error);
    finish(end.result);
  }

  void pause_after(const Error& error) {
    if (pause_ == kFirstCampaignPause) warn_(named("campaigning again after an error: " + error.message));
    const auto wait = [pause =
                           pause_ - milliseconds(jitter_.below(pause_.count() / 2))](sdk::Engine& engine) {
      return engine.loop().timer().afterDelay(sdk::delay(pause)).then([] {
        return holdfast::Result<void>();
      });
    };
    pause_ = std::min(2 * pause_, kLongestCampaignPause);
    sdk::start_step<void>(
        cancel_.get_token(),
        [&](auto done) {
          return sdk::start_call<void>(runtime_, wait, holdfast::Errc::kCancelled, std::move(done));
        },
        [self = shared_from_this()](const Result<void>&) { self->campaign(); });
  }

  /// Removes the canceller first, because the caller may destroy the stop flag next.
  void finish(const Result<void>& result) {
    const auto remove_canceller = [number = canceller_](sdk::Engine& engine) {
      engine.find<LeadCanceller>(number)->close();
      engine.discard(number);
      return holdfast::Result<void>();
    };
    sdk::start_call<void>(runtime_, remove_canceller, holdfast::Errc::kCancelled,
                          [done = std::move(done_), result](const Result<void>&) { done(result); });
  }

  std::string named(const std::string& message) const {
    return "lead \"" + abbreviated(request_.name) + "\": " + message;
  }

  const std::shared_ptr<sdk::Runtime> runtime_;  // owners: the client, its guards and its operations
  sdk::LockWish request_;
  const CallbackClient::Work<Leadership> work_;
  CallbackClient::Done<void> done_;
  const std::function<void(std::string)> warn_ = runtime_->logger();
  std::stop_source cancel_;
  std::optional<std::stop_callback<std::function<void()>>> cancel_on_stop_;
  std::optional<std::stop_callback<std::function<void()>>> interrupt_on_cancel_;
  std::uint64_t canceller_ = 0;  ///< the number of the LeadCanceller
  milliseconds pause_ = kFirstCampaignPause;
  Random jitter_{static_cast<std::uint64_t>(sdk::now().time_since_epoch().count())};
};

/// Passes the terms and the result of a LeadLoop to the thread that blocks in lead().
class BlockedLeader {
 public:
  struct Term {
    Leadership* leadership;
    std::stop_token stop;
    CallbackClient::WorkDone done;
  };

  void elected(Term term) {
    const std::lock_guard guard(mutex_);
    term_ = std::move(term);
    changed_.notify_one();
  }

  void finished(Result<void> result) {
    const std::lock_guard guard(mutex_);
    result_ = std::move(result);
    is_finished_ = true;
    changed_.notify_one();
  }

  /// An exception of the work ends the loop, and is rethrown after the release.
  Result<void> run(const LeaderWork& work, const CallbackClient::Cancel& cancel) {
    while (const auto term = next_term()) {
      try {
        run_term(work, *term);
      } catch (...) {
        term->done(std::current_exception(), {});
        cancel();
        while (const auto unwanted = next_term()) unwanted->done(nullptr, {});
        throw;
      }
    }
    return result_;
  }

 private:
  static void run_term(const LeaderWork& work, const Term& term) {
    try {
      term.done(nullptr, work(*term.leadership, term.stop));
    } catch (const tl::bad_expected_access<Error>&) {
      term.done(std::current_exception(), {});
    } catch (const std::exception&) {
      if (!term.stop.stop_requested() && is_still_held(*term.leadership)) throw;
      term.done(std::current_exception(), {});
    }
  }

  /// Returns: nullopt when the loop has finished.
  std::optional<Term> next_term() {
    std::unique_lock guard(mutex_);
    changed_.wait(guard, [this] { return term_ || is_finished_; });
    return std::exchange(term_, std::nullopt);
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  // Guarded by mutex_.
  std::optional<Term> term_;
  bool is_finished_ = false;
  Result<void> result_;
};

tl::unexpected<Error> empty_work(const std::string& function) {
  return tl::unexpected(Error{Errc::kInvalidArgument, function + ": the work is an empty function"});
}

sdk::LockWish request_for_work(std::string name, LockOptions options, std::stop_source stop) {
  return {.name = std::move(name),
          .options = std::move(options),
          .interrupt = [stop = std::move(stop)]() mutable { stop.request_stop(); },
          .outlasts_close = true};
}

/// Returns: whether the lock was lost.
bool release_after_work(Lock& lock) {
  if (detail::LockAccess::is_given_up(lock)) return false;
  return !lock.is_safe() || failed_with(lock.release(), Errc::kNotHolder);
}

Result<void> unless_lost(const std::string& name, const Result<void>& result, bool is_lost) {
  if (!is_lost) return result;
  const bool has_own_error =
      !result && !failed_with(result, Errc::kCancelled) && !failed_with(result, Errc::kNotHolder);
  return tl::unexpected(Error{Errc::kNotHolder, "lock \"" + name + "\" was lost while its work was running" +
                                                    (has_own_error ? ": " + result.error().message : "")});
}

Result<LockOptions> options_of_run(std::string run, bool has_job, LockOptions options) {
  if (!has_job)
    return tl::unexpected(Error{Errc::kInvalidArgument, "run_once: the job is an empty function"});
  if (run.empty()) {
    return tl::unexpected(
        Error{Errc::kInvalidArgument, "run_once: the run's name is empty; pass a name such as the date"});
  }
  options.once = std::move(run);
  options.queue = true;  // otherwise kLockHeld could also mean that an earlier run still holds the lock
  return options;
}

Result<RunOutcome> outcome_without_job(const Error& error) {
  if (error.code == Errc::kLockHeld) return RunOutcome::kClaimedElsewhere;
  if (error.code == Errc::kUnknown) return RunOutcome::kUnknown;
  return tl::unexpected(error);
}

Result<RunOutcome> outcome_of_job(const std::string& name, const Result<void>& result, bool reports_loss) {
  if (!reports_loss) return result.map([] { return RunOutcome::kRan; });
  return tl::unexpected(Error{Errc::kNotHolder, "lock \"" + name + "\" was lost while the job was running"});
}

}  // namespace

Result<void> Client::with_lock(std::string name, LockWork work, LockOptions options) {
  if (!work) return empty_work("with_lock");
  const std::stop_source stop;
  Result<Lock> held =
      detail::LockAccess::acquire_blocking(impl_->runtime, request_for_work(name, std::move(options), stop));
  if (!held) return tl::unexpected(held.error());
  const Result<void> result = run_reported(
      *held, [&] { return work(*held, stop.get_token()); }, stop.get_token());
  return unless_lost(name, result, release_after_work(*held));
}

CallbackClient::Cancel CallbackClient::with_lock(std::string name, Work<Lock> work, LockOptions options,
                                                 Done<void> done) const {
  if (!work) {
    done(empty_work("with_lock"));
    return [] {};
  }
  const std::stop_source stop;
  const sdk::LockWish request = request_for_work(name, std::move(options), stop);
  const auto work_ended = [name = std::move(name), done](const WorkEnd& end) {
    done(unless_lost(name, end.result, end.is_lost));
  };
  sdk::start_step<Lock>(
      stop.get_token(),
      [&](auto granted) { return detail::LockAccess::acquire<Lock>(runtime_, request, std::move(granted)); },
      [work = std::move(work), stop, work_ended, done = std::move(done)](Result<Lock> held) {
        if (!held) return done(tl::unexpected(held.error()));
        start_work(*std::move(held), work, stop.get_token(), work_ended);
      });
  return request.interrupt;
}

Result<void> Client::lead(std::string name, std::string value, LeaderWork work, LeadOptions options) {
  if (!work) return empty_work("lead");
  const auto runtime = impl_->runtime;  // a copy, because another thread may destroy the client
  if (auto refused = runtime->begin()) return tl::unexpected(*std::move(refused));
  const auto leader = std::make_shared<BlockedLeader>();  // owners: this call and the loop
  const auto loop = std::make_shared<LeadLoop>(
      runtime, sdk::LockWish{std::move(name), {}, std::move(value), {}, sdk::number_of_this_thread()},
      [leader](Leadership& leadership, std::stop_token stop, CallbackClient::WorkDone done) {
        leader->elected({&leadership, std::move(stop), std::move(done)});
      },
      [leader](Result<void> result) { leader->finished(std::move(result)); });
  return leader->run(work, loop->start(options));
}

CallbackClient::Cancel CallbackClient::lead(std::string name, std::string value, Work<Leadership> work,
                                            LeadOptions options, Done<void> done) const {
  if (!work) {
    done(empty_work("lead"));
    return [] {};
  }
  sdk::LockWish request{std::move(name), {}, std::move(value)};
  return std::make_shared<LeadLoop>(runtime_, std::move(request), std::move(work), std::move(done))
      ->start(options);
}

Result<RunOutcome> Client::run_once(std::string name, std::string run, OnceJob job, LockOptions options) {
  const auto terms = options_of_run(std::move(run), job != nullptr, std::move(options));
  if (!terms) return tl::unexpected(terms.error());
  Result<Lock> held = detail::LockAccess::acquire_blocking(
      impl_->runtime, {.name = name, .options = *terms, .outlasts_close = true});
  if (!held) return outcome_without_job(held.error());
  const Result<void> result = run_reported(*held, [&] { return job(*held); });
  const bool is_lost = release_after_work(*held);
  return outcome_of_job(name, result, is_lost && result && terms->fail_if_lost);
}

CallbackClient::Cancel CallbackClient::run_once(std::string name, std::string run, Work<Lock> job,
                                                LockOptions options, Done<RunOutcome> done) const {
  const auto terms = options_of_run(std::move(run), job != nullptr, std::move(options));
  if (!terms) {
    done(tl::unexpected(terms.error()));
    return [] {};
  }
  const std::stop_source stop;
  const sdk::LockWish request = request_for_work(name, *terms, stop);
  const auto job_ended = [name = std::move(name), fail_if_lost = terms->fail_if_lost,
                          done](const WorkEnd& end) {
    const bool reports_loss = end.result ? fail_if_lost : failed_with(end.result, Errc::kCancelled);
    done(outcome_of_job(name, end.result, end.is_lost && reports_loss));
  };
  sdk::start_step<Lock>(
      stop.get_token(),
      [&](auto granted) { return detail::LockAccess::acquire<Lock>(runtime_, request, std::move(granted)); },
      [job = std::move(job), stop, job_ended, done = std::move(done)](Result<Lock> held) {
        if (!held) return done(outcome_without_job(held.error()));
        start_work(*std::move(held), job, stop.get_token(), job_ended);
      });
  return request.interrupt;
}

bool wait_for_stop(const std::stop_token& stop, milliseconds limit) {
  std::mutex mutex;
  std::unique_lock guard(mutex);
  return std::condition_variable_any().wait_for(guard, stop, sdk::clamp_limit(limit),
                                                [&stop] { return stop.stop_requested(); });
}

}  // namespace holdfast::client
