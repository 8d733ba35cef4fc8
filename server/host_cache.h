#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/time.h"
#include "net/alarm.h"
#include "net/event_loop.h"
#include "net/resolve.h"
#include "node/lifetime.h"
#include "rpc/protocols/dns/message.h"

namespace holdfast::server {

/// Resolves the host names of instances. It is a separate asio service with its own threads, so that slow
/// lookups cannot delay the connections between members.
class InstanceResolver final : public net::Resolver {
 public:
  using key_type = InstanceResolver;
  using Resolver::Resolver;
};

/// Caches the system resolver's results for the DNS server, including failures. Destroying it drops the
/// callbacks that wait. Thread: the loop's.
class HostCache {
 public:
  struct Limits {
    milliseconds ttl{5000};   ///< getaddrinfo() does not report the records' own TTL
    milliseconds wait{1000};  ///< less than the time that forwarders wait for a response
    std::size_t hosts = 4096;
    std::size_t waiters = 1024;
  };
  using Done = Callback<void(std::vector<rpc::dns::Address>)>;

  explicit HostCache(net::EventLoop& loop) : HostCache(loop, Limits()) {}
  HostCache(net::EventLoop& loop, Limits limits) : loop_(loop), limits_(limits) {}

  /// Runs `done` once, maybe immediately, with no addresses if the lookup fails. If the lookup is too slow or
  /// a limit is reached, `done` receives the previous result, if there is one.
  void look_up(const std::string& host, Done done);

 private:
  struct Entry {
    explicit Entry(net::EventLoop& loop) : timeout(loop) {}

    std::vector<rpc::dns::Address> addresses;
    Instant expires = {};          // Instant::max() while a lookup runs
    bool accepts_waiters = false;  // a lookup runs and has not timed out
    std::vector<Done> waiters;
    net::Alarm timeout;
  };

  bool make_room(Instant now);
  void refresh(const std::string& host, Entry& entry);
  void release_waiters(Entry& entry);

  net::EventLoop& loop_;
  const Limits limits_;
  std::map<std::string, Entry>
      entries_;  // only expired entries are erased, so a lookup can refer to its entry
  std::size_t waiters_ = 0;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::server
