#include "server/options/recovery_options.h"

#include <string>

#include "base/member_name.h"
#include "base/text.h"
#include "state/operations/begin_restored.h"

namespace holdfast::server {

namespace {

Result<void> apply_restore(const std::string& text, Options& options) {
  if (text.empty()) return fail(Errc::kInvalidArgument, "the path of the backup file is empty");
  options.restore = text;
  return {};
}

Result<void> apply_min_revision(const std::string& text, Options& options) {
  // SDKs for JavaScript keep revisions in doubles, which are exact up to 2^53.
  constexpr std::size_t kMaxRevision = 8'000'000'000'000'000;
  std::size_t revision = 0;
  if (Result<void> applied = apply_count(text, revision); !applied) return applied;
  if (revision > kMaxRevision)
    return fail(Errc::kInvalidArgument,
                text + " is too high; the maximum is " + std::to_string(kMaxRevision));
  options.restoring.min_revision = revision;
  return {};
}

Result<void> apply_force_new_cluster(const std::string& text, Options& options) {
  if (apply_switch(text, options.force_new_cluster)) return {};
  if (auto good = check_member_name(text); !good) return good;
  options.force_new_cluster = true;
  options.survivor = text;
  return {};
}

Result<void> apply_lock_pause(const std::string& text, Options& options) {
  const auto pause = parse_duration(text == "0" ? "0s" : text);
  if (!pause) return fail(pause.error());
  if (*pause > state::kMaxLockPause)
    return fail(Errc::kInvalidArgument,
                text + " is too long; the maximum is " + duration_text(state::kMaxLockPause));
  options.restoring.min_lock_pause = options.restoring.max_lock_pause = *pause;
  return {};
}

}  // namespace

std::vector<OptionValue> options_of_recovery() {
  return {
      {"restore", "FILE",
       "Bootstrap a new cluster from this backup or from a snapshot of etcd. Use the same file on every "
       "member. Used only on the first start",
       apply_restore},
      {"restore-min-revision", "NUMBER",
       "With --restore, start the revisions above this number, the highest revision that a client may "
       "remember. Use the same value on every member",
       apply_min_revision},
      {"restore-lock-pause", "DURATION",
       "How long the cluster grants no locks after --restore or --force-new-cluster, so that earlier holders "
       "can stop. Use the same value on every member. 0 disables the pause [the longest recent TTL plus lock "
       "delay, from 10s to 1m]",
       apply_lock_pause},
      {"restore-other-members", "",
       "With --restore and a snapshot of etcd, accept initial members that differ from the snapshot's "
       "members",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.restoring.allows_other_members);
       }},
      {"restore-partial", "",
       "With --restore and a snapshot of etcd, leave out what Holdfast cannot store. Without this option, "
       "the member lists those parts and exits",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.restoring.allows_losses);
       }},
      {"force-new-cluster", std::string(kOptionalName),
       "Bootstrap a new cluster from the data of the named member, or of this member, after a majority of "
       "the members is permanently lost. Writes that only the lost members had are lost",
       apply_force_new_cluster},
      {"accept-older-copy", "",
       "Let this member vote although its data directory was rolled back to an older copy, or the last write "
       "to its log is damaged. This can erase "
       "any write that it acknowledged after the copy was made, even if another member has that write. "
       "Start all absent members first. Use it for one start, and only if there is still no quorum",
       [](const std::string& text, Options& options) {
         return apply_switch(text, options.accept_older_copy);
       }},
  };
}

}  // namespace holdfast::server
