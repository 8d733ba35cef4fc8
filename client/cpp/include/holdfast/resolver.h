#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/client.h"

namespace holdfast::client {

struct ResolverOptions {
  enum class Balance {
    kWeighted,    ///< in turn, each as often as its weight says; one of weight 0 only if all are
    kRoundRobin,  ///< in turn, whatever their weights
  };
  /// By tags, metadata, zone and version. With `near`, pick() stays in the nearest zone that has an instance.
  ResolveOptions filter = {};
  Balance balance = Balance::kWeighted;
  /// Where the last list is kept, so that a program can start while no member serves; empty: nowhere.
  std::string cache_file = {};
  /// How long an instance is left out after a failed call. It doubles while calls to it go on failing.
  milliseconds leave_out = std::chrono::seconds(5);
  /// Runs on the client's executor when resolution() has other instances, or another basis.
  std::function<void()> on_change = {};
  /// If false, open() fails while the cluster is unavailable, and `cache_file` only supplies the last known
  /// instances after all leases have expired.
  bool open_from_cache = true;
  /// Runs on the client's executor with the first list of resolution(), and then with each different list.
  /// Calls never overlap, and changes that arrive during a call are combined into the next call.
  std::function<void(const std::vector<Instance>&)> on_instances = {};
};

/// The instances that get calls.
struct Resolution {
  enum class Basis {
    kHealth,         ///< those that are neither critical nor in maintenance
    kHealthIgnored,  ///< none passes or warns: the critical instances that have passed before
    kLeasesLost,     ///< none is listed, and none was deregistered: those that went with their leases
  };
  std::vector<Instance> instances;  ///< the nearest first, then by id
  Basis basis = Basis::kHealth;
  milliseconds age{0};  ///< for how long it may have missed changes; zero while a member serves it
};

/// The instance for one call. Thread: any; it may outlive its resolver.
class Picked {
 public:
  const Instance& instance() const { return *instance_; }
  const Instance* operator->() const { return instance_.get(); }
  /// The call failed: the instance is left out for a while, unless no other is left.
  void failed() const;

 private:
  friend class Resolver;
  struct Call;
  Picked(std::shared_ptr<const Instance> instance, std::shared_ptr<const Call> call);

  std::shared_ptr<const Instance> instance_;  // owners: the resolver, and what it has picked
  std::shared_ptr<const Call> call_;          // owners: the copies of this
};

/// Follows one service and picks an instance for each call. It answers from memory, also while no member
/// serves. Thread: any, several at once.
///
///     auto picked = resolver->pick();
///     if (picked && !call((*picked)->address, (*picked)->port)) picked->failed();
class [[nodiscard]] Resolver {
 public:
  /// Waits for the service's list, which has every write acknowledged before. If no member serves within the
  /// call timeout, it starts with its cache file or a stale list. Errors: kUnavailable without either;
  /// kPermissionDenied.
  static Result<Resolver> open(Client& client, std::string service, ResolverOptions options = {});
  Resolver(Resolver&&) noexcept;
  Resolver& operator=(Resolver&&) noexcept;
  ~Resolver();

  /// Errors: kServiceNotFound: no instance gets calls.
  Result<Picked> pick();
  Resolution resolution() const;
  /// Why the list is not updated, for example because the client was closed. kPermissionDenied lasts until
  /// the permission is granted again. Other errors are permanent.
  std::optional<Error> error() const;

 private:
  class Impl;
  explicit Resolver(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::client
