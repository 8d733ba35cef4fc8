#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "rpc/other_members.h"
#include "tests/sim/member.h"

namespace holdfast::sim {

/// Carries the calls that one process passes on to its leader, and their answers.
class PassedCalls final : public rpc::OtherMembers {
 public:
  PassedCalls(Member& from, Schedule& schedule, Network& network, std::function<Member*(MemberId)> find);

  std::unique_ptr<Waiting> call(const Target& to, const rpc::Request& request,
                                const rpc::CallOptions& options, std::optional<Duration> within,
                                Callback<void(rpc::ForwardResult)> done) override;

 private:
  class Call;

  Member& from_;
  Schedule& schedule_;
  Network& network_;
  std::function<Member*(MemberId)> find_;
};

}  // namespace holdfast::sim
