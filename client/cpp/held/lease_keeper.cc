#include "client/cpp/held/lease_keeper.h"

#include <kj/timer.h>

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "client/cpp/calls/call.h"
#include "client/cpp/calls/exchange.h"
#include "client/cpp/calls/wire.h"
#include "client/cpp/clock.h"
#include "schema/lease.h"

namespace holdfast::sdk {

namespace {

std::vector<session::RenewalResult> read_renewals(schema::Leases::KeptAlive::Reader kept) {
  const auto ttls = kept.getTtlMs();
  const auto instances = kept.getInstances();
  const auto sequences = kept.getSequences();
  const auto claims = kept.getClaims();
  std::vector<session::RenewalResult> results;
  for (unsigned i = 0; i < ttls.size(); ++i) {
    session::RenewalResult result{time_of(ttls[i])};
    if (i < claims.size()) result.claim = read_verdict(claims[i]);
    if (i < instances.size()) result.instances = instances[i];
    if (i < sequences.size()) result.sequence = sequences[i];
    results.push_back(result);
  }
  return results;
}

}  // namespace

LeaseKeeper::LeaseKeeper(net::EventLoop& loop, Channel& channel, Channel& calls, Login& login)
    : loop_(loop),
      channel_(channel),
      calls_(calls),
      login_(login),
      tasks_(*this),
      alarm_(loop.io(), [this]() {
        armed_ = kNever;
        tasks_.add(kj::evalLater([this]() { tick(); }));
      }) {}

void LeaseKeeper::keep(std::shared_ptr<session::Lease> lease, User user) {
  if (user.state) user.state->extend(lease->until());
  arm_at(lease->next_event());
  const LeaseId id = lease->id();
  kept_.insert_or_assign(id, Kept{std::move(lease), std::move(user)});
}

void LeaseKeeper::watch_for_lapse(const session::Lease& lease) {
  arm_at(lease.next_event());
  // On a slow link, the first renewal has no time left to connect.
  if (channel_.current().get() == nullptr) channel_.stay_connected();
}

void LeaseKeeper::tick() {
  const Instant at = now();
  std::vector<std::shared_ptr<session::Lease>> over;
  for (const auto& [id, kept] : kept_) {
    if (kept.lease->check_lapse(at)) over.push_back(kept.lease);
  }
  for (const auto& lease : over) lose(lease->id(), reason_for_loss(*lease));
  send_due(at);
  Instant next = kNever;
  for (const auto& [id, kept] : kept_) next = std::min(next, kept.lease->next_event());
  arm_at(next);
}

void LeaseKeeper::send_due(Instant at) {
  const auto is_due = [at](const auto& entry) { return entry.second.lease->due() <= at; };
  while (std::any_of(kept_.begin(), kept_.end(), is_due)) {
    auto batch = std::make_shared<Batch>();  // owners: the continuations of the attempt
    for (auto& [id, kept] : kept_) {
      session::Lease& lease = *kept.lease;
      const bool is_due_soon = lease.due() <= at + Duration(lease.ttl()) / 6;
      if (!is_due_soon || batch->leases.size() == limits::kMaxLeasesPerCall) continue;
      batch->leases.push_back(kept.lease);
      batch->late_after = std::min(batch->late_after, lease.late_after());
      batch->limit = std::min(batch->limit, lease.attempt_limit());
      lease.attempt_started();
    }
    login_.look_again();  // so that warn mode stops listing a client that only renews leases
    tasks_.add(link(at + batch->late_after)
                   .then([this, batch](Result<kj::Own<Link>> link) -> kj::Promise<void> {
                     if (link) return send(batch, kj::mv(*link));
                     failed(*batch);
                     return kj::READY_NOW;
                   })
                   .then([this] { tick(); }));
  }
}

/// Renewals borrow the link for calls in two cases:
/// - On a slow link, connecting takes longer than a lease is safe. This does not apply while renewals are
///   failing, because both links may lead to the same member.
/// - A member accepts an expired or revoked token only on a connection that used it while it was valid.
kj::Promise<Result<kj::Own<Link>>> LeaseKeeper::link(Instant deadline) {
  const bool is_connecting = !is_failing_ && channel_.current().get() == nullptr;
  kj::Own<Link> borrowed = calls_.current();
  if (borrowed.get() == nullptr || (!is_connecting && rejected_token_ != login_.token()))
    return channel_.link(deadline);
  channel_.stay_connected();
  return Result<kj::Own<Link>>(kj::mv(borrowed));
}

void LeaseKeeper::arm_at(Instant time) {
  if (time >= armed_) return;
  armed_ = time;
  alarm_.set(time);
}

kj::Promise<void> LeaseKeeper::send(std::shared_ptr<Batch> batch, kj::Own<Link> link) {
  Link& used = *link;
  auto overdue = loop_.timer().afterDelay(delay(batch->late_after)).exclusiveJoin(used.abandoned());
  auto late = overdue.then([this, batch, &used] {
    failed(*batch, used, LinkFailure::silence("no response to a keepalive"));
    tick();
    return loop_.timer().afterDelay(delay(batch->limit - batch->late_after));
  });
  auto answer = ask(*batch, used).then([this, batch, &used](Results results) {
    const bool is_refused = !results && is_access_refusal(results.error().error.code);
    refusal_ = is_refused ? results.error().error.message : "";
    if (is_refused) return refused(batch, results.error().error);
    if (!results) return failed(*batch, used, results.error());
    if (results->size() != batch->leases.size())
      return failed(*batch, used, LinkFailure::silence("invalid response to a keepalive"));
    is_failing_ = false;
    if (batch->has_failed) channel_.resume(used, /*has_leader=*/true);
    channel_.served(used);
    answered(*batch, *results);
  });
  return answer.exclusiveJoin(kj::mv(late)).attach(kj::mv(link));
}

kj::Promise<LeaseKeeper::Results> LeaseKeeper::ask(Batch& batch, Link& link) {
  if (auto supported = link.check_level(); !supported)
    return Results(std::unexpected(LinkFailure::response(std::move(supported.error()))));
  const Instant sent_at = now();
  std::vector<LeaseId> ids;
  std::vector<ClaimBelief> claims;
  for (const auto& lease : batch.leases) {
    ids.push_back(lease->id());
    claims.push_back(batch.sent.emplace_back(lease->renewal(sent_at)).claim);
  }
  if (std::ranges::none_of(claims, &ClaimBelief::attempt)) claims.clear();
  auto request = link.leases().keepAliveRequest();
  const auto timeout = session::member_timeout(batch.late_after, link.round_trip());
  batch.token = login_.token();
  Attempt{link, batch.token, timeout, {}}.fill(request.initCall());
  write_renewal(ids, claims, static_cast<schema::Leases::KeepAliveParams::Builder&>(request));
  return sdk::send(ask_for_outcome<Results::value_type>(kj::mv(request), &read_renewals))
      .then(
          [](Result<Results::value_type> results) -> Results {
            if (!results) return std::unexpected(LinkFailure::response(std::move(results.error())));
            return std::move(*results);
          },
          [](kj::Exception&& exception) -> Results {
            return std::unexpected(LinkFailure::silence(exception.getDescription().cStr()));
          });
}

void LeaseKeeper::answered(const Batch& batch, const std::vector<session::RenewalResult>& results) {
  const Instant at = now();
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto found = kept_.find(batch.leases[i]->id());
    if (found == kept_.end()) continue;
    auto& [lease, user] = found->second;
    const std::optional<session::Renewed> renewed = lease->answered(batch.sent[i], results[i], at);
    if (!renewed) continue;  // tick() reports a loss
    if (user.state && !user.state->extend(lease->until())) {
      lose(lease->id(), reason_for_loss(*lease));
    } else if (user.on_renewed) {
      user.on_renewed(*renewed);
    }
  }
}

bool LeaseKeeper::is_in_use(const Batch& batch) const {
  return std::ranges::any_of(batch.leases, [this](const auto& lease) {
    const auto found = kept_.find(lease->id());
    return found != kept_.end() && !found->second.user.is_idle;
  });
}

void LeaseKeeper::failed(Batch& batch) {
  if (std::exchange(batch.has_failed, true)) return;
  is_failing_ = true;
  const Instant at = now();
  for (const auto& lease : batch.leases) lease->attempt_failed(at);
}

void LeaseKeeper::failed(Batch& batch, Link& link, const LinkFailure& failure) {
  // A late attempt has left its link already. A response shows that the link still works.
  const bool is_late_response = batch.has_failed && failure.action == session::MemberAction::kSuspect;
  if (is_late_response) channel_.resume(link, /*has_leader=*/false);
  if ((is_late_response || !batch.has_failed) && is_in_use(batch))
    channel_.failed(link, failure.action, failure.error.message);
  failed(batch);
}

void LeaseKeeper::refused(const std::shared_ptr<Batch>& batch, const Error& why) {
  failed(*batch);
  if (why.code == Errc::kInvalidToken) rejected_token_ = batch->token;
  if (!is_in_use(*batch)) return;
  // A user needs no permission to renew the user's own leases.
  if (why.code == Errc::kPermissionDenied) login_.user_removed();
  if (!login_.retries_after(why.code, batch->sent.front().sent_at)) return give_up(*batch, why);
  tasks_.add(login_.ensure().then([this, batch](Result<void> done) {
    if (!done && is_access_refusal(done.error().code)) give_up(*batch, done.error());
  }));
}

/// A member that serves has refused them, so nothing extends these leases, and none will say that they ended.
void LeaseKeeper::give_up(const Batch& batch, const Error& why) {
  login_.awaits_rotation(why);  // reports the rejection; keepalives are retried in any case
  const Instant at = now();
  for (const auto& lease : batch.leases) {
    if (lease->safe_for(at) == Duration(0))
      lose(lease->id(), {Errc::kLeaseNotFound, "the lease cannot be renewed: " + why.message, {}});
  }
}

Error LeaseKeeper::reason_for_loss(const session::Lease& lease) const {
  if (lease.state() == session::Lease::State::kEnded)
    return {Errc::kLeaseNotFound, "the lease has expired or was revoked", {}};
  if (lease.state() == session::Lease::State::kRefuted)
    return {Errc::kLeaseNotFound, "the cluster does not confirm the grant; it may have been restored", {}};
  return {Errc::kUnavailable,
          "no keepalive was acknowledged in time: the lease may have expired; " + describe(),
          {}};
}

void LeaseKeeper::lose(LeaseId lease, Error why) {
  auto node = kept_.extract(lease);
  if (!node.empty() && node.mapped().user.on_lost) node.mapped().user.on_lost(std::move(why));
}

}  // namespace holdfast::sdk
