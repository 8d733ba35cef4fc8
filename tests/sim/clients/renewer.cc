#include "tests/sim/clients/renewer.h"

#include <utility>
#include <variant>

#include "client/cpp/session/retry.h"

namespace holdfast::sim {

void Renewer::grant(milliseconds ttl, std::function<void(Lease)> done) {
  const Instant start = line_.now();
  line_.call(state::GrantLease{ttl}, start, [this, ttl, start, done](Result<rpc::Answer> answer) {
    if (!answer) return line_.after(milliseconds(20), [this, ttl, done] { grant(ttl, done); });
    const auto& granted = std::get<state::LeaseGranted>(*answer);
    done(std::make_shared<session::Lease>(granted.lease, granted.ttl, start));
  });
}

void Renewer::keep(Lease lease, User user) {
  const LeaseId id = lease->id();
  Kept& kept = kept_[id];
  kept.lease = std::move(lease);
  kept.user = std::move(user);
  arm(id);
}

void Renewer::revoke(LeaseId lease, milliseconds ttl) {
  drop(lease);
  line_.call(state::RevokeLease{lease}, line_.now() + ttl, [](const Result<rpc::Answer>&) {});
}

void Renewer::arm(LeaseId id) {
  const auto found = kept_.find(id);
  if (found == kept_.end()) return;
  Kept& kept = found->second;
  const Instant next = kept.lease->is_over() ? line_.now() : kept.lease->next_event();
  if (next >= kept.armed) return;
  kept.armed = next;
  line_.at(next, [this, id, next] {
    const auto still = kept_.find(id);
    if (still != kept_.end() && still->second.armed == next) tick(id);
  });
}

void Renewer::tick(LeaseId id) {
  Kept& kept = kept_.at(id);
  kept.armed = kNever;
  if (kept.lease->check_lapse(line_.now())) {
    const auto on_lost = std::move(kept.user.on_lost);
    drop(id);
    if (on_lost) on_lost();
    return;
  }
  if (kept.lease->due() <= line_.now()) renew(kept.lease);
  arm(id);
}

void Renewer::renew(const Lease& lease) {
  lease->attempt_started();
  const session::Renewal sent = lease->renewal(line_.now());
  rpc::KeepAlive request{{lease->id()}};
  if (sent.claim.attempt != 0) request.claims = {sent.claim};
  const auto is_timely = std::make_shared<bool>(true);  // owners: the timer and the attempt
  const auto failed = [this, lease, is_timely] {
    if (!std::exchange(*is_timely, false)) return;
    lease->attempt_failed(line_.now());
    arm(lease->id());
  };
  line_.after(lease->late_after(), [this, is_timely, failed] {
    if (*is_timely) line_.leave();
    failed();
  });
  const milliseconds timeout = session::member_timeout(lease->late_after(), 2 * line_.faults.one_way);
  line_.attempt(request, timeout, lease->attempt_limit(),
                [this, lease, sent, is_timely, failed](Result<rpc::Answer> answer) {
                  if (!answer) return failed();
                  if (!std::exchange(*is_timely, false)) line_.stage().verdict.count(Figure::kLateRenewal);
                  if (!kept_.contains(lease->id())) return;
                  answered(*lease, sent, std::get<rpc::KeptAlive>(*answer));
                  arm(lease->id());
                });
}

void Renewer::answered(session::Lease& lease, const session::Renewal& sent, const rpc::KeptAlive& kept) {
  const session::RenewalResult result{kept.ttls.at(0),
                                      kept.claims.empty() ? ClaimVerdict() : kept.claims.front(),
                                      kept.instances.at(0), kept.sequences.at(0)};
  const auto renewed = lease.answered(sent, result, line_.now());
  const auto on_renewed = kept_.at(lease.id()).user.on_renewed;  // a copy, because it may drop the lease
  if (renewed && on_renewed) on_renewed(*renewed);
}

}  // namespace holdfast::sim
