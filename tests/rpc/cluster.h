#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/logging.h"
#include "net/capnp/rpc_connection.h"
#include "net/event_loop.h"
#include "net/listener.h"
#include "node/node.h"
#include "rpc/protocols/capnp/api_server.h"
#include "schema/api.capnp.h"
#include "server/loop.h"
#include "tests/rpc/fake_backups.h"
#include "tests/rpc/memory_calls.h"
#include "tests/rpc/memory_stores.h"

namespace holdfast::test {

class Cluster;

/// Counts events, by name.
class Events final : public LogSink {
 public:
  void write(LogLevel, std::string_view event, std::initializer_list<LogField>) override {
    ++counts_[std::string(event)];
  }
  int count(const std::string& event) const {
    const auto found = counts_.find(event);
    return found == counts_.end() ? 0 : found->second;
  }

 private:
  std::map<std::string, int> counts_;
};

/// A real node and its real API server, on a port of its own; only disk and peers' transport are imitated.
class Member final : public node::Transport {
 public:
  Member(Cluster& cluster, std::size_t number);

  void send(raft::Message message) override;
  void set_members(const raft::Membership&, node::MembershipIndex) override {}
  void reconnect(MemberId) override {}
  /// No connection in either direction any more, as if its process had died.
  void kill();
  /// Other members reach it again, and clients do not.
  void come_back();
  /// Ends `lags`.
  void catch_up();

  MemberId id;
  std::string name;
  std::string endpoint;
  bool alive = true;
  bool lags = false;  ///< Raft's messages to it are delayed, but forwarded calls are not
  std::vector<raft::Message> delayed;

  Cluster& cluster;
  server::NodeLoop loop;
  MemoryLog log;
  MemoryCheckpoint checkpoint;
  NoSnapshots snapshots;
  FakeBackups backups;
  std::unique_ptr<MemoryCalls> calls;
  std::unique_ptr<node::Node> node;
  std::unique_ptr<rpc::ApiServer> server;
  std::unique_ptr<net::Listener> listener;
  std::vector<std::unique_ptr<net::RpcConnection>> connections;
};

/// Members in one thread, and clients that reach them over loopback.
class Cluster {
 public:
  /// A test that runs for seconds needs a longer `election_timeout`, or a stall of the process causes an
  /// election.
  explicit Cluster(std::size_t members = 1, const rpc::RequestLimits& limits = {},
                   milliseconds election_timeout = milliseconds(1000));
  ~Cluster() noexcept(false);

  /// A new connection to the member. It lives as long as the cluster.
  schema::Holdfast::Client connect(Member& member);
  void close_connection(std::size_t number) { clients_[number].reset(); }

  /// Runs the loop until then; fails the test after a minute.
  template <typename T>
  auto wait(kj::Promise<T> promise) {
    return loop.run_until(loop.timer().timeoutAfter(60 * kj::SECONDS, kj::mv(promise)));
  }
  /// Sends the request and waits for its results.
  template <typename Request>
  auto call(Request&& request) {
    using Results = decltype(request.send().wait(loop.wait_scope()));
    return wait(kj::Promise<Results>(request.send()));
  }
  /// Lets the loop go on for a little.
  void run_for(milliseconds time);
  bool run_until(const std::function<bool()>& condition);

  Member& leader();
  Member& follower();

  net::EventLoop loop;
  Events logging;
  MemoryCalls::Members callable;
  std::vector<std::unique_ptr<Member>> members;

 private:
  std::vector<std::unique_ptr<net::RpcConnection>> clients_;
};

}  // namespace holdfast::test
