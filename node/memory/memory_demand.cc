#include "node/memory/memory_demand.h"

#include <algorithm>
#include <variant>

#include "auth/auth_memory.h"
#include "config/key_memory.h"
#include "lock/claim_memory.h"
#include "registry/catalog/catalog_editor.h"
#include "registry/instance_memory.h"
#include "registry/shares.h"

namespace holdfast::node {

namespace {

// A health report with such a note adds less than a tenth to its instance.
constexpr std::size_t kShortNoteBytes = 128;

constexpr MemoryDemand kAlwaysAdmitted{MemoryPriority::kEssential, 0};

/// Declares the demand of every operation, transaction step and catalog edit.
class DemandEstimator {
 public:
  DemandEstimator(const state::Tables& tables, const state::Command& command, const Credits& credits,
                  std::vector<NamedDemand>* named)
      : tables_(tables),
        credits_(credits),
        author_(command.author ? command.author->user : UserId()),
        now_(std::max(command.time, tables.time)),
        named_(named) {}

  /// If the compiler selects this overload, declare the demand of the new operation below.
  template <typename Operation>
  MemoryDemand operator()(const Operation&) const = delete;

  // --- Keys

  MemoryDemand operator()(const config::Put& put) const {
    return put_demand(replaced(put.key), put.key, put.value.size(), bool(put.lease));
  }

  MemoryDemand operator()(const state::PutStep& put) const {
    const config::KeyValue* const old = tables_.config.find(put.key);
    return put_demand(credits_.contains(put.key) ? nullptr : old, put.key,
                      put.keep_value && old != nullptr ? old->value().size() : put.value.size(),
                      bool(put.keep_lease && old != nullptr ? old->lease() : put.lease));
  }

  /// Counts both branches, because the branch is chosen when the command is applied.
  MemoryDemand operator()(const state::Transaction& transaction) const {
    MemoryDemand sum;
    for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
      for (const state::Step& step : *steps)
        sum = combined(sum, std::visit(*this, static_cast<const state::Step::variant&>(step)));
    }
    return sum;
  }

  MemoryDemand operator()(const state::EditKeys& request) const {
    MemoryDemand sum;
    for (const state::KeyEdit& edit : request.edits) {
      if (!edit.is_put()) continue;
      const bool is_release = edit.verb == state::KeyEdit::Verb::kUnlock;
      MemoryDemand put =
          put_demand(is_release ? tables_.config.find(edit.key) : replaced(edit.key), edit.key,
                     edit.value.size(), false, is_release || edit.verb == state::KeyEdit::Verb::kLock);
      // Releasing a key also overwrites its value. Only a larger value can be rejected.
      if (is_release && put.priority == MemoryPriority::kUpkeep) put.priority = MemoryPriority::kEssential;
      sum = combined(sum, put);
    }
    return sum;
  }

  // These operations only read or free memory.
  MemoryDemand operator()(const state::ReadStep&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::DeleteStep&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const config::Delete&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::CompactHistory&) const { return kAlwaysAdmitted; }

  // --- Services

  MemoryDemand operator()(const state::RegisterInstance& request) const {
    const registry::Instance* const old = tables_.registry.find(request.service, request.instance.id);
    const std::size_t bytes = registered_bytes(request, old);
    const MemoryDemand demand =
        old == nullptr ? MemoryDemand{MemoryPriority::kData, bytes}
                       : growth(MemoryPriority::kClaim, registry::memory_bytes(request.service, *old), bytes);
    charge({Right::Kind::kServices, request.service, demand.bytes, true});
    return demand;
  }

  MemoryDemand operator()(const state::MarkInstance& mark) const {
    if (mark.note.size() <= kShortNoteBytes) return kAlwaysAdmitted;
    const registry::Instance* const old = tables_.registry.find(mark.service, mark.id);
    if (old == nullptr) return kAlwaysAdmitted;
    const auto share = std::ranges::find(old->shares, mark.lease, &registry::Share::lease);
    const bool is_worker = share != old->shares.end();
    if (mark.note.size() <= (is_worker ? share->note : old->note).size()) return kAlwaysAdmitted;
    registry::Instance marked = *old;
    marked.note = mark.note;
    if (is_worker) registry::put_share(marked, {mark.lease, mark.health, mark.note});
    return growth(MemoryPriority::kUpkeep, registry::memory_bytes(mark.service, *old),
                  registry::memory_bytes(mark.service, marked));
  }

  MemoryDemand operator()(const state::SetMaintenance& request) const {
    const registry::InstanceKey key(request.service, request.id);
    if (!request.maintenance || tables_.registry.marks().flags().contains(key)) return kAlwaysAdmitted;
    return {MemoryPriority::kUpkeep, registry::mark_memory_bytes(key)};
  }

  // The record of a departure is smaller than the instance, and an expired check gets a note of limited size.
  MemoryDemand operator()(const state::DeregisterInstance&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::ExpireChecks&) const { return kAlwaysAdmitted; }

  // --- The catalog

  MemoryDemand operator()(const state::ChangeCatalog& change) const { return std::visit(*this, change.edit); }

  MemoryDemand operator()(const catalog::Register& request) const {
    const std::string& node = request.node.name;
    const auto old_node = tables_.catalog.node(node);
    std::size_t bytes = added_bytes(old_node, catalog::merged_node(request.node, old_node.get()));
    MemoryPriority priority = MemoryPriority::kData;
    for (const catalog::Service& service : request.service) {
      const auto old = tables_.catalog.service({node, service.id});
      if (old) priority = MemoryPriority::kClaim;
      bytes += 2 * added_bytes(old, service);  // the registry has a second copy
      charge({Right::Kind::kServices, service.name, 2 * added_bytes(old, service), true});
    }
    for (const catalog::Check& check : request.checks) {
      const std::size_t added = added_bytes(tables_.catalog.check({node, check.id}), check);
      bytes += added;
      const auto stored =
          tables_.catalog.service(tables_.catalog.stored_service_key({node, check.service_id}));
      const bool is_of_request = !request.service.empty() && request.service.front().id == check.service_id;
      if (const catalog::Service* const service = is_of_request ? &request.service.front() : stored.get())
        charge({Right::Kind::kServices, service->name, added, true});
    }
    return growth(priority, 0, bytes);
  }

  MemoryDemand operator()(const catalog::Maintain& request) const {
    if (!request.is_enabled) return kAlwaysAdmitted;
    const std::string id = catalog::maintenance_check_id(request.service_id);
    const auto old = tables_.catalog.check({request.node.name, id});
    catalog::Check check = old ? *old : catalog::Check{.id = id, .service_id = request.service_id};
    check.notes = request.reason;
    return growth(MemoryPriority::kUpkeep, 0, added_bytes(old, check) + bytes_if_new(request.node));
  }

  MemoryDemand operator()(const state::CreateSession& create) const {
    return {MemoryPriority::kClaim, lease::kLeaseMemoryBytes + catalog::memory_bytes(create.session) +
                                        bytes_if_new({create.session.node, create.agent_address})};
  }

  // The estimate of a check includes the largest output that a report can have.
  MemoryDemand operator()(const catalog::ReportTtl&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const catalog::ReportProbes&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const catalog::Deregister&) const { return kAlwaysAdmitted; }

  // --- Locks and elections

  MemoryDemand operator()(const lock::Acquire& acquire) const {
    const lock::LockTable::Claim* const claim = tables_.locks.claim_of(acquire.lock, acquire.lease);
    if (claim == nullptr) return new_claim_demand(acquire);
    // A client repeats the request for a claim that it has, for example after a failover.
    if (claim->holds || !acquire.queue) return kAlwaysAdmitted;
    const lock::Waiter& old = *tables_.locks.find(acquire.lock)->queue.find(claim->number);
    if (acquire.attempt <= old.attempt) return kAlwaysAdmitted;

    // A newer attempt replaces the waiter in the queues of all its locks.
    lock::Waiter newer;
    newer.owner = acquire.owner;
    newer.terms = acquire.terms;
    std::erase_if(newer.terms.inside, [this](LeaseId outer) { return !tables_.leases.is_live(outer); });
    std::size_t before = 0;
    std::size_t after = 0;
    for (const std::string& name : tables_.locks.locks_of(acquire.lock, *claim)) {
      before += lock::memory_bytes(name, old);
      after += lock::memory_bytes(name, newer);
    }
    return growth(MemoryPriority::kClaim, before, after);
  }

  MemoryDemand operator()(const state::Proclaim& proclaim) const {
    const lock::Holder* const leader = tables_.locks.find_holder(proclaim.lock, proclaim.token);
    if (leader == nullptr) return kAlwaysAdmitted;
    return growth(MemoryPriority::kUpkeep, leader->terms.value.size(), proclaim.value.size());
  }

  MemoryDemand operator()(const state::AskToResign& request) const {
    const lock::Lock* const election = tables_.locks.find(request.lock);
    if (election == nullptr || election->holders.empty()) return kAlwaysAdmitted;
    const lock::Holder& leader = election->holders.begin()->second;
    return growth(MemoryPriority::kUpkeep, leader.successor.size(), request.successor.size());
  }

  // These operations end or weaken claims. The number of past holders that they leave has its own limit.
  MemoryDemand operator()(const state::ReleaseLock&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::CancelAcquire&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::TimeOutWaiters&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const lock::Unlock&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const lock::Downgrade&) const { return kAlwaysAdmitted; }
  /// The run was admitted with its lock request.
  MemoryDemand operator()(const lock::StartRun&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::ForgetRuns&) const { return kAlwaysAdmitted; }

  // --- Leases and authentication

  MemoryDemand operator()(const state::GrantLease& grant) const {
    const bool may_be_session = !grant.id && grant.ttl <= lease::kMaxSessionTtl;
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

  /// Issuers are few, and logins depend on current keys.
  MemoryDemand operator()(const state::SetIssuer&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RemoveIssuer&) const { return kAlwaysAdmitted; }

  // These operations free memory, or replace one password hash with another.
  MemoryDemand operator()(const state::RevokeLease&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RevokeLeases&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::EndLeases&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::EndToken&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RevokeToken&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::ReplacePassword&) const { return kAlwaysAdmitted; }

  // --- The cluster

  // An administrator needs these operations to contain a leak, and the number of quotas is limited.
  MemoryDemand operator()(const state::SetQuota&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RemoveQuota&) const { return kAlwaysAdmitted; }

  // The total size of the rules is limited, and removing a rule can be necessary to delete keys.
  MemoryDemand operator()(const state::SetRule&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RemoveRule&) const { return kAlwaysAdmitted; }

  // Only members propose these operations, and each stores at most one small record.
  MemoryDemand operator()(const state::AnnounceMember&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RaiseFeatureLevel&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::CompareStates&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::BeginEpoch&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::BeginRestored&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::CorrectWallTime&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RecordCluster&) const { return kAlwaysAdmitted; }
  MemoryDemand operator()(const state::RecordMember&) const { return kAlwaysAdmitted; }

 private:
  static MemoryDemand growth(MemoryPriority priority, std::size_t before, std::size_t after) {
    return after > before ? MemoryDemand{priority, after - before} : kAlwaysAdmitted;
  }

  static MemoryDemand combined(MemoryDemand one, MemoryDemand other) {
    return {std::min(one.priority, other.priority), one.bytes + other.bytes};
  }

  void charge(const NamedDemand& demand) const {
    if (named_ != nullptr && demand.bytes > 0) named_->push_back(demand);
  }

  MemoryDemand new_claim_demand(const lock::Acquire& acquire) const {
    const std::size_t bytes = lock::memory_bytes(acquire);
    if (named_ == nullptr) return {MemoryPriority::kClaim, bytes};
    // A new run replaces expired runs, and a recorded run is rejected when the command is applied.
    const lock::Runs& runs = tables_.locks.runs();
    const bool adds_run = !acquire.terms.once.empty() && !runs.has_expired(now_) &&
                          runs.find(acquire.lock, acquire.terms.once, now_) == nullptr;
    const std::size_t each = bytes / (1 + acquire.also.size());
    charge({Right::Kind::kLocks, acquire.lock, each, !adds_run});
    for (const std::string& other : acquire.also) charge({Right::Kind::kLocks, other, each, true});
    return {MemoryPriority::kClaim, bytes};
  }

  /// Returns: null if the key is missing, or if an undecided command was credited with its memory.
  const config::KeyValue* replaced(std::string_view key) const {
    return credits_.contains(key) ? nullptr : tables_.config.find(key);
  }

  MemoryDemand put_demand(const config::KeyValue* old, std::string_view key, std::size_t value_bytes,
                          bool has_lease, bool is_lock = false) const {
    const std::size_t key_bytes = key.size();
    const std::size_t before = old != nullptr ? config::memory_bytes(*old) : 0;
    const std::size_t after = new_key_bytes(key_bytes, value_bytes, has_lease);
    // Any user can overwrite a value with one as large, so the comparison leaves out the user's name.
    const bool is_larger =
        old == nullptr || config::memory_bytes(key_bytes, value_bytes, has_lease) >
                              config::memory_bytes(key_bytes, old->value().size(), bool(old->lease()));
    if (is_larger) charge({Right::Kind::kKeys, key, after - std::min(before, after), has_lease || is_lock});
    return {is_larger ? MemoryPriority::kData : MemoryPriority::kUpkeep,
            after - std::min(before, after) + config::kHistoryStepBytes};
  }

  /// The size of the instance after the registration. `old`: null if the instance is new.
  static std::size_t registered_bytes(const state::RegisterInstance& request, const registry::Instance* old) {
    if (!request.is_shared) return registry::memory_bytes(request.service, request.instance);
    registry::Instance joined = request.instance;
    if (old != nullptr) joined.shares = old->shares;
    registry::put_share(joined, {joined.lease, joined.health, joined.note});
    return registry::memory_bytes(request.service, joined);
  }

  /// `old`: null if the record is new.
  template <typename Record>
  static std::size_t added_bytes(const catalog::Shared<Record>& old, const Record& next) {
    const std::size_t before = old ? catalog::memory_bytes(*old) : 0;
    return std::max(before, catalog::memory_bytes(next)) - before;
  }

  std::size_t bytes_if_new(const catalog::Node& node) const {
    return tables_.catalog.node(node.name) ? 0 : catalog::memory_bytes(node);
  }

  bool is_administrator(UserId id) const {
    const auth::User* const user = tables_.auth.find(id);
    return user != nullptr && tables_.auth.administers_cluster(*user);
  }

  const state::Tables& tables_;
  const Credits& credits_;
  const UserId author_;
  const ClusterTime now_;
  std::vector<NamedDemand>* const named_;
};

}  // namespace

std::size_t new_key_bytes(std::size_t key_bytes, std::size_t value_bytes, bool has_lease,
                          std::size_t user_bytes) {
  const bool is_large = value_bytes >= config::ConfigTable::kLargeValueBytes;
  return config::memory_bytes(key_bytes, value_bytes + user_bytes, has_lease) -
         (is_large ? config::uncounted_bytes(value_bytes) : 0);
}

MemoryDemand memory_demand(const state::Command& command, const state::Tables& tables, const Credits& credits,
                           std::vector<NamedDemand>* named) {
  return std::visit(DemandEstimator(tables, command, credits, named), command.operation);
}

MemoryDemand memory_demand(const NetEffect& effect) {
  const std::int64_t bytes = growth_of(effect.growth, kWholeState);
  if (bytes <= 0) return kAlwaysAdmitted;
  // Like an overwrite, a rename adds only history, which compaction frees.
  return {effect.key_bytes > 0 ? MemoryPriority::kData : MemoryPriority::kUpkeep,
          static_cast<std::size_t>(bytes)};
}

}  // namespace holdfast::node
