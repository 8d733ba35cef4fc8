#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/logging.h"
#include "base/random.h"
#include "node/lifetime.h"
#include "rpc/call_sequence.h"
#include "rpc/loop.h"
#include "rpc/member_info.h"
#include "rpc/other_members.h"
#include "rpc/probes/check_results.h"
#include "rpc/probes/probe_executor.h"

namespace holdfast::rpc {

/// Runs the HTTP, TCP and gRPC checks of the catalog that this member is responsible for, and reports the
/// results that change a check. A member runs the checks that were registered from its own host, and the
/// leader also runs the checks from hosts without a member. Thread: the loop's.
///
///     due -> running --no response--> another member tries --> result -> due again
///               `---------------------------------------------^   `-> reported, if it changes the check
class ProbeScheduler {
 public:
  struct Settings {
    milliseconds unreachable_after{0};     ///< zero: never
    std::vector<Endpoint> listening = {};  ///< all addresses that this member listens on
    std::uint64_t seed = 0;
  };

  /// All of these must outlive the scheduler.
  struct Ports {
    Loop& loop;
    node::Node& node;
    const Identity& identity;
    OtherMembers& others;
    CallLayer calls;
    Prober& prober;  ///< set for the scheduler's lifetime
  };

  ProbeScheduler(const Ports& ports, std::unique_ptr<ProbeExecutor> executor, LogSink& logging,
                 Settings settings);
  ~ProbeScheduler();
  ProbeScheduler(const ProbeScheduler&) = delete;
  ProbeScheduler& operator=(const ProbeScheduler&) = delete;

  void start() { refresh(); }

 private:
  struct Task;
  using Agenda = std::multimap<Instant, Task*>;

  /// One definition of a check. A new definition gets a new task, which discards the runs of the old one.
  struct Task {
    catalog::Key key;
    catalog::Shared<catalog::Check> check;  ///< its status can be outdated
    std::optional<Agenda::iterator> due;    ///< not set during a run
    std::optional<Instant> last_run;
    bool is_spread = false;  ///< its second run was moved by a random amount
    CheckResults results;
    ProbeOutcome::Kind last_outcome = ProbeOutcome::Kind::kCompleted;
    std::size_t witness = 0;  ///< selects the member that is asked for a second opinion
    std::unique_ptr<OtherMembers::Waiting> second_opinion;
    std::optional<catalog::ProbeResult> unsent;  ///< set while the key is in unsent_
    node::Lifetime lifetime;
  };
  using Tasks = std::map<catalog::Key, Task>;

  // Following the catalog.
  void refresh();
  void refresh_at(Instant when);
  void track_absences();
  bool is_responsible(const catalog::Key& key, const catalog::Check& check) const;
  void scan();
  Tasks::iterator remove(Tasks::iterator task);
  /// Returns: null if the check was removed or redefined since the last scan.
  catalog::Shared<catalog::Check> stored_check(const Task& task) const;

  // Running.
  void schedule(Task& task, Instant when);
  void schedule_next(Task& task);
  void wake_at(Instant when);
  void run_due();
  void run(Task& task);
  const MemberEndpoints& member_endpoints();
  /// `attempts`: how many members have failed to give an opinion on this run.
  void ask_other_member(Task& task, ProbeOutcome own, std::size_t attempts);

  // Reporting.
  void conclude(Task& task, std::optional<ProbeOutcome> outcome);
  void report();
  void retry(const std::vector<catalog::Key>& keys);
  void log_result(const Task& task, const catalog::Check& stored, const catalog::ProbeResult& result);
  bool is_warning_due();

  Loop& loop_;
  const Ports ports_;
  LogSink& logging_;
  const Settings settings_;
  Random random_;

  bool is_leading_ = false;
  std::map<std::string, Instant> last_reached_;  // by member name; only on the leader
  Instant leading_since_;
  std::optional<std::uint64_t> scanned_changes_;  // CatalogTable::check_changes() at the last scan
  Revision scanned_index_;
  Instant next_scan_;  // not before
  std::optional<node::ChangeTracker::Id> subscription_;
  std::unique_ptr<Loop::Timer> refresh_;

  Tasks tasks_;
  Agenda agenda_;
  Instant wakeup_time_ = kNever;
  std::unique_ptr<Loop::Timer> wakeup_;
  MemberEndpoints member_endpoints_;
  Instant member_endpoints_expire_;

  std::deque<catalog::Key> unsent_;
  bool is_reporting_ = false;
  std::unique_ptr<Loop::Timer> report_;
  Instant next_warning_;
  CallSequence calls_;
  std::unique_ptr<ProbeExecutor> executor_;
};

}  // namespace holdfast::rpc
