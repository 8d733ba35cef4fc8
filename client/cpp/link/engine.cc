#include "client/cpp/link/engine.h"

#include <kj/timer.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <mutex>
#include <optional>
#include <utility>

#include "base/text.h"
#include "client/cpp/calls/errors.h"
#include "client/cpp/calls/requests.h"
#include "client/cpp/clock.h"

namespace holdfast::sdk {

namespace {

constexpr milliseconds kUnusedLeaseWait{250};

/// When a callback is slow enough to be logged, and what it then puts at risk.
struct SlowCallback {
  milliseconds after;
  const char* effect;
};
constexpr SlowCallback kSlowOnIoThread{
    milliseconds(250),
    " on the client's I/O thread, which renews no lock meanwhile; return sooner, or set Options.executor"};
constexpr SlowCallback kSlowOnExecutor{
    milliseconds(1000),
    " on Options.executor, which can delay a lock's on_lost; move slow work to another thread"};

std::string as_one_line(std::string message) {
  std::ranges::replace_if(
      message, [](unsigned char byte) { return byte < ' '; }, ' ');
  return message;
}

/// The same `seed` selects the same first address.
session::Endpoints initial_endpoints(const client::Options& options, std::uint64_t seed, Random jitter) {
  session::Endpoints endpoints(options.endpoints, jitter);
  if (options.random_first_endpoint) endpoints.start_at(static_cast<std::uint32_t>(seed));
  return endpoints;
}

/// The I/O thread renews leases, so the line is dropped instead of waiting for a full pipe.
void print_warning(const std::string& message) {
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&output, 1, 0) != 1 || output.revents != POLLOUT) return;
  const std::string line = ("holdfast: " + message).substr(0, PIPE_BUF - 1) + "\n";
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line.size());
}

/// Logs an application's callback that throws or is slow. Thread: the executor, which can outlive the engine.
void run_callback(const std::function<void()>& callback, const std::string& name, SlowCallback slow,
                  const std::function<void(const std::string&)>& on_warning) {
  const auto failure_of = [](const auto& function) -> std::optional<std::string> {
    try {
      function();
      return std::nullopt;
    } catch (const std::exception& failure) {
      return std::string("a callback threw an exception: ") + failure.what();
    } catch (...) {
      return "a callback threw an exception";
    }
  };
  const auto log = [&](const std::string& message) {
    if (!on_warning || failure_of([&] { on_warning(message); })) print_warning(message);
  };
  const Instant start = now();
  if (const auto failure = failure_of(callback)) log(*failure);
  const auto took = std::chrono::floor<milliseconds>(now() - start);
  if (!name.empty() && took >= slow.after)
    log(as_one_line(name) + " ran for " + duration_text(took) + slow.effect);
}

/// Returns: a function that passes false and true to `listener` in turn. The value is chosen when the
/// function runs, because an executor may reorder its callbacks.
std::function<void()> alternating(const std::function<void(bool)>& listener) {
  if (!listener) return nullptr;
  struct State {
    std::mutex mutex;
    std::function<void(bool)> listener;
    bool is_available = true;
  };
  const auto state = std::make_shared<State>();  // owners: the copies of the function
  state->listener = listener;
  return [state] {
    const std::lock_guard guard(state->mutex);
    state->is_available = !state->is_available;
    state->listener(state->is_available);
  };
}

}  // namespace

Engine::Engine(net::EventLoop& loop, const client::Options& options, net::Encryption encryption,
               std::uint64_t seed)
    : loop_(loop),
      options_(options),
      encryption_(std::move(encryption)),
      report_availability_(alternating(options.on_availability)),
      calls_(loop, initial_endpoints(options, seed, Random(seed)), options.connect_timeout, encryption_,
             outage_, search_, held_locks_),
      keepalives_(loop, initial_endpoints(options, seed, Random(seed + 1)), options.connect_timeout,
                  encryption_, outage_, search_, held_locks_),
      caller_(loop, calls_, login_, Random(seed + 2)),
      login_(
          caller_, options.credentials, options.call_timeout,
          [this](const Error& why) {
            if (const auto& on_rejected = options_.credentials.on_rejected)
              notify([on_rejected, error = to_public(why)] { on_rejected(error); });
          },
          [this](std::string message) { warn(std::move(message)); }),
      search_(loop, keepalives_, calls_, login_, Random(seed + 4)),
      keeper_(loop, keepalives_, calls_, login_),
      idle_leases_(loop, keeper_,
                   [this](LeaseId lease) {
                     release_unused(revoke_lease(caller_, lease, call_deadline()).ignoreResult());
                   }),
      stamps_(loop, caller_, keeper_, options.session_ttl, options.call_timeout),
      leader_finder_(loop, calls_, keepalives_),
      last_number_(Random(seed + 3).next() >> 1),
      tasks_(*this),
      remote_releases_(*this) {
  calls_.share_members_with(keepalives_);
  keepalives_.share_members_with(calls_);
  if (!options.discover_members) {
    calls_.disable_discovery();
    keepalives_.disable_discovery();
  }
  if (options.session_ttl > milliseconds(0)) {
    caller_.use_stamps(&stamps_);
  }
}

Engine::~Engine() { wakeups_.run(); }

std::string Engine::client_name() const {
  return options_.client_name.empty() ? program_invocation_short_name + ("@" + default_owner_)
                                      : options_.client_name;
}

Instant Engine::call_deadline() const { return now() + options_.call_timeout; }

void Engine::start_fell_back() {
  // While a member is serving, no recovery would follow to reset the flag.
  if (!calls_.is_serving()) outage_.waited();
}

Result<void> Engine::check_known_outage() const {
  if (!outage_.has_waited()) return {};
  return fail(Errc::kUnavailable, "no member is serving yet: " + calls_.describe());
}

void Engine::spawn(kj::Promise<void> task) { tasks_.add(kj::mv(task)); }

void Engine::remote_release(kj::Promise<void> task) { remote_releases_.add(kj::mv(task)); }

void Engine::release_unused(kj::Promise<void> task) {
  auto released = task.fork();
  spawn(released.addBranch());
  remote_release(released.addBranch().exclusiveJoin(loop_.timer().afterDelay(delay(kUnusedLeaseWait))));
}

void Engine::wake(std::shared_ptr<const Waiter> waiter) {
  if (wakeups_.add(std::move(waiter))) {
    loop_.at_end_of_turn([this]() { wakeups_.run(); });
  }
}

void Engine::notify(std::function<void()> callback, std::string name) {
  // The callback runs in a later event, so that it cannot interrupt its caller.
  tasks_.add(kj::evalLater([this, callback = std::move(callback), name = std::move(name)]() mutable {
    if (options_.executor) {
      options_.executor(
          [callback = std::move(callback), name = std::move(name), on_warning = options_.on_warning] {
            run_callback(callback, name, kSlowOnExecutor, on_warning);
          });
    } else {
      run_callback(callback, name, kSlowOnIoThread, options_.on_warning);
    }
  }));
}

void Engine::warn(std::string message) {
  message = as_one_line(std::move(message));
  if (options_.on_warning) {
    return notify([on_warning = options_.on_warning, message = std::move(message)] { on_warning(message); });
  }
  print_warning(message);
}

void Engine::availability_changed(std::string message) {
  warn(std::move(message));
  if (report_availability_) notify(report_availability_);
}

void Engine::discard(std::uint64_t number) {
  tasks_.add(kj::evalLater([this, number]() { tasks_by_number_.erase(number); }));
}

void Engine::cancel_waits() {
  for (auto& [number, task] : tasks_by_number_) {
    task->cancel_wait();
  }
}

kj::Promise<void> Engine::close(Duration limit) {
  for (auto& [number, task] : tasks_by_number_) {
    task->close();
  }
  idle_leases_.revoke_all();
  if (LeaseId session = stamps_.close()) {
    remote_release(revoke_lease(caller_, session, now() + limit).ignoreResult());
  }
  return remote_releases_.onEmpty().exclusiveJoin(loop_.timer().afterDelay(delay(limit)));
}

}  // namespace holdfast::sdk
