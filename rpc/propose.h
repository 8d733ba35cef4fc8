#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

#include "node/node.h"
#include "rpc/loop.h"
#include "rpc/pending.h"
#include "rpc/write_admission.h"

namespace holdfast::rpc {

struct Proposal {
  state::Operation operation;
  bool uses_session = true;       ///< the call's session remembers the outcome for a retry
  std::vector<Right> reads = {};  ///< the keys that the response may show, authorized with the operation
};

/// The error for a stamp whose recorded reply belongs to another kind of command.
inline Error reused_sequence() {
  return {Errc::kInvalidArgument,
          "the session has already used this sequence number for another kind of request; number requests "
          "from 1 and use each number once"};
}

/// Passes the operations of calls through WriteAdmission into the log. Thread: the loop's.
class Proposer {
 public:
  Proposer(Loop& loop, node::Node& node)
      : loop_(loop), node_(node), admission_(loop, [&node] { return node.write_pace(); }) {}

  /// Proposes the operation after its admission, unless the call is destroyed first. If the operation takes
  /// effect, `then(Pending, Reply)` runs. Otherwise the call ends with the error.
  /// `Reply`: the operation's alternative of state::ReplyBody.
  template <typename Reply, typename Then>
  void propose(Proposal&& proposal, Duration within, Pending&& pending, Then then) {
    if (!pending.is_wanted()) return;
    const std::size_t bytes = kEntryBytes + pending.route().content_bytes;
    if (admission_.try_admit(pending.options().connection(), bytes, pending.route().has(Route::kRelease)))
      return submit<Reply>(proposal, bytes, within, pending, then);
    const node::FairTaskQueue::Owner owner = pending.options().share();
    admission_.wait(owner, bytes,
                    [this, proposal = std::move(proposal), bytes, deadline = loop_.now() + within,
                     pending = std::move(pending), then]() mutable {
                      if (!pending.is_wanted()) return admission_.cancel(bytes);
                      const Duration left = std::max<Duration>(deadline - loop_.now(), Duration(0));
                      submit<Reply>(proposal, bytes, left, pending, then);
                    });
  }

  /// The same for a call whose response is the operation's reply.
  template <typename Reply>
  void write(Proposal&& proposal, Duration within, Pending&& pending) {
    propose<Reply>(std::move(proposal), within, std::move(pending),
                   [](Pending applied, Reply&& reply) { applied.end(Answer(std::move(reply))); });
  }

 private:
  /// An estimate of a log entry without keys and values.
  static constexpr std::size_t kEntryBytes = 256;

  /// Moves from `proposal` and `pending`.
  template <typename Reply, typename Then>
  void submit(Proposal& proposal, std::size_t bytes, Duration within, Pending& pending, const Then& then) {
    pending.reached(Pending::Point::kProposed);
    const state::Stamp stamp = proposal.uses_session ? pending.options().stamp : state::Stamp();
    std::optional<state::Author> author = pending.author();
    if (author && author->user) author->reads = std::move(proposal.reads);
    auto applied = [this, bytes, then, pending = std::move(pending)](state::Reply&& reply) mutable {
      admission_.done(bytes);
      if (!pending.is_wanted()) return;
      if (!reply) return pending.end(fail(std::move(reply.error())));
      pending.reached(Pending::Point::kApplied);
      Reply* const expected = std::get_if<Reply>(&*reply);
      if (!expected) return pending.end(fail(reused_sequence()));
      then(std::move(pending), std::move(*expected));
    };
    node_.propose(std::move(proposal.operation), stamp, within, std::move(applied), std::move(author));
  }

  Loop& loop_;
  node::Node& node_;
  WriteAdmission admission_;
};

}  // namespace holdfast::rpc
