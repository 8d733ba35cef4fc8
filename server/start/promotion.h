#pragma once

#include <memory>

#include "raft/types.h"
#include "rpc/call_sequence.h"
#include "rpc/service_context.h"

namespace holdfast::server {

/// Gives this member its name, and makes it a voter once it has caught up, if it was added by its address to
/// be one: nobody waits for that then (rpc/methods/membership.h). Thread: the loop's.
class Promotion {
 public:
  /// Outlives it.
  explicit Promotion(rpc::ServiceContext& context) : context_(context), calls_(context) {}

  void start();

 private:
  const raft::Member* self_as_learner() const;

  rpc::ServiceContext& context_;
  rpc::CallSequence calls_;
  std::unique_ptr<rpc::Loop::Timer> pause_;
};

}  // namespace holdfast::server
