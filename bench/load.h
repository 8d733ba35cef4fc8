#pragma once

#include <signal.h>

#include <cstdint>
#include <vector>

#include "base/endpoint.h"
#include "base/time.h"
#include "holdfast/tls.h"
#include "holdfast/users.h"
#include "net/encryption.h"

namespace holdfast::bench {

enum class Op {
  kPut,
  kGet,
  kMixed,
  kLock,
  kContended,
  kLease,
  kKeepAlive,
  kWatch,
  kChurn,
  kDiscovery,
  kFleet,
  kConnect,
  kFailover
};

/// What to run. Each of `in_flight` workers has one operation in flight at a time.
struct Load {
  Op op = Op::kPut;
  std::vector<Endpoint> endpoints;
  client::TlsOptions tls;           ///< for the client library
  net::Encryption encryption;       ///< the same, for raw calls
  client::Credentials credentials;  ///< raw calls show only the token
  std::size_t connections = 100;
  std::size_t in_flight = 1000;  ///< over all connections
  std::uint64_t total = 200'000;
  Duration duration{0};  ///< if not 0, it ends the run instead of `total`
  double rate = 0.0;     ///< operations a second; 0: each worker goes on when its last one was answered
  bool spread = false;   ///< use all endpoints; else only the leader
  bool library = false;  ///< through the client library, with a thread for each call in flight
  milliseconds call_timeout{10'000};
  std::uint64_t seed = 1;

  // Keys: put, get, mixed, watch, failover.
  std::size_t value_bytes = 256;
  std::uint64_t key_space = 10'000;
  bool in_order = false;        ///< every key in turn; else keys at random
  unsigned delete_percent = 0;  ///< of the puts, which delete their key instead
  bool serializable = false;    ///< gets only
  unsigned read_percent = 80;   ///< of a mixed load

  // Locks: lock, contended.
  std::uint64_t held = 0;     ///< other locks that are held during the run
  std::uint32_t permits = 0;  ///< the contended lock is a semaphore

  // Leases: keepalive, churn.
  std::uint64_t leases_per_call = 100;  ///< renewed with each call

  // Watch.
  std::size_t watchers = 1000;
  bool in_step = false;     ///< the next write waits until all watchers received the last one
  bool own_prefix = false;  ///< each watcher has its own prefix; else all watch the same key

  // Churn.
  std::uint64_t instances = 0;  ///< registered before the run and kept alive during it
  bool live = false;            ///< only keep them alive, and measure that
  milliseconds ttl{10'000};     ///< of their leases

  // Discovery, which has watchers and instances too.
  bool all_services = false;  ///< each watches all; else the one that changes

  // Fleet, which also uses `instances` and `ttl`.
  std::uint64_t service_size = 20;
  std::uint64_t ramp = 250;  ///< instances started per second, across all shards
  std::uint64_t shards = 1;  ///< processes that share the instances
  std::uint64_t shard = 0;
  bool passive = false;  ///< another program changes the setting

  // Failover.
  int kill_pid = 0;  ///< 0: none
  Duration kill_after = std::chrono::seconds(2);
  int kill_signal = SIGKILL;  ///< SIGSTOP is followed by SIGCONT at the end
};

}  // namespace holdfast::bench
