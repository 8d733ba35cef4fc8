#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "holdfast/callback_client.h"

// This header uses the program's asio, 1.19 or later. Define HOLDFAST_BOOST_ASIO for Boost.Asio, 1.77 or
// later.
#ifdef HOLDFAST_BOOST_ASIO
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#else
#include <asio/any_io_executor.hpp>
#include <asio/associated_cancellation_slot.hpp>
#include <asio/dispatch.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#endif

namespace holdfast::client {
#ifdef HOLDFAST_BOOST_ASIO
inline namespace with_boost_asio {
namespace program_asio = ::boost::asio;
#else
inline namespace with_asio {
namespace program_asio = ::asio;
#endif

/// The calls of a Client as asio operations, with the completion signature void(Result<T>). They accept any
/// completion token, such as a callback, asio::use_future or asio::use_awaitable. A pending operation
/// occupies no thread. CallbackClient describes the operations and their cancellation.
///
/// A handler runs on its associated executor, by default `executor`, and never inside the initiating call.
/// The executor's context must be running, and must outlive the operations: destroy the Client first.
/// Thread: any.
///
/// GCC 12 miscompiles braced lists, even {}, inside a co_await expression. Pass a variable or LockOptions().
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

  /// Keeps both executors running until the result has moved from the client's I/O thread to the handler.
  template <typename Handler>
  struct Pending {
    Pending(Handler from, const executor_type& executor)
        : handler(std::move(from)),
          work(executor),
          handler_work(program_asio::get_associated_executor(handler, executor)) {}

    template <typename T>
    void complete(Result<T> result) {
      const executor_type executor = work.get_executor();
      program_asio::post(executor, [pending = std::move(*this), result = std::move(result)]() mutable {
        program_asio::dispatch(pending.handler_work.get_executor(),
                               [handler = std::move(pending.handler), result = std::move(result)]() mutable {
                                 auto slot = program_asio::get_associated_cancellation_slot(handler);
                                 if (slot.is_connected()) slot.clear();
                                 std::move(handler)(std::move(result));
                               });
      });
    }

    Handler handler;
    program_asio::executor_work_guard<executor_type> work;
    program_asio::executor_work_guard<program_asio::associated_executor_t<Handler, executor_type>>
        handler_work;
  };

  /// `start(calls, args..., done)` starts the operation and returns the function that cancels it.
  template <typename T, typename Token, typename Start, typename... Args>
  auto initiate(Token&& token, CancellationType supported, Start start, Args... args) const {
    auto initiation = [calls = calls_, executor = executor_, supported, start](auto handler, Args... owned) {
      using State = Pending<decltype(handler)>;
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
      *cancel = std::invoke(start, calls, std::move(owned)..., std::move(done));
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
    const auto start = [](const CallbackClient& calls, Transaction owned, auto done) {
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

  /// As Lock::transact(). Requires: `lock` exists until the operation has started.
  template <typename Token>
  auto async_transact(const Lock& lock, Transaction transaction, Token&& token) const {
    const auto start = [&lock](const CallbackClient&, const Transaction& owned, auto done) {
      return CallbackClient::transact(lock, owned, std::move(done));
    };
    return initiate<TransactionResult>(std::forward<Token>(token), kCancelsWrite, start,
                                       std::move(transaction));
  }

  /// As Lock::release().
  template <typename Token>
  auto async_release(Lock lock, Token&& token) const {
    const auto start = [](const CallbackClient&, Lock owned, auto done) {
      CallbackClient::release(std::move(owned), std::move(done));
      return CallbackClient::Cancel();
    };
    return initiate<void>(std::forward<Token>(token), CancellationType::none, start, std::move(lock));
  }

 private:
  CallbackClient calls_;
  executor_type executor_;
};

}  // inline namespace
}  // namespace holdfast::client
