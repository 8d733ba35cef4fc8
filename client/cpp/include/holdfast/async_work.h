#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "holdfast/async_handler.h"
#include "holdfast/callback_client.h"

// An implementation detail of holdfast/async.h.
#ifdef HOLDFAST_BOOST_ASIO
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/error.hpp>
#include <boost/asio/multiple_exceptions.hpp>
#include <boost/asio/strand.hpp>
#include <boost/system/system_error.hpp>
#else
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/error.hpp>
#include <asio/multiple_exceptions.hpp>
#include <asio/strand.hpp>
#include <asio/system_error.hpp>
#endif

#if defined(HOLDFAST_BOOST_ASIO) ? defined(BOOST_ASIO_HAS_CO_AWAIT) : defined(ASIO_HAS_CO_AWAIT)
#define HOLDFAST_HAS_CO_AWAIT

namespace holdfast::client {
#ifdef HOLDFAST_BOOST_ASIO
inline namespace with_boost_asio {
using AsioError = ::boost::system::system_error;
#else
inline namespace with_asio {
using AsioError = ::asio::system_error;
#endif

/// A CallbackClient::Work that runs a coroutine, and turns the stop request into a terminal cancellation.
template <typename Guard>
class CoroutineWork {
 public:
  using Function = std::function<program_asio::awaitable<Result<void>>(Guard&)>;

  /// Returns: an empty function if `function` is empty.
  static CallbackClient::Work<Guard> on(const program_asio::any_io_executor& executor, Function function) {
    if (!function) return nullptr;
    // A cancellation signal is not thread-safe, so it shares a strand with the coroutine.
    return [strand = program_asio::any_io_executor(program_asio::make_strand(executor)),
            shared = std::make_shared<Function>(std::move(function))](Guard& guard, std::stop_token stop,
                                                                      CallbackClient::WorkDone done) {
      program_asio::post(strand, [strand, shared, &guard, stop = std::move(stop), done = std::move(done)] {
        spawn(
            strand, [shared, &guard] { return (*shared)(guard); }, stop, done);
      });
    };
  }

 private:
  struct Cancellation {
    program_asio::cancellation_signal signal;
    std::optional<std::stop_callback<std::function<void()>>> on_stop;
  };

  static void spawn(const program_asio::any_io_executor& strand, auto start, const std::stop_token& stop,
                    const CallbackClient::WorkDone& done) {
    const auto cancellation = std::make_shared<Cancellation>();  // owner: the completion handler
    cancellation->on_stop.emplace(stop, [strand, weak = std::weak_ptr<Cancellation>(cancellation)] {
      program_asio::post(strand, [weak] {
        if (const auto running = weak.lock()) running->signal.emit(program_asio::cancellation_type::terminal);
      });
    });
    auto finish = [cancellation, stop, done](const std::exception_ptr& error, Result<void> result) {
      const std::exception_ptr thrown = error ? first_exception(error) : nullptr;
      if (thrown && stop.stop_requested() && is_abort(thrown))
        return done(nullptr, tl::unexpected(Error{Errc::kCancelled, "the work was cancelled"}));
      done(thrown, std::move(result));
    };
    program_asio::co_spawn(
        strand, std::move(start),
        program_asio::bind_cancellation_slot(cancellation->signal.slot(), std::move(finish)));
  }

  /// The operators && and || combine the exceptions of their branches.
  static std::exception_ptr first_exception(const std::exception_ptr& thrown) {
    try {
      std::rethrow_exception(thrown);
    } catch (const program_asio::multiple_exceptions& several) {
      return first_exception(several.first_exception());
    } catch (...) {
      return thrown;
    }
  }

  static bool is_abort(const std::exception_ptr& thrown) {
    try {
      std::rethrow_exception(thrown);
    } catch (const AsioError& error) {
      return error.code() == program_asio::error::operation_aborted;
    } catch (...) {
      return false;
    }
  }
};

}  // inline namespace
}  // namespace holdfast::client
#endif
