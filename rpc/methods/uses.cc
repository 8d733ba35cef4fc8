#include <string>

#include "rpc/methods.h"

/// What each method touches. A row of the table without its function here does not compile. A list
/// needs only a login if its row has a Filter.
namespace holdfast::rpc {

namespace {

class RequestUses : public state::Uses {
 public:
  using Uses::add;  // of requests that are operations of the log

  // --- Keys
  void add(const DeleteRange& request) { add(request.remove); }
  void add(const GetRange& get) { keys(How::kRead, get.range); }
  /// Everybody's history ends there.
  void add(const Compact&) { cluster(How::kAdminister); }
  void add(const Transact& request) {
    add(request.transaction);
    for (const Right& read : reads_of(request)) keys(How::kRead, {read.begin, read.end});
    if (found.empty()) login();
  }
  void add(const ListChanges& list) { keys(How::kRead, list.range); }
  void add(const FindRevision&) { login(); }
  void add(const BrowseKeys&) { login(); }
  void add(const SearchKeys&) { login(); }
  void add(const WatchKeys& watch) { keys(How::kRead, watch.options.range); }
  void add(const HashKeys&) { cluster(How::kAdminister); }

  // --- Leases
  void add(const KeepAlive& request) {
    for (const LeaseId id : request.leases) found.push_back({How::kWrite, What::kRenewal, {}, id});
    if (found.empty()) login();
  }
  void add(const ShowLease& show) { lease(How::kRead, show.lease); }
  void add(const ListLeases&) { login(); }
  void add(const ListLeaseIds&) { login(); }
  void add(const ListLocalLeaseIds&) { login(); }
  void add(const ListAttachedKeys& list) { lease(How::kRead, list.lease); }

  // --- Locks
  void add(const AcquireLock& request) { add(request.acquire); }
  void add(const DowngradeLock& request) { add(request.downgrade); }
  void add(const ShowLocks& show) { show_locks(show.lock); }
  void add(const InspectLocks& inspect) { show_locks(inspect.lock); }
  void add(const CheckLock& check) { names(How::kRead, What::kLocks, check.lock); }
  /// Watch::take_claims() filters the claims.
  void add(const WatchClaims&) { login(); }
  void add(const ListHeldKeys&) { login(); }

  // --- The timeline
  void add(const ListEvents&) { login(); }
  void add(const ListLosses&) { login(); }

  // --- Services
  void add(const ListServices&) { login(); }
  void add(const ResolveService& resolve) { names(How::kRead, What::kServices, resolve.service); }
  void add(const ListInstances& list) {
    if (list.services.empty() || list.any_case) return login();
    for (const std::string& service : list.services) names(How::kRead, What::kServices, service);
  }
  void add(const WatchService& watch) { names(How::kRead, What::kServices, watch.service); }

  // --- Consul's API
  /// A read of a service, or of a range without readable names, is rejected, so that a missing permission is
  /// not an empty list.
  void add(const QueryCatalog& query) {
    if (query.kind == QueryCatalog::Kind::kKey) return keys(How::kRead, query.key_range());
    if (query.reads_keys()) return any_of(How::kRead, What::kKeys, query.key_range());
    if (query.kind == QueryCatalog::Kind::kService) return names(How::kRead, What::kServices, query.name);
    login();
  }
  void add(const RunProbe&) { cluster(How::kAdminister); }

  // --- Users and roles
  void add(const LogIn&) {}
  void add(const LogOut&) { login(); }
  void add(const IssueToken&) { cluster(How::kAdminister); }
  void add(const ChangeAuth& request) { add(request.change); }
  void add(const ChangePassword&) {}
  void add(const ListTokens& list) { names(How::kRead, What::kUser, list.user); }
  void add(const ShowAuth& show) {
    if (show.subject == ShowAuth::Subject::kCaller) return login();
    if (show.subject > ShowAuth::Subject::kRole) return cluster(How::kAdminister);
    names(How::kRead, show.subject == ShowAuth::Subject::kUser ? What::kUser : What::kRole, show.name);
  }
  void add(const CheckRight& check) { names(How::kRead, What::kUser, check.user); }

  // --- The cluster, and a member of it
  /// By it probes see that reads are served.
  void add(const NewestRevision&) {}
  /// A member that joins asks it, and so do etcd's clients before they log in.
  void add(const ListMembers&) {}
  void add(const AddMember&) { cluster(How::kAdminister); }
  void add(const ResizeCluster&) { cluster(How::kAdminister); }
  void add(const PromoteMember&) { cluster(How::kAdminister); }
  void add(const RemoveMember&) { cluster(How::kAdminister); }
  void add(const ReplaceMember&) { cluster(How::kAdminister); }
  void add(const TransferLeadership&) { cluster(How::kAdminister); }
  /// By it every client follows the cluster.
  void add(const AwaitEndpoints&) {}
  void add(const ShowStatus& show) { show.for_alarms ? login() : cluster(How::kRead); }
  /// By it clients choose a member, and members ask each other for a sign of life.
  void add(const OwnStatus&) {}
  /// By it load balancers choose one.
  void add(const CheckHealth&) {}
  void add(const ReadMetrics&) {}
  void add(const DigestState&) { cluster(How::kAdminister); }
  void add(const WriteCheckpoint&) { cluster(How::kAdminister); }
  /// It has everything, secrets too.
  void add(const MakeBackup&) { cluster(How::kAdminister); }
  void add(const ShowCaller&) {}
  /// It reveals names of every kind.
  void add(const ShowUsage&) { cluster(How::kAdminister); }

 private:
  void show_locks(const std::string& name) { name.empty() ? login() : names(How::kRead, What::kLocks, name); }
};

/// `rest`: what the steps from here on read, one after the other. A request that was not checked may have
/// fewer.
void add_reads(const state::Transaction& transaction, std::span<const Transact::Read>& rest,
               std::vector<Right>& found) {
  const auto add = [&found](const config::KeyRange& range) {
    found.push_back({Right::Kind::kKeys, Right::kRead, range.begin, range.end});
  };
  for (const auto* const steps : {&transaction.then, &transaction.otherwise}) {
    for (const state::Step& step : *steps) {
      if (const auto* const nested = std::get_if<state::Transaction>(&step)) {
        add_reads(*nested, rest, found);
        continue;
      }
      const Transact::Read read = rest.empty() ? Transact::Read() : rest.front();
      rest = rest.subspan(rest.empty() ? 0 : 1);
      if (std::holds_alternative<state::ReadStep>(step)) add(read.get.range);
      if (!read.wants_replaced) continue;
      if (const auto* const put = std::get_if<state::PutStep>(&step)) add(config::KeyRange::one(put->key));
      if (const auto* const remove = std::get_if<state::DeleteStep>(&step)) add(remove->range);
    }
  }
}

}  // namespace

std::vector<Use> uses_of(const Request& request) {
  RequestUses uses;
  std::visit([&uses](const auto& method) { uses.add(method); }, request);
  return std::move(uses.found);
}

std::vector<Right> reads_of(const Transact& request) {
  std::span<const Transact::Read> rest = request.reads;
  std::vector<Right> found;
  add_reads(request.transaction, rest, found);
  return found;
}

}  // namespace holdfast::rpc
