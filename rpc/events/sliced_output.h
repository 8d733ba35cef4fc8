#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "node/fair_task_queue.h"
#include "node/lifetime.h"

namespace holdfast::rpc {

struct ServiceContext;

/// Bytes that many streams send. Each piece is encoded when the first stream needs it.
class SharedText {
 public:
  /// Appends to `out` until `out` has at least `bytes`. Returns true if the text is complete.
  using Encoder = Callback<bool(std::string& out, std::size_t bytes)>;

  explicit SharedText(Encoder encode) : encode_(std::move(encode)) {}

  /// Returns true if the piece is the last one. Requires: the previous piece was requested before.
  bool append_piece(std::size_t index, std::string& out);

 private:
  Encoder encode_;  // empty once the text is complete
  std::vector<std::string> pieces_;
};

/// The output that a stream has yet to send. It is passed on one piece at a time, in the connection's turns
/// in the fair queue and at the rate at which the client reads. A large event therefore does not block the
/// loop, and a client that does not read holds a copy of only one piece. Thread: the loop's.
class SlicedOutput {
 public:
  /// `write` receives each piece. It must not destroy this object.
  SlicedOutput(ServiceContext& context, node::FairTaskQueue::Owner connection,
               Callback<void(std::string_view)> write);

  void add(std::string_view text);
  /// Owners of `text`: its event, and the streams that are sending it.
  void add(std::shared_ptr<SharedText> text);
  /// Writes the first piece of what was added, unless earlier output is still waiting. The caller should be
  /// a task of the fair queue.
  void start();
  /// The stream has sent the previous piece. The next piece, if any, is written in a later turn.
  void resume();
  bool empty() const { return parts_.empty(); }

 private:
  struct Part {
    std::string own = {};
    std::shared_ptr<SharedText> shared = {};  // follows `own`
    std::size_t next_piece = 0;
  };
  enum class State { kIdle, kWaitingForStream, kWaitingForTurn };

  Part& open_part();
  void write_piece();

  ServiceContext& context_;
  const node::FairTaskQueue::Owner connection_;
  Callback<void(std::string_view)> write_;
  std::list<Part> parts_;
  State state_ = State::kIdle;
  node::Lifetime lifetime_;
};

}  // namespace holdfast::rpc
