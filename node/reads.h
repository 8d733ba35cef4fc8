#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "node/bounds.h"
#include "node/earliest.h"
#include "raft/inputs.h"

/// Calls that may look at the state only once it is proved that this member still leads: linearizable reads,
/// and renewals of leases. At a follower, reads that wait until its leader has proved that it does.
///
///     add() --> waiting --ask()--> asked (one id for all) --confirmed()--> until applied --> ready
///
/// All that come while a question is out share the next one, which waits for the answer, but not for longer
/// than raft::kLongWay. A question costs a message to and from every member, so calls that are in no hurry,
/// as renewals are, do not ask one each: they go with the next one that is asked anyway, or wait a little for
/// each other. Ref: Diss. §6.4
namespace holdfast::node {

class Reads {
 public:
  using Ready = Callback<void(Result<void>)>;

  /// So long after a question those that are in no hurry wait for each other.
  static constexpr Duration kGather = milliseconds(2);
  /// Or until together they count for so much.
  static constexpr std::size_t kGatheredWeight = 500;
  /// A question that takes as long counts as slow.
  static constexpr Duration kSlow = milliseconds(100);

  void add(Instant deadline, Ready ready);
  /// In no hurry. `weight`: how many such calls it stands for; one that is worth a question gets it at once.
  void add_deferrable(Instant deadline, std::size_t weight, Ready ready);

  /// There are some to ask for, and it is time.
  bool can_ask(Instant now) const { return !waiting_.empty() && now >= ask_from(); }
  /// Returns: the id to ask under. Without waiting reads, the question only measures freshness.
  std::uint64_t ask(Instant now);
  /// The answers. One to a question that is not out any more is ignored.
  void confirmed(Instant now, std::uint64_t id, Index read_index);
  void unconfirmed(Instant now, std::uint64_t id, const Error& why);

  /// Everything up to `applied` can be seen: runs those that waited for it.
  /// Returns: when the newest question was asked whose index has now become visible, if there is one.
  std::optional<Instant> applied(Index applied);
  /// When the last question was asked, or kNever while a question waits for its answer or for its index.
  Instant idle_since() const { return asked_.empty() && confirmed_.empty() ? asked_at_ : kNever; }
  /// Those whose time is over are told kUnavailable.
  void expire(Instant now);
  void fail_all(const Error& why);
  /// When expire() is due, or a question for those that gather: whoever adds asks at once what can be asked.
  Instant due() const;
  void count(Held& held) const {
    held.reads_failed = failed_;
    held.slow_confirmations = slow_;
  }

 private:
  struct Read {
    Instant deadline;
    Ready ready;
  };
  struct Batch {
    Index read_index;
    Instant asked_at;
    std::vector<Read> reads;
  };
  struct Question {
    std::uint64_t id = 0;
    Instant asked_at;
    std::vector<Read> reads;
  };
  /// Returns: the question; nothing if it is not out.
  std::optional<Question> answered(Instant now, std::uint64_t id);
  void take_overdue(std::vector<Read>& from, Instant now, std::vector<Ready>& overdue);
  bool pressing() const { return urgent_ || gathered_ >= kGatheredWeight; }
  Instant ask_from() const {
    if (!asked_.empty()) return asked_at_ + raft::kLongWay;
    return pressing() ? Instant::min() : asked_at_ + kGather;
  }

  std::vector<Read> waiting_;
  bool urgent_ = false;           // one of waiting_ at least is in a hurry
  std::size_t gathered_ = 0;      // what the others count for
  Instant asked_at_ = Instant();  // the last question; what is far in the past cannot be reckoned with
  std::deque<Question> asked_;    // those that are out
  std::deque<Batch> confirmed_;   // read indexes never fall
  std::uint64_t last_id_ = 0;
  Earliest earliest_;
  std::uint64_t failed_ = 0;
  std::uint64_t slow_ = 0;  // questions
};

}  // namespace holdfast::node
