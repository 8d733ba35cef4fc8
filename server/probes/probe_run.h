#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/endpoint.h"
#include "node/lifetime.h"
#include "registry/catalog/records.h"
#include "rpc/probes/probe_executor.h"
#include "server/host_cache.h"
#include "server/probes/address_rules.h"
#include "server/probes/curl_client.h"
#include "server/probes/probe_target.h"

namespace holdfast::server {

/// What the runs on one thread share.
struct ProbeTools {
  net::EventLoop& loop;
  CurlClient& curl;
  HostCache& hosts;
  const CheckNetworks& allowed;
  std::vector<IpAddress> own_addresses = {};  ///< of this host, cached until own_addresses_expire
  Instant own_addresses_expire = {};
};

/// One run of a check. Destroying it cancels the run. Thread: the tools' loop's.
///
///     look up the host -> apply the address rules -> send to each allowed address until one responds
///            ^----------------------- redirect -----------------------'
class ProbeRun {
 public:
  using Done = rpc::ProbeExecutor::Done;

  ProbeRun(ProbeTools& tools, catalog::Shared<catalog::Check> check, rpc::MemberEndpoints members, Done done);

  /// `done` runs once, never inside this call, and may destroy the run.
  void start();

 private:
  void look_up(const std::string& host, Callback<void(std::vector<IpAddress>)> found);
  void visit(ProbeTarget target);
  /// Looks up the hosts of the members from this index on, and then calls choose_addresses().
  void find_members(std::size_t index);
  void choose_addresses();
  void send();
  void receive(const CurlClient::Response& response);
  void refuse(const std::string& host, const std::string& reason);
  /// Puts the method and the target in front of the output.
  void conclude(rpc::ProbeOutcome outcome);
  void finish(std::optional<rpc::ProbeOutcome> outcome);

  ProbeTools& tools_;
  const catalog::Shared<catalog::Check> check_;
  const rpc::MemberEndpoints member_endpoints_;
  Done done_;

  CheckOrigin origin_;
  MemberHosts members_;
  ProbeTarget first_;
  ProbeTarget target_;
  std::vector<IpAddress> addresses_;  // of target_, that have not failed yet; the first is being called
  int redirects_ = 0;
  Duration remaining_;
  Instant sent_;
  std::unique_ptr<CurlClient::Transfer> transfer_;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::server
