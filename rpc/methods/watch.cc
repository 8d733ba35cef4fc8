#include "rpc/methods/watch.h"

#include <utility>

#include "base/limits.h"
#include "rpc/auth/audit_log.h"
#include "rpc/auth/warn_list.h"
#include "rpc/methods/page.h"
#include "rpc/pending.h"
#include "rpc/service_context.h"

namespace holdfast::rpc {

namespace {

Result<void> check_room(const ServiceContext& context, const CallOptions& call) {
  const auto open = context.watches.find(call.connection());
  if (open == context.watches.end() || open->second.count < limits::kMaxWatchesPerConnection) return {};
  return fail(Errc::kLimitExceeded, "a connection can have at most " +
                                        std::to_string(limits::kMaxWatchesPerConnection) +
                                        " open watches; cancel some, or open another connection");
}

/// One for all watches of a connection.
node::WatchPlace place_of(ServiceContext& context, const CallOptions& call) {
  node::WatchPlace& place = context.watches.at(call.connection()).place;
  if (place == 0) place = context.node.watches().new_place();
  return place;
}

void uncount_watch(ServiceContext& context, node::FairTaskQueue::Owner connection) {
  const auto open = context.watches.find(connection);
  if (--open->second.count == 0) context.watches.erase(open);
}

/// A request like the one that opened a watch with this use.
Request watch_request_of(const Use& use) {
  if (use.what == Use::What::kKeys) return WatchKeys{{use.range, {}}};
  if (use.what == Use::What::kServices) return WatchService{use.range.begin};
  return WatchClaims{};
}

Use use_of_lock(Use::How how, const node::ClaimReport& claim) {
  return {how, Use::What::kLocks, config::KeyRange::one(claim.lock)};
}

void apply_permissions(const state::Machine& machine, UserId user, std::vector<node::ClaimReport>& claims) {
  std::erase_if(claims, [&](const node::ClaimReport& claim) {
    const lease::Lease* const lease = machine.leases().find(claim.lease);
    const bool is_own = claim.user == user || (lease != nullptr && lease->owner == user);
    return !is_own && !state::has_access(machine.tables(), user, use_of_lock(Use::How::kRead, claim));
  });
  // The loss of a permission cancels a claim. Its user receives the same error as from locks/acquire.
  for (node::ClaimReport& claim : claims) {
    if (claim.user != user || claim.token || claim.token.error().code != Errc::kCancelled) continue;
    const Use write = use_of_lock(Use::How::kWrite, claim);
    if (auto allowed = state::check_access(machine.tables(), user, {&write, 1}); !allowed)
      claim.token = fail(std::move(allowed).error());
  }
}

}  // namespace

Result<std::shared_ptr<void>> count_watch(ServiceContext& context, const CallOptions& call) {
  if (auto room = check_room(context, call); !room) return fail(std::move(room.error()));
  ++context.watches[call.connection()].count;
  return std::shared_ptr<void>(
      nullptr, [&context, connection = call.connection()](void*) { uncount_watch(context, connection); });
}

Watch::Watch(ServiceContext& context, const CallOptions& options, bool is_counted, UserId user,
             std::vector<Use> uses)
    : context_(context),
      connection_(options.connection()),
      is_counted_(is_counted),
      caller_(options.caller),
      protocol_(options.protocol),
      user_(user),
      read_(std::make_unique<OpenRead>(context.gate.warn_list(), caller_.get(), options.protocol, user,
                                       std::move(uses))),
      login_(caller_ ? context.gate.hold(*caller_) : nullptr) {
  if (is_counted_) ++context_.watches[connection_].count;
  if (context_.audit != nullptr && caller_)
    audited_user_ = audited_user(context_.gate, *caller_, user_, WatchKeys{});
}

Watch::~Watch() {
  if (in_hub_ != 0) context_.node.watches().close(in_hub_);
  if (is_counted_) uncount_watch(context_, connection_);
}

void Watch::tell(Listener& listener) {
  listener_ = &listener;
  if (std::exchange(is_told_early_, false)) tell_again();
}

/// A change may be news to thousands: in slices, so that nobody waits until all of them were told.
void Watch::tell_again() {
  context_.answers.add(connection_, kCostOfPage, lifetime_.guard([this] {
    context_.answers.charge(1);
    is_told_early_ = listener_ == nullptr;
    if (listener_) listener_->ready();
  }));
}

std::optional<Error> Watch::lost_right() {
  const auth::AuthTable& table = context_.node.machine().auth();
  if (table.revision() == judged_at_ || !caller_) return std::nullopt;
  // A certificate stands for whom the table says; a token for whom it stood, also when it has ended.
  if (caller_->token_hash.empty() || !user_) user_ = context_.gate.user_of(*caller_);
  if (const Result<void> allowed = context_.gate.check(*caller_, user_, read_->uses()); !allowed) {
    audit_denial(allowed.error());
    return allowed.error();
  }
  judged_at_ = table.revision();
  return std::nullopt;
}

void Watch::audit_denial(const Error& denial) {
  if (!audited_user_) return;
  const Request request = watch_request_of(read_->uses().front());
  context_.audit->record(context_.wall_time(), {*caller_, protocol_, *audited_user_}, request, fail(denial));
  audited_user_.reset();
}

node::ConfigBatch Watch::take_keys(std::size_t most_bytes) {
  if (auto lost = lost_right()) return {{}, {}, false, std::move(lost)};
  return context_.node.watches().take_config(in_hub_, most_bytes);
}

node::RegistryBatch Watch::take_instances(std::size_t most_bytes) {
  if (auto lost = lost_right()) return {{}, {}, false, std::move(lost)};
  return context_.node.watches().take_registry(in_hub_, most_bytes);
}

Result<node::ClaimsBatch> Watch::take_claims() {
  if (auto lost = lost_right()) return fail(*std::move(lost));
  node::ClaimsBatch batch = context_.node.watches().take_claims(in_hub_);
  const state::Machine& machine = context_.node.machine();
  if (caller_ && machine.auth().mode() == auth::Mode::kOn) apply_permissions(machine, user_, batch.claims);
  return batch;
}

Revision Watch::position() const { return context_.node.watches().position(in_hub_); }

void WatchKeys::start(ServiceContext& context, const CallOptions& call, Duration within,
                      Pending pending) const {
  // This is the call's, which is there while the answer is wanted.
  check_position(context, seen, within,
                 [this, &context, &call, pending = std::move(pending)](Result<void> goes_on) mutable {
                   if (!pending.is_wanted()) return;
                   if (goes_on && is_counted) goes_on = check_room(context, call);
                   if (!goes_on) return pending.end(fail(std::move(goes_on.error())));
                   auto watch =
                       std::make_shared<Watch>(context, call, is_counted, pending.user(), uses_of(*this));
                   const node::WatchPlace place = is_counted ? place_of(context, call) : 0;
                   watch->in_hub_ = context.node.watches().open_config(options, *watch, place);
                   const Revision before = options.from ? options.from.previous() : Revision();
                   pending.end(Answer(OpenedWatch{std::move(watch), position_at(context, before)}));
                 });
}

void WatchService::start(ServiceContext& context, const CallOptions& call, Duration within,
                         Pending pending) const {
  if (auto same = check_cluster(context, cluster); !same) return pending.end(fail(std::move(same.error())));
  if (routable && service.empty()) {
    return pending.end(
        fail(Errc::kInvalidArgument, "a watch of routable instances needs the name of a service"));
  }
  // This is the call's, which is there while the answer is wanted.
  auto open = [this, &context, &call, pending = std::move(pending)](Result<void> valid) mutable {
    if (!pending.is_wanted()) return;
    if (valid) valid = check_room(context, call);
    if (!valid) return pending.end(fail(std::move(valid.error())));
    auto watch = std::make_shared<Watch>(context, call, true, pending.user(), uses_of(*this));
    watch->in_hub_ = context.node.watches().open_registry(service, *watch, routable);
    pending.end(Answer(OpenedWatch{std::move(watch), {context.identity.cluster, {}, 0}}));
  };
  if (!is_linearizable) return open({});
  context.node.linearizable_read(within, std::move(open));
}

void WatchClaims::start(ServiceContext& context, const CallOptions& call, Duration, Pending pending) const {
  if (group == 0) {
    return pending.end(
        fail(Errc::kInvalidArgument,
             "the claim group is 0; choose another group, and put it in the high 32 bits of each attempt"));
  }
  if (auto room = check_room(context, call); !room) return pending.end(fail(std::move(room.error())));
  auto watch = std::make_shared<Watch>(context, call, true, pending.user(), uses_of(*this));
  watch->in_hub_ = context.node.watches().open_claims(group, *watch);
  pending.end(Answer(OpenedWatch{std::move(watch), {context.identity.cluster, {}, 0}}));
}

}  // namespace holdfast::rpc
