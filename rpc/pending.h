#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "base/callback.h"
#include "rpc/methods.h"
#include "rpc/reads/parked_calls.h"

namespace holdfast::rpc {

class Call;

/// A method's handle to the call that it executes. The call can be destroyed at any time, for example when
/// its client disconnects. The request and its options stay valid while is_wanted() is true.
class Pending {
 public:
  explicit Pending(Call& call);
  Pending(Pending&& other) noexcept;
  Pending& operator=(Pending&&) = delete;
  /// Ends the call with kUnknown, unless end() was called.
  ~Pending();

  bool is_wanted() const { return call_ != nullptr; }
  /// See Call::has_room().
  bool has_room() const;
  void end(Result<Answer>&& answer);
  // Both require is_wanted().
  const CallOptions& options() const;
  const Route& route() const;

  /// Runs `task(Pending)` in the connection's turn in the fair queue, once the connection has room for a
  /// response. The task is dropped if the call is destroyed first. `cost`: reading one key costs 1.
  template <typename Task>
  void schedule(std::size_t cost, Task task);
  /// Like schedule(), and ends the call with the result of `build(Pending&)`.
  template <typename Build>
  void schedule_response(std::size_t cost, Build build);
  /// Waits in ParkedCalls. `await` parks the call with the callback that it receives, and returns the ticket.
  /// After the wake-up, `resume` runs in the connection's turn. Requires: is_wanted().
  void park(const std::function<ParkedCalls::Ticket(Callback<void()>)>& await,
            Callback<void(Pending)> resume);
  /// Keeps `work` alive until the call ends or is destroyed.
  void keep(std::shared_ptr<void> work);

  enum class Point {
    kProposed,
    kApplied,  ///< by the entry that is being applied
    kQueued,   ///< the call is expected to take long, so its duration is not measured
  };
  /// Records the call's progress for the log of slow calls.
  void reached(Point point);

  /// Zero if the caller is not authenticated.
  UserId user() const;
  /// The author of the command that the call proposes. Requires: is_wanted().
  std::optional<state::Author> author() const;
  /// Authorizes the call again if permissions have changed. For a delayed effect that is not a command.
  Result<void> authorize();

 private:
  friend Call;

  static void enqueue(Call& call, std::size_t cost, Callback<void()> task);
  void mark_dequeued();
  void await_room(Callback<void(Pending)> task);
  void end_scheduled(std::size_t cost, Result<Answer>&& answer);

  Call* call_;
};

template <typename Task>
void Pending::schedule(std::size_t cost, Task task) {
  if (!is_wanted()) return;
  Call& call = *call_;
  enqueue(call, cost, [pending = std::move(*this), task = std::move(task)]() mutable {
    if (!pending.is_wanted()) return;
    pending.mark_dequeued();
    if (!pending.has_room()) return pending.await_room(std::move(task));
    task(std::move(pending));
  });
}

template <typename Build>
void Pending::schedule_response(std::size_t cost, Build build) {
  schedule(cost, [cost, build = std::move(build)](Pending pending) mutable {
    pending.end_scheduled(cost, build(pending));
  });
}

}  // namespace holdfast::rpc
