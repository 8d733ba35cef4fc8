#include <string>

#include "rpc/methods.h"

/// What each method touches. A row of the table without its function here does not compile.
namespace holdfast::rpc {

namespace {

using How = Use::How;
using What = Use::What;

class Uses {
 public:
  std::vector<Use> found;

  // --- Keys
  void add(const config::Put& put) {
    keys(How::kWrite, config::KeyRange::one(put.key));
    attach(put.lease);
  }
  void add(const DeleteRange& request) { keys(How::kWrite, request.remove.range); }
  void add(const GetRange& get) { keys(How::kRead, get.range); }
  /// Everybody's history ends there.
  void add(const Compact&) { cluster(How::kAdminister); }
  void add(const Transact& request) {
    Reads reads{request.reads};
    add(request.transaction, reads);
  }
  void add(const ListChanges& list) { keys(How::kRead, list.range); }
  void add(const FindRevision&) {}
  void add(const WatchKeys& watch) { keys(How::kRead, watch.options.range); }
  void add(const HashKeys&) { cluster(How::kRead); }

  // --- Leases
  void add(const state::GrantLease& grant) { lease(How::kWrite, grant.id); }
  void add(const state::RevokeLease& revoke) { lease(How::kWrite, revoke.lease); }
  void add(const KeepAlive& request) {
    for (const LeaseId id : request.leases) lease(How::kWrite, id);
  }
  void add(const ShowLease& show) { lease(How::kRead, show.lease); }
  void add(const ListLeases&) { lease(How::kRead, {}); }
  void add(const ListLeaseIds&) { lease(How::kRead, {}); }
  void add(const ListAttachedKeys& list) { lease(How::kRead, list.lease); }

  // --- Locks
  void add(const AcquireLock& request) {
    names(How::kWrite, What::kLocks, request.acquire.lock);
    attach(request.acquire.lease);
  }
  void add(const state::CancelAcquire& cancel) { names(How::kWrite, What::kLocks, cancel.lock); }
  void add(const state::ReleaseLock& release) { names(How::kWrite, What::kLocks, release.lock); }
  void add(const ShowLocks& show) { names(How::kRead, What::kLocks, show.lock); }

  // --- Services
  void add(const state::RegisterInstance& wish) {
    names(How::kWrite, What::kServices, wish.service);
    attach(wish.instance.lease);
  }
  void add(const state::DeregisterInstance& wish) { names(How::kWrite, What::kServices, wish.service); }
  void add(const state::SetMaintenance& wish) { names(How::kWrite, What::kServices, wish.service); }
  void add(const ListServices&) { names(How::kRead, What::kServices, {}); }
  void add(const ResolveService& resolve) { names(How::kRead, What::kServices, resolve.service); }
  void add(const WatchService& watch) { names(How::kRead, What::kServices, watch.service); }

  // --- The cluster, and a member of it
  void add(const NewestRevision&) {}
  void add(const ListMembers&) { cluster(How::kRead); }
  void add(const AddMember&) { cluster(How::kAdminister); }
  void add(const PromoteMember&) { cluster(How::kAdminister); }
  void add(const RemoveMember&) { cluster(How::kAdminister); }
  void add(const ReplaceMember&) { cluster(How::kAdminister); }
  void add(const TransferLeadership&) { cluster(How::kAdminister); }
  /// By it every client follows the cluster.
  void add(const AwaitEndpoints&) {}
  void add(const ShowStatus&) { cluster(How::kRead); }
  /// By it clients choose a member, and members ask each other for a sign of life.
  void add(const OwnStatus&) {}
  /// By it load balancers choose one.
  void add(const CheckHealth&) {}
  void add(const ReadMetrics&) { cluster(How::kRead); }
  void add(const DigestState&) { cluster(How::kRead); }
  void add(const WriteCheckpoint&) { cluster(How::kAdminister); }
  /// It has everything, secrets too.
  void add(const MakeBackup&) { cluster(How::kAdminister); }
  void add(const ShowCaller&) {}

 private:
  /// What the steps read, one after the other. A request that was not checked may have fewer.
  struct Reads {
    const std::vector<Transact::Read>& all;
    std::size_t taken = 0;

    Transact::Read next() { return taken < all.size() ? all[taken++] : Transact::Read(); }
  };

  void keys(How how, config::KeyRange range) { found.push_back({how, What::kKeys, std::move(range), {}}); }
  /// `name`: empty: all.
  void names(How how, What what, const std::string& name) {
    found.push_back(
        {how, what, name.empty() ? config::KeyRange::prefix("") : config::KeyRange::one(name), {}});
  }
  void lease(How how, LeaseId id) { found.push_back({how, What::kLeases, {}, id}); }
  void cluster(How how) { found.push_back({how, What::kCluster, {}, {}}); }
  /// What is attached to a lease ends with it.
  void attach(LeaseId id) {
    if (id) lease(How::kWrite, id);
  }

  /// Both branches: which one runs is known only when it runs.
  void add(const state::Transaction& transaction, Reads& reads) {
    for (const state::Compare& compare : transaction.compares) {
      if (compare.target == state::Compare::Target::kLockToken) {
        names(How::kRead, What::kLocks, compare.range.begin);
      } else {
        keys(How::kRead, compare.range);
      }
    }
    for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
      for (const state::Step& step : *steps) {
        std::visit([&](const auto& kind) { add(kind, reads); },
                   static_cast<const state::Step::variant&>(step));
      }
    }
  }
  void add(const state::PutStep& put, Reads& reads) {
    keys(How::kWrite, config::KeyRange::one(put.key));
    attach(put.lease);
    if (reads.next().wants_replaced) keys(How::kRead, config::KeyRange::one(put.key));
  }
  void add(const state::DeleteStep& remove, Reads& reads) {
    keys(How::kWrite, remove.range);
    if (reads.next().wants_replaced) keys(How::kRead, remove.range);
  }
  void add(const state::ReadStep&, Reads& reads) { keys(How::kRead, reads.next().get.range); }
};

}  // namespace

std::vector<Use> uses_of(const Request& request) {
  Uses uses;
  std::visit([&uses](const auto& asked) { uses.add(asked); }, request);
  return std::move(uses.found);
}

}  // namespace holdfast::rpc
