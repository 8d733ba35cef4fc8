#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <utility>

#include "base/callback.h"

namespace holdfast::net {

/// Shares the loop between handshakes of TLS that others begin and everything else. A handshake takes as much
/// processor time as dozens of calls: however many come at once, they get a third of the time, and the memory
/// of a bounded number. Those for which there is no time soon are refused, so that their callers turn to
/// another member and the time goes to callers that still wait.
///
/// An asio service, one for each loop. Thread: the loop's.
class Handshakes : public asio::execution_context::service {
 public:
  using key_type = Handshakes;
  static asio::execution_context::id id;

  explicit Handshakes(asio::execution_context& context)
      : service(context), rest_(static_cast<asio::io_context&>(context)) {}

  enum class Step { kFirstOfClient, kFirstOfMember, kNext };
  /// Runs `step` in turn, not inside this call. Each kind has a queue for each host, and the queues take
  /// turns: a host that floods keeps no other one out, clients no member, and newcomers nobody who has begun.
  /// `is_late`: it waited for so long, and others do too, that a first step is not worth its time any more.
  void run(Step kind, const asio::ip::address& host, Callback<void(bool is_late)> step);
  /// How many steps have run with `is_late`.
  std::uint64_t late_steps() const { return late_steps_; }

  /// A handshake that has begun: it holds memory until it is over.
  class UnderWay {
   public:
    /// `give_up` ends it, this too; run if there are too many, and it is the oldest.
    UnderWay(Handshakes& all, Callback<void()> give_up);
    ~UnderWay();
    UnderWay(const UnderWay&) = delete;
    UnderWay& operator=(const UnderWay&) = delete;

   private:
    Handshakes& all_;
    std::list<Callback<void()>>::iterator place_;
  };

 private:
  using Time = std::chrono::steady_clock::time_point;
  using Queue = std::pair<Step, asio::ip::address>;
  struct Waiting {
    Callback<void(bool is_late)> step;
    Time since;
  };

  void shutdown() noexcept override { queues_.clear(); }
  void run_soon();
  void run_some();
  void run_next();

  asio::steady_timer rest_;
  std::map<Queue, std::deque<Waiting>> queues_;  // none is empty
  Queue last_;                                   // whose turn it was
  bool is_due_ = false;                          // run_some()
  Time paid_until_{};                            // by then others have had their share of the time
  std::list<Callback<void()>> under_way_;        // what gives each up, the oldest first
  std::uint64_t late_steps_ = 0;
};

}  // namespace holdfast::net
