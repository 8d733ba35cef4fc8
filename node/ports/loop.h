#pragma once

#include <cstddef>
#include <utility>

#include "base/callback.h"
#include "base/time.h"

namespace holdfast::node {

/// Runs tasks, one after the other, in the thread that owns all that they touch.
class Executor {
 public:
  virtual ~Executor() = default;
  virtual Instant now() const = 0;
  /// As it was last read in this turn of the loop, if it was: for what is only measured.
  virtual Instant recent() const { return now(); }
  /// Runs `task` later on the loop, after everything that is already waiting there. Thread: the loop's.
  virtual void post(Callback<void()> task) = 0;
};

/// The loop a node runs on. One thread owns the node and everything it calls back into.
class Loop : public Executor {
 public:
  /// Runs `task` when the loop has done what is ready, behind what was queued for that before: so streams
  /// write, and the log's thread is woken. Thread: the loop's.
  virtual void at_end_of_turn(Callback<void()> task) { post(std::move(task)); }
  /// Calls Node::on_alarm() at `when` or soon after; a new alarm replaces the last one.
  virtual void set_alarm(Instant when) = 0;
  /// How many items a long task handles per turn. The simulator lowers the number, so that a task with few
  /// keys also takes several turns.
  virtual std::size_t slice(std::size_t usual) const { return usual; }
};

}  // namespace holdfast::node
