#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/result.h"
#include "holdfast/types.h"

namespace holdfast::client {

/// What a watch has to say of one revision.
struct WatchedRevision {
  /// That of the events. Without any: the watch has come so far, and nothing that it covers changed up to
  /// here since what it said last.
  std::uint64_t revision = 0;
  std::vector<WatchEvent> events;  ///< all of the revision: a transaction, or a prefix that was deleted
};

/// Changes of a key or prefix: each once, in order, over reconnects to other members.
///
///     while (auto event = watch.next()) { ... }
class [[nodiscard]] Watch {
 public:
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;
  ~Watch();

  /// The first revision this watch covers.
  std::uint64_t start_revision() const;
  /// Waits for the next event. Errors: kCompacted; kHistoryChanged: read what there is and begin a new watch;
  /// kCancelled after cancel(); what it cannot recover from.
  Result<WatchEvent> next();
  /// Waits for at most `limit`; nullopt if nothing came.
  Result<std::optional<WatchEvent>> next(milliseconds limit);
  /// As next(), with all events of a revision together: never a part of a transaction. After next(), those
  /// that are left of its revision. With WatchOptions::progress also how far the watch has come.
  Result<WatchedRevision> next_revision();
  Result<std::optional<WatchedRevision>> next_revision(milliseconds limit);
  /// Ends a waiting next() or next_revision(). Thread: any.
  void cancel();

 private:
  friend class CallbackClient;
  friend class Client;
  class Impl;
  explicit Watch(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;  // owners: this, and briefly an asynchronous read
};

/// The instances of one service, as they are and as they change.
class [[nodiscard]] ServiceWatch {
 public:
  ServiceWatch(ServiceWatch&&) noexcept;
  ServiceWatch& operator=(ServiceWatch&&) noexcept;
  ~ServiceWatch();

  /// Waits until the matching instances differ from what the last call returned; the first call returns them
  /// as they are. Several changes may come as one. Errors: as Watch::next, but kHistoryChanged only if the
  /// endpoints belong to another cluster.
  Result<std::vector<Instance>> next();
  Result<std::optional<std::vector<Instance>>> next(milliseconds limit);
  void cancel();

 private:
  friend class CallbackClient;
  friend class Client;
  class Impl;
  explicit ServiceWatch(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;  // owners: this, and briefly an asynchronous read
};

struct ServiceInstances {
  std::string service;
  std::vector<Instance> instances;  ///< empty: none matches any more
  friend bool operator==(const ServiceInstances&, const ServiceInstances&) = default;
};

/// The instances of all services, as they are and as they change.
class [[nodiscard]] ServicesWatch {
 public:
  ServicesWatch(ServicesWatch&&) noexcept;
  ServicesWatch& operator=(ServicesWatch&&) noexcept;
  ~ServicesWatch();

  /// The first call returns all services, also if there are none; each further one waits, and returns those
  /// whose matching instances have changed. In order of name. Errors: as ServiceWatch::next.
  Result<std::vector<ServiceInstances>> next();
  Result<std::optional<std::vector<ServiceInstances>>> next(milliseconds limit);
  void cancel();

 private:
  friend class Client;
  class Impl;
  explicit ServicesWatch(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::client
