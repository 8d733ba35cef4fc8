#include "server/server.h"

#include <unistd.h>

#include <cstdlib>
#include <random>
#include <utility>

#include "base/text.h"
#include "net/kj_time.h"
#include "net/resolve.h"
#include "node/migration/migration.h"
#include "rpc/auth/warn_list.h"
#include "rpc/probes/probe_scheduler.h"
#include "server/descriptors.h"
#include "server/loop.h"
#include "server/options/automatic_options.h"
#include "server/probes/probe_runner.h"
#include "server/reports/certificate_warnings.h"
#include "server/scheduled_backups.h"
#include "server/start/advice.h"
#include "server/start/etcd_import.h"
#include "server/start/identity.h"
#include "server/start/join_peers.h"
#include "server/start/open_ports.h"
#include "server/start/startup.h"
#include "server/start/user_options.h"
#include "server/start/write_backup.h"
#include "storage/sqlite/sqlite.h"

namespace holdfast::server {

namespace {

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

std::unexpected<Error> blame(const std::string& option, const Error& error) {
  return fail(error.code, option + ": " + error.message);
}

std::uint64_t random_seed() {
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) | device();
}

}  // namespace

Result<std::unique_ptr<Server>> Server::open(const Options& options, const PortEncryption& encryption,
                                             net::EventLoop& loop, Logging& logging, ServiceManager& manager,
                                             Callback<void(int status)> ended, const Restart& restart) {
  std::unique_ptr<Server> server(new Server(options, encryption, loop, logging, std::move(ended)));
  storage::limit_page_caches(server->memory_.page_cache_bytes);
  DiskPorts ports{server->poster(), server->fatal_handler(),
                  [&loop] { return std::make_unique<LogRunner>(loop); }};
  auto disk = start_up(options, restart, encryption, loop, std::move(ports), manager, logging);
  if (!disk) return fail(disk.error());
  server->disk_ = *std::move(disk);
  if (auto taken = server->take_ports(); !taken) return fail(taken.error());
  if (auto made = server->make_node(restart); !made) return fail(with_advice(options, made.error()));
  return server;
}

Server::Server(const Options& options, const PortEncryption& encryption, net::EventLoop& loop,
               Logging& logging, Callback<void(int)> ended)
    : options_(options),
      encryption_(encryption),
      loop_(loop),
      logging_(logging),
      memory_(plan_memory(choose_memory_budget(options.max_memory, read_system_memory()),
                          options.max_connections, options.requests.frame_bytes())),
      ended_(std::move(ended)),
      node_loop_(loop),
      buffer_budgets_(loop, logging, memory_.most),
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
  to_clients_.serves_clients = true;
  const std::size_t descriptors = raise_descriptor_limit();
  const std::size_t of_dns =
      options_.dns.listen.empty() ? 0 : std::min(DnsPorts::kMaxConnections, descriptors / 2);
  max_probes_ = probe_connections(descriptors - of_dns);
  memory_.most.connections = client_connections(memory_.most.connections, descriptors - of_dns - max_probes_);
  to_clients_.max_connections = memory_.most.connections;
  to_clients_.encryption = encryption_.clients;
  auto listeners = listen_on(options_.listen, loop_, to_clients_,
                             [this](net::Socket socket) { accept(std::move(socket)); });
  if (!listeners) return blame("--listen", listeners.error());
  listeners_ = *std::move(listeners);
  client_endpoint_ = options_.advertise.value_or(reachable_address(addresses_of(listeners_))).to_string();

  net::Listener::Options without_tls = to_clients_;  // shares the limit of connections
  without_tls.encryption = {};
  auto plaintext = listen_on(options_.plaintext_listen, loop_, without_tls,
                             [this](net::Socket socket) { accept(std::move(socket)); });
  if (!plaintext) return blame("--plaintext-listen", plaintext.error());
  for (auto& listener : *plaintext) listeners_.push_back(std::move(listener));

  net::Listener::Options to_page_readers;
  to_page_readers.logging = &logging_;
  to_page_readers.max_connections = kPageReaders;
  auto page_listeners = listen_on(options_.pages_listen, loop_, to_page_readers,
                                  [this](net::Socket socket) { accept_page_reader(std::move(socket)); });
  if (!page_listeners) return blame("--pages-listen", page_listeners.error());
  page_listeners_ = *std::move(page_listeners);
  to_page_readers.encryption = encryption_.pages;
  auto with_tls = listen_on(options_.pages_tls_listen, loop_, to_page_readers,
                            [this](net::Socket socket) { accept_page_reader(std::move(socket)); });
  if (!with_tls) return blame("--pages-tls-listen", with_tls.error());
  for (auto& listener : *with_tls) page_listeners_.push_back(std::move(listener));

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
  peer_options.self.memory = memory_.budget.limit;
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

Result<void> Server::make_node(const Restart& restart) {
  // A member that holds its feature level needs its state to know that level.
  const bool may_repair = !options_.hold_feature_level && !restart.is_reload;
  auto initial = begin(disk_, {transport_->endpoint().to_string(), peer_address()}, poster(), fatal_handler(),
                       may_repair);
  if (!initial) return fail(initial.error());
  if (options_.hold_feature_level) {
    if (auto able = node::check_can_hold_level(*initial->machine, initial->restored.entries); !able)
      return able;
  }
  damage_ = std::move(initial->damage);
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
  node_options.raft.lacks_state = damage_.has_value();
  node_options.cluster = disk_.identity.cluster;
  node_options.name = disk_.identity.name;
  node_options.client_endpoint = client_endpoint_;
  node_options.has_moved = has_moved(options_, disk_.identity, disk_.log->last_addresses());
  node_options.hold_feature_level = options_.hold_feature_level;
  if (!damage_) {
    auto users = initial_users(options_, disk_, *initial->machine);
    if (!users) return fail(users.error());
    node_options.initial_users = *std::move(users);
  }
  node_options.history = options_.history;
  node_options.unreachable_after = options_.consul.unreachable_after;
  node_options.last_known_age = options_.last_known_age;
  node_options.min_lock_pause = options_.restoring.min_lock_pause;
  node_options.max_lock_pause = options_.restoring.max_lock_pause;
  node_options.checkpoint_interval = options_.checkpoint_interval;
  apply_memory_plan(memory_, node_options);
  node_options.wall_clock = unix_time;
  node_options.earliest_wall_time = kEarliestWallTime.time_since_epoch();
  add_callbacks(node_options);
  node_options.repair_not_before = restart.repair_not_before;
  node_ = std::make_unique<node::Node>(
      std::move(node_options),
      node::Ports{node_loop_, *disk_.log, *disk_.checkpoint, *disk_.snapshots, *transport_, logging_},
      std::move(initial->restored), std::move(initial->machine));
  node_loop_.on_alarm([this] { node_->on_alarm(); });
  make_api_server();
  return {};
}

void Server::add_callbacks(node::Options& node_options) {
  node_options.busy_until = [this](Instant now) {
    return api_server_ ? api_server_->protocols().overload.busy_until(now) : now;
  };
  node_options.spare_memory = [this] { return spare_memory(); };
  node_options.outdated = [this](const Error&) { logging_.exit(kCannotRun); };
  node_options.diverged = [this](const Error&) { logging_.exit(kCannotRun); };
  node_options.state_differs = [this](const Error& error) { give_up_state(error); };
  node_options.unrepairable = [this](const Error& error) { exit_unrepaired(error); };
  node_options.reload = [this](Instant repair_not_before) { reload(repair_not_before); };
}

std::uint64_t Server::spare_memory() const {
  return client_monitor_ ? spare_bytes(memory_, client_monitor_->memory_in_use()) : UINT64_MAX;
}

void Server::make_api_server() {
  backups_ = std::make_unique<Backups>(*node_, *disk_.checkpoint, *disk_.directory, *disk_.space, poster(),
                                       options_, logging_, [this] { return spare_memory(); });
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
  api_server_->context().gate.jwts().open(jose_, logging_);
  api_server_->context().server.peer_authentication = [this] {
    return peer_check_.result(api_server_->context().loop.now());
  };
  api_server_->context().server.certificate_warning = [this] {
    return certificate_warning(encryption_, loop_.now(), static_cast<std::int64_t>(unix_seconds()));
  };
  api_server_->context().server.dropped_log_lines = &logging_.dropped_lines();
  api_server_->context().server.client_encryption = &encryption_.clients;
  api_server_->context().server.peer_encryption = &encryption_.members;
  api_server_->context().server.traffic = &transport_->traffic();
  api_server_->context().server.buffer_use = [this] { return buffer_budgets_.use(); };
  api_server_->context().server.has_user_metrics = options_.metrics_users;
  api_server_->context().member_pattern = member_pattern(options_);
  api_server_->protocols().consul = {.datacenter = options_.consul.datacenter,
                                     .user = options_.consul.user,
                                     .trusted_proxies = options_.consul.trusted_proxies};
  std::vector<std::string> host_names;
  if (options_.advertise) host_names.push_back(options_.advertise->host);
  protocols_ = std::make_unique<Protocols>(loop_, *api_server_, std::move(host_names), options_.allow_host);
  protocols_->set_cors(options_.cors ? options_.cors : options_.default_cors);
  if (options_.client_tls.ignores_users) protocols_->ignore_certificate_users();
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
  memory_release_ = std::make_unique<MemoryRelease>(*node_, *disk_.checkpoint);
  client_monitor_ = std::make_unique<ClientMonitor>(api_server_->context(), connections_, *to_clients_.count,
                                                    buffer_budgets_, memory_, logging_);
  api_server_->context().server.closed_idle_connections = &client_monitor_->closed_connections();
  reporter_ = std::make_unique<MemberReporter>(api_server_->context(), logging_, run_,
                                               options_.election_timeout, random_seed());
  api_server_->context().server.slowness = [this] { return reporter_->slowness(); };
  load_monitor_ = std::make_unique<LoadMonitor>(loop_, *to_clients_.count, overload, *node_, *memory_release_,
                                                *client_monitor_, *reporter_);
  connections_.protect_reserve(
      [&overload](const rpc::ConnectionRecord& record) { return !overload.may_keep(&record); });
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

void Server::start() {
  logging_.write(LogLevel::kInfo, "starting",
                 {{"name", name()},
                  {"data_dir", options_.data_dir.string()},
                  {"listen", to_text(addresses_of(listeners_))},
                  {"peer_listen", transport_->endpoint().to_string()},
                  {"members", node_->membership().voters.size()}});
  logging_.write(LogLevel::kInfo, "memory_limit",
                 {{"limit_bytes", memory_.budget.limit.process_bytes},
                  {"source", memory_.budget.source},
                  {"quota_bytes", memory_.budget.limit.quota_bytes}});
  if (!page_listeners_.empty()) {
    logging_.write(LogLevel::kInfo, "serving_pages",
                   {{"name", name()}, {"listen", to_text(addresses_of(page_listeners_))}});
  }
  warn_of_open_ports(name(), addresses_of(listeners_), transport_->endpoint(), encryption_, logging_,
                     options_.plaintext_listen.size());
  run_ = begin_run(*disk_.directory, disk_.first_boot);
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
  if (!damage_) return serve_clients();
  close_client_ports();  // an empty state has no users, and would return wrong results
  logging_.write(LogLevel::kError, "repair_awaited",
                 {{"error", damage_->message},
                  {"explanation", "this member serves no clients until the leader has sent a snapshot"}});
}

void Server::serve_clients() {
  tell_when_ready();
  if (!options_.join.empty()) log_missing_voters(kFirstJoinReport);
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

void Server::close_client_ports() {
  listeners_.clear();
  page_listeners_.clear();
  dns_.reset();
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
  events.refused = [this, is_manual](MemberId member, const peer::Refusal& refusal) {
    if (is_manual) peer_refused(member, refusal);
  };
  events.displaced = [this, is_manual](const std::string& peer, const std::string& data_id) {
    if (is_manual) displaced(peer, data_id);
  };
  events.proven_copy = [this](const std::string& peer) { exit_as_copy(peer); };
  events.inquired = [this](const node::MemberReport& inquiry, Callback<void(node::MemberReport)> respond) {
    name_awaited_member(*node_, disk_.identity.cluster, inquiry);
    membership_->manager().receive_inquiry(
        inquiry, [saved = saved_index(), respond = std::move(respond)](node::MemberReport report) mutable {
          report.saved = saved;
          respond(std::move(report));
        });
  };
  return events;
}

void Server::accept(net::Socket socket) {
  if (!started_ || stopping_) return;
  connections_.take(
      std::move(socket),
      [this](net::Protocol spoken, net::Socket opened, Callback<void()> closed) {
        return protocols_->serve(spoken, std::move(opened), std::move(closed));
      },
      std::min(to_clients_.max_connections, to_clients_.count->capacity()));
}

void Server::accept_page_reader(net::Socket socket) {
  if (!started_ || stopping_) return;
  page_readers_.take(
      std::move(socket),
      [this](net::Protocol spoken, net::Socket opened, Callback<void()> closed) {
        return protocols_->serve_pages(spoken, std::move(opened), std::move(closed));
      },
      kPageReaders);
}

void Server::tell_when_ready() {
  node_->when_leader_known(kWaitForLeader, [this](Result<node::LeaderInfo> leader) {
    if (stopping_ || is_withdrawn_) return;
    if (!leader) {
      logging_.write(LogLevel::kWarn, "no_leader", {{"name", name()}, {"error", leader.error().message}});
      return loop_.post([this] { tell_when_ready(); });
    }
    ready_ = true;
    retire_or_report_etcd_data(disk_.directory->path(), logging_);
    log_ready(leader->name, loop_.now() + kFirstCatchUp);
  });
}

void Server::log_ready(const std::string& leader, Instant deadline) {
  if (stopping_) return;
  if (loop_.now() >= deadline && warn_if_not_serving(*node_, logging_)) deadline += kJoinReportInterval;
  if (node_->freshness().has_caught_up) warn_of_disabled_authentication(options_, node_->machine(), logging_);
  if (node_->freshness().has_caught_up || loop_.now() >= deadline) {
    promotion_ = std::make_unique<Promotion>(api_server_->context());
    promotion_->start();
    reporter_->send();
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

void Server::taskFailed(kj::Exception&& exception) {
  logging_.write(LogLevel::kDebug, "connection_failed", {{"error", exception.getDescription().cStr()}});
}

}  // namespace holdfast::server
