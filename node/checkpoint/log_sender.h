#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/lifetime.h"
#include "node/ports/log_store.h"
#include "raft/core.h"

namespace holdfast::node {

/// Sends a follower the entries that the leader has compacted in memory but still has on disk. These are
/// mostly the entries that were written while the follower received a snapshot.
///
/// The messages are ordinary AppendEntries with committed entries. The Raft core processes the replies, and
/// takes over when the follower reaches the log in memory. A follower whose entries are gone needs a
/// snapshot.
class LogSender {
 public:
  struct Options {
    std::size_t message_bytes = 1 << 20;
    Duration ask_again = std::chrono::seconds(1);  ///< without an acknowledgement
    Duration silence = std::chrono::seconds(2);    ///< then nothing more is read for the follower
    Duration patience = std::chrono::seconds(30);  ///< then nothing is kept for a silent follower
  };
  /// Returns the term of a checkpoint's last entry, which may be gone from the disk.
  using TermAt = std::function<std::optional<Term>(Index)>;
  using Send = std::function<void(MemberId, Index previous, Term previous_term, std::vector<raft::Entry>)>;
  static constexpr std::size_t kMessagesInFlight = 4;

  /// `changed` is called when run() is due before due().
  LogSender(Options options, LogStore& store, TermAt term_at, Send send, std::function<void()> changed);

  /// Returns: `followers`, of which only those need a snapshot that the log cannot serve.
  std::vector<raft::FollowerStatus> run(Instant now, std::vector<raft::FollowerStatus> followers,
                                        Index newest_checkpoint);
  /// The follower does not have the entry at `previous`.
  void rejected(MemberId from, Index previous);
  /// This member does not lead any more.
  void stop() { lagging_.clear(); }

  bool busy() const { return !lagging_.empty(); }
  Instant due() const { return busy() ? next_run_ : kNever; }
  /// The log on disk should keep this entry and the later ones.
  std::optional<Index> needed() const;

 private:
  /// A follower from the time when it falls behind the log in memory, until it reaches the newest checkpoint.
  struct Lagging {
    Index match;
    bool needs_snapshot = false;  // until `match` changes
    Index sent = match;
    Term sent_term = {};
    std::deque<Index> in_flight = {};  // the last entry of each message
    std::uint64_t read = 0;            // the number of the running read; zero: none
    bool is_asked = false;             // whether it has the entry at `sent`
    Instant ask_at = kNever;
  };
  void track(Instant now, const raft::FollowerStatus& follower, Index newest_checkpoint);
  void serve(Instant now, MemberId member, Lagging& lagging, Index newest_checkpoint);
  void send(MemberId member, Lagging& lagging, std::optional<Term> previous_term,
            std::vector<raft::Entry> entries, Index last);

  const Options options_;
  LogStore& store_;
  const TermAt term_at_;
  const Send send_;
  const std::function<void()> changed_;

  std::map<MemberId, Lagging> lagging_;
  std::uint64_t last_read_ = 0;
  Instant next_run_;
  Lifetime lifetime_;
};

}  // namespace holdfast::node
