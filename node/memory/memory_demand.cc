#include "node/memory/memory_demand.h"

#include <algorithm>
#include <variant>

#include "auth/auth_memory.h"
#include "config/key_memory.h"
#include "lock/claim_memory.h"
#include "registry/instance_memory.h"
#include "registry/shares.h"

namespace holdfast::node {

namespace {

// A session is an ordinary lease, so it can be recognized only by its short TTL. The library asks for 30 s.
constexpr milliseconds kMaxSessionTtl = std::chrono::seconds(30);

class DemandEstimator {
 public:
  DemandEstimator(const state::Tables& tables, UserId author) : tables_(tables), author_(author) {}

  MemoryDemand operator()(const config::Put& put) const {
    return put_demand(tables_.config.find(put.key), put.key.size(), put.value.size(), bool(put.lease));
  }

  MemoryDemand operator()(const state::PutStep& put) const {
    const config::KeyValue* const old = tables_.config.find(put.key);
    return put_demand(old, put.key.size(),
                      put.keep_value && old != nullptr ? old->value().size() : put.value.size(),
                      bool(put.keep_lease && old != nullptr ? old->lease() : put.lease));
  }

  /// Counts both branches, because the branch is chosen when the command is applied.
  MemoryDemand operator()(const state::Transaction& transaction) const {
    MemoryDemand sum;
    for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
      for (const state::Step& step : *steps) {
        const MemoryDemand one = std::visit(*this, static_cast<const state::Step::variant&>(step));
        sum = {std::min(sum.priority, one.priority), sum.bytes + one.bytes};
      }
    }
    return sum;
  }

  MemoryDemand operator()(const state::RegisterInstance& request) const {
    const std::size_t bytes = registry::memory_bytes(request.service, request.instance);
    const registry::Instance* const old = tables_.registry.find(request.service, request.instance.id);
    if (old == nullptr) return {MemoryPriority::kData, bytes};
    if (request.is_shared) {
      // Each worker counts as much as the instance itself.
      const std::size_t workers = old->workers + !registry::has_share(*old, request.instance.lease);
      return growth(MemoryPriority::kClaim, registry::memory_bytes(request.service, *old),
                    (workers + 1) * bytes);
    }
    return growth(MemoryPriority::kClaim, registry::memory_bytes(request.service, *old), bytes);
  }

  MemoryDemand operator()(const state::EditKeys& edit) const {
    MemoryDemand sum;
    for (const state::KeyEdit& one : edit.edits) {
      if (!one.is_put()) continue;
      const MemoryDemand put =
          put_demand(tables_.config.find(one.key), one.key.size(), one.value.size(), false);
      sum = {std::min(sum.priority, put.priority), sum.bytes + put.bytes};
    }
    return sum;
  }

  MemoryDemand operator()(const state::ChangeCatalog& change) const {
    if (const auto* const maintenance = std::get_if<catalog::Maintain>(&change.edit))
      return growth(MemoryPriority::kUpkeep, 0, maintenance->is_enabled ? maintenance->reason.size() + 1 : 0);
    const auto* const request = std::get_if<catalog::Register>(&change.edit);
    if (request == nullptr) return {};
    const bool replaces = !request->service.empty() &&
                          tables_.catalog.service({request->node.name, request->service.front().id});
    return {replaces ? MemoryPriority::kClaim : MemoryPriority::kData, state::memory_bytes(*request)};
  }

  MemoryDemand operator()(const state::CreateSession& create) const {
    return {MemoryPriority::kClaim, lease::kLeaseMemoryBytes + catalog::memory_bytes(create.session)};
  }

  MemoryDemand operator()(const state::MarkInstance& mark) const {
    if (mark.note.empty()) return {};
    const registry::Instance* const instance = tables_.registry.find(mark.service, mark.id);
    if (instance == nullptr) return {};
    return growth(MemoryPriority::kUpkeep, instance->note.size(), mark.note.size());
  }

  MemoryDemand operator()(const lock::Acquire& acquire) const {
    // A client repeats the request for a claim that it has, for example after a failover.
    const auto* const claims = tables_.locks.attached_to(acquire.lease);
    if (claims != nullptr && claims->contains(acquire.lock)) return {};
    return {MemoryPriority::kClaim, lock::memory_bytes(acquire)};
  }

  MemoryDemand operator()(const state::Proclaim& proclaim) const {
    const lock::Holder* const leader = tables_.locks.find_holder(proclaim.lock, proclaim.token);
    if (leader == nullptr) return {};
    return growth(MemoryPriority::kUpkeep, leader->terms.value.size(), proclaim.value.size());
  }

  MemoryDemand operator()(const state::GrantLease& grant) const {
    const bool may_be_session = !grant.id && grant.ttl <= kMaxSessionTtl;
    if (is_administrator(author_)) {
      return {may_be_session ? MemoryPriority::kEssential : MemoryPriority::kUpkeep,
              lease::kLeaseMemoryBytes};
    }
    return {may_be_session ? MemoryPriority::kUpkeep : MemoryPriority::kClaim, lease::kLeaseMemoryBytes};
  }

  MemoryDemand operator()(const state::AddToken& token) const {
    return {is_administrator(tables_.auth.id_of(token.user)) ? MemoryPriority::kEssential
                                                             : MemoryPriority::kUpkeep,
            auth::kTokenMemoryBytes + lease::kLeaseMemoryBytes};
  }

  MemoryDemand operator()(const auth::Change& change) const {
    return growth(MemoryPriority::kClaim, 0, auth::memory_bytes(change));
  }

  /// All other operations free memory, or add a small amount that has its own limit.
  MemoryDemand operator()(const auto& /*operation*/) const { return {}; }

 private:
  static MemoryDemand growth(MemoryPriority priority, std::size_t before, std::size_t after) {
    return after > before ? MemoryDemand{priority, after - before} : MemoryDemand{};
  }

  static MemoryDemand put_demand(const config::KeyValue* old, std::size_t key_bytes, std::size_t value_bytes,
                                 bool has_lease) {
    const std::size_t before = old != nullptr ? config::memory_bytes(*old) : 0;
    // The user's name is left out of the comparison, so that any user can overwrite a value with one as
    // large.
    const std::size_t user_bytes = old != nullptr ? old->user().size() : 0;
    const std::size_t after = config::memory_bytes(key_bytes, user_bytes + value_bytes, has_lease);
    if (after <= before) return {MemoryPriority::kUpkeep, config::kHistoryStepBytes};
    return {MemoryPriority::kData, after - before + config::kHistoryStepBytes};
  }

  bool is_administrator(UserId id) const {
    const auth::User* const user = tables_.auth.find(id);
    return user != nullptr && tables_.auth.administers_cluster(*user);
  }

  const state::Tables& tables_;
  const UserId author_;
};

}  // namespace

MemoryDemand memory_demand(const state::Command& command, const state::Tables& tables) {
  return std::visit(DemandEstimator(tables, command.author ? command.author->user : UserId()),
                    command.operation);
}

}  // namespace holdfast::node
