#pragma once

#include <list>
#include <memory>
#include <utility>

#include "rpc/call.h"

namespace holdfast::rpc {

/// Calls that are made one after the other, or beside each other, on the way to one answer. Destroying it
/// ends all waiting. Thread: the loop's.
class CallSequence {
 public:
  explicit CallSequence(const CallLayer& layer);
  ~CallSequence();
  CallSequence(const CallSequence&) = delete;
  CallSequence& operator=(const CallSequence&) = delete;

  /// `done` runs once, maybe at once. It may ask for more, but must not destroy this.
  void ask(Request request, const CallOptions& options, Callback<void(Result<Answer>)> done);

 private:
  class Step;

  const CallLayer layer_;
  std::list<std::unique_ptr<Step>> steps_;  // some are over: they go when there is a further one
};

}  // namespace holdfast::rpc
