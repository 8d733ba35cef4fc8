#include "rpc/auth/password_queue.h"

#include <algorithm>
#include <chrono>

namespace holdfast::rpc {

namespace {

constexpr std::size_t kMaxPendingAttempts = 8192;
constexpr std::size_t kMaxAttemptsPerHost = 4096;
constexpr std::size_t kMaxAttemptsPerUser = 4096;
constexpr std::size_t kMaxAttemptsPerSource = 2048;
constexpr std::size_t kMaxVerdicts = 4096;
constexpr std::size_t kAttemptsPerSlice = 64;
constexpr std::uint64_t kFreeGuesses = 3;
constexpr milliseconds kFirstDelay{250};
/// Up to 2 s, so that a correct password is still accepted within a client's usual timeout.
constexpr std::uint64_t kMaxDoublings = 3;
constexpr std::chrono::minutes kAttemptRetention{5};
constexpr std::chrono::minutes kAttemptSweepInterval{1};

std::unexpected<Error> too_many_attempts() {
  return fail(Errc::kOverloaded, "too many password checks are pending; try again later");
}

}  // namespace

void PasswordQueue::open(Secrets& secrets) {
  secrets_ = &secrets;
  salt_ = secrets.new_token();
}

void PasswordQueue::verify(Check check) {
  const Source source = check.attempt.source;
  if (!reserve(source)) return check.done(too_many_attempts());
  queues_[source].waiting.push_back(std::move(check));
  advance(source);
}

void PasswordQueue::hash(Attempt attempt, Callback<void(Result<std::string>)> done) {
  const Source source = attempt.source;
  if (!reserve(source)) return done(too_many_attempts());
  hashes_.add(source.host, source.user,
              [this, attempt = std::move(attempt), done = std::move(done)]() mutable {
                release(attempt.source);
                if (!is_live(attempt)) {
                  done(too_many_attempts());
                  return false;
                }
                secrets_->hash_password(attempt.password,
                                        [this, hashed = std::move(done)](Result<std::string> result) mutable {
                                          hashed(std::move(result));
                                          hashes_.done();
                                        });
                return true;
              });
}

std::string PasswordQueue::fingerprint(const std::string& stored_hash, const std::string& password) const {
  return secrets_->digest(salt_ + ' ' + std::to_string(stored_hash.size()) + ' ' + stored_hash + password);
}

std::uint64_t PasswordQueue::failures(const Source& source) const {
  const auto found = failures_.find(source);
  if (found == failures_.end() || loop_.now() - found->second.last_attempt > kAttemptRetention) return 0;
  return found->second.attempts;
}

// --- Queue limits

bool PasswordQueue::has_capacity(const Source& source) const {
  const auto host = pending_by_host_.find(source.host);
  const auto user = pending_by_user_.find(source.user);
  const auto queue = queues_.find(source);
  return pending_ < kMaxPendingAttempts &&
         (host == pending_by_host_.end() || host->second < kMaxAttemptsPerHost) &&
         (user == pending_by_user_.end() || user->second < kMaxAttemptsPerUser) &&
         (queue == queues_.end() || queue->second.waiting.size() < kMaxAttemptsPerSource);
}

bool PasswordQueue::reserve(const Source& source) {
  if (!has_capacity(source)) {
    for (auto& entry : queues_) {
      const std::size_t abandoned =
          entry.second.waiting.remove_if([](Check& check) { return !check.attempt.is_wanted(); });
      for (std::size_t i = 0; i < abandoned; ++i) release(entry.first);
    }
    if (!has_capacity(source)) return false;
  }
  ++pending_;
  ++pending_by_host_[source.host];
  ++pending_by_user_[source.user];
  return true;
}

void PasswordQueue::release(const Source& source) {
  --pending_;
  if (--pending_by_host_.at(source.host) == 0) pending_by_host_.erase(source.host);
  if (--pending_by_user_.at(source.user) == 0) pending_by_user_.erase(source.user);
}

bool PasswordQueue::is_live(Attempt& attempt) const {
  return attempt.is_wanted() && loop_.now() <= attempt.deadline;
}

// --- Serving the attempts of a source

void PasswordQueue::advance(Source source) {
  for (std::size_t served = 0;; ++served) {
    // A callback may have submitted another attempt, and thereby changed queues_.
    const auto found = queues_.find(source);
    if (found == queues_.end() || found->second.is_hashing) return;
    SourceQueue& queue = found->second;
    if (queue.waiting.empty()) {
      queues_.erase(found);
      return;
    }
    const Instant now = loop_.now();
    const Instant start = std::max(now, paused_until(source));
    if (start > now || served == kAttemptsPerSlice) {
      queue.timer = loop_.after(start - now, [this, source = std::move(source)] { advance(source); });
      return;
    }
    Check check = std::move(queue.waiting.front());
    queue.waiting.pop_front();
    serve(std::move(check));
  }
}

void PasswordQueue::serve(Check check) {
  if (!is_live(check.attempt)) return finish(check, too_many_attempts());
  VerdictKey key{check.attempt.source, fingerprint(check.stored_hash, check.attempt.password)};
  const auto cached = verdicts_.find(key);
  if (cached == verdicts_.end() || (cached->second.is_correct && check.always_hash))
    return compute(std::move(check), std::move(key));
  cached->second.last_used = loop_.now();
  finish(check, cached->second.is_correct);
}

void PasswordQueue::compute(Check check, VerdictKey key) {
  const Source source = key.first;
  // The lack of an immediate response shows that the password differs from all cached passwords, which may
  // include the correct password. Such an attempt is a guess even if no hash is computed.
  const bool was_compared = has_verdicts(source);
  queues_.at(source).is_hashing = true;
  hashes_.add(source.host, source.user,
              [this, was_compared, check = std::move(check), key = std::move(key)]() mutable {
                if (!is_live(check.attempt)) {
                  if (was_compared) count_guess(key.first);
                  finish(check, too_many_attempts());
                  resume(key.first);
                  return false;
                }
                const std::string password = check.attempt.password;
                const std::string stored_hash = check.stored_hash;
                secrets_->verify_password(
                    password, stored_hash,
                    [this, key, running = std::move(check)](Result<bool> is_correct) mutable {
                      if (is_correct) cache(key, *is_correct);
                      if (!is_correct.value_or(false)) count_guess(key.first);
                      finish(running, std::move(is_correct));
                      resume(key.first);
                      hashes_.done();
                    });
                return true;
              });
}

void PasswordQueue::finish(Check& check, Result<bool> is_correct) {
  const Source& source = check.attempt.source;
  release(source);
  if (is_correct && !*is_correct) {
    const std::uint64_t attempts = failures(source) + 1;
    Failures& record = failures_[source];
    record.attempts = attempts;
    record.last_attempt = loop_.now();
  }
  check.done(std::move(is_correct));
}

void PasswordQueue::resume(const Source& source) {
  queues_.at(source).is_hashing = false;
  advance(source);
}

// --- Guesses and cached verdicts

void PasswordQueue::count_guess(const Source& source) {
  const Instant now = loop_.now();
  Failures& record = failures_[source];
  record.guesses = now - record.last_guess > kAttemptRetention ? 1 : record.guesses + 1;
  record.last_guess = now;
  schedule_sweep();
}

Instant PasswordQueue::paused_until(const Source& source) const {
  const auto found = failures_.find(source);
  if (found == failures_.end() || found->second.guesses <= kFreeGuesses) return Instant::min();
  const std::uint64_t doublings = std::min(found->second.guesses - kFreeGuesses - 1, kMaxDoublings);
  return found->second.last_guess + kFirstDelay * (1 << doublings);
}

bool PasswordQueue::has_verdicts(const Source& source) const {
  const auto first = verdicts_.lower_bound({source, ""});
  return first != verdicts_.end() && first->first.first == source;
}

void PasswordQueue::cache(VerdictKey key, bool is_correct) {
  if (verdicts_.size() == kMaxVerdicts) {
    verdicts_.erase(std::min_element(verdicts_.begin(), verdicts_.end(), [](const auto& a, const auto& b) {
      return a.second.last_used < b.second.last_used;
    }));
  }
  verdicts_.insert_or_assign(std::move(key), Verdict{is_correct, loop_.now()});
  schedule_sweep();
}

void PasswordQueue::schedule_sweep() {
  if (sweep_) return;
  sweep_ = loop_.after(kAttemptSweepInterval, [this] {
    const auto fired = std::move(sweep_);
    const Instant cutoff = loop_.now() - kAttemptRetention;
    std::erase_if(verdicts_, [cutoff](const auto& entry) { return entry.second.last_used < cutoff; });
    std::erase_if(failures_, [cutoff](const auto& entry) {
      return std::max(entry.second.last_attempt, entry.second.last_guess) < cutoff;
    });
    if (!verdicts_.empty() || !failures_.empty()) schedule_sweep();
  });
}

}  // namespace holdfast::rpc
