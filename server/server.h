#pragma once

#include <kj/async.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/callback.h"
#include "base/logging.h"
#include "base/result.h"
#include "net/capnp/rpc_connection.h"
#include "net/event_loop.h"
#include "node/node.h"
#include "peer/transport.h"
#include "rpc/protocols/capnp/api_server.h"
#include "server/backups.h"
#include "server/buffer_budgets.h"
#include "server/client_connections.h"
#include "server/dns_ports.h"
#include "server/encryption.h"
#include "server/jose_library.h"
#include "server/listening.h"
#include "server/load_monitor.h"
#include "server/logging.h"
#include "server/loop.h"
#include "server/membership_runner.h"
#include "server/memory_plan.h"
#include "server/memory_release.h"
#include "server/options/options.h"
#include "server/options/refusals.h"
#include "server/protocols.h"
#include "server/secrets.h"
#include "server/start/boot.h"
#include "server/start/peer_check.h"
#include "server/start/promotion.h"

namespace holdfast::rpc {
class ProbeScheduler;
}

namespace holdfast::server {

class ScheduledBackups;
class ServiceManager;

/// What holdfastd ends with; see its --help.
constexpr int kStopped = 0;
constexpr int kCannotRun = 1;
constexpr int kWrongOptions = 2;
constexpr int kWrongState = 65;
constexpr int kDiskFailed = 74;

/// One member, wired: its disk, its node, the peers' transport and the clients' API, on one loop. Thread:
/// the loop's.
///
///     open() -> start() -> running --stop()--> handing over, last checkpoint -> ended(kStopped)
///                            `-- refused by a majority of the members ---> ended(kCannotRun)
class Server final : private kj::TaskSet::ErrorHandler {
 public:
  /// Takes the data directory and all ports, and reads the state. `ended` runs once, on the loop; the owner
  /// then destroys the server, outside of it.
  /// `restart`: restart() of the previous server of this process.
  /// Errors: what keeps it from running, for one line on stderr.
  static Result<std::unique_ptr<Server>> open(const Options& options, const PortEncryption& encryption,
                                              net::EventLoop& loop, Logging& logging, ServiceManager& manager,
                                              Callback<void(int status)> ended, const Restart& restart = {});
  /// Requires: not inside a handler or promise of the loop.
  ~Server() noexcept(false);

  /// Call before start(). `log` must outlive the server.
  void set_audit_log(rpc::AuditLog& log) { api_server_->context().audit = &log; }
  /// Call before start(). `console` must outlive the server.
  void set_console(const rpc::http::Console& console) { protocols_->set_console(console); }
  void start();
  /// Hands leadership over, answers those that wait, writes a last image. Takes a few seconds at most.
  void stop();
  /// Stopping took too long, and something is still under way: the process ends without waiting for it.
  bool was_cut_short() const { return cut_short_; }
  /// The owner opens a new server, because the member must reload its state, or has left its cluster under
  /// automatic membership.
  bool restarts() const { return restart_.is_reload || restart_.departed.has_value(); }
  Restart restart() const;

  const std::string& name() const { return disk_.identity.name; }
  const std::string& client_endpoint() const { return client_endpoint_; }
  node::Node& node() { return *node_; }

 private:
  Server(const Options& options, const PortEncryption& encryption, net::EventLoop& loop, Logging& logging,
         Callback<void(int)> ended);

  Result<void> take_ports();
  Result<void> take_client_ports();
  /// Where other members reach this one.
  std::string peer_address() const;
  Result<void> make_node(const Restart& restart);
  void add_callbacks(node::Options& node_options);
  void make_api_server();
  void serve_clients();
  void close_client_ports();
  void start_probes();
  void start_load_monitor();
  void tell_restored(const Backup& backup);
  storage::Poster poster();
  storage::FatalHandler fatal_handler();
  /// Thread: any.
  peer::Events peer_events();
  void accept(net::Socket socket);
  void accept_page_reader(net::Socket socket);
  void tell_when_ready();
  void log_ready(const std::string& leader, Instant deadline);
  /// Until a joining member is ready, periodically logs the voters that it has no connection to.
  void log_missing_voters(milliseconds delay);
  /// The state in memory may be the last copy, so only the operator ends the process afterwards.
  void withdraw(const std::string& loss);
  void exit_once_saved();
  void exit_without_files(const char* explanation);
  /// See MemberReport::saved.
  Index saved_index();
  bool may_end_itself() const { return !stopping_ && !disk_.directory->files().has_loss(); }
  std::uint64_t spare_memory() const;
  /// Ends the process at once: readers here would get wrong answers.
  [[noreturn]] void give_up_state(const Error& error);
  /// Marks the data directory and exits immediately, so that the copy promises nothing more.
  void exit_as_copy(const std::string& peer);
  [[noreturn]] void exit_unrepaired(const Error& error);
  void reload(Instant repair_not_before);
  void peer_refused(MemberId member, const peer::Refusal& refusal);
  void tell_refused(const std::string& reason);
  void displaced(const std::string& peer, const std::string& data_id);
  void end_displaced(const std::string& peer, const std::string& data_id);
  void depart();
  void shut_down();
  void finish();
  void close_when_quiet(kj::TimePoint at_the_latest);
  void end(int status);
  void taskFailed(kj::Exception&& exception) override;

  // Constant after construction.
  const Options options_;
  const PortEncryption encryption_;
  net::EventLoop& loop_;
  Logging& logging_;

  // The loop's. In the order in which they lean on each other: destroyed from the last.
  MemoryPlan memory_;
  Callback<void(int)> ended_;
  bool started_ = false;
  bool ready_ = false;
  bool stopping_ = false;
  bool displaced_ = false;  // as far as one member knows; see displaced()
  bool refused_ = false;    // by a majority, as far as this member knows who votes; see peer_refused()
  bool is_withdrawn_ = false;
  bool finishing_ = false;
  bool cut_short_ = false;
  Restart restart_;              // for the next server
  std::optional<Error> damage_;  // InitialState::damage
  RunStart run_;
  std::string client_endpoint_;
  std::size_t max_probes_ = 0;
  net::Listener::Options to_clients_;
  Refusals refusals_;
  std::set<MemberId> connected_;
  NodeLoop node_loop_;
  node::Lifetime lifetime_;  // the threads of disk_ use it
  Disk disk_;
  raft::PeerInfo info_;  // from make_node() on
  std::unique_ptr<peer::Transport> transport_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<Backups> backups_;
  Argon2Secrets secrets_{loop_};
  JoseLibrary jose_{loop_};
  PeerCheck peer_check_{options_, encryption_, logging_};
  std::unique_ptr<rpc::ApiServer> api_server_;
  std::unique_ptr<MemoryRelease> memory_release_;
  std::unique_ptr<ClientMonitor> client_monitor_;
  std::unique_ptr<MemberReporter> reporter_;
  std::unique_ptr<LoadMonitor> load_monitor_;
  std::unique_ptr<Promotion> promotion_;
  std::unique_ptr<MembershipRunner> membership_;
  std::unique_ptr<ScheduledBackups> scheduled_backups_;  // null without --backup-dir
  std::unique_ptr<rpc::ProbeScheduler> probes_;          // between start() and stop()
  std::unique_ptr<Protocols> protocols_;
  Listeners listeners_;
  Listeners page_listeners_;
  std::unique_ptr<DnsPorts> dns_;  // null without --dns-listen
  BufferBudgets buffer_budgets_;
  ClientConnections connections_;
  ClientConnections page_readers_;
  kj::TaskSet tasks_;
};

}  // namespace holdfast::server
