#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/limits.h"
#include "node/fair_task_queue.h"
#include "node/lifetime.h"

namespace holdfast::rpc {

class ProtocolContext;

/// How much of a large response or event is encoded in one turn.
constexpr std::size_t kOutputSliceBytes = 32 * limits::kKiB;

/// Appends the next slice of a text to `out`, and returns true if the text is complete. A slice has about
/// kOutputSliceBytes, but may be empty. `out` may or may not contain the earlier slices.
using SliceGenerator = Callback<bool(std::string& out)>;

/// Bytes that many streams send. Each slice is encoded when the first stream needs it.
class SharedText {
 public:
  /// Appends to `out` until `out` has at least `bytes`. Returns true if the text is complete.
  using Encoder = Callback<bool(std::string& out, std::size_t bytes)>;

  explicit SharedText(Encoder encode) : encode_(std::move(encode)) {}

  /// Returns true if the slice is the last one. Requires: the previous slice was requested before.
  bool append_slice(std::size_t index, std::string& out);

 private:
  Encoder encode_;  // empty once the text is complete
  std::vector<std::string> slices_;
};

/// The output that a response or stream has yet to send. It is passed on one slice at a time, in the
/// connection's turns in the fair queue and at the rate at which the client reads. A large text therefore
/// does not block the loop, and a client that does not read holds a copy of only one slice. Thread: the
/// loop's.
class PacedOutput {
 public:
  /// `write` receives each slice. It must not destroy this object.
  PacedOutput(ProtocolContext& context, node::FairTaskQueue::Owner connection,
              Callback<void(std::string_view)> write);

  void add(std::string_view text);
  /// The generator is called at most once per turn.
  void add_generator(SliceGenerator generate);
  /// Owners of `text`: its event, and the streams that are sending it.
  void add(std::shared_ptr<SharedText> text);
  /// Writes the first slice of what was added, unless earlier output is still waiting. The caller should be
  /// a task of the fair queue.
  void start();
  /// The stream is ready for more. The next slice, if any, is written in a later turn.
  void resume();
  bool empty() const { return parts_.empty(); }

 private:
  struct Part {
    std::string text = {};
    SliceGenerator generate = {};  // follows `text`
  };
  enum class State { kIdle, kWaitingForStream, kWaitingForTurn };

  Part& open_part();
  void write_slice();

  ProtocolContext& context_;
  const node::FairTaskQueue::Owner connection_;
  Callback<void(std::string_view)> write_;
  std::list<Part> parts_;
  State state_ = State::kIdle;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
