#include "raft/data_ids.h"

#include <utility>

#include "base/seeded_bug.h"
#include "raft/doubt.h"
#include "raft/founding.h"
#include "raft/lone_voter.h"
#include "raft/older_copies.h"

namespace holdfast::raft {

namespace {

// More than any membership holds, so that strangers who connect cannot make it grow.
constexpr std::size_t kMaxConnected = 64;

}  // namespace

std::string recorded_data_id(const Membership& membership, MemberId id) {
  const Member* record = find_member(membership, id);
  return record ? record->data_id : std::string();
}

const PeerInfo* info_of(const Replica& replica, MemberId id) {
  if (id == replica.options.self) return &replica.options.info;
  const auto connected = replica.connected.find(id);
  return connected == replica.connected.end() ? nullptr : &connected->second.info;
}

RunId run_on_record(const Replica& replica, MemberId id) {
  const Member* record = find_member(replica.membership(), id);
  return record ? record->run : RunId();
}

bool own_data_is_recorded(const Replica& replica) {
  const MemberId self = replica.options.self;
  // Removed by an entry that may be truncated again, it is what the membership before says it is.
  const Membership* known = replica.log.memberships().newest_since(
      replica.commit, [&](const Membership& membership) { return is_member(membership, self); });
  return recorded_data_id(known ? *known : replica.membership(), self) == replica.options.info.data_id;
}

bool shows_other_data(const Replica& replica, MemberId id) {
  const PeerInfo* info = info_of(replica, id);
  if (!info || info->data_id.empty() || HOLDFAST_SEEDED_BUG(wiped_disk_votes)) return false;
  const Member* record = find_member(replica.membership(), id);
  return record && !record->data_id.empty() && record->data_id != info->data_id;
}

bool counts(const Replica& replica, MemberId id) {
  const Member* record = find_member(replica.membership(), id);
  if (record && record->rolled_back) return false;
  if (id == replica.options.self) return own_data_is_recorded(replica);
  const Progress* progress = replica.follower(id);
  if (progress && progress->in_doubt) return false;
  return record && !record->data_id.empty() && (!progress || !progress->run || progress->run == record->run);
}

bool may_help(const Replica& replica, const RequestVote& request) {
  if (is_rolled_back(replica) || shows_older_copy(replica, request)) return false;
  if (!covers_doubt(replica, request.last_term, request.last_index)) return false;
  return own_data_is_recorded(replica) || request.recorded_data_id == replica.options.info.data_id ||
         (begins_alike(replica, request) && may_found(replica)) || HOLDFAST_SEEDED_BUG(wiped_disk_votes);
}

bool may_stand(const Replica& replica) {
  return !is_rolled_back(replica) && !is_outgrown(replica) && !replica.hard_state.in_doubt &&
         (own_data_is_recorded(replica) || may_found(replica));
}

void peer_connected(Replica& replica, MemberId member, PeerInfo info) {
  hear_founder(replica, member, info);
  hear_own_record(replica, info);
  const bool known = replica.connected.contains(member);
  if (!known && replica.connected.size() >= kMaxConnected && !is_member(replica.membership(), member)) return;
  const Connected& kept = replica.connected[member] = {std::move(info), run_on_record(replica, member)};
  if (shows_other_data(replica, member)) return;
  Progress* progress = replica.follower(member);
  if (!progress) return;
  progress->reset();
  forget_if_older_copy(replica, member, kept.info);
  replica.leading()->records_due = true;
}

void peer_lost(Replica& replica, MemberId member) {
  // What it showed says nothing about what comes back, nor that it was there a moment ago that it is.
  replica.connected.erase(member);
  Progress* progress = replica.follower(member);
  if (!progress) return;
  progress->reset();
  progress->has_answered = false;
}

}  // namespace holdfast::raft
