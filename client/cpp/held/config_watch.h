#pragma once

#include <kj/async.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/held/event_queue.h"
#include "client/cpp/held/subscription.h"
#include "client/cpp/session/watch_position.h"
#include "holdfast/watch.h"

namespace holdfast::sdk {

/// What a user is told: an event, or only how far the watch has come.
struct WatchItem {
  std::optional<client::WatchEvent> event;
  /// Everything up to this revision was told, with this. Below the event's own: more of that revision comes.
  std::uint64_t seen = 0;
};
using WatchQueue = EventQueue<WatchItem>;

/// A watch of keys: every change once and in order, whichever members serve it. A consumer that does not keep
/// up leaves the member's call unreturned, and the member sends no more. Thread: the I/O thread.
class ConfigWatch : public Subscription {
 public:
  ~ConfigWatch() noexcept(false) override;

  /// The first revision it covers. Requires: begin() is done.
  Revision start() const { return start_; }
  /// The user has read: the member may go on.
  void on_room();

 protected:
  /// `epoch`: that of the revision before options.from_revision, or zero if it is not known.
  ConfigWatch(Engine& engine, std::uint64_t number, const std::string& key, client::WatchOptions options,
              std::uint64_t epoch = 0, std::vector<std::string> further_prefixes = {});

  /// Receives the items of one message. Returns: true to pause the member until on_room().
  virtual bool deliver(std::vector<WatchItem> items) = 0;
  kj::Promise<Result<schema::Handle::Client>> subscribe(const Attempt& attempt) override;
  void unsubscribed() override;
  /// The newest revision of which the watch has received anything.
  session::WatchPosition::Seen position() const { return position_.seen(); }
  const std::string& watch_id() const { return watch_id_; }

 private:
  class Receiver;
  /// What ties a receiver that a member holds to this watch; cut when another member takes over.
  struct Tie {
    ConfigWatch* watch = nullptr;
  };

  /// A member serves it.
  void begun(schema::Config::Watching::Reader watching);
  void cut_tie();
  kj::Promise<void> receive(schema::Config::Watcher::ChangesParams::Reader params);

  const client::WatchOptions options_;
  const KeyRange range_;
  const std::vector<std::string> further_prefixes_;
  std::string watch_id_;
  Revision start_;
  session::WatchPosition position_;
  Revision begun_;            // the user has some of its events, and more may come; zero: none
  std::shared_ptr<Tie> tie_;  // owners: this watch and its receiver
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> waiting_;
};

/// The I/O thread's side of a client::Watch.
class QueuedWatch final : public ConfigWatch {
 public:
  QueuedWatch(Engine& engine, std::uint64_t number, const std::string& key, client::WatchOptions options,
              std::shared_ptr<WatchQueue> queue);

 private:
  bool deliver(std::vector<WatchItem> items) override;
  void finish(Error error) override;

  const std::shared_ptr<WatchQueue> queue_;  // owners: this watch and the one the user holds
};

}  // namespace holdfast::sdk
