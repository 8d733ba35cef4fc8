#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "tests/chaos/lock_mode_audit.h"
#include "tests/chaos/workload.h"

namespace holdfast::chaos {

namespace {

/// All clients run the same scenario for this long, so that they compete for its locks.
constexpr milliseconds kScenarioTime{300};
/// The cluster counts in whole milliseconds.
constexpr milliseconds kRounding{5};

constexpr const char* kOuterLock = "outer";
constexpr const char* kInnerLock = "inner";

/// A granted lock, and its record for the history.
struct Held {
  client::Lock lock;
  Record record;
};

class ModeLocker {
 public:
  explicit ModeLocker(const Job& job) : job_(job), random_(job.seed), client_(options_of(job, random_)) {}

  void work() {
    // Only some nested requests overtake, so that scenario runs twice.
    constexpr std::array kScenarios = {&ModeLocker::read_or_write, &ModeLocker::take_permit,
                                       &ModeLocker::nest,          &ModeLocker::lead,
                                       &ModeLocker::run_job,       &ModeLocker::nest};
    while (!job_.stop.wait_for(milliseconds(random_.between(1, 30)))) {
      const auto slot = static_cast<std::size_t>(Duration(clock_now()) / kScenarioTime);
      (this->*kScenarios[slot % kScenarios.size()])();
    }
  }

 private:
  void read_or_write() {
    client::LockOptions options = draw_options();
    options.shared = random_.chance(50);
    options.reentrant = true;
    auto held = acquire("table", options, options.shared ? hold_kind::kShared : hold_kind::kExclusive);
    if (!held) return;
    if (options.shared || random_.chance(40)) return hold_and_release(*held);
    options.shared = true;
    auto reader = acquire("table", options, hold_kind::kDowngraded);
    hold(*held);
    if (!reader) return;
    reader->record.write_token = held->record.token;
    reader->record.call = clock_now();
    if (!succeeded(held->lock.release(), "downgrade")) return;
    note_granted(*reader);
    hold_and_release(*reader);
  }

  void take_permit() {
    client::LockOptions options = draw_options();
    options.permits = static_cast<std::uint32_t>(random_.between(1, 4));
    if (auto held = acquire("pool", options, hold_kind::kPermit)) hold_and_release(*held);
  }

  /// Requests both locks together, or the inner lock inside a hold of the outer lock.
  void nest() {
    client::LockOptions options = draw_options();
    const bool is_multi_lock = random_.chance(50);
    if (is_multi_lock) options.also = {kInnerLock};
    auto outer = acquire(kOuterLock, options, is_multi_lock ? hold_kind::kMultiLock : hold_kind::kExclusive);
    if (!outer) return;
    if (!is_multi_lock) take_inner_lock(outer->lock);
    hold_and_release(*outer);
    outer->record.key = kInnerLock;
    if (is_multi_lock) job_.history.add(outer->record);
  }

  void take_inner_lock(const client::Lock& outer) {
    job_.stop.wait_for(milliseconds(30));  // lets multi-lock claims join the queue
    const bool must_overtake = is_inner_lock_free_behind_multi_lock_claim();
    client::LockOptions options = draw_options();
    options.queue = random_.chance(50);
    auto inner = acquire(kInnerLock, options, must_overtake ? hold_kind::kOvertaking : hold_kind::kExclusive);
    if (inner) return hold_and_release(*inner);
    const bool is_blocked = last_error_ == client::Errc::kLockHeld && must_overtake;
    if (is_blocked && is_inner_lock_free_behind_multi_lock_claim() && outer.is_safe())
      breach("a nested request did not overtake the multi-lock claim that its outer hold blocks");
  }

  bool is_inner_lock_free_behind_multi_lock_claim() {
    const auto all = client_.locks();
    if (!all) return false;
    const auto find = [&all](const char* name) {
      const auto found =
          std::find_if(all->begin(), all->end(), [name](auto& one) { return one.lock == name; });
      return found == all->end() ? client::LockInfo() : *found;
    };
    const client::LockInfo inner = find(kInnerLock);
    const client::LockInfo outer = find(kOuterLock);
    const auto also_waits_for_outer = [&outer](const client::LockWaiter& waiter) {
      return std::any_of(outer.queue.begin(), outer.queue.end(),
                         [&waiter](const auto& other) { return other.lease == waiter.lease; });
    };
    return inner.holders.empty() && !inner.queue.empty() &&
           std::all_of(inner.queue.begin(), inner.queue.end(), also_waits_for_outer);
  }

  void lead() {
    const Record record = begin("election", hold_kind::kCandidate);
    if (auto held = granted(client_.campaign(record.key, "value", draw_options()), record))
      hold_and_release(*held);
  }

  /// Like a cron job on several hosts: it tries once, and finishes before its minimum hold time is over.
  void run_job() {
    if (random_.chance(10)) return cancel_job();
    client::LockOptions options = draw_options();
    options.queue = false;
    options.at_least = milliseconds(random_.between(60, 200));
    auto held = acquire("job", options, hold_kind::kMinimumHold);
    if (!held) return;
    held->record.until = held->record.call + Duration(options.at_least - kRounding).count();
    job_.history.add(held->record);
    succeeded(held->lock.release(), "release of a job");
  }

  /// No other client uses this lock, so it must be free after the cancel.
  void cancel_job() {
    const std::string name = "job " + std::to_string(job_.client) + "." + std::to_string(++cancelled_jobs_);
    client::LockOptions options = draw_options();
    options.at_least = std::chrono::minutes(1);
    auto held = acquire(name, options, hold_kind::kMinimumHold);
    if (!held || !succeeded(held->lock.cancel(), "cancel of a job")) return;
    // The minimum hold time outlasts a lease that ended before the cancel.
    if (clock_now() >= held->record.until) return;
    const auto left = client_.locks(name);
    if (left && !left->empty()) breach(name + " stays taken after its cancel");
  }

  client::LockOptions draw_options() {
    client::LockOptions options;
    options.wait = milliseconds(random_.between(300, 2000));
    options.ttl = kLockTtl;
    options.owner = "client " + std::to_string(job_.client);
    options.keep_waiting = [this] { return !job_.stop.is_set(); };
    return options;
  }

  Record begin(const std::string& name, const char* kind) const {
    Record record;
    record.kind = Kind::kClaim;
    record.client = job_.client;
    record.key = name;
    record.value = kind;
    record.call = clock_now();
    return record;
  }

  std::optional<Held> acquire(const std::string& name, const client::LockOptions& options, const char* kind) {
    Record record = begin(name, kind);
    record.permits = options.permits;
    return granted(client_.lock(name, options), record);
  }

  std::optional<Held> granted(auto lock, const Record& record) {
    if (!succeeded(lock, "lock " + record.key)) return std::nullopt;
    Held held{std::move(*lock), record};
    note_granted(held);
    return held;
  }

  /// The clock is read first, so the lock is safe for at least as long as the record states.
  static void note_granted(Held& held) {
    held.record.end = clock_now();
    held.record.until = certainly_held_until(held.record.end, held.lock.safe_for());
    held.record.token = held.lock.token();
  }

  /// Holds the lock for a moment, and records until when it was certainly held.
  void hold(Held& held) {
    job_.stop.wait_for(milliseconds(random_.between(0, 30)));
    const std::int64_t now = clock_now();
    held.record.until = held.lock.is_safe() ? now : std::min(now, held.record.until);
    job_.history.add(held.record);
  }

  void hold_and_release(Held& held) {
    hold(held);
    succeeded(held.lock.release(), "release " + held.record.key);
  }

  bool succeeded(const auto& result, const std::string& what) {
    if (result) return true;
    last_error_ = result.error().code;
    judged(result.error(), job_, what);
    return false;
  }

  void breach(const std::string& what) {
    Record record = begin("", what.c_str());
    record.kind = Kind::kBreach;
    job_.history.add(record);
  }

  const Job& job_;
  Random random_;
  client::Client client_;
  client::Errc last_error_ = client::Errc::kUnknown;
  std::uint64_t cancelled_jobs_ = 0;
};

}  // namespace

void use_lock_modes(const Job& job) { ModeLocker(job).work(); }

}  // namespace holdfast::chaos
