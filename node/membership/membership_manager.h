#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/logging.h"
#include "base/random.h"
#include "base/time.h"
#include "node/lifetime.h"
#include "node/membership/member_pattern.h"
#include "node/membership/next_changes.h"
#include "node/node.h"
#include "node/ports/member_report.h"

namespace holdfast::node {

/// Responds to inquiries, and on the leader promotes the learners that were added as voters. With automatic
/// membership, it also admits, replaces and removes members, and finds out when this member was removed.
/// Thread: the loop's.
class MembershipManager {
 public:
  /// How often the owner should call tick().
  static constexpr milliseconds kTickInterval{200};

  struct Options {
    MemberReport self;                      ///< its name, address, IDs and founders
    std::optional<MemberPattern> pattern;   ///< nothing without automatic membership
    Duration silence = milliseconds(2400);  ///< after which a member can be replaced
    std::uint64_t seed = 1;                 ///< of new member IDs; different at each start
  };
  struct Ports {
    std::function<Instant()> now;
    /// The number in this member's file. Like the next two ports, it is used only with a pattern.
    std::function<std::size_t()> member_count;
    /// Sends an inquiry to each address. The callback runs later, within a bounded time.
    std::function<void(const std::vector<std::string>&, const MemberReport&, Callback<void(MemberReports)>)>
        ask;
    /// must_leave() has become true. Called at most once, and must not destroy the manager.
    std::function<void()> leave;
  };

  /// `node` and `logging` must outlive the manager.
  MembershipManager(Options options, Ports ports, Node& node, LogSink& logging);

  void tick();
  /// `inquiry` must come from an authenticated peer. `respond` may run immediately.
  void receive_inquiry(const MemberReport& inquiry, Callback<void(MemberReport)> respond);
  MemberReport report() const;

 private:
  void ask_peers();
  void receive_reports(const MemberReports& reports);
  ClusterObservations observe();
  void change_membership();

  const Options options_;
  const Ports ports_;
  Node& node_;
  LogSink& logging_;
  Random random_;

  std::map<std::size_t, Instant> applicants_;         // the time of each ordinal's last inquiry
  std::map<std::string, std::size_t> member_counts_;  // from the last round of inquiries
  Instant next_inquiry_ = Instant::min();             // kNever during a round
  bool is_changing_ = false;
  bool has_left_ = false;
  Lifetime lifetime_;
};

}  // namespace holdfast::node
