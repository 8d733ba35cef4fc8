#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/file_digest.h"
#include "node/lifetime.h"
#include "rpc/call_sequence.h"
#include "rpc/protocols/etcd/api/maintenance.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/etcd/translated_call.h"
#include "tls/sha256.h"

/// How a member is, and what its operator does with it. Downgrade is unknown here: clients take that for an
/// older version.
namespace holdfast::rpc::etcd {

namespace {

constexpr std::size_t kPieceBytes = 32 << 10;
// A member that cannot say in time that it is up to date gives what it has: that may be all that is left.
constexpr milliseconds kConfirmWithin{1000};

Status no_backup(const Error& error) {
  if (is_access_refusal(error.code)) return status_of(error);
  const bool lacks_room = error.code == Errc::kOverloaded || error.code == Errc::kStorage;
  return {lacks_room ? Code::kResourceExhausted : Code::kUnavailable, "etcdserver: " + error.message};
}

/// A backup, which `holdfastd --restore` takes as it is. As its last 32 bytes it has the SHA-256 of all
/// before them, which etcd's clients look for, in the place of Holdfast's own digest.
/// docs/internals/formats/backup.md
class Snapshot final : public Work {
 public:
  Snapshot(const Invocation& invocation, Responder& responder)
      : context_(invocation.context), responder_(responder), calls_(context_) {
    CallOptions options = invocation.options();
    options.timeout = kConfirmWithin;
    calls_.ask(MakeBackup{.or_what_it_has = true, .for_etcd = true}, options, [this](Result<Answer> made) {
      if (!made) return responder_.end(no_backup(made.error()));
      backup_ = std::get<std::shared_ptr<const Backup>>(*std::move(made));
      send_next();
    });
  }

 private:
  std::uint64_t left() const { return backup_->file().size - FileDigest::kLineBytes - sent_; }

  void send_next() {
    if (!responder_.has_room()) return responder_.when_room(lifetime_.guard([this] { send_next(); }));
    if (left() == 0) return finish();
    backup_->read(sent_, std::min<std::uint64_t>(left(), kPieceBytes),
                  lifetime_.guard([this](const Result<Blob>& piece) {
                    if (!piece) return responder_.end(no_backup(piece.error()));
                    if (piece->view().empty()) return responder_.end(refusals::kCorrupt.status());
                    digest_.add(piece->view());
                    sent_ += piece->size();
                    send(std::string(piece->view()));
                    send_next();
                  }));
  }

  void finish() {
    send(digest_.finish());
    responder_.end({});
  }

  void send(std::string bytes) {
    pb::SnapshotResponse answer;
    write_header(context_, backup_->file().revision, *answer.mutable_header());
    answer.set_remaining_bytes(left());
    answer.set_version(std::string(kClusterVersion));
    answer.set_blob(std::move(bytes));
    responder_.send(answer);
  }

  ProtocolContext& context_;
  Responder& responder_;
  std::shared_ptr<const Backup> backup_;  // owner: this
  std::uint64_t sent_ = 0;
  tls::Sha256 digest_;
  CallSequence calls_;
  node::Lifetime lifetime_;
};

std::unique_ptr<Work> begin_snapshot(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message*) {
  return std::make_unique<Snapshot>(invocation, responder);
}

constexpr std::string_view kMaintenanceService = "etcdserverpb.Maintenance";

// For members that do not answer.
constexpr milliseconds kAskMembersFor{2000};

constexpr Refusal kNoAlarmToRaise{
    Code::kUnimplemented, "etcdserver: a member raises an alarm by itself, for as long as it has a reason"};

pb::AlarmType alarm_of(const node::Condition& condition) {
  if (condition.name == "short_of_space") return pb::NOSPACE;
  if (condition.name == "state_disputed") return pb::CORRUPT;
  return pb::NONE;
}

/// Tools divide dbSize by this number, but the memory quota does not count the history and the log.
std::uint64_t quota_of(const MemberStatus& own) {
  const node::StorageUse& use = own.storage;
  return use.log + use.history + use.unused + std::max(use.state, own.memory ? own.memory->quota : 0);
}

/// Without a quorum: it is how people see that there is none.
struct ReadStatus : Messages<pb::StatusRequest, pb::StatusResponse> {
  static Outcome<Request> read(const EtcdRequest&) { return OwnStatus{}; }
  static void write(const Answer& found, const ProtocolContext& context, Answered& answer) {
    const auto& own = std::get<MemberStatus>(found);
    const MemberId leader = context.leader();
    const node::StorageUse& use = own.storage;
    write_header(context, context.revision(), *answer.mutable_header());
    answer.set_version(std::string(kServerVersion));
    answer.set_storageversion(std::string(kClusterVersion));
    answer.set_dbsizequota(static_cast<std::int64_t>(quota_of(own)));
    answer.set_dbsize(static_cast<std::int64_t>(use.log + use.history + use.state + use.unused));
    answer.set_dbsizeinuse(static_cast<std::int64_t>(use.log + use.history + use.state));
    if (leader) answer.set_leader(leader.value());
    answer.set_raftindex(own.commit.value());
    answer.set_raftterm(own.term.value());
    answer.set_raftappliedindex(own.applied.value());
    answer.set_islearner(std::find(own.voters.begin(), own.voters.end(), own.id) == own.voters.end());
    answer.mutable_downgradeinfo();
    if (!leader) answer.add_errors(std::string(refusals::kNoLeader.text));
    for (const node::Condition& condition : own.conditions) {
      const pb::AlarmType alarm = alarm_of(condition);
      if (alarm == pb::NONE) continue;
      answer.add_errors("memberID:" + std::to_string(own.id.value()) + " alarm:" + pb::AlarmType_Name(alarm));
    }
  }
};

struct Hash : Messages<pb::HashRequest, pb::HashResponse> {
  static Outcome<Request> read(const EtcdRequest&) { return DigestState{}; }
  static void write(const Answer& found, const ProtocolContext& context, Answered& answer) {
    const std::uint64_t digest = std::get<StateDigest>(found).value;
    write_header(context, context.revision(), *answer.mutable_header());
    answer.set_hash(static_cast<std::uint32_t>(digest ^ digest >> 32));
  }
};

struct HashKv : Messages<pb::HashKVRequest, pb::HashKVResponse> {
  static Outcome<Request> read(const EtcdRequest& asked) {
    return HashKeys{Revision(static_cast<std::uint64_t>(std::max<std::int64_t>(asked.revision(), 0)))};
  }
  static void write(const Answer& found, const ProtocolContext& context, Answered& answer) {
    const auto& hash = std::get<KeysHash>(found);
    const Revision compacted = context.first_watchable();
    write_header(context, context.revision(), *answer.mutable_header());
    answer.set_hash(hash.value);
    // A history that begins with the first revision was never compacted: -1, as in etcd.
    const bool is_whole = compacted <= Revision(1);
    answer.set_compact_revision(is_whole ? -1 : static_cast<std::int64_t>(compacted.value()));
    answer.set_hash_revision(static_cast<std::int64_t>(hash.at.value()));
  }
};

/// The alarms of all members, as each says of itself.
class ListAlarms final : public Work {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    const auto& asked = static_cast<const pb::AlarmRequest&>(*message);
    if (asked.action() == pb::AlarmRequest::ACTIVATE) {
      responder.end(kNoAlarmToRaise.status());
      return nullptr;
    }
    auto work = std::make_unique<ListAlarms>(invocation, responder, asked);
    work->ask();
    return work;
  }

  ListAlarms(const Invocation& invocation, Responder& responder, const pb::AlarmRequest& asked)
      : context_(invocation.context),
        responder_(responder),
        asked_(asked),
        options_(invocation.options()),
        calls_(invocation.context) {}

 private:
  void ask() {
    options_.timeout = std::min<Duration>(options_.timeout, kAskMembersFor);
    const bool is_listing = asked_.action() == pb::AlarmRequest::GET;
    // "etcdctl endpoint health" lists the alarms, and etcd does not require the certificate's user to exist.
    if (is_listing && options_.caller && options_.caller->token_hash.empty() &&
        !options_.caller->user.empty())
      options_.caller = nullptr;
    calls_.ask(ShowStatus{.for_alarms = is_listing}, options_, [this](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      // None ends because somebody says so: those that had no reason are gone already.
      if (asked_.action() != pb::AlarmRequest::GET) return finish({});
      finish(std::get<ClusterStatus>(*answer).members);
    });
  }

  void finish(const std::vector<MemberStatus>& members) {
    pb::AlarmResponse answer;
    write_header(context_, *answer.mutable_header());
    for (const MemberStatus& member : members) {
      if (asked_.memberid() != 0 && asked_.memberid() != member.id.value()) continue;
      for (const node::Condition& condition : member.conditions) {
        const pb::AlarmType alarm = alarm_of(condition);
        if (alarm == pb::NONE || (asked_.alarm() != pb::NONE && asked_.alarm() != alarm)) continue;
        pb::AlarmMember& out = *answer.add_alarms();
        out.set_memberid(member.id.value());
        out.set_alarm(alarm);
      }
    }
    responder_.send(answer);
    responder_.end({});
  }

  ProtocolContext& context_;
  Responder& responder_;
  const pb::AlarmRequest asked_;
  CallOptions options_;
  CallSequence calls_;
};

/// Files give back what is unused by themselves; a checkpoint lets go of the log and of compacted history.
struct Defragment : Messages<pb::DefragmentRequest, pb::DefragmentResponse> {
  static Outcome<Request> read(const EtcdRequest&) { return WriteCheckpoint{}; }
  static void write(const Answer&, const ProtocolContext&, Answered&) {}
};

/// etcd's clients name the next leader by its id.
class MoveLeader final : public Work {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    if (invocation.context.leader() != invocation.context.identity.member) {
      responder.end(refusals::kNotLeader.status());
      return nullptr;
    }
    auto work = std::make_unique<MoveLeader>(invocation, responder);
    work->look(MemberId(static_cast<const pb::MoveLeaderRequest&>(*message).targetid()));
    return work;
  }
  MoveLeader(const Invocation& invocation, Responder& responder)
      : context_(invocation.context),
        responder_(responder),
        options_(invocation.options()),
        calls_(invocation.context) {}

 private:
  void look(MemberId to) {
    calls_.ask(ListMembers{true}, options_, [this, to](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      const auto& members = std::get<MemberList>(*answer).members;
      const auto next = std::find_if(members.begin(), members.end(), [to](const MemberEntry& entry) {
        return entry.member.id == to && entry.role != MemberRole::kLearner;
      });
      if (next == members.end()) return responder_.end(refusals::kBadTransferee.status());
      hand_over(next->member.name);
    });
  }
  void hand_over(const std::string& name) {
    calls_.ask(TransferLeadership{name}, options_, [this](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      pb::MoveLeaderResponse out;
      write_header(context_, *out.mutable_header());
      responder_.send(out);
      responder_.end({});
    });
  }

  ProtocolContext& context_;
  Responder& responder_;
  const CallOptions options_;
  CallSequence calls_;
};

const Method kMaintenanceMethods[] = {
    translated<ReadStatus>(kMaintenanceService, "Status"),
    translated<Hash>(kMaintenanceService, "Hash"),
    {kMaintenanceService, "Alarm", pb::AlarmRequest::default_instance(), false, false, &ListAlarms::begin},
    translated<Defragment>(kMaintenanceService, "Defragment"),
    translated<HashKv>(kMaintenanceService, "HashKV"),
    {kMaintenanceService, "Snapshot", pb::SnapshotRequest::default_instance(), false, true, &begin_snapshot},
    {kMaintenanceService, "MoveLeader", pb::MoveLeaderRequest::default_instance(), false, false,
     &MoveLeader::begin},
};

}  // namespace

Methods maintenance_methods() { return kMaintenanceMethods; }

}  // namespace holdfast::rpc::etcd
