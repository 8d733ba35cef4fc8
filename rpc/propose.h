#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "base/result.h"
#include "rpc/methods.h"
#include "rpc/pending.h"
#include "rpc/service_context.h"
#include "state/command.h"
#include "state/reply.h"

namespace holdfast::rpc {

/// Estimates the size of the operation's log entry, in bytes.
std::size_t size_in_log(const state::Operation& operation);

/// Whether the operation gives up a lock or a lease, for which other clients may be waiting.
inline bool is_release(const state::Operation& operation) {
  return std::holds_alternative<state::ReleaseLock>(operation) ||
         std::holds_alternative<state::CancelAcquire>(operation) ||
         std::holds_alternative<state::RevokeLease>(operation);
}

/// The error for a stamp whose recorded reply belongs to another kind of command.
Error reused_sequence();

/// Proposes the operation once WriteAdmission admits it, unless the call is destroyed first. If the operation
/// takes effect, `then(Pending, Expected)` runs. Otherwise the call ends with the error.
/// `Expected`: the operation's alternative of state::ReplyBody.
template <typename Expected, typename Then>
void propose(ServiceContext& context, state::Operation&& operation, const CallOptions& options,
             Duration within, Pending pending, Then then) {
  const std::size_t bytes = size_in_log(operation);
  const bool has_priority = is_release(operation);
  auto write = [&context, bytes, deadline = context.loop.now() + within, stamp = options.stamp,
                operation = std::move(operation), pending = std::move(pending), then]() mutable {
    if (!pending.is_wanted()) return context.writes.done(bytes);
    pending.reached(Pending::Point::kProposed);
    auto author = pending.author();
    auto applied = [&context, bytes, then, pending = std::move(pending)](state::Reply reply) mutable {
      context.writes.done(bytes);
      if (!pending.is_wanted()) return;
      if (reply) pending.reached(Pending::Point::kApplied);
      if (!reply) return pending.end(fail(std::move(reply.error())));
      Expected* const expected = std::get_if<Expected>(&*reply);
      if (!expected) return pending.end(fail(reused_sequence()));
      then(std::move(pending), std::move(*expected));
    };
    const Duration left = std::max<Duration>(deadline - context.loop.now(), Duration(0));
    context.node.propose(std::move(operation), stamp, left, std::move(applied), std::move(author));
  };
  context.writes.admit(options.connection(), bytes, std::move(write), has_priority);
}

}  // namespace holdfast::rpc
