#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/callback.h"
#include "base/result.h"
#include "rpc/auth/hash_queue.h"
#include "rpc/auth/secrets.h"
#include "rpc/loop.h"

namespace holdfast::rpc {

/// Verifies and hashes passwords, and rate limits guessing for each source (a user at a client host).
///
/// The attempts of a source are served in order of arrival:
///
///     waiting --> abandoned or timed out: dropped
///             --> cached verdict: returned, at no cost
///             --> cache miss: the source pauses --> hash --> correct: the source resumes
///                                                        --> wrong: the source resumes after a delay
///
/// Invariant: a password is compared with nothing until the attempt is first in the queue of a source that is
/// not paused, and a cache miss counts as a guess unless the password proves correct. Neither the cache nor
/// the queue limits can therefore be used to test passwords faster than the delay allows: at most 7 + t / 2
/// guesses in t seconds. A correct password does not reset the delay, because a guesser may share its host
/// with a legitimate client.
///
/// Thread: the loop's.
class PasswordQueue {
 public:
  struct Source {
    std::string host;
    std::string user;
    friend auto operator<=>(const Source&, const Source&) = default;
  };
  struct Attempt {
    Source source;
    std::string password;
    Instant deadline;
    Callback<bool()> is_wanted;  ///< false once the client has abandoned the attempt
  };
  struct Check {
    Attempt attempt;
    std::string stored_hash;   ///< empty if the user is unknown or has no password
    bool always_hash = false;  ///< a correct password costs a hash even if the verdict is cached
    Callback<void(Result<bool>)> done;
  };

  explicit PasswordQueue(Loop& loop) : loop_(loop) {}

  /// Must precede all other calls. `secrets` outlives the queue.
  void open(Secrets& secrets);

  /// In both functions, `done` may run before the function returns, and may not run for an abandoned attempt.
  /// Errors: kOverloaded if the queue is full or the deadline passes in the queue.
  void verify(Check check);
  void hash(Attempt attempt, Callback<void(Result<std::string>)> done);

  /// A fast digest with a random salt that never leaves this process.
  std::string fingerprint(const std::string& stored_hash, const std::string& password) const;
  /// The number of rejected attempts, repeats included, since the source last had none for five minutes.
  std::uint64_t failures(const Source& source) const;

 private:
  struct SourceQueue {
    std::list<Check> waiting;
    bool is_hashing = false;  // a cache miss is in hashes_
    std::unique_ptr<Loop::Timer> timer;
  };
  struct Failures {
    std::uint64_t attempts = 0;
    Instant last_attempt;
    std::uint64_t guesses = 0;
    Instant last_guess;
  };
  struct Verdict {
    bool is_correct = false;
    Instant last_used;
  };
  using VerdictKey = std::pair<Source, std::string>;  // with the fingerprint

  bool has_capacity(const Source& source) const;
  bool reserve(const Source& source);
  void release(const Source& source);
  bool is_live(Attempt& attempt) const;

  void advance(Source source);
  void serve(Check check);
  void compute(Check check, VerdictKey key);
  void finish(Check& check, Result<bool> is_correct);
  void resume(const Source& source);

  void count_guess(const Source& source);
  Instant paused_until(const Source& source) const;
  bool has_verdicts(const Source& source) const;
  void cache(VerdictKey key, bool is_correct);
  void schedule_sweep();

  Loop& loop_;
  Secrets* secrets_ = nullptr;
  std::string salt_;
  HashQueue hashes_;
  std::map<Source, SourceQueue> queues_;
  std::size_t pending_ = 0;  // attempts in queues_ and hashes_
  std::map<std::string, std::size_t> pending_by_host_;
  std::map<std::string, std::size_t> pending_by_user_;
  std::map<VerdictKey, Verdict> verdicts_;
  std::map<Source, Failures> failures_;  // bounded: each entry needs a recent hash or a cached verdict
  std::unique_ptr<Loop::Timer> sweep_;
};

}  // namespace holdfast::rpc
