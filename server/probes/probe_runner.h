#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "net/event_loop.h"
#include "node/lifetime.h"
#include "rpc/probes/probe_executor.h"
#include "server/probes/address_rules.h"

namespace holdfast::server {

/// Runs checks on a thread of its own, which starts with the first check. Thread: the loop's.
///
/// At most `max_runs` checks run at a time. When a check has to wait, the oldest run that has taken more than
/// a second is cancelled and moved to a queue of slow runs. Slow runs are never cancelled, and use at most
/// half of the limit. Targets that hang therefore delay mainly each other.
class ProbeRunner final : public rpc::ProbeExecutor {
 public:
  struct Settings {
    CheckNetworks allowed = {};
    std::size_t max_runs = 2;  ///< at least 2; each run needs one descriptor
    std::string ca_file = {};  ///< empty: the system's CAs
  };

  ProbeRunner(net::EventLoop& loop, Settings settings) : loop_(loop), settings_(std::move(settings)) {}
  ~ProbeRunner() override;
  ProbeRunner(const ProbeRunner&) = delete;
  ProbeRunner& operator=(const ProbeRunner&) = delete;

  void run(catalog::Shared<catalog::Check> check, rpc::MemberEndpoints members, Done done) override;

 private:
  struct Job {
    std::uint64_t id = 0;
    catalog::Shared<catalog::Check> check;
    rpc::MemberEndpoints members;
  };
  class Worker;

  /// The body of the thread.
  void work();
  /// Thread: any.
  void complete(std::uint64_t id, std::optional<rpc::ProbeOutcome> outcome);
  /// Completes the submitted jobs without a result. The next job starts a new thread. Thread: any.
  void give_up();

  // Constant after construction.
  net::EventLoop& loop_;
  const Settings settings_;

  // The loop's.
  std::unordered_map<std::uint64_t, Done> callbacks_;
  std::uint64_t last_id_ = 0;
  std::thread thread_;

  std::mutex mutex_;
  // Guarded by mutex_.
  std::vector<Job> submitted_;
  Worker* worker_ = nullptr;  // set while the thread accepts jobs
  bool is_started_ = false;
  bool is_stopping_ = false;

  node::Lifetime lifetime_;
};

}  // namespace holdfast::server
