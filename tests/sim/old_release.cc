#include "tests/sim/old_release.h"

#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "raft/quorum.h"

namespace holdfast::sim {

namespace {

/// Applies each entry, so that later commands can name its lease.
class OldLeader {
 public:
  OldLeader(Random& random, const raft::Membership& members) : random_(random) {
    log.push_back({kOldTerm, Index(1), raft::EntryKind::kNoop, {}});
    log.push_back(
        {kOldTerm, Index(2), raft::EntryKind::kMembership, {}, std::make_shared<raft::Membership>(members)});
    machine_.skip(Index(1));
    machine_.apply_membership(Index(2), raft::all_members(members));
  }

  state::Applied append(state::Operation operation) {
    const Index index = machine_.applied().next();
    const ClusterTime time = machine_.time() + milliseconds(random_.below(5));
    log.push_back({kOldTerm, index, raft::EntryKind::kCommand,
                   state::encode({{}, time, std::move(operation)}).value()});
    return machine_.apply(index, log.back().payload);
  }

  void serve_a_request() {
    if (leases_.empty() || random_.chance(15)) {
      const state::Reply reply = append(state::GrantLease{milliseconds(random_.between(300, 2000))}).reply;
      return leases_.push_back(std::get<state::LeaseGranted>(reply.value()).lease);
    }
    append(draw_operation(leases_[random_.below(leases_.size())], "old" + std::to_string(random_.below(4))));
  }

  std::vector<raft::Entry> log;

 private:
  state::Operation draw_operation(LeaseId lease, const std::string& name) {
    if (random_.chance(8)) return state::RevokeLease{lease};
    if (random_.chance(15)) return config::Delete{config::KeyRange::prefix(name), {}};
    if (random_.chance(25)) return lock::Acquire{name, lease, lock::Mode::kExclusive, "old", true, {}};
    if (random_.chance(20)) {
      state::RegisterInstance registration{"old", {}};
      registration.instance.id = name;
      registration.instance.address = "10.0.1.1";
      registration.instance.port = 80;
      registration.instance.lease = lease;
      return registration;
    }
    const Blob value("old value " + std::to_string(log.size()));
    return config::Put{name, value, random_.chance(30) ? lease : LeaseId(), {}};
  }

  Random& random_;
  state::Machine machine_;
  std::vector<LeaseId> leases_;
};

}  // namespace

std::vector<raft::Entry> draw_old_log(Random& random, std::uint16_t level, const raft::Membership& members) {
  OldLeader leader(random, members);
  for (const raft::Member& member : members.voters)
    leader.append(state::AnnounceMember{member.id, member.name, "client-" + member.name, level});
  leader.append(state::RaiseFeatureLevel{level});
  for (std::uint64_t i = random.between(10, 80); i > 0; --i) leader.serve_a_request();
  return std::move(leader.log);
}

Result<Backup> backup_of_log(const std::vector<raft::Entry>& log) {
  Backup backup;
  const auto checkpoint = with_entries({}, log, backup.changes);
  auto made = checkpoint ? backup_of(*checkpoint) : checkpoint;
  if (!made) return fail(made.error());
  const auto machine = load(*made);
  if (!machine) return fail(machine.error());
  backup.checkpoint = *std::move(made);
  backup.revision = (*machine)->revision();
  backup.token = (*machine)->locks().last_token();
  return backup;
}

}  // namespace holdfast::sim
