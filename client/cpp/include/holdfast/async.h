#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/async_handler.h"
#include "holdfast/async_work.h"
#include "holdfast/callback_client.h"

// This header uses the program's asio, 1.19 or later. Define HOLDFAST_BOOST_ASIO for Boost.Asio, 1.77 or
// later.
namespace holdfast::client {
#ifdef HOLDFAST_BOOST_ASIO
inline namespace with_boost_asio {
#else
inline namespace with_asio {
#endif

/// The calls of a Client as asio operations, with the completion signature void(Result<T>). They accept any
/// completion token, such as a callback, asio::use_future or asio::use_awaitable. A pending operation
/// occupies no thread. CallbackClient describes the operations and their cancellation.
///
/// A handler runs on its associated executor, by default `executor`, and never inside the initiating call.
/// The executor's context must be running, and must outlive the operations: destroy the Client first.
/// An argument that is passed by reference must exist until its operation has started. Thread: any.
class AsyncClient {
 public:
  using executor_type = program_asio::any_io_executor;

  AsyncClient(Client& client, executor_type executor) : calls_(client), executor_(std::move(executor)) {}
  executor_type get_executor() const { return executor_; }

 private:
  using CancellationType = program_asio::cancellation_type;
  // A cancelled write may have taken effect. A cancelled lock request may have used its `once` run.
  static constexpr auto kCancelsWrite = CancellationType::terminal;
  static constexpr auto kCancelsLock = CancellationType::terminal | CancellationType::partial;
  static constexpr auto kCancelsRead = CancellationType::all;

  /// `start(args..., done)` is a function of CallbackClient, or a lambda that selects an overload.
  template <typename T, typename Token, typename Start, typename... Args>
  auto initiate(Token&& token, CancellationType supported, Start start, Args... args) const {
    auto initiation = [calls = calls_, executor = executor_, supported, start](auto handler, Args... owned) {
      using State = PendingHandler<decltype(handler)>;
      // The slot is filled first, because the handler may run on another thread before start() returns.
      const auto cancel = std::make_shared<CallbackClient::Cancel>();  // owners: this call and the slot
      if (auto slot = program_asio::get_associated_cancellation_slot(handler); slot.is_connected()) {
        slot.assign([cancel, supported](CancellationType type) {
          if ((type & supported) != CancellationType::none && *cancel) (*cancel)();
        });
      }
      // Shared only because a std::function must be copyable.
      CallbackClient::Done<T> done =
          [pending = std::make_shared<State>(std::move(handler), executor)](Result<T> result) {
            pending->template complete<T>(std::move(result));
          };
      const auto run = [&] {
        if constexpr (std::is_member_function_pointer_v<Start>) {
          return (calls.*start)(std::move(owned)..., std::move(done));
        } else {
          return start(std::move(owned)..., std::move(done));
        }
      };
      if constexpr (std::is_void_v<decltype(run())>) {
        run();
      } else {
        *cancel = run();
      }
    };
    return program_asio::async_initiate<Token, void(Result<T>)>(std::move(initiation), token,
                                                                std::move(args)...);
  }

 public:
  template <typename Token>
  auto async_put(std::string key, std::string value, PutOptions options, Token&& token) const {
    return initiate<std::uint64_t>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::put,
                                   std::move(key), std::move(value), options);
  }

  template <typename Token>
  auto async_get(std::string key, GetOptions options, Token&& token) const {
    return initiate<GetResult>(std::forward<Token>(token), kCancelsRead, &CallbackClient::get, std::move(key),
                               options);
  }

  template <typename Token>
  auto async_remove(std::string key, DeleteOptions options, Token&& token) const {
    return initiate<DeleteResult>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::remove,
                                  std::move(key), options);
  }

  template <typename Token>
  auto async_transact(Transaction transaction, Token&& token) const {
    const auto start = [calls = calls_](Transaction owned, auto done) {
      return calls.transact(std::move(owned), std::move(done));
    };
    return initiate<TransactionResult>(std::forward<Token>(token), kCancelsWrite, start,
                                       std::move(transaction));
  }

  template <typename Token>
  auto async_resolve(std::string service, ResolveOptions options, Token&& token) const {
    return initiate<std::vector<Instance>>(std::forward<Token>(token), kCancelsRead, &CallbackClient::resolve,
                                           std::move(service), std::move(options));
  }

  template <typename Token>
  auto async_lock(std::string name, LockOptions options, Token&& token) const {
    return initiate<Lock>(std::forward<Token>(token), kCancelsLock, &CallbackClient::lock, std::move(name),
                          std::move(options));
  }

  template <typename Token>
  auto async_campaign(std::string name, std::string value, LockOptions options,
                      std::function<void()> on_asked_to_resign, Token&& token) const {
    return initiate<Leadership>(std::forward<Token>(token), kCancelsLock, &CallbackClient::campaign,
                                std::move(name), std::move(value), std::move(options),
                                std::move(on_asked_to_resign));
  }

  /// As Lock::transact().
  template <typename Token>
  auto async_transact(const Lock& lock, Transaction transaction, Token&& token) const {
    const auto start = [&lock](const Transaction& owned, auto done) {
      return CallbackClient::transact(lock, owned, std::move(done));
    };
    return initiate<TransactionResult>(std::forward<Token>(token), kCancelsWrite, start,
                                       std::move(transaction));
  }

  /// As Lock::release().
  template <typename Token>
  auto async_release(Lock lock, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), CancellationType::none, &CallbackClient::release,
                          std::move(lock));
  }

  /// Succeeds when the lock is lost. Use async_with_lock() instead of `work() || async_wait_lost()`, which
  /// never ends if the work throws.
  template <typename Token>
  auto async_wait_lost(const Lock& lock, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), kCancelsRead, &CallbackClient::wait_lost,
                          std::cref(lock));
  }

  template <typename Token>
  auto async_proclaim(const Leadership& leadership, std::string value, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::proclaim,
                          std::cref(leadership), std::move(value));
  }

#ifdef HOLDFAST_HAS_CO_AWAIT
  /// `work` is a coroutine `awaitable<Result<void>>(Lock&)`. It runs on a strand of get_executor(), and
  /// receives a terminal cancellation when it has to stop.
  template <typename Work, typename Token>
  auto async_with_lock(std::string name, Work work, LockOptions options, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::with_lock,
                          std::move(name), CoroutineWork<Lock>::on(executor_, std::move(work)),
                          std::move(options));
  }

  /// `work` is a coroutine `awaitable<Result<void>>(Leadership&)`, which runs like that of async_with_lock().
  template <typename Work, typename Token>
  auto async_lead(std::string name, std::string value, Work work, LeadOptions options, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::lead, std::move(name),
                          std::move(value), CoroutineWork<Leadership>::on(executor_, std::move(work)),
                          std::move(options));
  }

  /// `job` is a coroutine `awaitable<Result<void>>(Lock&)`, which runs in the same way.
  template <typename Job, typename Token>
  auto async_run_once(std::string name, std::string run, Job job, LockOptions options, Token&& token) const {
    return initiate<RunOutcome>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::run_once,
                                std::move(name), std::move(run),
                                CoroutineWork<Lock>::on(executor_, std::move(job)), std::move(options));
  }
#endif

  template <typename Token>
  auto async_observe(std::string name, Token&& token) const {
    return initiate<LeaderWatch>(std::forward<Token>(token), kCancelsRead, &CallbackClient::observe,
                                 std::move(name));
  }

  template <typename Token>
  auto async_next(LeaderWatch& watch, Token&& token) const {
    return initiate<Leader>(std::forward<Token>(token), kCancelsRead, &CallbackClient::next_leader,
                            std::ref(watch));
  }

  template <typename Token>
  auto async_follow(FollowedKeys keys, FollowOptions options, Token&& token) const {
    const auto start = [calls = calls_](auto... owned) { return calls.follow(std::move(owned)...); };
    return initiate<Settings>(std::forward<Token>(token), kCancelsRead, start, std::move(keys),
                              std::move(options));
  }

  template <typename Validate, typename Token>
  auto async_follow(FollowedKeys keys, Validate validate, FollowOptions options, Token&& token) const {
    return initiate<ValidatedSettings<detail::ValidatedType<Validate>>>(
        std::forward<Token>(token), kCancelsRead, &CallbackClient::follow<Validate>, std::move(keys),
        std::move(validate), std::move(options));
  }

  template <typename Token>
  auto async_wait_for_change(const Settings& settings, SettingsSnapshot seen, Token&& token) const {
    return initiate<SettingsSnapshot>(std::forward<Token>(token), kCancelsRead,
                                      &CallbackClient::wait_for_change, std::cref(settings), std::move(seen));
  }

  template <typename Token>
  auto async_watch(std::string key, WatchOptions options, Token&& token) const {
    return initiate<Watch>(std::forward<Token>(token), kCancelsRead, &CallbackClient::watch, std::move(key),
                           options);
  }

  template <typename Token>
  auto async_next_revision(Watch& watch, Token&& token) const {
    return initiate<WatchedRevision>(std::forward<Token>(token), kCancelsRead, &CallbackClient::next_revision,
                                     std::ref(watch));
  }

  template <typename Token>
  auto async_watch_service(std::string service, ResolveOptions options, Token&& token) const {
    return initiate<ServiceWatch>(std::forward<Token>(token), kCancelsRead, &CallbackClient::watch_service,
                                  std::move(service), std::move(options));
  }

  template <typename Token>
  auto async_next(ServiceWatch& watch, Token&& token) const {
    return initiate<std::vector<Instance>>(std::forward<Token>(token), kCancelsRead, &CallbackClient::next,
                                           std::ref(watch));
  }

  template <typename Token>
  auto async_register_instance(std::string service, Instance instance, RegisterOptions options,
                               Token&& token) const {
    return initiate<Registration>(std::forward<Token>(token), CancellationType::none,
                                  &CallbackClient::register_instance, std::move(service), std::move(instance),
                                  std::move(options));
  }

  template <typename Token>
  auto async_mark(Registration& registration, Health health, std::string note, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), CancellationType::none, &CallbackClient::mark,
                          std::ref(registration), health, std::move(note));
  }

  template <typename Token>
  auto async_update(Registration& registration, Instance instance, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), kCancelsWrite, &CallbackClient::update,
                          std::ref(registration), std::move(instance));
  }

  template <typename Token>
  auto async_deregister(Registration registration, Token&& token) const {
    return initiate<void>(std::forward<Token>(token), CancellationType::none, &CallbackClient::deregister,
                          std::move(registration));
  }

 private:
  CallbackClient calls_;
  executor_type executor_;
};

}  // inline namespace
}  // namespace holdfast::client
