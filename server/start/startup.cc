#include "server/start/startup.h"

#include <string>
#include <utility>

#include "net/resolve.h"
#include "server/discovery/discovery.h"
#include "server/start/automatic_start.h"
#include "server/start/empty_start.h"
#include "server/start/forced_founding.h"
#include "server/start/identity.h"
#include "server/start/join_peers.h"
#include "server/start/set_aside.h"

namespace holdfast::server {

namespace {

// A name that never leads to this member must not keep a new single node from starting.
constexpr milliseconds kOwnNameTimeout{30'000};

std::optional<Endpoint> lone_founder_address(const Options& options) {
  if (!options.join.empty() || options.cluster.size() > 1 || options.force_new_cluster) return std::nullopt;
  return options.cluster.empty() ? options.peer_advertise : options.cluster.front().peer;
}

/// An empty single node may be the wiped first member of a cluster that has grown. The other members can warn
/// it only once its name leads to it, so it waits until it can reach itself by that name.
Result<void> await_own_name(const Options& options, Lobby& lobby) {
  const std::string address = lone_founder_address(options)->to_string();
  const node::MemberReport self{options.name.value_or(kDefaultName), address};
  if (auto opened = lobby.open(self); !opened) return opened;
  for (const Instant deadline = lobby.now() + kOwnNameTimeout; lobby.now() < deadline;) {
    const Result<node::MemberReport> report = lobby.ask({address}).front();
    if (report && *report == self) break;
    lobby.wait("before bootstrapping a single-member cluster, waiting up to 30 s until " + address +
               " leads to this process, so that the members of an existing cluster can reach it");
  }
  return {};
}

/// The options that change the data directory, such as --force-new-cluster, apply only to the first server.
Result<Disk> reopen_disk(Options options, DiskPorts ports, LogSink& logging) {
  options.vacuum = false;
  const auto vanished = [&] {
    return fail(Errc::kStorage, "the data directory \"" + options.data_dir.string() +
                                    "\" was emptied while the member ran; check the volume");
  };
  return open_disk(
      options, [&]() -> Result<NewMember> { return vanished(); }, std::move(ports.post),
      std::move(ports.fatal), std::move(ports.log_runner), logging,
      [&](storage::DataDirectory&) -> Result<std::vector<ClusterMember>> { return vanished(); });
}

}  // namespace

bool advertises_host_name(const Options& options) {
  const auto address = lone_founder_address(options);
  return address && net::known_addresses(address->host).empty();
}

Result<Disk> start_up(const Options& options, const Restart& restart, const PortEncryption& encryption,
                      net::EventLoop& loop, DiskPorts ports, ServiceManager& manager, LogSink& logging) {
  if (restart.is_reload) return reopen_disk(options, std::move(ports), logging);
  const std::optional<node::MemberReport>& departed = restart.departed;
  Lobby lobby(options, encryption, loop, manager, logging);
  const AskCluster ask = [&](Duration within) {
    if (options.joins_through_peers) return ask_peers(options, within, lobby);
    return ask_cluster(loop, options.join, within, encryption.clients, newcomer(options), logging);
  };
  if (options.rejoin) {
    const auto aside = set_old_data_aside(options, ask, logging);
    if (!aside) return fail(aside.error());
    if (*aside) {
      logging.write(LogLevel::kWarn, "old_data_set_aside",
                    {{"from", options.data_dir.string()}, {"to", (*aside)->string()}});
    }
  }
  std::optional<NewMember> admitted;
  if (departed && departed->data == node::DataState::kWritten) {
    auto member = await_admission(options, departed, lobby, logging);
    if (!member) return fail(member.error());
    admitted = *std::move(member);
  }
  if (departed) {
    if (auto aside = set_member_aside(options, logging); !aside) return fail(aside.error());
  }
  const auto settled = departed ? Result<Options>(options) : settle_forced_founding(options, lobby, logging);
  if (!settled) return fail(settled.error());

  const FirstBoot first_boot = [&]() -> Result<NewMember> {
    if (admitted) return *admitted;
    if (!settled->automatic.address.empty()) return await_admission(*settled, std::nullopt, lobby, logging);
    auto member = new_member(*settled, ask);
    if (member && settled->join.empty()) {
      if (auto allowed = await_empty_start(*settled, lobby); !allowed) return fail(allowed.error());
    }
    const auto reachable =
        member && advertises_host_name(*settled) ? await_own_name(*settled, lobby) : Result<void>();
    return reachable ? member : fail(reachable.error());
  };
  const DiscoverMembers discover = [&](storage::DataDirectory& directory) {
    auto members = discover_members(options, directory, loop, logging);
    if (!members) return members;
    Options discovered = options;
    discovered.cluster = *members;
    const auto allowed = await_empty_start(discovered, lobby);
    return allowed ? members : fail(allowed.error());
  };
  auto disk = open_disk(*settled, first_boot, std::move(ports.post), std::move(ports.fatal),
                        std::move(ports.log_runner), logging, discover);
  if (!disk || !disk->first_boot) return disk;
  if (is_founder(disk->identity)) warn_of_empty_start(*settled, disk->backup, logging);
  if (auto noted = note_joined_survivor(options, *disk); !noted) return fail(noted.error());
  return disk;
}

}  // namespace holdfast::server
