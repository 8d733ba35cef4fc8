#include "server/discovery/discovery.h"

#include <algorithm>
#include <random>
#include <string>
#include <utility>

#include "base/text.h"
#include "net/kj_time.h"
#include "net/listener.h"
#include "server/discovery/record.h"
#include "server/discovery/service_client.h"
#include "server/discovery/srv_records.h"
#include "server/start/identity.h"
#include "server/start/wait_reminder.h"

namespace holdfast::server {
namespace {

using Members = std::vector<ClusterMember>;

constexpr milliseconds kServicePollInterval{250};
constexpr milliseconds kSrvPollInterval{1000};

/// Returns the ID that this directory registers with, and creates it durably at the first call.
Result<std::string> registration_id(storage::DataDirectory& directory) {
  constexpr std::size_t kDigits = 32;
  auto stored = directory.read_text(kRegistrationIdFile);
  // Anything else is an interrupted write, whose ID was never registered.
  const auto is_id = [](const std::string& text) {
    return text.size() == kDigits && text.find_first_not_of("0123456789abcdef") == std::string::npos;
  };
  if (!stored || is_id(*stored)) return stored;
  std::random_device random;
  std::string id;
  while (id.size() < kDigits) id += hex(random(), 8);
  if (auto written = directory.write_text(kRegistrationIdFile, id); !written) return fail(written.error());
  return id;
}

/// Calls `attempt` until it returns enough members or an error other than kUnavailable.
template <typename Attempt>
Result<Members> wait_for_members(const DiscoveryOptions& options, milliseconds interval, net::EventLoop& loop,
                                 LogSink& logging, Attempt attempt) {
  const std::size_t size = options.uses_all_records ? 1 : options.size;
  const std::string source = options.endpoints.empty() ? srv_name(options) : "token " + options.token;
  WaitReminder reminder;
  while (true) {
    Result<Members> members = attempt();
    if (!members) {
      if (members.error().code != Errc::kUnavailable) return members;
      if (reminder.is_due(loop.now(), members.error().message))
        logging.write(LogLevel::kWarn, "discovery_unavailable", {{"error", members.error().message}});
    } else if (members->size() >= size) {
      logging.write(LogLevel::kInfo, "discovery_complete", {{"members", member_list_text(*members)}});
      return members;
    } else if (const std::string found = member_list_text(*members); reminder.is_due(loop.now(), found)) {
      logging.write(
          LogLevel::kInfo, "discovery_waiting",
          {{"size", size}, {"missing", size - members->size()}, {"found", found}, {"source", source}});
    }
    loop.run_until(loop.timer().afterDelay(net::to_kj(interval)));
  }
}

/// Keeps this member's registration in the token's record.
class Registrar {
 public:
  Registrar(const DiscoveryOptions& options, DiscoveryRegistration self, DiscoveryServiceClient& service)
      : options_(options), self_(std::move(self)), service_(service) {}

  /// Registers this member if necessary. Returns: the members that are registered.
  Result<Members> poll() {
    while (true) {
      const auto stored = service_.read();
      if (!stored) return fail(stored.error());
      auto record = stored->revision == 0 ? Result<DiscoveryRecord>({options_.token, options_.size, {}})
                                          : DiscoveryRecord::parse(options_.token, stored->value);
      if (!record) return fail(record.error());
      if (was_registered_ && !record->contains(self_)) return registration_lost();
      const auto changed = record->add(self_, options_.size);
      if (!changed) return fail(changed.error());
      if (*changed) {
        const auto written = service_.compare_and_swap(stored->revision, record->to_text());
        if (!written) return fail(written.error());
        if (!*written) continue;
      }
      was_registered_ = true;
      return record->members();
    }
  }

 private:
  /// Registering again could start a second list beside a list that other members have already used.
  std::unexpected<Error> registration_lost() const {
    return fail(
        Errc::kMemberNotFound,
        "the registration of member \"" + self_.member.name + "\" under discovery token \"" + options_.token +
            "\" is gone: another process registered with the same name and address, or the discovery "
            "service lost the record. If the cluster is running, join it with --join. Otherwise start "
            "all members with a new --discovery-token and empty data directories");
  }

  const DiscoveryOptions& options_;
  const DiscoveryRegistration self_;
  DiscoveryServiceClient& service_;
  bool was_registered_ = false;
};

/// A complete list never changes, so a member must not register an address that it cannot serve.
Result<void> check_peer_port(const Options& options, net::EventLoop& loop) {
  const auto listener = net::Listener::open(loop, options.peer_listen, {}, [](net::Socket) {});
  if (!listener) return fail(listener.error().code, "--peer-listen: " + listener.error().message);
  return {};
}

Result<Members> discover_at_service(const Options& options, storage::DataDirectory& directory,
                                    net::EventLoop& loop, LogSink& logging) {
  const auto address = advertised_peer_address(options);
  if (!address) return fail(address.error());
  const auto service = DiscoveryServiceClient::create(options.discovery, loop);
  if (!service) return fail(service.error());
  if (auto usable = check_peer_port(options, loop); !usable) return fail(usable.error());
  if (auto consistent = (*service)->check_one_service(); !consistent) return fail(consistent.error());
  const auto id = registration_id(directory);
  if (!id) return fail(id.error());
  Registrar registrar(options.discovery, {{options.name.value_or(kDefaultName), *address}, *id}, **service);
  return wait_for_members(options.discovery, kServicePollInterval, loop, logging,
                          [&registrar] { return registrar.poll(); });
}

/// Errors: as look_up_srv_members(); kInvalidArgument if the records can never bootstrap this member.
Result<Members> poll_srv_records(const Options& options, LogSink& logging) {
  const DiscoveryOptions& discovery = options.discovery;
  auto members = look_up_srv_members(discovery);
  if (!members || members->empty() || members->size() < discovery.size) return members;
  const std::string listed = srv_name(discovery) + " lists " + member_list_text(*members);
  const std::string or_join =
      std::string(
          "If the cluster is already running, run \"holdfast member add\" and start this member with ") +
      (options.is_etcd_mode ? "--initial-cluster-state=existing and --initial-cluster" : "--join") +
      " instead of the discovery options";
  if (!discovery.uses_all_records && members->size() > discovery.size) {
    return fail(Errc::kInvalidArgument, listed + ", which is more than --discovery-size " +
                                            std::to_string(discovery.size) +
                                            "; correct the size or the SRV records. " + or_join);
  }
  const std::string name = options.name.value_or(kDefaultName);
  const auto self = std::ranges::find(*members, name, &ClusterMember::name);
  if (self == members->end()) {
    return fail(Errc::kInvalidArgument, listed + ", but not this member, \"" + name +
                                            "\"; set --name to one of the listed names. " + or_join);
  }
  if (options.peer_advertise.value_or(self->peer) != self->peer) {
    return fail(Errc::kInvalidArgument, listed + ", but this member has --peer-advertise " +
                                            options.peer_advertise->to_string() +
                                            "; remove the option, or use the listed address");
  }
  if (self->peer.port != options.peer_listen.port) {
    logging.write(LogLevel::kWarn, "discovery_port_differs",
                  {{"listed", self->peer.to_string()},
                   {"peer_listen", options.peer_listen.to_string()},
                   {"explanation",
                    "the other members connect to the listed port; correct the SRV record or "
                    "--peer-listen, unless the port is forwarded"}});
  }
  return members;
}

}  // namespace

Result<Members> discover_members(const Options& options, storage::DataDirectory& directory,
                                 net::EventLoop& loop, LogSink& logging) {
  if (!options.discovery.endpoints.empty()) return discover_at_service(options, directory, loop, logging);
  return wait_for_members(options.discovery, kSrvPollInterval, loop, logging,
                          [&] { return poll_srv_records(options, logging); });
}

Result<void> remove_registration_id(storage::DataDirectory& directory) {
  return directory.remove_file(kRegistrationIdFile);
}

}  // namespace holdfast::server
