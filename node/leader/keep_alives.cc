#include "node/leader/keep_alives.h"

#include <utility>

#include "base/seeded_bug.h"
#include "lock/judgement.h"

namespace holdfast::node {

std::vector<KeptAlive> judge_claims(const state::Machine& machine, const std::vector<LeaseId>& leases,
                                    const std::vector<ClaimBelief>& claims, ClusterTime now) {
  const bool judges = !claims.empty() && !HOLDFAST_SEEDED_BUG(renewal_ignores_the_claim);
  std::vector<KeptAlive> judged;
  judged.reserve(leases.size());
  for (std::size_t i = 0; i < leases.size(); ++i) {
    judged.push_back({leases[i]});
    if (!judges || claims[i].attempt == 0) continue;
    const lease::Lease* const lease = machine.leases().find(leases[i]);
    if (lease == nullptr || lease->ending || lease->is_unlocked) continue;
    judged.back().claim = lock::judge_claim(machine.locks(), leases[i], claims[i], lease->ttl, now);
    // A spare from before authentication was enabled would give its next locks no owner.
    if (claims[i].is_finished && !lease->owner && machine.auth().mode() == auth::Mode::kOn)
      judged.back().claim = {ClaimStatus::kLost};
  }
  return judged;
}

void KeepAlives::renew(std::vector<KeptAlive> leases, Instant deadline, Instant now, Done done,
                       IfUndecided if_undecided) {
  std::uint64_t id = ++last_id_;
  Call call;
  call.deadline = deadline;
  call.answers = std::move(leases);
  for (std::size_t i = 0; i < call.answers.size(); ++i) {
    KeptAlive& kept = call.answers[i];
    if (kept.claim.status == ClaimStatus::kLost || answer(kept, now)) continue;
    kept.is_undecided = if_undecided == IfUndecided::kReport;
    if (kept.is_undecided) continue;
    missing_.emplace(kept.lease, Missing{id, i});
    ++call.undecided;
  }
  if (call.undecided == 0) {
    done(std::move(call.answers));
    return;
  }
  call.done = std::move(done);
  earliest_.note(deadline);
  calls_.emplace(id, std::move(call));
}

void KeepAlives::end_decided(LeaseId lease, Instant now) {
  if (clock_.undecided(lease)) return;  // another end is still on its way
  auto [begin, end] = missing_.equal_range(lease);
  std::vector<Missing> missing;
  for (auto i = begin; i != end; ++i) missing.push_back(i->second);
  missing_.erase(begin, end);

  std::vector<Call> complete;
  for (const Missing& one : missing) {
    auto call = calls_.find(one.call);
    if (call == calls_.end()) continue;  // its time was over
    answer(call->second.answers[one.answer], now);
    if (--call->second.undecided > 0) continue;
    complete.push_back(std::move(call->second));
    calls_.erase(call);
  }
  for (Call& call : complete) call.done(std::move(call.answers));
}

void KeepAlives::expire(Instant now) {
  if (now < earliest_.due()) return;
  earliest_.clear();
  std::vector<Call> overdue;
  for (auto i = calls_.begin(); i != calls_.end();) {
    if (i->second.deadline <= now) {
      overdue.push_back(std::move(i->second));
      i = calls_.erase(i);
    } else {
      earliest_.note((i++)->second.deadline);
    }
  }
  for (Call& call : overdue) {
    call.done(fail(Errc::kUnavailable, "timed out while a lease's expiry was being committed; try again"));
  }
}

void KeepAlives::fail_all(const Error& why) {
  missing_.clear();
  earliest_.clear();
  for (auto& [id, call] : std::exchange(calls_, {})) call.done(fail(why));
}

bool KeepAlives::answer(KeptAlive& answer, Instant now) {
  switch (clock_.renew(answer.lease, now)) {
    case LeaseClock::Renewal::kRenewed:
      renewed_.add();
      answer.ttl = clock_.ttl(answer.lease);
      return true;
    case LeaseClock::Renewal::kGone:
      answer.claim = {};
      return true;
    case LeaseClock::Renewal::kUndecided:
      return false;
  }
  return false;
}

}  // namespace holdfast::node
