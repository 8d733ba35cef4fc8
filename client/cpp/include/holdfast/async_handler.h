#pragma once

#include <utility>

#include "holdfast/result.h"

// An implementation detail of holdfast/async.h.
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

/// Keeps both executors running until the result has moved from the client's I/O thread to the handler.
template <typename Handler>
struct PendingHandler {
  using executor_type = program_asio::any_io_executor;

  PendingHandler(Handler from, const executor_type& executor)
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
  program_asio::executor_work_guard<program_asio::associated_executor_t<Handler, executor_type>> handler_work;
};

}  // inline namespace
}  // namespace holdfast::client
