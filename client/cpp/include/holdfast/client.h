#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/events.h"
#include "holdfast/fence.h"
#include "holdfast/lock_report.h"
#include "holdfast/options.h"
#include "holdfast/recipes.h"
#include "holdfast/registration.h"
#include "holdfast/result.h"
#include "holdfast/rules.h"
#include "holdfast/settings.h"
#include "holdfast/sharing.h"
#include "holdfast/transaction.h"
#include "holdfast/types.h"
#include "holdfast/usage.h"
#include "holdfast/users.h"
#include "holdfast/watch.h"
#include "holdfast/watchers.h"

namespace holdfast::client {

/// A connection to a Holdfast cluster. It owns one I/O thread, follows the leader, and moves to another
/// member when the one it talks to fails. Every call blocks the caller for at most its timeout. Thread: any,
/// several at once; but not from the client's own callbacks unless an executor is set. After fork() it stays
/// the parent's, unless its first call is yet to come: in the child each call fails with kInvalidArgument.
///
/// Calls fail with kNotEnabled if the member runs a version before 0.8.0. status(), health(), backup(),
/// log_in(), log_out(), members() and the changes of membership also work with older members.
class Client {
 public:
  /// Reaches nobody yet. Errors of the options show in the first call.
  explicit Client(Options options = {});
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  /// Releases the session, locks and registrations. In a callback of the client, does not wait for that.
  ~Client();

  // Configuration. Returns: of put, the revision.
  Result<std::uint64_t> put(std::string_view key, std::string_view value, PutOptions options = {});
  Result<GetResult> get(std::string_view key, GetOptions options = {});
  /// Takes the next keys of a scan. `more`: others follow, unless the limit is reached. False ends the scan.
  using TakePage = std::function<bool(GetResult page)>;
  /// As get() of a prefix, in pages of about 1 MiB at one revision. `take` runs on the caller's thread, at
  /// least once. The call timeout bounds each page. Keys before `from` are skipped, or keys after it in
  /// descending key order. Errors: kCompacted, if the revision is compacted during the scan.
  Result<void> scan(std::string_view prefix, const TakePage& take, GetOptions options = {},
                    std::string_view from = {});
  Result<DeleteResult> remove(std::string_view key, DeleteOptions options = {});
  Result<Watch> watch(std::string_view key, WatchOptions options = {});
  /// Reads all keys with a prefix, or of several Layers, and keeps that copy current in the background.
  Result<Settings> follow(FollowedKeys keys, FollowOptions options = {});
  /// As above, but publishes only the settings that `validate` accepts. See ValidatedSettings.
  template <typename Validate, typename T = detail::ValidatedType<Validate>>
  Result<ValidatedSettings<T>> follow(FollowedKeys keys, Validate validate, FollowOptions options = {}) {
    return ValidatedSettings<T>::open(*this, std::move(keys), std::move(validate), std::move(options));
  }
  /// Errors: kInvalidArgument, kLimitExceeded, kLeaseNotFound, kKeyNotFound (nothing to keep), kCompacted (of
  /// a get); then nothing changed. That comparisons do not hold is no error.
  Result<TransactionResult> transact(const Transaction& transaction);
  /// Checks permissions, limits, rules, quotas and disk space, but no comparisons or leases, and writes
  /// nothing. For a change in several transactions, pass the `growth` of the previous result as `earlier`.
  /// Errors: those of transact().
  Result<DryRunResult> dry_run(const Transaction& transaction, const DryRunResult::Growth& earlier = {});
  /// Past changes, the newest first, each with what it replaced, back to where the history begins.
  Result<std::vector<WatchEvent>> history(std::string_view key, HistoryOptions options = {});
  /// The newest revision that was made at `time` or earlier, by the cluster's clock.
  /// Errors: kCompacted, if that was before the history begins.
  Result<std::uint64_t> revision_at(std::chrono::system_clock::time_point time);
  /// Removes the history before `revision`; zero: all of it. Watches from earlier revisions end with
  /// kCompacted. Returns: the first revision that is left, which may be higher already.
  /// Errors: kInvalidArgument (there is no such revision yet).
  Result<std::uint64_t> compact(std::uint64_t revision = 0);

  // Leases that the caller keeps alive himself.
  /// `wanted`: the number that it is to have; none: the cluster chooses one. Errors: kLeaseExists.
  Result<LeaseInfo> grant_lease(milliseconds ttl, LeaseId wanted = {});
  /// Returns: for each lease its TTL; zero: it has ended or never was.
  Result<std::vector<milliseconds>> keep_alive(const std::vector<LeaseId>& leases);
  Result<void> revoke_lease(LeaseId lease);
  /// Revokes the leases that are still empty, in batches of 1,000. An error does not undo earlier batches.
  /// Returns: the number of revoked leases.
  Result<std::uint64_t> revoke_leases(const std::vector<LeaseId>& leases, RevokeOptions options = {});
  Result<LeaseInfo> show_lease(LeaseId lease);
  Result<std::vector<LeaseInfo>> list_leases();

  // Registry.
  Result<Registration> register_instance(std::string service, Instance instance,
                                         RegisterOptions options = {});
  /// For what cannot renew a lease: it stays until it is deregistered.
  Result<void> register_without_lease(std::string service, Instance instance);
  /// Sets an instance's health without its lease. Errors: kServiceNotFound, kInstanceNotFound.
  Result<void> mark(std::string_view service, std::string_view id, Health health, std::string note = {});
  /// Whoever registered it: its owner is told (RegisterOptions::on_lost), and does not register it again.
  Result<void> deregister(std::string_view service, std::string_view id);
  /// Takes an instance out of rotation, or puts it back. Needs no lease. It stays out when its owner
  /// registers again, until it was away for a week. Errors: kServiceNotFound, kInstanceNotFound if it was not
  /// registered in the last week.
  Result<void> set_maintenance(std::string_view service, std::string_view id, bool maintenance,
                               std::string_view reason = {});
  Result<std::vector<ServiceInfo>> services();
  Result<std::vector<Instance>> resolve(std::string_view service, ResolveOptions options = {});
  Result<ServiceWatch> watch_service(std::string service, ResolveOptions options = {});
  /// For calling a service see holdfast/resolver.h.
  Result<ServicesWatch> watch_services(ResolveOptions options = {});

  // Locks. lock() waits as its options say; the client's call timeout bounds only reaching the cluster.
  Result<Lock> lock(std::string name, LockOptions options = {});
  /// Runs `work` with the lock, and releases the lock when the work has returned or thrown. Returns: the
  /// result of the work. Errors: those of lock(); kNotHolder if the lock was lost, whatever the work
  /// returned.
  Result<void> with_lock(std::string name, LockWork work, LockOptions options = {});
  /// Runs `job` with the lock, unless `run` was claimed before. Ignores `options.once` and `options.queue`.
  Result<RunOutcome> run_once(std::string name, std::string run, OnceJob job, LockOptions options = {});
  /// The recorded runs of the locks with this prefix.
  Result<std::vector<RunInfo>> runs(std::string prefix = {});
  /// Removes the records of runs in batches, so that the runs can be granted again. An error does not undo
  /// earlier batches. Returns: the number of removed records.
  Result<std::uint64_t> forget_runs(std::string prefix, milliseconds older_than = {});
  /// Ends a lock() that waits in the queue, from another thread: it returns kCancelled.
  void cancel_waiting_locks();
  Result<std::vector<LockInfo>> locks(std::string_view name = {});
  /// As locks(), with more. An empty name: all.
  Result<LockReport> inspect_locks(std::string_view name, InspectOptions options = {});
  Result<LockWatch> watch_locks(std::string_view name, InspectOptions options = {});
  /// The locks of Consul's API, in order of session.
  Result<std::vector<HeldKey>> held_keys(HeldKeyOptions options = {});
  /// Whether that token holds the lock. True only for its moment: Fence, or a transaction, protects a write.
  Result<bool> check_lock(std::string_view name, std::uint64_t token);
  /// For operators: the holder is told, and its lease is renewed no more. Errors: kNotHolder.
  Result<void> unlock(std::string_view name, UnlockOptions options = {});

  // Elections.
  /// Waits through any outage until the candidate is elected or `options.wait` is over. The optional
  /// `on_asked_to_resign` runs once on the client's executor. The program should then stop and release.
  Result<Leadership> campaign(std::string name, std::string value, LockOptions options = {},
                              std::function<void()> on_asked_to_resign = {});
  /// Campaigns, runs `work` while elected, and campaigns again after a loss. See LeaderWork.
  Result<void> lead(std::string name, std::string value, LeaderWork work, LeadOptions options = {});
  Result<Leader> leader(std::string_view name);
  Result<LeaderWatch> observe(std::string_view name);
  /// As Leadership::proclaim(), for a program that has only the token.
  Result<void> proclaim(std::string_view name, std::uint64_t token, std::string value);
  /// Asks the leader with that token (zero: any leader) to resign for the candidate with that owner or value
  /// (empty: the next candidate). Does not wait. Errors: kNotHolder; kInvalidArgument: no such candidate.
  Result<void> ask_to_resign(std::string_view name, std::uint64_t token, std::string successor = {});

  // Users and roles. Once they are enabled, any call may fail with kNotLoggedIn, kInvalidToken,
  // kWrongPassword or kPermissionDenied.
  /// Errors: kUserNotFound, kUserExists, kRoleNotFound, kRoleExists, kNotGranted, kWouldLockOut.
  Result<void> change_auth(AuthChange change);
  Result<AuthInfo> show_auth(AuthSubject subject, std::string name = {});
  Result<RightCheck> check_right(std::string user, Right right);
  /// Returns: a token for other clients, which lasts for 5 minutes after its last use. Errors: kAuthOff.
  Result<std::string> log_in(std::string user, std::string password);
  /// Ends the token that this client shows.
  Result<void> log_out();
  /// Returns: a token that ends after `ttl`, for a program that cannot log in.
  Result<std::string> issue_token(std::string user, milliseconds ttl);
  Result<IssuedToken> issue_token_with_id(std::string user, milliseconds ttl);
  Result<std::vector<TokenInfo>> list_tokens(std::string user);
  Result<void> revoke_token(std::string user, std::string id);  ///< Errors: kNotGranted.
  /// Like revoke_token(), but also accepts a token that has already ended, and ends its watches. An unknown
  /// ID is not an error.
  Result<void> revoke_ended_token(std::string user, std::string id);
  /// Needs no login. Revokes all of the user's tokens and logins. Errors: kWrongPassword.
  Result<void> change_password(std::string user, std::string current_password, std::string new_password);
  /// Creates an issuer of JWTs, or replaces its settings and keys.
  Result<void> set_issuer(IssuerSettings issuer);
  /// Removes the issuer and its subjects, or only the key `key_id`. Errors: kNotGranted.
  Result<void> remove_issuer(std::string name, std::string key_id = {});
  Result<std::vector<IssuerInfo>> issuers();

  // Cluster.
  Result<ClusterStatus> status();
  /// Asks every endpoint of the options, each for itself: whether it answers, has no conditions, and serves
  /// linearizable reads. In the options' order; one that does not answer is in the result, and no error.
  Result<std::vector<EndpointHealth>> health(HealthOptions options = {});
  /// Who takes part, as the leader knows it.
  Result<Membership> members();
  /// Adds a member, whose process is started with --join. It begins as a learner and becomes a voter once it
  /// has caught up. The call waits for that until the call timeout, and returns the member's part. A member
  /// that is still a learner then needs promote_member(), unless members() reports it with `is_to_vote`.
  /// Errors: kMemberExists, kChangeInProgress, kInvalidArgument.
  Result<MemberChange> add_member(std::string_view name, std::string_view peer_address,
                                  AddMemberOptions options = {});
  /// Makes a learner a voter. Errors: kMemberNotFound, kNotCaughtUp, kChangeInProgress, kWouldLoseQuorum.
  Result<MemberChange> promote_member(std::string_view name);
  /// Errors: kMemberNotFound, kChangeInProgress, kWouldLoseQuorum.
  Result<MemberChange> remove_member(std::string_view name);
  /// Puts a new member in the place of another, in one change, once the new one has caught up as a learner.
  /// Errors: as add_member and remove_member; kNotCaughtUp: it is a learner now; calling again goes on.
  Result<MemberChange> replace_member(std::string_view name, std::string_view new_name,
                                      std::string_view new_peer_address);
  /// Sets the desired size of a cluster with automatic membership. Waits until the surplus members are
  /// removed, but not for new members. Errors: kInvalidArgument, kNotEnabled; kChangeInProgress if the
  /// removals outlast the call timeout.
  Result<void> resize(std::uint32_t size);
  /// Hands leadership to a voter. Errors: kMemberNotFound, kInvalidArgument (a learner), kUnavailable.
  Result<LeadershipTransfer> transfer_leadership(std::string_view name);
  /// Takes the next bytes of a backup; an error ends it.
  using TakeBackup = std::function<Result<void>(std::string_view bytes, const BackupInfo& whole)>;
  /// Backs up the member that the client is connected to, with every write acknowledged before the call.
  /// `take` runs in the caller's thread. The bytes are complete and match their digest only if this succeeds.
  /// The call timeout bounds reaching a member, and how long it may be silent. Errors: kUnavailable,
  /// kOverloaded, kNotEnabled, and those of `take`.
  Result<BackupInfo> backup(const TakeBackup& take, BackupOptions options = {});
  /// The largest key prefixes, services and locks, and the leases by user. Needs no quorum.
  Result<Usage> usage(UsageOptions options = {});
  /// The load by user and address on all members. Needs no quorum. A caller that may not read the cluster
  /// sees only its own user.
  Result<ClientReport> clients(ClientsOptions options = {});
  /// One page of the watchers on all members. Needs no quorum.
  Result<WatcherPage> watchers(WatchersOptions options);
  /// Creates or replaces a memory quota. Errors: kInvalidArgument.
  Result<void> set_quota(Quota quota);
  Result<void> remove_quota(std::string name);  ///< Errors: kKeyNotFound.
  Result<std::vector<Quota>> quotas();
  /// Creates or replaces the rule of a range of keys. Existing values are not checked.
  /// Errors: kInvalidArgument, kLimitExceeded.
  Result<void> set_rule(Rule rule);
  /// Removes the rule that has exactly this range. Errors: kKeyNotFound.
  Result<void> remove_rule(std::string begin, std::string end);
  /// The rules that apply to a key with this prefix.
  Result<std::vector<Rule>> rules(std::string prefix = {});
  /// The cluster's feature level, as the connected member has applied it.
  Result<std::uint16_t> feature_level();
  /// One page of the timeline, newest first.
  Result<TimelinePage> events(TimelineOptions options = {});
  /// This process's address as the cluster sees it: "host:port".
  Result<std::string> who_am_i();

 private:
  friend class CallbackClient;
  friend class Resolver;
  friend class Settings;
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace holdfast::client
