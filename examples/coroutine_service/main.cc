/// coroutine_service ID: a complete service on one asio event loop.
///
/// Each copy greets TCP clients, is registered as "greeter", follows its settings and logs the leader. One
/// copy migrates the data, and the leader writes reports. SIGTERM or SIGINT ends the service gracefully.
#include <csignal>
#include <exception>
#include <iostream>
#include <list>
#include <optional>
#include <string>
#include <utility>

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/redirect_error.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>

#include "holdfast/async.h"

namespace {

using namespace holdfast::client;
using namespace std::chrono_literals;
using asio::awaitable;
using asio::use_awaitable;
using asio::ip::tcp;

/// Throws the error, as value() does for other results.
void check(const Result<void>& result) {
  result.map([] { return true; }).value();
}

Result<std::uint32_t> read_weight(const SettingsSnapshot& settings) {
  const std::int64_t weight = settings.get_int("greeter/weight", 1);
  if (weight >= 1 && weight <= 100) return static_cast<std::uint32_t>(weight);
  return tl::unexpected(Error{Errc::kInvalidArgument, "greeter/weight must be between 1 and 100"});
}

class Greeter {
 public:
  Greeter(AsyncClient holdfast, std::string id) : holdfast_(std::move(holdfast)), id_(std::move(id)) {}

  void start() {
    signals_.async_wait([this](asio::error_code, int) { stop(); });
    spawn(prepare());
  }
  /// The exception that stopped the service, if any.
  std::exception_ptr failure() const { return failure_; }

 private:
  void spawn(awaitable<void> task) {
    if (is_stopping_) return;
    const auto ended = [this](const std::exception_ptr& thrown) {
      if (!thrown || is_stopping_) return;
      failure_ = thrown;
      signals_.cancel();
    };
    asio::co_spawn(holdfast_.get_executor(), std::move(task),
                   asio::bind_cancellation_slot(tasks_.emplace_back().slot(), ended));
  }

  /// Cancels all tasks, whose guards then deregister the instance and resign.
  void stop() {
    is_stopping_ = true;
    for (asio::cancellation_signal& task : tasks_) task.emit(asio::cancellation_type::terminal);
  }

  awaitable<void> prepare() {
    auto opened = co_await holdfast_.async_follow("greeter/", read_weight, {}, use_awaitable);
    const Settings& settings = settings_.emplace(std::move(opened).value());
    const auto migration = [this](Lock& lock) { return migrate(lock); };
    check(
        co_await holdfast_.async_with_lock("greeter-migration", migration, {.at_most = 1min}, use_awaitable));
    spawn(serve(settings));
    spawn(advertise(settings));
    spawn(log_leaders());
    spawn(lead());
  }

  /// Every copy checks the version under the lock, so it waits for a running migration and repeats a failed
  /// one.
  awaitable<Result<void>> migrate(const Lock& lock) {
    const GetResult version =
        (co_await holdfast_.async_get("greeter-data/version", {}, use_awaitable)).value();
    if (!version.entries.empty()) co_return Result<void>();
    const Transaction migration{.then = {PutStep{"greeter-data/version", "1"}}};
    (co_await holdfast_.async_transact(lock, migration, use_awaitable)).value();
    std::cout << "migrated the data" << std::endl;
    co_return Result<void>();
  }

  awaitable<void> serve(const Settings& settings) {
    while (true) {
      tcp::socket peer = co_await acceptor_.async_accept(use_awaitable);
      const std::string line = settings.get_string("greeter/greeting", "hello") + " from " + id_ + "\n";
      asio::error_code disconnected;
      co_await asio::async_write(peer, asio::buffer(line), asio::redirect_error(use_awaitable, disconnected));
    }
  }

  /// Keeps the instance registered, with the weight from the settings.
  awaitable<void> advertise(const Settings& settings) {
    SettingsSnapshot seen = settings.snapshot();
    Instance instance{id_, "127.0.0.1", acceptor_.local_endpoint().port()};
    instance.weight = *seen.value<std::uint32_t>();
    auto registration =
        (co_await holdfast_.async_register_instance("greeter", instance, {}, use_awaitable)).value();
    while (true) {
      seen = (co_await holdfast_.async_wait_for_change(settings, seen, use_awaitable)).value();
      instance.weight = *seen.value<std::uint32_t>();
      const Result<void> updated = co_await holdfast_.async_update(registration, instance, use_awaitable);
      if (!updated) std::cerr << updated.error().message << "\n";
    }
  }

  awaitable<void> log_leaders() {
    auto leaders = (co_await holdfast_.async_observe("greeter-reports", use_awaitable)).value();
    while (true) {
      const Leader leader = (co_await holdfast_.async_next(leaders, use_awaitable)).value();
      if (leader) std::cout << "leader: " << leader.value << std::endl;
    }
  }

  awaitable<void> lead() {
    const auto work = [this](Leadership& leadership) { return write_reports(leadership); };
    check(co_await holdfast_.async_lead("greeter-reports", id_, work, {}, use_awaitable));
  }

  /// The library cancels this coroutine when the leadership ends.
  awaitable<Result<void>> write_reports(const Leadership& leadership) {
    check(co_await holdfast_.async_proclaim(leadership, id_ + " is reporting", use_awaitable));
    const Transaction report{.then = {PutStep{"greeter-data/report", id_}}};
    asio::steady_timer pause(holdfast_.get_executor());
    while (true) {
      (co_await holdfast_.async_transact(leadership, report, use_awaitable)).value();
      pause.expires_after(1min);
      co_await pause.async_wait(use_awaitable);
    }
  }

  const AsyncClient holdfast_;
  const std::string id_;
  tcp::acceptor acceptor_{holdfast_.get_executor(), tcp::endpoint(asio::ip::address_v4::loopback(), 0)};
  asio::signal_set signals_{holdfast_.get_executor(), SIGINT, SIGTERM};
  std::optional<Settings> settings_;
  std::list<asio::cancellation_signal> tasks_;
  bool is_stopping_ = false;
  std::exception_ptr failure_;
};

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2) {
    std::cerr << "usage: coroutine_service ID\n";
    return 2;
  }
  asio::io_context io;  // must outlive the client
  Client client(options_from_environment().value());
  Greeter greeter(AsyncClient(client, io.get_executor()), argv[1]);
  greeter.start();
  io.run();
  if (greeter.failure()) std::rethrow_exception(greeter.failure());
} catch (const std::exception& failure) {
  std::cerr << "coroutine_service: " << failure.what() << "\n";
  return 1;
}
