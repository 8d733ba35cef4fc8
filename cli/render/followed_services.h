#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/guard/boot_clock.h"
#include "cli/render/instance_cache.h"
#include "cli/render/template_data.h"
#include "holdfast/resolver.h"

namespace holdfast::cli {

/// Answers the queries about services, and watches for changes of the answers.
class FollowedServices {
 public:
  /// `timeout` limits the wait for the list of all services.
  FollowedServices(client::Client& client, InstanceCache& cache, std::chrono::milliseconds timeout)
      : client_(client), cache_(cache), timeout_(timeout) {}

  /// Whether an answer has changed or a watch has failed since the last call. Waits only for poll_readable().
  bool take_change();
  /// Fills in the services of `answers.queries`. Reports on stderr when a safeguard starts or stops to apply.
  /// Errors: those of the first request that fails; it can be called again. A service that the user may not
  /// read has no instances, because the query may come from an outdated list of services; see check_access().
  client::Result<void> read(Answers& answers);
  /// Stops watching what `queries` does not contain.
  void retain(const Queries& queries);
  /// Errors: kPermissionDenied, if the last read() was denied a service that is still retained.
  client::Result<void> check_access() const;

 private:
  struct Routable {
    std::optional<client::Resolver> resolver = {};
    std::string remark = {};  ///< the last message about its basis; empty for the usual basis
  };
  struct Listed {
    std::optional<client::ServiceWatch> watch = {};
    std::optional<std::vector<client::Instance>> instances = {};  ///< nullopt after a change
  };

  client::Result<std::vector<client::Instance>> read_routable(const std::string& name);
  client::Result<std::vector<client::Instance>> read_listed(const std::string& name);
  client::Result<void> read_all_services(Answers& answers);
  client::Result<void> watch_all_services();
  client::Result<void> read_readable_services();
  /// Returns: whether the services that the user may read have changed.
  client::Result<bool> poll_readable();
  void apply(std::vector<client::ServiceInstances> changed);

  client::Client& client_;
  InstanceCache& cache_;
  const std::chrono::milliseconds timeout_;
  std::map<std::string, Routable> routable_;
  /// Owners: this, and the resolvers' callbacks on the client's thread.
  std::shared_ptr<std::atomic<bool>> routable_changed_ = std::make_shared<std::atomic<bool>>(false);
  std::map<std::string, Listed> listed_;
  std::map<std::string, client::Error> denied_;

  // For {{#services}}.
  std::optional<client::ServicesWatch> all_watch_;
  std::map<std::string, std::vector<client::Instance>> all_services_;
  /// The names in all_services_, and those of services that may have lost all their leases.
  std::optional<std::set<std::string>> names_;

  // A watch of all services needs permission for all of them. Without it, the list of names is polled.
  bool is_polling_ = false;
  std::optional<std::set<std::string>> readable_;  ///< nullopt if it must be polled before its next use
  BootClock::time_point next_poll_;
};

}  // namespace holdfast::cli
