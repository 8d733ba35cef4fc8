#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/cpp/session/claim.h"
#include "tests/sim/clients/line.h"
#include "tests/sim/clients/renewer.h"

namespace holdfast::sim {

/// Acquires and releases exclusive locks again and again, as session::Claim decides.
///
/// It waits like the C++ library in a request that stays open, or like the HTTP SDKs after `locks/enqueue`.
/// Repeating that request stands in for their watch of claims.
class LockClient {
 public:
  /// What the application sees.
  struct Observer {
    std::function<void(const LockClient&)> started_work;
    std::function<void(const LockClient&)> lost_lock;
  };

  LockClient(Line& line, Random random, std::uint64_t number, milliseconds ttl, Observer observer);

  void start() { pause(); }
  /// From now on, every request waits until it is granted.
  void stop_giving_up() { gives_up_ = false; }
  /// Starts no further acquisition until wake(), so that the lease stays a spare.
  void rest() { is_resting_ = true; }
  void wake() { is_resting_ = false; }
  /// While this client holds the first lock, `inner` requests the second, and the hold waits for that.
  void enclose(LockClient& inner);
  /// Ends the current acquisition, and starts no other.
  void finish();

  const std::string& name() const { return name_; }
  const Line& line() const { return line_; }
  const std::string& lock() const { return request_.lock; }
  const lock::Terms& terms() const { return request_.terms; }
  /// When the first client may have requested the run of terms().
  Instant run_due() const { return run_due_; }
  /// Null between two acquisitions.
  const session::Claim* claim() const { return claim_ ? &*claim_ : nullptr; }
  /// Whether the application may believe that it holds lock().
  bool is_safe() const;
  std::uint64_t grants() const { return grants_; }

 private:
  using State = session::Claim::State;

  void pause();
  void begin();
  void draw_request();
  void advance();
  void use(const Renewer::Lease& lease, bool is_reused);
  void request();
  void answered(const Result<rpc::Answer>& answer);
  void await_watch();
  void start_run();
  void work();
  void end_work();
  void downgrade();
  void release();
  void keep_idle();
  void check_idle();
  void withdraw();
  void end();
  /// Returns: `step`, which does nothing once the client has moved to another step.
  template <typename Step>
  auto in_this_step(Step step) {
    return [this, number = step_, step](const auto&... arguments) {
      if (number == step_) step(arguments...);
    };
  }

  Line& line_;
  Renewer renewer_{line_};
  Random random_;
  const std::string name_;
  const milliseconds ttl_;
  const bool enqueues_;
  const Observer observer_;
  bool gives_up_ = true;
  bool is_finishing_ = false;
  bool is_resting_ = false;
  std::uint64_t grants_ = 0;
  const LockClient* outer_ = nullptr;
  const LockClient* inner_ = nullptr;
  Token enclosing_token_;  ///< each outer hold has one nested request

  std::uint64_t attempt_;
  std::uint64_t step_ = 0;
  lock::Acquire request_;
  Instant run_due_;
  std::optional<session::Claim> claim_;
  Renewer::Lease idle_;
  Instant idle_since_;
};

}  // namespace holdfast::sim
