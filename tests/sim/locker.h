#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tests/sim/actors.h"

namespace holdfast::sim {

/// Tries, queues, holds, releases, gives up, as the SDK's lock guard does it. Some have a lease for each
/// claim, which they revoke at its end, others one for all of them.
class Locker final : public Actor {
 public:
  /// Most lockers of a world have the same kind, so that they meet.
  enum class Kind {
    kExclusive,
    kReadersAndWriters,  ///< also of several locks at once
    kPermits,
    kCandidates,  ///< who also proclaim, hand over, and ask each other to resign
    kRuns,        ///< that are made once
    kOuter,       ///< readers and writers that run a kInner locker during some of their holds
    kInner,       ///< requests a lock inside the hold of its kOuter locker
  };

  /// All kinds but the first also use lock delays and minimum hold times, unlock each other, and send
  /// requests under a second owner. Writers downgrade.
  Locker(Surroundings surroundings, Random random, int number, Kind kind = Kind::kExclusive);
  void start() override;
  void finish() override;
  bool idle() const override { return !busy_ && (!inner_ || inner_->idle()); }
  void abandon() override { session_ ? session_->abandon() : lease().drop(); }

 private:
  KeptLease& lease() { return session_ ? session_->lease() : *lease_; }
  session::Repeat repeat() const { return session_ ? session::Repeat::kStamped : session::Repeat::kHarmless; }
  void next();
  void with_lease();
  void acquire();
  void draw_terms();
  void draw_tables();
  void draw_outer_tables();
  void draw_inner_tables();
  void run_inside(const lock::Acquire& outer);
  void meddle();
  void start_run(Token token);
  void granted(Token token);
  void hold(Token token);
  void end_hold(Token token);
  void let_go();
  void downgrade(Token token);
  void release(Token token);
  void send_release(state::ReleaseLock release);
  void cancel();
  void revoke(bool acknowledged);
  void over(bool acknowledged);

  template <typename Operation>
  void say(Operation operation, Duration total, std::function<void(const state::Reply&)> done);

  Surroundings world_;
  Random random_;
  Caller caller_;
  const Kind kind_;
  std::string name_;
  milliseconds ttl_;
  std::optional<Session> session_;
  std::optional<KeptLease> lease_;
  std::unique_ptr<Locker> inner_;  // of kOuter
  lock::Acquire outer_;            // of kInner: the request of the enclosing hold
  lock::Acquire wish_;
  std::uint64_t attempts_ = 0;
  Token held_;  // none: it does not believe that it holds anything
  bool busy_ = false;
  bool finishing_ = false;
};

}  // namespace holdfast::sim
