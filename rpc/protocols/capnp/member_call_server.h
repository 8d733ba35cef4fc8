#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "node/lifetime.h"
#include "node/ports/member_calls.h"
#include "rpc/protocol_context.h"

namespace holdfast::rpc {

/// Answers the calls that other members pass on. Thread: the loop's.
class MemberCallServer {
 public:
  MemberCallServer(ProtocolContext& context, node::MemberCalls& calls);
  ~MemberCallServer();
  MemberCallServer(const MemberCallServer&) = delete;
  MemberCallServer& operator=(const MemberCallServer&) = delete;

 private:
  class ServedCall;

  Callback<void()> serve(MemberId from, const Blob& bytes, node::MemberCalls::Answered answered);
  /// Destroys it, but not from inside what it called.
  void drop_soon(std::uint64_t number);

  ProtocolContext& context_;
  node::MemberCalls& calls_;
  std::uint64_t last_ = 0;
  std::unordered_map<std::uint64_t, std::unique_ptr<ServedCall>> under_way_;
  std::vector<std::uint64_t> over_;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
