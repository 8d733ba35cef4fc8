#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "client/cpp/session/search.h"
#include "rpc/methods.h"
#include "tests/sim/clock.h"
#include "tests/sim/member.h"
#include "tests/sim/oracle.h"

namespace holdfast::sim {

/// What the clients of a ClientWorld share. A restore replaces the members and the oracle.
struct Stage {
  Schedule& schedule;
  Verdict& verdict;
  const std::vector<std::unique_ptr<Member>>* members;
  Oracle* oracle;
  /// Until then, requests wait unread in the members' sockets.
  Instant overloaded_until = Instant::min();
  Revision acknowledged = {};  ///< of the newest write that a member of this cluster has acknowledged
};

/// The faults of the path between one client and the cluster.
struct LineFaults {
  Duration one_way = milliseconds(1);
  bool has_jitter = true;
  double loss_percent = 0;       ///< of requests, and of responses
  double duplicate_percent = 0;  ///< a copy of the request arrives up to kLatestCopy later
  bool drops_requests = false;
  bool drops_responses = false;
  bool buffers_streams = false;
  bool sends_bursts = false;  ///< renewals arrive at the same moments as those of other such lines
};

/// Carries the calls of one client to the members, through the production code of `rpc/`.
class Line {
 public:
  using Done = std::function<void(Result<rpc::Answer>)>;
  static constexpr milliseconds kLatestCopy{2000};

  Line(Stage& stage, Random random, int drift_permille);

  LineFaults faults;

  Stage& stage() const { return stage_; }
  /// By the client's clock.
  Instant now() const { return clock_.now(); }
  void at(Instant when, Callback<void()> what) const {
    stage_.schedule.at(clock_.when(when), std::move(what));
  }
  void after(Duration delay, Callback<void()> what) const { at(now() + delay, std::move(what)); }

  /// One attempt. `timeout` is for the member. After `limit`, `done` receives kUnknown. A temporary or
  /// ambiguous result makes the line suspect or leave the member.
  void attempt(const rpc::Request& request, Duration timeout, Duration limit, Done done);
  /// One attempt with the usual limits.
  void attempt(const rpc::Request& request, Done done);
  /// Repeats an idempotent request until it has a definite result. Errors: also kUnknown, at the deadline.
  void call(const rpc::Request& request, Instant deadline, Done done);
  /// The next attempt goes to another member.
  void leave() { move_to(member_ + 1); }

  static bool is_definite(const Result<rpc::Answer>& answer);

 private:
  enum class Source { kMember, kLine };
  using Received = std::function<void(Result<rpc::Answer>, Source)>;

  void send(std::size_t number, const rpc::Request& request, Duration timeout, Duration limit, Received done);
  void deliver(Member& member, const rpc::Request& request, Duration timeout, const Received& done);
  void judge_member(const Result<rpc::Answer>& answer, Source source);
  void start_due_round();
  void probe(std::size_t number, session::Search::Round round);
  void move_to(std::size_t number);
  void check_header(Member& member, const rpc::Answer& answer, Revision floor);
  Duration draw_delay();

  Stage& stage_;
  Random random_;
  Clock clock_;
  std::size_t member_;
  bool is_suspect_ = false;
  session::Search search_;
};

}  // namespace holdfast::sim
