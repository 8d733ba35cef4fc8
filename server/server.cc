#include "server/server.h"

#include <unistd.h>

#include <cstdlib>
#include <random>
#include <utility>

#include "base/text.h"
#include "net/kj_time.h"
#include "net/resolve.h"
#include "rpc/auth/warn_list.h"
#include "rpc/probes/probe_scheduler.h"
#include "server/descriptors.h"
#include "server/loop.h"
#include "server/options/automatic_options.h"
#include "server/probes/probe_runner.h"
#include "server/scheduled_backups.h"
#include "server/start/copy_mark.h"
#include "server/start/identity.h"
#include "server/start/open_ports.h"
#include "server/start/startup.h"
#include "server/start/user_options.h"
#include "server/start/write_backup.h"
#include "storage/sqlite/sqlite.h"

namespace holdfast::server {

namespace {

// A stop that takes longer is cut short: everything that was acknowledged is durable.
constexpr int kStopSeconds = 4;
// Connections are closed once nobody has asked anything for so long: a call that is on its way then would not
// be answered, and its caller could not know whether it had been carried out.
constexpr auto kQuiet = 20 * kj::MILLISECONDS;
// Somebody always asks something; who was refused for so long does not mean to go.
constexpr auto kMaxReleaseTime = 500 * kj::MILLISECONDS;
constexpr milliseconds kWaitForLeader{60'000};
// Between two signs of life on a connection to another member: as often as elections could be called for, but
// not so often that a busy machine is taken for a dead one.
constexpr milliseconds kLeastAlive{250};
constexpr milliseconds kMostAlive{1000};

// When commits are closer together than this, the commit index waits this long for entries that can carry it.
// That saves a message to each follower and its reply, but delays the watchers on followers.
constexpr milliseconds kCommitNewsDelay{5};

// Before the only voter of a cluster leads where others can reach it, or with a copied data directory: if the
// cluster has grown since, they dial it about once a second.
constexpr milliseconds kListenFirst{2000};

constexpr milliseconds kTakenInWithin{2000};
// How long event=ready waits for the first catch-up, so that a healthy member passes /readyz by then.
constexpr milliseconds kFirstCatchUp{2000};
constexpr milliseconds kCatchUpPoll{5};
// A machine without a working hardware clock boots with an earlier date.
constexpr std::chrono::sys_days kEarliestWallTime{std::chrono::year(2025) / 1 / 1};

// When a joining member logs the voters that it is waiting for.
constexpr milliseconds kFirstJoinReport{2000};
constexpr milliseconds kJoinReportInterval{10'000};

// Probes and scrapers: at the address of their own, at a time.
constexpr std::size_t kPageReaders = 64;

constexpr const char* kDisplaced =
    "the cluster has a different data directory on record for this member, and this directory is new: the "
    "disk was wiped or replaced, or --data-dir is wrong. Start the member with its original directory. If "
    "that is lost, run holdfast member remove and holdfast member add, then start the member with --join and "
    "--rejoin";

constexpr const char* kReplaceAutomaticMember =
    "Keep a copy of the data directory. If the other members have a quorum, start this member with an empty "
    "data directory, and it receives the state from them. Otherwise restore a backup or force a new cluster";

/// Storage errors advise --join, which cannot be combined with the other ways to find a cluster.
std::string with_usable_advice(std::string message, const Options& options) {
  const std::string_view advice = storage::kReplaceMember;
  const std::size_t at = message.find(advice);
  if (at == std::string::npos) return message;
  if (!options.automatic.address.empty()) return message.replace(at, advice.size(), kReplaceAutomaticMember);
  if (options.cluster.empty() && !options.discovery.is_enabled()) return message;
  const std::string conflict = options.cluster.empty() ? "the discovery options" : "--cluster";
  return message.insert(at + advice.size(), ". Remove " + conflict + " when you add --join");
}

tl::unexpected<Error> blame(const std::string& option, const Error& error) {
  return fail(error.code, option + ": " + error.message);
}

std::uint64_t random_seed() {
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) | device();
}

}  // namespace

Result<std::unique_ptr<Server>> Server::open(const Options& options, const PortEncryption& encryption,
                                             net::EventLoop& loop, Logging& logging, ServiceManager& manager,
                                             Callback<void(int status)> ended,
                                             const std::optional<node::MemberReport>& departed) {
  std::unique_ptr<Server> server(new Server(options, encryption, loop, logging, std::move(ended)));
  storage::limit_page_caches(page_cache_bytes(server->memory_));
  DiskPorts ports{server->poster(), server->fatal_handler(),
                  [&loop] { return std::make_unique<LogRunner>(loop); }};
  auto disk = start_up(options, departed, encryption, loop, std::move(ports), manager, logging);
  if (!disk) return fail(disk.error().code, with_usable_advice(disk.error().message, options));
  server->disk_ = *std::move(disk);
  if (auto taken = server->take_ports(); !taken) return fail(taken.error());
  if (auto made = server->make_node(); !made)
    return fail(made.error().code, with_usable_advice(made.error().message, options));
  return server;
}

Server::Server(const Options& options, const PortEncryption& encryption, net::EventLoop& loop,
               Logging& logging, Callback<void(int)> ended)
    : options_(options),
      memory_(choose_memory_budget(options.max_memory, read_system_memory())),
      encryption_(encryption),
      loop_(loop),
      logging_(logging),
      ended_(std::move(ended)),
      node_loop_(loop),
      buffer_budgets_(loop, logging,
                      buffer_limits(memory_.limit.process_bytes, options.requests.frame_bytes())),
      connections_(loop, options.handshake_timeout, logging, &buffer_budgets_),
      page_readers_(loop, options.handshake_timeout, logging, &buffer_budgets_),
      tasks_(*this) {}

Server::~Server() noexcept(false) {
  // Calls that a connection's end cancelled let go of the node in the loop's next turn, not before.
  connections_.clear();
  page_readers_.clear();
  dns_.reset();
  probes_.reset();
  loop_.wait_scope().poll();
}

Result<void> Server::take_client_ports() {
  to_clients_.logging = &logging_;
  const std::size_t descriptors = raise_descriptor_limit();
  const std::size_t of_dns =
      options_.dns.listen.empty() ? 0 : std::min(DnsPorts::kMaxConnections, descriptors / 2);
  max_probes_ = probe_connections(descriptors - of_dns);
  const std::size_t wanted =
      options_.max_connections != 0 ? options_.max_connections : default_max_connections(memory_);
  to_clients_.max_connections = client_connections(wanted, descriptors - of_dns - max_probes_);
  to_clients_.encryption = encryption_.clients;
  auto listeners = listen_on(options_.listen, loop_, to_clients_,
                             [this](net::Socket socket) { accept(std::move(socket)); });
  if (!listeners) return blame("--listen", listeners.error());
  listeners_ = *std::move(listeners);
  client_endpoint_ = options_.advertise.value_or(reachable_address(addresses_of(listeners_))).to_string();

  net::Listener::Options to_page_readers;
  to_page_readers.logging = &logging_;
  to_page_readers.max_connections = kPageReaders;
  auto page_listeners = listen_on(options_.pages_listen, loop_, to_page_readers,
                                  [this](net::Socket socket) { accept_page_reader(std::move(socket)); });
  if (!page_listeners) return blame("--pages-listen", page_listeners.error());
  page_listeners_ = *std::move(page_listeners);

  if (options_.dns.listen.empty()) return {};
  auto dns = DnsPorts::open(options_, loop_, logging_);
  if (!dns) return blame("--dns-listen", dns.error());
  dns_ = *std::move(dns);
  return {};
}

Result<void> Server::take_ports() {
  if (auto taken = take_client_ports(); !taken) return taken;
  peer::Options peer_options;
  peer_options.self = {disk_.identity.cluster, disk_.identity.member, disk_.identity.name, client_endpoint_};
  peer_options.self.peer_address = peer_address();
  peer_options.self.is_founder = is_founder(disk_.identity);
  peer_options.self.memory = memory_.limit;
  peer_options.listen = options_.peer_listen;
  peer_options.self.member_pattern = options_.automatic.address;
  peer_options.hints = configured_addresses(options_);
  peer_options.timing.alive_interval = std::clamp(options_.election_timeout, kLeastAlive, kMostAlive);
  peer_options.seed = random_seed();
  peer_options.encryption = encryption_.members;
  peer_options.secret = {options_.peer_secret, options_.is_peer_secret_optional};
  auto transport = peer::Transport::open(loop_, std::move(peer_options), logging_);
  if (!transport) return blame("--peer-listen", transport.error());
  transport_ = *std::move(transport);
  return {};
}

std::string Server::peer_address() const {
  return server::peer_address(options_, disk_.identity, disk_.log->last_addresses(),
                              transport_ ? transport_->endpoint() : options_.peer_listen);
}

Result<void> Server::make_node() {
  auto initial =
      begin(disk_, {transport_->endpoint().to_string(), peer_address()}, poster(), fatal_handler());
  if (!initial) return fail(initial.error());
  if (disk_.backup) tell_restored(*disk_.backup);
  if (initial->restored.hard_state.in_doubt) {
    logging_.write(LogLevel::kWarn, "last_write_discarded",
                   {{"explanation",
                     "the last write to the log is incomplete, which is normal after a power failure; "
                     "otherwise the disk has damaged it, and it is lost unless another member has it"}});
  }
  node::Options node_options;
  node_options.raft.self = disk_.identity.member;
  info_.data_id = disk_.identity.data_id;
  info_.runs = std::move(initial->runs);
  info_.accepts_older_copy = options_.accept_older_copy;
  info_.peer_address = peer_address();
  info_.founding = is_founder(disk_.identity) ? raft::Founding::kNew : raft::Founding::kFounded;
  info_.state_index = initial->restored.base_index;
  node_options.raft.info = info_;
  if (!net::is_loopback(options_.peer_listen) || disk_.log->is_copied() ||
      (disk_.first_boot && advertises_host_name(options_)))
    node_options.raft.listen_first = kListenFirst;
  node_options.raft.election_timeout = options_.election_timeout;
  node_options.raft.heartbeat_interval = options_.heartbeat_interval;
  node_options.raft.commit_news_delay = kCommitNewsDelay;
  node_options.raft.seed = random_seed();
  node_options.cluster = disk_.identity.cluster;
  node_options.name = disk_.identity.name;
  node_options.client_endpoint = client_endpoint_;
  node_options.has_moved = has_moved(options_, disk_.identity, disk_.log->last_addresses());
  node_options.hold_feature_level = options_.hold_feature_level;
  auto users = initial_users(options_, disk_, *initial->machine);
  if (!users) return fail(users.error());
  node_options.initial_users = *std::move(users);
  node_options.history = options_.history;
  node_options.checkpoint_interval = options_.checkpoint_interval;
  apply_memory_budget(memory_, node_options);
  node_options.wall_clock = unix_time;
  node_options.earliest_wall_time = kEarliestWallTime.time_since_epoch();
  node_options.busy_until = [this](Instant now) {
    return api_server_ ? api_server_->protocols().overload.busy_until(now) : now;
  };
  node_options.outdated = [this](const Error&) { logging_.exit(kCannotRun); };
  node_options.diverged = [this](const Error&) { logging_.exit(kCannotRun); };
  node_options.state_differs = [this](const Error& error) { give_up_state(error); };
  node_ = std::make_unique<node::Node>(
      std::move(node_options),
      node::Ports{node_loop_, *disk_.log, *disk_.checkpoint, *disk_.snapshots, *transport_, logging_},
      std::move(initial->restored), std::move(initial->machine));
  node_loop_.on_alarm([this] { node_->on_alarm(); });
  make_api_server();
  return {};
}

void Server::make_api_server() {
  backups_ = std::make_unique<Backups>(*node_, *disk_.checkpoint, *disk_.directory, *disk_.space, poster());
  const auto storage_use = [this] {
    const node::StorageUse log = disk_.log->use();
    const node::StorageUse checkpoint = disk_.checkpoint->use();
    return node::StorageUse{log.log, checkpoint.history, checkpoint.state, log.unused + checkpoint.unused,
                            disk_.space->room()};
  };
  rpc::Identity identity{disk_.identity.cluster,      disk_.identity.member,
                         disk_.identity.name,         client_endpoint_,
                         founders_of(disk_.identity), encryption_.members.use != net::Encryption::Use::kOff};
  rpc::DataDirectory data_directory{backups_.get(), storage_use, &disk_.log->counters(),
                                    &disk_.checkpoint->counters()};
  api_server_ = std::make_unique<rpc::ApiServer>(loop_, *node_, std::move(identity), logging_,
                                                 std::move(data_directory), &transport_->calls(),
                                                 encryption_.clients, options_.requests);
  api_server_->context().slow_calls.log_to(logging_, options_.slow);
  api_server_->context().gate.open(secrets_, logging_);
  api_server_->context().server.peer_authentication = [this] {
    return peer_check_.result(api_server_->context().loop.now());
  };
  api_server_->context().server.dropped_log_lines = &logging_.dropped_lines();
  api_server_->context().server.client_encryption = &encryption_.clients;
  api_server_->context().server.peer_encryption = &encryption_.members;
  api_server_->context().server.traffic = &transport_->traffic();
  api_server_->context().server.buffer_use = [this] { return buffer_budgets_.use(); };
  api_server_->context().member_pattern = member_pattern(options_);
  api_server_->protocols().consul = {.datacenter = options_.consul.datacenter,
                                     .user = options_.consul.user,
                                     .trusted_proxies = options_.consul.trusted_proxies};
  std::vector<std::string> host_names;
  if (options_.advertise) host_names.push_back(options_.advertise->host);
  protocols_ = std::make_unique<Protocols>(loop_, *api_server_, std::move(host_names), options_.allow_host);
  protocols_->set_cors(options_.cors);
}

void Server::start_probes() {
  // OpenSSL and Go read this variable too, but libcurl does not.
  const char* const ca_file = std::getenv("SSL_CERT_FILE");
  auto runner = std::make_unique<ProbeRunner>(
      loop_,
      ProbeRunner::Settings{options_.consul.check_networks, max_probes_, ca_file != nullptr ? ca_file : ""});
  rpc::ProbeScheduler::Settings settings;
  settings.unreachable_after = options_.consul.unreachable_after;
  settings.listening = {transport_->endpoint()};
  for (const auto& addresses : {addresses_of(listeners_), addresses_of(page_listeners_), options_.dns.listen})
    settings.listening.insert(settings.listening.end(), addresses.begin(), addresses.end());
  settings.seed = random_seed();
  rpc::ServiceContext& context = api_server_->context();
  const rpc::ProbeScheduler::Ports ports{context.loop,   *node_,  context.identity,
                                         context.others, context, context.prober};
  probes_ = std::make_unique<rpc::ProbeScheduler>(ports, std::move(runner), logging_, std::move(settings));
  probes_->start();
}

void Server::start_load_monitor() {
  rpc::Overload& overload = api_server_->protocols().overload;
  overload.set_connections([this] { return to_clients_.count->value(); }, to_clients_.max_connections);
  load_monitor_ = std::make_unique<LoadMonitor>(loop_, *to_clients_.count, overload, *node_);
  connections_.protect_reserve([&overload] { return !overload.allows_idle_connections(); });
  load_monitor_->start();
}

void Server::tell_restored(const Backup& backup) {
  logging_.write(LogLevel::kInfo, "restored",
                 {{"name", name()},
                  {"file", backup.file.string()},
                  {"digest", backup.facts.digest},
                  {"revision", backup.facts.revision},
                  {"keys", backup.facts.keys}});
}

storage::Poster Server::poster() {
  return [&loop = loop_](Callback<void()> task) { loop.post(std::move(task)); };
}

storage::FatalHandler Server::fatal_handler() {
  return [&logging = logging_, &options = options_](const std::string& message) {
    logging.write(LogLevel::kError, "storage_failed", {{"error", with_usable_advice(message, options)}});
    // At once, whatever else is under way: nothing further may be promised.
    logging.exit(kDiskFailed);
  };
}

void Server::give_up_state(const Error& error) {
  const std::string replace_by_hand =
      "To replace the member, run \"holdfast member remove " + name() + "\" and \"holdfast member add " +
      name() + " " + peer_address() +
      "\", then start it with --join ENDPOINT --rejoin, where ENDPOINT is the client "
      "address of another member";
  const std::string reason = error.message + "; its data directory \"" + disk_.directory->path().string() +
                             "\" is no longer used. " +
                             (options_.automatic.address.empty() ? replace_by_hand : kReplaceAutomaticMember);
  // Without the mark the next start serves that state until the next comparison.
  const auto marked = disk_.directory->mark_unusable(reason);
  logging_.write(LogLevel::kError, "state_given_up",
                 {{"error", reason}, {"marked", marked ? "true" : marked.error().message}});
  logging_.exit(kWrongState);
}

void Server::exit_as_copy(const std::string& peer) {
  const auto marked = mark_as_copy(*disk_.directory, disk_.identity);
  logging_.write(LogLevel::kError, "proven_copy",
                 {{"name", name()},
                  {"peer", peer},
                  {"explanation", copy_explanation(*disk_.directory, disk_.identity)},
                  {"marked", marked ? "true" : marked.error().message}});
  logging_.exit(kCannotRun);
}

void Server::start() {
  logging_.write(LogLevel::kInfo, "starting",
                 {{"name", name()},
                  {"data_dir", options_.data_dir.string()},
                  {"listen", to_text(addresses_of(listeners_))},
                  {"peer_listen", transport_->endpoint().to_string()},
                  {"members", node_->membership().voters.size()}});
  logging_.write(LogLevel::kInfo, "memory_limit",
                 {{"limit_bytes", memory_.limit.process_bytes},
                  {"source", memory_.source},
                  {"quota_bytes", memory_.limit.quota_bytes}});
  if (!page_listeners_.empty()) {
    logging_.write(LogLevel::kInfo, "serving_pages",
                   {{"name", name()}, {"listen", to_text(addresses_of(page_listeners_))}});
  }
  warn_of_open_ports(name(), addresses_of(listeners_), transport_->endpoint(), encryption_, logging_);
  started_ = true;
  disk_.space->tell([this](const node::Space& space) { node_->space_changed(space); });
  disk_.log->start();
  disk_.checkpoint->start();
  node_->start();
  node::MemberReport self{name(),
                          peer_address(),
                          node::DataState::kWritten,
                          disk_.identity.cluster,
                          disk_.identity.member,
                          disk_.identity.data_id};
  self.founders = founders_of(disk_.identity);
  membership_ = std::make_unique<MembershipRunner>(options_, std::move(self), loop_, *node_, *transport_,
                                                   logging_, [this] { depart(); });
  transport_->start(peer_events(), info_, node_->announced_level());
  tell_when_ready();
  if (!options_.join.empty()) log_missing_voters(kFirstJoinReport);
  promotion_ = std::make_unique<Promotion>(api_server_->context());
  promotion_->start();
  start_probes();
  start_load_monitor();
  if (!options_.backups.directory.empty()) {
    scheduled_backups_ =
        std::make_unique<ScheduledBackups>(options_.backups, loop_, *backups_, api_server_->context(),
                                           backup_origin(options_, disk_.identity), logging_);
    scheduled_backups_->start();
  }
  if (dns_) dns_->start(api_server_->context(), random_seed());
  api_server_->context().gate.warn_list().scan();
}

peer::Events Server::peer_events() {
  peer::Events events;
  events.received = [this](raft::Message message) { node_->receive(std::move(message)); };
  events.connected = [this](MemberId member, std::string client_endpoint, raft::PeerInfo info,
                            std::uint16_t feature_level) {
    refusals_.erase(member);
    connected_.insert(member);
    node_->peer_connected(member, std::move(client_endpoint), std::move(info), feature_level);
  };
  events.greeted = [this](raft::PeerInfo info) { node_->peer_greeted(std::move(info)); };
  events.lost = [this](MemberId member) {
    connected_.erase(member);
    node_->peer_lost(member);
  };
  // With automatic membership, only the leader's response to an inquiry makes a member leave.
  const bool is_manual = options_.automatic.address.empty();
  events.refused = [this, is_manual](MemberId member, std::string reason) {
    if (is_manual) peer_refused(member, reason);
  };
  events.displaced = [this, is_manual](const std::string& peer, const std::string& data_id) {
    if (is_manual) displaced(peer, data_id);
  };
  events.proven_copy = [this](const std::string& peer) { exit_as_copy(peer); };
  events.inquired = [this](const node::MemberReport& inquiry, Callback<void(node::MemberReport)> respond) {
    membership_->manager().receive_inquiry(inquiry, std::move(respond));
  };
  return events;
}

/// A member that lags may speak of a disk that was replaced: then the leader takes this one in within
/// moments. Until then this member waits, for it founds nothing without the one that said so; one that is
/// alone would not wait.
void Server::displaced(const std::string& peer, const std::string& data_id) {
  if (stopping_ || std::exchange(displaced_, true)) return;
  if (node_->membership().voters.size() == 1) return end_displaced(peer, data_id);
  tasks_.add(loop_.timer().afterDelay(net::to_kj(kTakenInWithin)).then([this, peer, data_id] {
    displaced_ = false;
    if (!stopping_ && node_->status().unwritten) end_displaced(peer, data_id);
  }));
}

void Server::end_displaced(const std::string& peer, const std::string& data_id) {
  stopping_ = true;
  logging_.write(
      LogLevel::kError, "other_data_on_record",
      {{"name", name()}, {"peer", peer}, {"recorded_data_id", data_id}, {"explanation", kDisplaced}});
  if (refusals_.by_majority(node_->membership())) tell_refused(kDisplaced);
  end(kCannotRun);
}

void Server::accept(net::Socket socket) {
  if (!started_ || stopping_) return;
  connections_.take(std::move(socket),
                    [this](net::Protocol spoken, net::Socket opened, Callback<void()> closed) {
                      return protocols_->serve(spoken, std::move(opened), std::move(closed));
                    });
}

void Server::accept_page_reader(net::Socket socket) {
  if (!started_ || stopping_) return;
  page_readers_.take(std::move(socket), [this](net::Protocol, net::Socket opened, Callback<void()> closed) {
    return protocols_->serve_pages(std::move(opened), std::move(closed));
  });
}

void Server::tell_when_ready() {
  node_->when_leader_known(kWaitForLeader, [this](Result<node::LeaderInfo> leader) {
    if (stopping_) return;
    if (!leader) {
      logging_.write(LogLevel::kWarn, "no_leader", {{"name", name()}, {"error", leader.error().message}});
      return loop_.post([this] { tell_when_ready(); });
    }
    ready_ = true;
    log_ready(leader->name, loop_.now() + kFirstCatchUp);
  });
}

void Server::log_ready(const std::string& leader, Instant deadline) {
  if (stopping_) return;
  if (loop_.now() >= deadline && warn_if_awaiting_users(*node_, logging_)) deadline += kJoinReportInterval;
  if (node_->freshness().has_caught_up) warn_of_disabled_authentication(options_, node_->machine(), logging_);
  if (node_->freshness().has_caught_up || loop_.now() >= deadline) {
    return logging_.write(LogLevel::kInfo, "ready",
                          {{"name", name()}, {"endpoint", client_endpoint_}, {"leader", leader}});
  }
  tasks_.add(loop_.timer().afterDelay(net::to_kj(kCatchUpPoll)).then([this, leader, deadline] {
    log_ready(leader, deadline);
  }));
}

void Server::log_missing_voters(milliseconds delay) {
  tasks_.add(loop_.timer().afterDelay(net::to_kj(delay)).then([this] {
    if (ready_ || stopping_) return;
    std::vector<std::string> missing;
    for (const raft::Member& voter : node_->membership().voters) {
      if (voter.id != disk_.identity.member && !connected_.contains(voter.id))
        missing.push_back(voter.name + "=" + voter.peer_address);
    }
    if (!missing.empty()) {
      logging_.write(LogLevel::kWarn, "join_waiting",
                     {{"missing", joined(missing, ",")},
                      {"error", "no leader is known, and these voters are not connected"}});
    }
    log_missing_voters(kJoinReportInterval);
  }));
}

void Server::peer_refused(MemberId member, const std::string& reason) {
  if (stopping_) return;
  refusals_.add(member);
  // A founder with a duplicate name may have too few peers for a majority, and has no data to lose.
  const auto is_unwanted = [this, member, is_copy = reason.starts_with("second_copy")] {
    return refusals_.by_majority(node_->membership()) ||
           (is_copy && node_->status().unwritten && !connected_.contains(member));
  };
  if (!is_unwanted() || std::exchange(refused_, true)) return;
  // They may lag, or have been removed themselves: then the leader takes this member in within moments.
  tasks_.add(loop_.timer().afterDelay(net::to_kj(kTakenInWithin)).then([this, reason, is_unwanted] {
    refused_ = false;
    if (stopping_ || !is_unwanted()) return;
    stopping_ = true;
    tell_refused(reason);
    end(kCannotRun);
  }));
}

void Server::tell_refused(const std::string& reason) {
  logging_.write(LogLevel::kError, "refused_by_majority", {{"name", name()}, {"reason", reason}});
}

void Server::depart() {
  departure_ = membership_->manager().report();
  logging_.write(
      LogLevel::kWarn, "member_left",
      {{"name", name()}, {"explanation", "this member is not in the cluster, and waits to be admitted"}});
  shut_down();
}

std::optional<node::MemberReport> Server::departure() const {
  // An unwritten member that was written to while it stopped is part of a cluster after all.
  const bool is_valid = departure_ && departure_->data == membership_->manager().report().data;
  return is_valid ? departure_ : std::nullopt;
}

void Server::stop() {
  departure_.reset();
  shut_down();
}

void Server::shut_down() {
  if (stopping_) return;
  stopping_ = true;
  logging_.write(LogLevel::kInfo, "stopping", {{"name", name()}});
  listeners_.clear();
  page_listeners_.clear();
  dns_.reset();
  probes_.reset();
  node_->stop([this] { finish(); });
  backups_->stop();
  if (scheduled_backups_) scheduled_backups_->stop();
  api_server_->stop();
  connections_.stop();
  page_readers_.stop();
  tasks_.add(loop_.timer().afterDelay(kStopSeconds * kj::SECONDS).then([this] {
    if (finishing_) return;
    cut_short_ = true;
    logging_.write(LogLevel::kWarn, "stop_cut_short", {{"name", name()}});
    finish();
  }));
}

void Server::finish() {
  if (std::exchange(finishing_, true)) return;
  close_when_quiet(loop_.timer().now() + kMaxReleaseTime);
}

void Server::close_when_quiet(kj::TimePoint at_the_latest) {
  tasks_.add(loop_.timer().afterDelay(kQuiet).then([this, at_the_latest] {
    if (connections_.are_quiet() || loop_.timer().now() >= at_the_latest) return end(kStopped);
    close_when_quiet(at_the_latest);
  }));
}

void Server::end(int status) {
  if (!ended_) return;
  logging_.write(LogLevel::kInfo, "stopped", {{"name", name()}});
  auto ended = std::exchange(ended_, {});
  ended(status);
}

void Server::taskFailed(kj::Exception&& exception) {
  logging_.write(LogLevel::kDebug, "connection_failed", {{"error", exception.getDescription().cStr()}});
}

}  // namespace holdfast::server
