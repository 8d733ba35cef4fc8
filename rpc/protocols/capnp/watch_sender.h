#pragma once

#include <memory>

#include "rpc/protocols/capnp/watch_feed.h"

namespace holdfast::rpc {

/// The flow control of a watch, which each transport extends. One event is in flight at a time, so a slow
/// client slows only itself. Meanwhile, changes wait in the hub, where they are bounded. Events are encoded
/// and sent in the connection's turns in the fair queue. Thread: the loop's.
///
///     paused --resume(), delivered()--> idle --event sent, or no room--> paused
///                                         `--the watch has ended--> closed
class WatchSender : private Watch::Listener {
 public:
  KJ_DISALLOW_COPY(WatchSender);

 protected:
  /// The sender starts paused.
  WatchSender(ProtocolContext& context, std::unique_ptr<WatchFeed> feed);
  ~WatchSender() = default;

  /// Checks for an event in a later turn.
  void resume();
  /// Sends the next event, if there is one. Requires: it is the connection's turn, and no event is in flight.
  void send_next();
  /// The event in flight has been delivered.
  void delivered();
  /// Closes the watch without notifying the client.
  void close() { feed_.reset(); }

 private:
  virtual bool has_room() const = 0;
  /// Must lead to resume() or send_next() when there is room.
  virtual void wait_for_room() = 0;
  /// Must lead to delivered() or close(), after this function has returned.
  virtual void send(const std::shared_ptr<EncodedEvent>& event) = 0;
  /// Reports why the watch has ended. The sender is already closed.
  virtual void end(const Error& error) = 0;

  void ready() override;

  ProtocolContext& context_;
  std::unique_ptr<WatchFeed> feed_;  // null: closed
  bool is_paused_ = true;
  bool has_new_batch_ = false;
};

}  // namespace holdfast::rpc
