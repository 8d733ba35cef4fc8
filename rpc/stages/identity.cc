#include "rpc/stages/identity.h"

#include <utility>

#include "base/seeded_bug.h"

namespace holdfast::rpc {

namespace {

/// True for the final outcome of a read, and for a cancelled claim, which may have lost its permission.
bool needs_second_authorization(const Route& route, const Result<Answer>& answer) {
  if (answer) return route.is_read();
  const Errc code = answer.error().code;
  return !is_safe_to_retry(code) && (route.is_read() || code == Errc::kCancelled);
}

}  // namespace

void IdentityStage::start(Gate& gate, const CallOptions& options, const Request& request,
                          const Route& route) {
  if (!options.caller || options.caller->token_hash.empty()) return;
  user_ = gate.identify(options, request);
  if (options.reach == Reach::kCluster && (options.wait || route.has(Route::kWaitsForLock)))
    login_ = gate.hold(*options.caller);
}

Result<void> IdentityStage::authorize(Gate& gate, const CallOptions& options, const Request& request) {
  const std::uint64_t revision = gate.table().revision();
  if (revision == authorized_at_ || !options.caller) return {};
  if (!user_) user_ = gate.identify(options, request);
  Result<void> allowed = gate.check(*options.caller, user_, request);
  if (allowed) authorized_at_ = revision;
  return allowed;
}

Error IdentityStage::recheck_denial(Gate& gate, const CallOptions& options, const Request& request) {
  if (auto allowed = reauthorize(gate, options, request); !allowed) return std::move(allowed.error());
  return {Errc::kUnavailable,
          "this member had to catch up with changes to the caller's permissions; try again"};
}

void IdentityStage::authorize_response(Gate& gate, const node::Node& node, const CallOptions& options,
                                       const Request& request, const Route& route, Result<Answer>& answer) {
  if (!options.caller || gate.table().revision() == 0) return;
  if (needs_second_authorization(route, answer) &&
      !(HOLDFAST_SEEDED_BUG(follower_reads_by_a_stale_role) && !node.is_leader())) {
    // An entry that was applied while the request waited may have revoked the token.
    const UserId read_as = user_;
    const bool is_same_user = route.has(Route::kWaitsForLock) || gate.identify(options, request) == read_as;
    auto allowed = is_same_user ? authorize(gate, options, request) : reauthorize(gate, options, request);
    if (!allowed) answer = fail(std::move(allowed.error()));
    if (answer && user_ != read_as) answer = fail(Errc::kUnavailable, "the caller's user changed; try again");
  }
  if (answer) gate.filter(*options.caller, user_, request, *answer);
}

void IdentityStage::before_retry(bool may_be_queued) {
  if (!may_be_queued || authorized_at_ == 0) forget_user();
}

std::optional<state::Author> IdentityStage::author(const state::Machine& machine,
                                                   const CallOptions& options) const {
  if (!options.caller) return std::nullopt;
  state::Author result{user_};
  if (const ClientRecord* const client = options.caller->charged.client.get())
    result.granted = client->account->held.leases;
  if (!user_) return result;
  if (const auth::User* const known = machine.auth().find(user_)) result.name = known->name;
  return result;
}

void IdentityStage::forget_user() {
  user_ = {};
  authorized_at_ = 0;
}

/// Also identifies the caller again, because a certificate can belong to another user in the newer state.
Result<void> IdentityStage::reauthorize(Gate& gate, const CallOptions& options, const Request& request) {
  forget_user();
  return authorize(gate, options, request);
}

/// The missing entries can add the caller's user or revoke its token. Without users, an anonymous caller may
/// proceed, because its command is authorized when it is applied. A membership change is not a command, but
/// Raft requires all earlier entries to be committed first. Applying the committed entries therefore covers
/// that case.
Result<void> check_leader_can_authorize(const node::Node& node, const CallOptions& options) {
  if (!options.caller || node.is_serving_leader() || HOLDFAST_SEEDED_BUG(new_leader_judges_by_stale_rights))
    return {};
  const Caller& caller = *options.caller;
  const state::Machine& machine = node.machine();
  const bool is_anonymous = caller.token_hash.empty() && caller.user.empty() && caller.names.empty();
  if (is_anonymous && machine.auth().revision() == 0 && machine.applied() >= node.status().commit) return {};
  return fail(Errc::kUnavailable, "the new leader is catching up with its log; try again");
}

bool denial_needs_quorum(const state::Machine& machine, const Caller& caller, const Route& route) {
  const bool lacks_login = caller.token_index > machine.applied();
  return lacks_login || route.answered_by != AnsweredBy::kThisMember;
}

}  // namespace holdfast::rpc
