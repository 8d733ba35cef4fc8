#include "tests/sim/passed_calls.h"

#include <cstdint>
#include <utility>

#include "tests/sim/service.h"

namespace holdfast::sim {

namespace {

using Fate = rpc::ForwardResult::Fate;

constexpr milliseconds kBetweenLooks{100};

}  // namespace

/// Goes with the process that waits. The other member goes on with the call all the same.
class PassedCalls::Call final : public Waiting {
 public:
  Call(PassedCalls& calls, Member& to, Callback<void(rpc::ForwardResult)> done)
      : calls_(calls), to_(to), incarnation_(to.incarnation()), done_(std::move(done)) {}

  void send(const rpc::Request& request, rpc::CallOptions options, std::optional<Duration> within) {
    if (!is_connected()) return end_soon({Fate::kNotSent, fail(Errc::kUnavailable, "no way to the leader")});
    if (const auto caller = options.caller) {
      // As much of it as members tell each other.
      options.caller = std::make_shared<const rpc::Caller>(
          rpc::Caller{caller->address, caller->user, caller->names, caller->connection, caller->token_hash,
                      Index(), caller->lasts, caller->proven});
      options.caller->proven_at = caller->proven_at;
    }
    auto answered = lifetime_.guard([this, options](Result<rpc::Answer> answer) {
      if (is_connected())
        end_soon({Fate::kAnswered, std::move(answer), options.token_user(),
                  to_.service().context().protocols.revision()});
    });
    calls_.schedule_.after(calls_.network_.delay(),
                           [to = &to_, incarnation = incarnation_, request, options, answered] {
                             to->run_if(incarnation, [to, request, options, answered]() mutable {
                               to->service().call(request, options, std::move(answered));
                             });
                           });
    look_later(within ? calls_.schedule_.now() + *within : kNever);
  }

 private:
  bool is_connected() const {
    const MemberId from = calls_.from_.id();
    return to_.up() && to_.incarnation() == incarnation_ && calls_.network_.connected(from, to_.id()) &&
           calls_.network_.connected(to_.id(), from);
  }

  /// An answer may have been lost while the two were apart for a moment, so a wait without a limit also ends
  /// after a while, as when its connection breaks.
  void look_later(Instant deadline) {
    constexpr int kMostLooks = 30;
    calls_.schedule_.after(kBetweenLooks, lifetime_.guard([this, deadline] {
      if (is_connected() && calls_.schedule_.now() < deadline && ++looks_ < kMostLooks)
        return look_later(deadline);
      end_soon({Fate::kLost, fail(Errc::kUnavailable, "the leader is silent")});
    }));
  }

  void end_soon(rpc::ForwardResult outcome) {
    if (std::exchange(is_over_, true)) return;
    auto end = lifetime_.guard([this, outcome = std::move(outcome)]() mutable {
      auto done = std::move(done_);  // it may destroy this
      done(std::move(outcome));
    });
    calls_.schedule_.after(calls_.network_.delay(), [from = &calls_.from_, end = std::move(end)]() mutable {
      from->run(std::move(end));
    });
  }

  PassedCalls& calls_;
  Member& to_;
  const std::uint64_t incarnation_;
  Callback<void(rpc::ForwardResult)> done_;
  int looks_ = 0;
  bool is_over_ = false;
  node::Lifetime lifetime_;
};

PassedCalls::PassedCalls(Member& from, Schedule& schedule, Network& network,
                         std::function<Member*(MemberId)> find)
    : from_(from), schedule_(schedule), network_(network), find_(std::move(find)) {}

std::unique_ptr<rpc::OtherMembers::Waiting> PassedCalls::call(const Target& to, const rpc::Request& request,
                                                              const rpc::CallOptions& options,
                                                              std::optional<Duration> within,
                                                              Callback<void(rpc::ForwardResult)> done) {
  auto passed = std::make_unique<Call>(*this, *find_(to.id), std::move(done));
  passed->send(request, options, within);
  return passed;
}

}  // namespace holdfast::sim
