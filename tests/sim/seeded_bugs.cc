#include "tests/sim/seeded_bugs.h"

#include <algorithm>
#include <cstdio>

#include "base/check.h"
#include "base/seeded_bug.h"
#include "tests/sim/world.h"

namespace holdfast::sim {

const std::vector<SeededBug>& seeded_bugs() {
  static const std::vector<SeededBug> all = {
      // raft
      {"acknowledge_before_durable", "a follower acknowledges entries that a crash can still take", 200},
      {"append_behind_another_term", "a follower appends behind an entry of another term", 800},
      {"change_membership_before_the_no_op", "a new leader changes who takes part before its first commit",
       1000},
      {"change_membership_while_one_is_open", "a second change begins before the first one is over", 200},
      {"commit_an_old_term_by_counting", "a leader counts replicas of an older term's entry", 800},
      {"commit_before_the_membership_entry", "new voters decide about what stands before them", 200},
      {"commit_beyond_what_matches", "a follower commits what it did not compare with the leader's log", 400},
      {"count_a_pre_vote_as_a_vote", "a candidate counts a late pre-vote", 800},
      {"count_the_new_voters_only", "a joint membership commits by one side", 200},
      {"count_what_the_leader_has_not_synced", "a leader counts itself before its own disk did", 200},
      {"different_backups_found_a_cluster", "founders that begin with different states found a cluster",
       1000},
      {"empty_disks_found_a_cluster", "members with empty disks do not wait for the other founders", 400},
      {"follower_confirms_alone", "a leader takes one follower's question for a majority's word", 800},
      {"forget_the_vote_when_following", "a vote is forgotten within its term", 400},
      {"learners_confirm_reads", "who does not vote counts when a leader asks whether it still leads", 800},
      {"leave_joint_before_it_is_committed", "the new voters take over before the old ones agreed", 200},
      {"lone_copy_leads", "a copy from when a member was the only voter leads without listening for others",
       1000},
      {"membership_outlives_its_entry", "a truncated change of the membership stays in force", 1000},
      {"older_copy_is_trusted", "a disk that was put back to an older copy votes and counts", 1000},
      {"read_before_the_no_op", "a new leader answers reads before its first commit", 400},
      {"read_in_an_older_round", "a question joins a round of ReadIndex that began before it", 400},
      {"send_beyond_the_window", "a leader sends a follower that does not answer more and more", 400},
      {"snapshot_without_its_membership", "whoever installs a checkpoint goes on with its old membership",
       200},
      {"take_whatever_is_proposed", "a leader that cannot commit takes proposals without end", 400},
      {"truncate_a_matching_suffix", "a late message cuts off what a newer one brought", 400},
      {"vote_for_a_shorter_log", "a voter does not compare logs", 400},
      {"vote_twice_in_a_term", "a voter forgets that it voted", 400},
      {"vote_without_persisting", "a crash takes a vote back", 800},
      {"wiped_disk_votes", "a disk votes for a log that does not know it", 400},
      // node
      {"answer_by_index_alone", "a caller is told of the entry that took its entry's place", 800},
      {"call_unknown_unavailable", "a member says that a write had no effect, which may have one yet", 200},
      {"compact_one_mark_too_far", "a leader compacts some of the history that it has to keep", 400},
      {"expire_by_the_first_deadline", "the leader ends a lease in spite of its renewals", 100},
      {"history_dropped_before_its_checkpoint",
       "history leaves the disk while a checkpoint that needs it can be found", 800},
      {"checkpoint_ahead_of_the_durable_log", "a checkpoint has entries that the log may lose", 200},
      {"compare_states_of_different_entries", "a member judges its state by digests as of other entries",
       400},
      {"keepalive_before_the_no_op", "a new leader renews leases that its predecessor may have ended", 400},
      {"keepalive_over_an_undecided_expiry", "a lease is renewed while its end is in the log", 800},
      {"keepalive_without_asking", "a leader renews leases without asking whether it still leads", 400},
      {"new_leader_gives_half_a_ttl", "a new leader does not give a lease its whole time again", 400},
      {"low_space_takes_entries", "a follower that is short of space takes what a leader sends", 400},
      {"low_space_takes_writes", "a leader that is short of space takes writes", 400},
      {"pass_over_a_command_at_one_member", "one member's state is not what the others have", 100},
      {"queue_whatever_is_asked", "a leader takes commands without end, though none is decided", 400},
      {"read_before_the_migration", "a backup or the data of an older release is read before its migration",
       400},
      {"level_rises_before_the_restore", "an old backup is restored by the rules of the newest level", 400},
      {"read_without_asking", "a leader answers reads without asking whether it still leads", 400},
      {"past_is_not_loaded_at_a_start", "a member does not know which keys were changed before it started",
       200},
      {"past_read_overlooks_a_compaction",
       "a read goes on where what leads to its revision was just forgotten", 800},
      {"compaction_takes_what_is_being_read", "a range that is read page by page is compacted meanwhile",
       400},
      {"write_before_the_migration", "a leader accepts writes before the migration is complete", 200},
      {"note_another_digest_at_one_member", "one member believes that its state differs", 400},
      {"past_changes_lack_what_they_replaced", "a watch that reads the checkpoint has no previous values",
       400},
      {"slow_watcher_keeps_its_queue", "what waits for a slow watcher grows", 400},
      {"slow_watcher_loses_its_queue", "a watcher that falls behind goes on behind what it missed", 1000},
      {"watch_passes_over_what_was_compacted", "a watch goes on behind the changes that were compacted", 400},
      {"watch_of_one_key_passes_over_its_changes",
       "a watch of one key goes on behind changes of it that were compacted", 1000},
      {"watch_progress_overtakes_changes", "a watch says that it has come further than what it has told",
       100},
      {"watch_splits_a_revision", "changes of one revision come in two batches", 400},
      {"watch_resumes_one_too_late", "a watch begins one revision too late", 100},
      {"leader_expires_checks_once", "a leader looks for overdue marks only once", 200},
      {"watcher_keeps_a_removed_instance", "a watcher is not told that a critical instance was removed", 200},
      // state
      {"attach_a_key_to_a_dead_lease", "a key outlives its lease because it came after its end", 800},
      {"cancel_keeps_the_grant", "a cancel that comes after the grant does nothing", 200},
      {"compare_and_swap_without_comparing", "a put with an expected revision takes any", 200},
      {"forgotten_command_runs_again", "a repeated command runs again once its outcome is forgotten", 400},
      {"grant_a_held_lock", "who tries a held lock gets it", 100},
      {"grant_without_looking_at_the_lease", "a lock goes to a lease that has ended", 400},
      {"compaction_removes_the_new_value", "a compacted change takes its own large value along", 400},
      {"log_from_disk_has_the_last_term", "entries that are read from the disk all get the same term", 2000},
      {"watch_skips_to_the_newest_change", "a watch skips the earlier changes of a key", 400},
      {"watch_trusts_an_incomplete_index", "a watch skips changes that the index has not loaded", 2000},
      {"history_not_made_once_more", "a start leaves out what the checkpoint's rows lack", 800},
      {"checkpoint_keeps_what_was_deleted", "deletions do not reach the checkpoint", 800},
      {"lease_ends_without_its_attachments", "what hangs on a lease outlives it", 200},
      {"lost_reply_runs_again", "a command whose answer was lost runs again", 200},
      {"queue_is_a_stack", "who comes last is served first", 200},
      {"release_with_an_old_token", "anybody may release a lock", 800},
      {"restore_jump_ignores_the_clock", "two restores of one backup start at the same revision", 400},
      {"restored_tokens_count_on", "a restored cluster hands out the tokens of the one that it is a copy of",
       400},
      {"two_grants_with_one_token", "one command's grants share a token", 200},
      {"walk_forgets_what_was_deleted", "a walk over the configuration leaves deleted rows in the checkpoint",
       800},
      {"past_read_misses_what_was_deleted", "keys that were deleted later are not in a read of the past",
       200},
      {"compaction_forgets_one_change_too_many", "a compaction forgets the oldest change that is to stay",
       400},
      {"put_forgets_when_the_key_was_created", "a put begins the versions of its key again", 100},
      {"lease_ends_key_by_key", "the keys of a lease go at several revisions", 200},
      {"nested_comparison_sees_the_steps_before_it", "a nested transaction compares what others have changed",
       200},
      {"refused_transaction_has_run", "a transaction is refused after it has made its changes", 400},
      {"maintenance_ends_with_the_lease",
       "an instance in maintenance comes back when its owner registers again", 200},
      {"deregistered_instance_comes_back", "an owner undoes what an operator removed", 200},
      {"broken_check_empties_a_service", "instances are removed while none of them is healthy", 200},
      {"taken_address_stays_last_known", "calls for a lost instance reach another service", 1000},
      {"shared_address_drops_last_known", "a service drops the instances that shared its address", 1000},
      {"never_passed_gets_traffic", "a service fails open to an instance that is still starting", 200},
      {"strict_instance_fails_open", "a critical instance receives traffic in spite of strict health", 200},
      {"identical_registration_is_a_change", "an identical registration wakes the watchers", 200},
      {"passing_ends_with_the_lease", "a process that lost its lease counts as never having passed", 200},
      {"removal_counts_from_registration", "an old instance is removed as soon as it is critical", 200},
      {"removed_instance_stays_away", "an instance whose check passes is not listed again", 200},
      {"replaced_owner_marks", "a process that was replaced sets its successor's health", 200},
      {"same_mark_does_not_count", "an instance that keeps saying passing runs out of time", 200},
      {"rights_not_checked_at_apply", "a command runs although its right ended before it in the log", 200},
      {"reader_overtakes_a_writer", "readers join those who hold, and a writer that waits starves", 200},
      {"one_permit_too_many", "a semaphore of N has N + 1 holders", 200},
      {"several_locks_granted_in_part", "a claim on several locks gets each as soon as it is free", 200},
      {"two_leaders", "a second candidate is elected beside the leader", 200},
      {"handover_while_the_leader_works", "to ask a leader to resign elects the next at once", 200},
      {"waiter_makes_a_run_again", "who queued before a run was made makes it too", 400},
      {"two_holders_start_one_run", "two readers that waited start the same run", 2000},
      {"lost_lock_has_no_delay", "the next one follows a lost holder at once", 200},
      {"reason_starts_the_lock_delay", "a release with the reason lost contact starts the lock delay", 400},
      {"revoke_cuts_an_unlock_short", "an unlocked holder's revoke frees the lock while it may be at work",
       400},
      {"unrelated_waiter_overtakes", "a waiter passes a multi-lock claim that its outer hold does not block",
       2000},
      {"overtaker_ignores_holders", "a nested waiter that skips the queue is granted a held lock", 400},
      {"downgrade_lets_a_writer_in", "a waiting writer is granted the lock in the middle of a downgrade",
       200},
      {"downgrade_keeps_the_token", "the write token stays valid after a downgrade", 200},
      {"release_ends_the_minimum_hold", "a release frees the lock before its minimum hold time is over", 200},
      {"lost_lease_ends_the_minimum_hold", "the minimum hold time ends with the holder's lease", 200},
      {"permit_ignores_smaller_numbers", "a permit is granted beyond the number that a holder named", 200},
      // cleanup and quotas
      {"bulk_revoke_takes_a_lease_in_use", "a bulk revocation ends a lease that holds something", 200},
      {"forced_revoke_allows_renewals", "the leader keeps renewing a lease that was revoked by force", 200},
      {"forced_revoke_unlocks_nothing", "the client of a stopped lease can free its locks early", 200},
      {"forgetting_ignores_the_age", "a recent run is forgotten together with the old runs", 1500},
      {"quota_rejects_a_retry", "a quota rejects the retry of a write that was applied", 1500},
      {"run_ignores_its_retention", "a run stays recorded for 30 days, whatever its request said", 1500},
      // the catalog and its sessions
      {"last_instance_is_unlisted", "an unreachable instance is unlisted while no other instance passes", 50,
       kFirstCatalogSeed},
      {"unlisted_instance_stays_away", "an unlisted instance is not listed again when its check passes", 50,
       kFirstCatalogSeed},
      {"session_outlives_its_check", "a session survives a check that is critical or was removed", 50,
       kFirstCatalogSeed},
      {"invalidated_session_is_renewed", "the leader renews a session that has ended with its check", 50,
       kFirstCatalogSeed},
      {"acquire_ignores_the_lock_delay", "a key is acquired during its lock delay", 50, kFirstCatalogSeed},
      {"put_releases_the_key", "a plain put takes a key away from its holder", 50, kFirstCatalogSeed},
      // rules
      {"rule_starts_when_applied", "a write is not checked against a rule that is still undecided", 50,
       kFirstRuleSeed},
      {"new_leader_skips_the_rules", "a new leader proposes the writes that it could not check yet", 200,
       kFirstRuleSeed},
      {"rules_skip_the_second_branch", "only the first branch of a transaction is checked", 50,
       kFirstRuleSeed},
      {"rule_rejects_a_retry", "a new rule rejects the retry of a write that was applied", 200,
       kFirstRuleSeed},
      {"no_delete_ignores_undecided_puts", "a delete removes a key that an undecided put makes persistent",
       200, kFirstRuleSeed},
      // auth
      {"revoked_token_keeps_its_watch", "a watch receives changes after its token was revoked", 1500},
      {"token_outlives_its_user", "a user that was removed goes on with its token", 200},
      // rpc
      {"follower_reads_by_a_stale_role", "a follower judges a read by the rights from before it caught up",
       400},
      {"new_leader_judges_by_stale_rights", "a new leader judges callers before it has applied its log", 800},
      {"transaction_is_answered_from_the_newest_state", "a transaction's reads see what was written after it",
       200},
      // partial failures
      {"damaged_commit_is_taken_for_a_torn_write", "a member that has lost acknowledged writes votes", 1000},
      {"damaged_sender_keeps_leading", "a leader that cannot send its checkpoint stays the leader", 20,
       kFirstDrillSeed},
      {"repair_keeps_applying", "a damaged member is always ahead of the snapshot that it waits for", 20,
       kFirstDrillSeed},
      {"withdrawn_member_responds", "a member without its files keeps voting and acknowledging", 200},
      {"refused_snapshot_stays", "a failed transfer leaves its file on the disk", 20, kFirstDrillSeed},
      {"room_report_is_ignored", "a leader keeps copying a checkpoint that does not fit", 20,
       kFirstDrillSeed},
      {"heartbeat_proves_freshness", "a member is taken to be current because it has a leader", 200},
      {"leader_trusts_its_own_clock", "a leader stamps commands with a time that the others reject", 20,
       kFirstDrillSeed},
      {"slow_leader_yields_to_a_slow_voter", "a slow disk deposes a leader although no disk is faster", 40,
       kFirstDrillSeed},
      {"wrong_wall_time_stays", "the wall time is not set back when the clocks are", 20, kFirstDrillSeed},
      // storage
      {"commit_without_a_sync", "the store calls durable what a power cut can still take", 400},
      {"vote_is_written_with_its_term_only", "a vote in a term that is stored already is not", 400},
      // client/cpp/session
      {"client_calls_an_ambiguous_write_refused", "the client says that a write had no effect, not knowing",
       200},
      {"client_is_sure_of_a_lock_too_long", "a holder believes in its lock when its lease is over", 1000},
      {"client_repeats_what_has_no_stamp", "a write that nothing tells apart is sent again", 200},
      {"client_watch_repeats_what_it_had", "a resumed watch delivers again what it had of a revision", 400},
      {"client_writes_again_under_a_new_session", "a write that may have run is sent under a new session",
       800},
      // the client protocol
      {"client_abandons_a_late_renewal", "a renewal is closed when the client tries another member", 50,
       kFirstClientSeed},
      {"client_acts_on_a_crossed_verdict", "a verdict about an earlier claim ends the current one", 400,
       kFirstClientSeed},
      {"client_counts_from_the_response", "a lease is safe for a TTL after the response arrived", 400,
       kFirstClientSeed},
      {"client_ignores_a_grant_in_a_renewal", "a waiter whose stream is buffered never gets its lock", 100,
       kFirstClientSeed},
      {"client_ignores_restored_health", "an owner does not send its health again after a restore", 400,
       kFirstClientSeed},
      {"spare_extends_a_revived_claim", "the leader renews a spare whose claim a restore has revived", 1000,
       kFirstClientSeed},
      {"dead_waiter_uses_up_the_run", "a grant after a wait records the run", 1000, kFirstClientSeed},
      {"repeated_grant_skips_the_start", "a repeated request reports a deferred run as started", 1000,
       kFirstClientSeed},
      {"maximum_hold_frees_the_lock", "the maximum hold time does not wait for the lease", 1000,
       kFirstClientSeed},
      {"downgrade_extends_the_hold", "a downgrade restarts the maximum hold time", 1000, kFirstClientSeed},
      {"downgrade_looks_like_a_loss", "a renewal that crosses a downgrade reports a loss", 400,
       kFirstClientSeed},
      {"header_has_the_local_revision", "a lagging follower reports its own revision for a forwarded call",
       200, kFirstClientSeed},
      {"new_acquisition_keeps_older_claims", "a request inherits the token of a claim that a restore revived",
       1000, kFirstClientSeed},
      {"outdated_acquire_is_applied", "a late copy of an earlier acquisition takes a lock", 50,
       kFirstClientSeed},
      {"outdated_health_report_is_applied", "a late health report replaces a newer one", 50,
       kFirstClientSeed},
      {"outdated_registration_is_applied", "a late registration replaces a newer health report", 50,
       kFirstClientSeed},
      {"overload_gives_no_grace", "leases expire while their renewals are unread", 50, kFirstClientSeed},
      {"overload_grace_has_no_end", "a dead client keeps its lease for as long as a member is overloaded", 50,
       kFirstClientSeed},
      {"pause_uses_up_leases", "running instances expire when a frozen leader resumes", 400,
       kFirstClientSeed},
      {"slow_recovery_expires_instances", "instances expire while the members still admit the fleet", 400,
       kFirstClientSeed},
      {"renewal_ignores_the_claim", "a restored cluster renews the lease of a grant that it lacks", 400,
       kFirstClientSeed},
      {"repeated_acquire_claims_again", "a late copy of an acquire takes the lock again after its release",
       50, kFirstClientSeed},
      {"restored_grant_is_delivered", "a waiter receives a token from before the restore", 4000,
       kFirstClientSeed},
      {"unnoticed_grant_is_renewed", "a client that receives no responses keeps its lock", 100,
       kFirstClientSeed},
      // the lock pause
      {"free_lock_is_granted_during_the_pause",
       "a restored cluster grants a lock that its backup lists as free", 100, kFirstClientSeed},
      {"merged_renewal_gets_the_first_result", "a caller receives the result of another caller's renewal",
       400, kFirstClientSeed},
      {"merged_renewals_share_a_caller", "the leader authorizes merged renewals for their first caller",
       1000},
      {"paced_change_is_forgotten", "the watchers of a paced service miss its last change", 1000},
      {"token_jump_ignores_the_clock", "two restores of one backup grant the same tokens", 400,
       kFirstClientSeed},
      {"paused_try_uses_its_sequence", "the retry of a try reports a free lock as held", 200,
       kFirstClientSeed},
      {"waiter_is_granted_during_the_pause", "a release passes a lock on right after a restore", 100,
       kFirstClientSeed},
  };
  return all;
}

const SeededBug* find_seeded_bug(std::string_view name) {
  auto found = std::find_if(seeded_bugs().begin(), seeded_bugs().end(),
                            [name](const SeededBug& seeded_bug) { return seeded_bug.name == name; });
  return found == seeded_bugs().end() ? nullptr : &*found;
}

#ifdef HOLDFAST_SEEDED_BUGS
SeededBugSwitch::SeededBugSwitch(std::string_view name) { seeded_bug::active = seeded_bug::id(name); }
SeededBugSwitch::~SeededBugSwitch() { seeded_bug::active = 0; }
bool require_seeded_bugs(const char*) { return true; }
#else
SeededBugSwitch::SeededBugSwitch(std::string_view) { INVARIANT(false, "this program has no seeded bugs"); }
SeededBugSwitch::~SeededBugSwitch() = default;
bool require_seeded_bugs(const char* program) {
  std::fprintf(stderr, "%s runs the shipped code, which has no seeded bugs: build and run %s-seeded\n",
               program, program);
  return false;
}
#endif

std::optional<Kill> try_seed(const SeededBug& seeded_bug, std::uint64_t seed) {
  WorldResult broken;
  {
    SeededBugSwitch on(seeded_bug.name);
    broken = World(seed, draw_options(seed)).run();
  }
  if (!broken.failure || broken.failure->invariant == Invariant::kAssertion) return std::nullopt;
  // Without the seeded bug the seed must be clean, or it proves nothing about the seeded bug.
  if (World(seed, draw_options(seed)).run().failure) return std::nullopt;
  return Kill{seed, broken.failure->invariant, broken.failure->what};
}

std::optional<Kill> hunt(const SeededBug& seeded_bug) {
  const std::uint64_t end = seeded_bug.first_seed + seeded_bug.most_seeds;
  for (std::uint64_t seed = seeded_bug.first_seed; seed < end; ++seed) {
    if (auto kill = try_seed(seeded_bug, seed)) return kill;
  }
  return std::nullopt;
}

}  // namespace holdfast::sim
