#include "rpc/stages/renewals.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "node/earliest.h"

namespace holdfast::rpc {

namespace {

// A client that renews again within this time probably works through its leases one by one.
constexpr milliseconds kSequentialRenewalGap{100};
// Limits the time for which one request occupies the leader's loop.
constexpr std::size_t kMaxMergedLeases = 1000;

}  // namespace

// --- RenewalTicks ---

std::optional<Instant> RenewalTicks::start_of(const KeepAlive& renewal, const CallOptions& options,
                                              Instant now) {
  if (options.reach != Reach::kCluster || renewal.leases.size() > kMaxSmallRenewalLeases) return std::nullopt;
  if (ConnectionRecord* const link = options.caller ? options.caller->link.get() : nullptr) {
    if (now < std::exchange(link->last_renewal, now) + kSequentialRenewalGap) return std::nullopt;
  }
  if (now >= tick_ends_) {
    in_previous_tick_ = now < tick_ends_ + kTick ? in_this_tick_ : 0;
    in_this_tick_ = 0;
    tick_ends_ = node::next_tick(now, kTick);
  }
  ++in_this_tick_;
  if (in_previous_tick_ < 2) return std::nullopt;  // there is nothing to wait for

  Duration longest = options.timeout / 10;
  for (const LeaseId id : renewal.leases) {
    const lease::Lease* const lease = node_.machine().leases().find(id);
    if (lease == nullptr) return std::nullopt;
    longest = std::min<Duration>(longest, lease->ttl / kTtlDivisor);
  }
  return std::min(tick_ends_, now + longest);
}

void RenewalTicks::wait(Instant when, Callback<void()> start) {
  waiting_.push_back(std::move(start));
  if (when >= due_) return;
  due_ = when;
  timer_ = loop_.after(when - loop_.recent(), [this] {
    due_ = kNever;
    for (Callback<void()>& each : std::exchange(waiting_, {})) each();
  });
}

// --- RenewalMerger ---

/// Destroying the batch cancels its request, which happens when all its parts are gone.
struct RenewalMerger::Batch {
  Target to;
  std::vector<Part*> parts = {};  // null: the part's call has ended
  std::size_t leases = 0;
  std::unique_ptr<Waiting> sent = {};

  void distribute(const ForwardResult& merged);
};

class RenewalMerger::Part final : public Waiting {
 public:
  Part(RenewalMerger& merger, const Request& request, CallOptions options, std::optional<Duration> within,
       Callback<void(ForwardResult)> done)
      : others_(merger.others_),
        batch_(merger.open_),
        index_(batch_->parts.size()),
        request_(request),
        options_(std::move(options)),
        within_(within),
        done_(std::move(done)) {
    batch_->parts.push_back(this);
    batch_->leases += renewal().leases.size();
    if (!within) return;
    timer_ = merger.loop_.after(*within, [this] {
      end({ForwardResult::Fate::kLost, fail(Errc::kUnavailable, "no response in time")});
    });
  }
  ~Part() override { batch_->parts[index_] = nullptr; }

  const KeepAlive& renewal() const { return std::get<KeepAlive>(request_); }
  const CallOptions& options() const { return options_; }
  std::optional<Duration> within() const { return within_; }

  void join(MergedKeepAlive& merged) {
    number_ = merged.parts.size();
    first_lease_ = merged.all.leases.size();
    merged.add(renewal(), options_.caller);
  }
  void send_alone() {
    alone_ = others_.call(batch_->to, request_, options_, within_,
                          [this](ForwardResult result) { end(std::move(result)); });
  }
  /// May destroy this.
  void receive(const ForwardResult& merged) {
    if (!merged.answer) return end({merged.fate, fail(merged.answer.error())});
    const auto& [all, parts] = std::get<MergedKeptAlive>(*merged.answer);
    const bool is_decided = number_ < parts.size() && parts[number_].is_decided;
    std::optional<KeptAlive> kept = is_decided ? part_of(all, first_lease_, renewal()) : std::nullopt;
    if (!kept) return send_alone();
    end({merged.fate, Answer(*std::move(kept)), parts[number_].token_user, merged.revision});
  }

 private:
  void end(ForwardResult result) {
    batch_->parts[index_] = nullptr;
    if (auto done = std::exchange(done_, {})) done(std::move(result));
  }

  OtherMembers& others_;
  const std::shared_ptr<Batch> batch_;
  const std::size_t index_;
  const Request& request_;
  const CallOptions options_;
  const std::optional<Duration> within_;
  Callback<void(ForwardResult)> done_;
  std::unique_ptr<Loop::Timer> timer_;

  std::size_t number_ = 0;  // in the merged request, which omits the parts that ended before it was sent
  std::size_t first_lease_ = 0;
  std::unique_ptr<Waiting> alone_;
};

void RenewalMerger::Batch::distribute(const ForwardResult& merged) {
  for (Part* const& part : parts) {
    if (part != nullptr) part->receive(merged);
  }
}

RenewalMerger::~RenewalMerger() = default;

bool RenewalMerger::can_merge(const Request& request) {
  const auto* const renewal = std::get_if<KeepAlive>(&request);
  return renewal != nullptr && !renewal->leases.empty() && renewal->leases.size() <= kMaxSmallRenewalLeases;
}

std::unique_ptr<OtherMembers::Waiting> RenewalMerger::call(const Target& to, const Request& request,
                                                           const CallOptions& options,
                                                           std::optional<Duration> within,
                                                           Callback<void(ForwardResult)> done) {
  if (open_ && (open_->to.id != to.id || open_->leases >= kMaxMergedLeases)) send();
  if (!open_) {
    open_ = std::make_shared<Batch>(Batch{to});
    loop_.post(lifetime_.guard([this] { send(); }));
  }
  return std::make_unique<Part>(*this, request, options, within, std::move(done));
}

void RenewalMerger::send() {
  const std::shared_ptr<Batch> batch = std::exchange(open_, nullptr);
  if (!batch) return;
  if (batch->parts.size() == 1 && batch->parts.front() != nullptr) return batch->parts.front()->send_alone();
  MergedKeepAlive merged;
  // Each part has its own timer, so one caller's short timeout fails no other caller.
  CallOptions options;
  options.timeout = Duration(0);
  options.reach = Reach::kThisMember;
  std::optional<Duration> within;
  for (Part* const part : batch->parts) {
    if (part == nullptr) continue;
    part->join(merged);
    within = std::max(within, part->within());
    options.timeout = std::max(options.timeout, part->options().timeout);
  }
  if (merged.parts.empty()) return;
  batch->sent = others_.call(
      batch->to, Request(std::move(merged)), options, within,
      [weak = std::weak_ptr(batch)](const ForwardResult& result) { weak.lock()->distribute(result); });
}

}  // namespace holdfast::rpc
