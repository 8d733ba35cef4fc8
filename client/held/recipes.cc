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
#include "client/client_impl.h"
#include "client/clock.h"
#include "client/held/guards.h"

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
    if (lock.has_end_reason()) return;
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

/// One call of lead(). Ref: docs/internals/client-protocol.md#recipes. Thread: the caller's.
class LeadLoop {
 public:
  using Campaign = std::function<Result<Leadership>(sdk::LockWish)>;

  LeadLoop(sdk::Runtime& runtime, sdk::LockWish request, Campaign campaign, LeaderWork work)
      : runtime_(runtime),
        request_(std::move(request)),
        campaign_(std::move(campaign)),
        work_(std::move(work)) {
    request_.options.keep_waiting = [this] { return !cancel_.stop_requested(); };
  }
  /// Waits for the I/O thread, because the caller may destroy the stop flag next.
  ~LeadLoop() {
    if (canceller_ == 0) return;
    static_cast<void>(runtime_.run<void>([this](sdk::Engine& engine) {
      engine.find<LeadCanceller>(canceller_)->close();
      engine.discard(canceller_);
      return holdfast::Result<void>();
    }));
  }
  LeadLoop(const LeadLoop&) = delete;
  LeadLoop& operator=(const LeadLoop&) = delete;

  Result<void> run(const LeadOptions& options) {
    const std::stop_callback forward(options.stop, [this] { cancel_.request_stop(); });
    Result<void> started = runtime_.run<void>([this, &options](sdk::Engine& engine) {
      canceller_ = engine.next_number();
      engine.make<LeadCanceller>(canceller_, cancel_, options.stop_flag);
      return holdfast::Result<void>();
    });
    if (!started) return started;
    while (!cancel_.stop_requested()) {
      if (auto result = run_term()) return *std::move(result);
    }
    return tl::unexpected(Error{Errc::kCancelled, named("the call was cancelled")});
  }

 private:
  /// Returns: the result of lead(), or nullopt to campaign again unless lead() is cancelled.
  std::optional<Result<void>> run_term() {
    std::stop_source stop;
    request_.interrupt = [stop]() mutable { stop.request_stop(); };
    const std::stop_callback forward(cancel_.get_token(), request_.interrupt);
    Result<Leadership> leadership = campaign_(request_);
    if (cancel_.stop_requested()) return std::nullopt;
    if (!leadership) {
      const Errc code = leadership.error().code;
      if (!is_temporary_failure(code) && code != Errc::kCancelled && code != Errc::kDiskFull)
        return Result<void>(tl::unexpected(std::move(leadership.error())));
      pause_after(leadership.error());
      return std::nullopt;
    }
    const Instant elected_at = sdk::now();
    auto result = run_work(*std::move(leadership), stop.get_token());
    if (sdk::now() - elected_at > kLongestCampaignPause) pause_ = kFirstCampaignPause;
    if (!result || result->has_value()) return result;
    // kNotHolder: the work has lost another lock, for example in an outage.
    if (const Errc code = result->error().code; !is_temporary_failure(code) && code != Errc::kNotHolder)
      return result;
    pause_after(result->error());
    return std::nullopt;
  }

  /// Releases the leadership after the work. Returns: nullopt if the work was interrupted.
  std::optional<Result<void>> run_work(Leadership leadership, const std::stop_token& stop) {
    const auto is_interrupted = [&] { return stop.stop_requested() || !leadership.is_safe(); };
    Result<void> result;
    try {
      result = run_reported(
          leadership, [&] { return work_(leadership, stop); }, stop);
    } catch (const tl::bad_expected_access<Error>& failure) {
      result = tl::unexpected(failure.error());
    } catch (const std::exception& failure) {
      if (!is_interrupted()) throw;
      result = tl::unexpected(Error{Errc::kInternal, failure.what()});
    }
    if (!is_interrupted()) return result;
    if (!result && result.error().code != Errc::kNotHolder && result.error().code != Errc::kCancelled)
      warn_(named("the work failed while it was stopping: " + result.error().message));
    return std::nullopt;
  }

  void pause_after(const Error& error) {
    if (pause_ == kFirstCampaignPause) warn_(named("campaigning again after an error: " + error.message));
    wait_for_stop(cancel_.get_token(), pause_ - milliseconds(jitter_.below(pause_.count() / 2)));
    pause_ = std::min(2 * pause_, kLongestCampaignPause);
  }

  std::string named(const std::string& message) const {
    return "lead \"" + abbreviated(request_.name) + "\": " + message;
  }

  sdk::Runtime& runtime_;
  sdk::LockWish request_;
  const Campaign campaign_;
  const LeaderWork work_;
  const std::function<void(std::string)> warn_ = runtime_.logger();
  std::stop_source cancel_;
  std::uint64_t canceller_ = 0;  ///< the number of the LeadCanceller
  milliseconds pause_ = kFirstCampaignPause;
  Random jitter_{static_cast<std::uint64_t>(sdk::now().time_since_epoch().count())};
};

}  // namespace

Result<void> Client::lead(std::string name, std::string value, LeaderWork work, LeadOptions options) {
  if (!work) return tl::unexpected(Error{Errc::kInvalidArgument, "lead: the work is an empty function"});
  const auto runtime = impl_->runtime;  // a copy, because another thread may destroy the client
  const auto campaign = [&runtime](sdk::LockWish request) {
    return Lock::Impl::acquire(runtime, std::move(request)).map([](Lock lock) {
      return Leadership(std::move(lock));
    });
  };
  const LockOptions terms{.ttl = options.ttl, .owner = options.owner, .lock_delay = options.lock_delay};
  return LeadLoop(*runtime, {std::move(name), terms, std::move(value)}, campaign, std::move(work))
      .run(options);
}

Result<RunOutcome> Client::run_once(std::string name, std::string run, OnceJob job, LockOptions options) {
  if (!job) return tl::unexpected(Error{Errc::kInvalidArgument, "run_once: the job is an empty function"});
  if (run.empty()) {
    return tl::unexpected(
        Error{Errc::kInvalidArgument, "run_once: the run's name is empty; pass a name such as the date"});
  }
  options.once = std::move(run);
  options.queue = true;  // otherwise kLockHeld could also mean that an earlier run still holds the lock
  Result<Lock> held = lock(std::move(name), std::move(options));
  if (held) return run_reported(*held, [&] { return job(*held); }).map([] { return RunOutcome::kRan; });
  if (held.error().code == Errc::kLockHeld) return RunOutcome::kClaimedElsewhere;
  if (held.error().code == Errc::kUnknown) return RunOutcome::kUnknown;
  return tl::unexpected(std::move(held.error()));
}

bool wait_for_stop(const std::stop_token& stop, milliseconds limit) {
  std::mutex mutex;
  std::unique_lock guard(mutex);
  return std::condition_variable_any().wait_for(guard, stop, sdk::clamp_limit(limit),
                                                [&stop] { return stop.stop_requested(); });
}

}  // namespace holdfast::client
