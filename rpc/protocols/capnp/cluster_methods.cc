#include <algorithm>
#include <optional>
#include <utility>

#include "rpc/methods/member_status.h"
#include "rpc/protocols/capnp/backup_methods.h"
#include "rpc/protocols/capnp/conversions.h"
#include "rpc/protocols/capnp/method_codec.h"
#include "schema/api.capnp.h"
#include "schema/fields.h"
#include "schema/usage.h"

namespace holdfast::rpc {

namespace {

schema::Cluster::Role to_schema(std::optional<raft::Role> role) {
  if (!role) return schema::Cluster::Role::UNKNOWN;
  switch (*role) {
    case raft::Role::kFollower:
      return schema::Cluster::Role::FOLLOWER;
    case raft::Role::kPreCandidate:
      return schema::Cluster::Role::PRE_CANDIDATE;
    case raft::Role::kCandidate:
      return schema::Cluster::Role::CANDIDATE;
    case raft::Role::kLeader:
      return schema::Cluster::Role::LEADER;
  }
  return schema::Cluster::Role::UNKNOWN;
}

std::optional<raft::Role> read_role(schema::Cluster::Role role) {
  switch (role) {
    case schema::Cluster::Role::FOLLOWER:
      return raft::Role::kFollower;
    case schema::Cluster::Role::PRE_CANDIDATE:
      return raft::Role::kPreCandidate;
    case schema::Cluster::Role::CANDIDATE:
      return raft::Role::kCandidate;
    case schema::Cluster::Role::LEADER:
      return raft::Role::kLeader;
    case schema::Cluster::Role::UNKNOWN:
      break;
  }
  return std::nullopt;
}

void write_storage(const MemberStatus& status, schema::Cluster::MemberStatus::Builder out) {
  auto storage = out.initStorage();
  storage.setLog(status.storage.log);
  storage.setHistory(status.storage.history);
  storage.setState(status.storage.state);
  storage.setUnused(status.storage.unused);
  out.setHistoryFirstRevision(status.first_watchable.value());
  auto limits = out.initHistoryLimits();
  limits.setAgeMs(static_cast<std::uint64_t>(status.history_limits.age.value_or(milliseconds(0)).count()));
  limits.setBytes(status.history_limits.bytes.value_or(0));
}

using ConditionList = capnp::List<schema::Cluster::Condition>;

std::vector<node::Condition> read_conditions(ConditionList::Reader in) {
  std::vector<node::Condition> conditions;
  for (const auto condition : in)
    conditions.push_back({string_of(condition.getName()), string_of(condition.getReason())});
  return conditions;
}

void write_conditions(const std::vector<node::Condition>& conditions, ConditionList::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setName(as_text(conditions[i].name));
    out[i].setReason(as_text(conditions[i].reason));
  }
}

MemberStatus read_status(schema::Cluster::MemberStatus::Reader in) {
  MemberStatus status;
  status.id = MemberId(in.getId());
  status.name = string_of(in.getName());
  status.endpoint = string_of(in.getEndpoint());
  status.role = read_role(in.getRole());
  status.term = Term(in.getTerm());
  status.commit = Index(in.getCommitIndex());
  status.applied = Index(in.getAppliedIndex());
  status.last_term = Term(in.getLastTerm());
  status.last = Index(in.getLastIndex());
  for (const std::uint64_t voter : in.getVoters()) status.voters.emplace_back(voter);
  status.answered = status.role.has_value();
  status.leader = string_of(in.getLeader());
  status.cluster = ClusterId(in.getClusterId());
  status.conditions = read_conditions(in.getConditions());
  status.warnings = read_conditions(in.getWarnings());
  for (const auto other : in.getOthers()) {
    status.others.push_back({MemberId(other.getId()), other.getReached(), Index(other.getMatchIndex())});
  }
  const auto storage = in.getStorage();
  status.storage = {storage.getLog(), storage.getHistory(), storage.getState(), storage.getUnused()};
  status.first_watchable = Revision(in.getHistoryFirstRevision());
  status.history_limits.age = milliseconds(in.getHistoryLimits().getAgeMs());
  status.history_limits.bytes = in.getHistoryLimits().getBytes();
  status.max_message_bytes = in.getMaxMessageBytes();
  status.leader_endpoint = string_of(in.getLeaderEndpoint());
  status.auth_mode = read_enum<auth::Mode>(in.getAuthMode());
  status.checks_members = in.getChecksMembers();
  status.shared_ca = string_of(in.getSharedCa());
  status.version = string_of(in.getVersion());
  status.feature_level = in.getFeatureLevel();
  status.max_feature_level = in.getMaxFeatureLevel();
  status.would_refuse = read_texts(in.getWouldRefuse());
  if (const auto memory = in.getMemory(); in.hasMemory()) {
    status.memory = {memory.getLimit(), memory.getQuota(), memory.getState(), memory.getWatches(),
                     memory.getWatchBudget()};
  }
  return status;
}

void write_status(const MemberStatus& status, schema::Cluster::MemberStatus::Builder out) {
  out.setId(status.id.value());
  out.setName(as_text(status.name));
  out.setEndpoint(as_text(status.endpoint));
  out.setRole(to_schema(status.role));
  out.setTerm(status.term.value());
  out.setCommitIndex(status.commit.value());
  out.setAppliedIndex(status.applied.value());
  out.setLastTerm(status.last_term.value());
  out.setLastIndex(status.last.value());
  auto voters = out.initVoters(static_cast<unsigned>(status.voters.size()));
  for (unsigned i = 0; i < voters.size(); ++i) voters.set(i, status.voters[i].value());
  out.setHealthy(status.answered);
  out.setLeader(as_text(status.leader));
  out.setClusterId(status.cluster.value());
  write_conditions(status.conditions, out.initConditions(static_cast<unsigned>(status.conditions.size())));
  write_conditions(status.warnings, out.initWarnings(static_cast<unsigned>(status.warnings.size())));
  auto others = out.initOthers(static_cast<unsigned>(status.others.size()));
  for (unsigned i = 0; i < others.size(); ++i) {
    others[i].setId(status.others[i].id.value());
    others[i].setReached(status.others[i].reached);
    others[i].setMatchIndex(status.others[i].match.value());
  }
  if (status.first_watchable) write_storage(status, out);
  out.setMaxMessageBytes(status.max_message_bytes);
  out.setLeaderEndpoint(as_text(status.leader_endpoint));
  out.setAuthMode(static_cast<schema::Auth::Mode>(status.auth_mode));
  out.setChecksMembers(status.checks_members);
  if (!status.shared_ca.empty()) out.setSharedCa(as_text(status.shared_ca));
  out.setVersion(as_text(status.version));
  out.setFeatureLevel(status.feature_level);
  out.setMaxFeatureLevel(status.max_feature_level);
  write_texts(status.would_refuse, out.initWouldRefuse(status.would_refuse.size()));
  if (!status.memory) return;
  auto memory = out.initMemory();
  memory.setLimit(status.memory->limit);
  memory.setQuota(status.memory->quota);
  memory.setState(status.memory->state);
  memory.setWatches(status.memory->watches);
  memory.setWatchBudget(status.memory->watch_budget);
}

using Cluster = schema::Cluster;

struct SelfMethod : Translation<&Cluster::Client::selfRequest, OwnStatus> {
  static OwnStatus read(Params::Reader) { return {}; }
  static void write(const OwnStatus&, Params::Builder) {}
  static void fill(const MemberStatus& status, Results::Builder out) {
    write_status(status, out.initMember());
  }
  static MemberStatus parse(Results::Reader in) { return read_status(in.getMember()); }
};

struct StatusMethod : Translation<&Cluster::Client::statusRequest, ShowStatus> {
  static ShowStatus read(Params::Reader) { return {}; }
  static void write(const ShowStatus&, Params::Builder) {}
  static void fill(const ClusterStatus& status, Results::Builder results) {
    auto out = results.initStatus();
    out.setClusterId(status.cluster.value());
    out.setLeader(as_text(status.leader));
    out.setQuorum(status.failure_tolerance < 0 ? Cluster::Quorum::LOST : Cluster::Quorum::PRESENT);
    out.setFailureTolerance(static_cast<std::uint16_t>(std::max(status.failure_tolerance, 0)));
    auto members = out.initMembers(static_cast<unsigned>(status.members.size()));
    for (unsigned i = 0; i < members.size(); ++i) write_status(status.members[i], members[i]);
  }
  static ClusterStatus parse(Results::Reader results) {
    const auto in = results.getStatus();
    ClusterStatus status{ClusterId(in.getClusterId()), string_of(in.getLeader()), {}};
    if (in.getQuorum() == Cluster::Quorum::PRESENT) status.failure_tolerance = in.getFailureTolerance();
    for (const auto member : in.getMembers()) status.members.push_back(read_status(member));
    return status;
  }
};

struct RevisionMethod : Translation<&Cluster::Client::revisionRequest, NewestRevision> {
  static NewestRevision read(Params::Reader) { return {}; }
  static void write(const NewestRevision&, Params::Builder) {}
  static void fill(const Position& newest, schema::Done::Builder ok) {
    ok.setRevision(newest.revision.value());
    ok.setEpoch(newest.epoch);
  }
  static Position parse(schema::Done::Reader ok) { return {{}, Revision(ok.getRevision()), ok.getEpoch()}; }
};

struct CompareHistoryMethod : Translation<&schema::Cluster::Client::compareHistoryRequest, CompareHistory> {
  static CompareHistory read(Params::Reader in) {
    const auto seen = in.getSeen();
    return {{ClusterId(seen.getClusterId()), Revision(seen.getRevision()), seen.getEpoch()}};
  }
  static void write(const CompareHistory& request, Params::Builder out) {
    auto seen = out.initSeen();
    seen.setClusterId(request.seen.cluster.value());
    seen.setRevision(request.seen.revision.value());
    seen.setEpoch(request.seen.epoch);
  }
  static void fill(const HistoryComparison& comparison, schema::Cluster::HistoryComparison::Builder ok) {
    ok.setLost(comparison.is_lost);
    ok.setRestored(comparison.is_restored);
  }
  static HistoryComparison parse(schema::Cluster::HistoryComparison::Reader ok) {
    return {ok.getLost(), ok.getRestored()};
  }
};

// In the order of the schema's numbers.
static_assert(static_cast<int>(MemberRole::kVoter) == static_cast<int>(Cluster::Part::VOTER) &&
              static_cast<int>(MemberRole::kLearner) == static_cast<int>(Cluster::Part::LEARNER) &&
              static_cast<int>(MemberRole::kJoining) == static_cast<int>(Cluster::Part::JOINING) &&
              static_cast<int>(MemberRole::kLeaving) == static_cast<int>(Cluster::Part::LEAVING));

struct MembersMethod : Translation<&Cluster::Client::membersRequest, ListMembers> {
  static ListMembers read(Params::Reader) { return {}; }
  static void write(const ListMembers&, Params::Builder) {}
  static void fill(const MemberList& list, Cluster::MemberList::Builder ok) {
    ok.setClusterId(list.cluster.value());
    ok.setLeader(as_text(list.leader));
    ok.setChanging(list.changing);
    ok.setLastIndex(list.last.value());
    ok.setDesiredSize(list.desired_size);
    auto founders = ok.initFounders(static_cast<unsigned>(list.founders.size()));
    for (unsigned i = 0; i < founders.size(); ++i) {
      founders[i].setName(as_text(list.founders[i].name));
      founders[i].setPeerAddress(as_text(list.founders[i].peer_address));
    }
    auto members = ok.initMembers(static_cast<unsigned>(list.members.size()));
    for (unsigned i = 0; i < members.size(); ++i) {
      const MemberEntry& entry = list.members[i];
      members[i].setId(entry.member.id.value());
      members[i].setName(as_text(entry.member.name));
      members[i].setPeerAddress(as_text(entry.member.peer_address));
      members[i].setEndpoint(as_text(entry.client_endpoint));
      members[i].setPart(static_cast<Cluster::Part>(entry.role));
      members[i].setMatchIndex(entry.match.value());
      members[i].setDataId(as_text(entry.member.data_id));
      members[i].setIsToVote(entry.member.is_to_vote);
    }
  }
  static MemberList parse(Cluster::MemberList::Reader ok) {
    MemberList list;
    list.cluster = ClusterId(ok.getClusterId());
    list.leader = string_of(ok.getLeader());
    list.changing = ok.getChanging();
    list.last = Index(ok.getLastIndex());
    list.desired_size = static_cast<std::uint8_t>(ok.getDesiredSize());
    for (const auto founder : ok.getFounders()) {
      raft::Member& member = list.founders.emplace_back();
      member.name = string_of(founder.getName());
      member.peer_address = string_of(founder.getPeerAddress());
    }
    for (const auto in : ok.getMembers()) {
      MemberEntry& entry = list.members.emplace_back();
      entry.member.id = MemberId(in.getId());
      entry.member.name = string_of(in.getName());
      entry.member.peer_address = string_of(in.getPeerAddress());
      entry.member.data_id = string_of(in.getDataId());
      entry.member.is_to_vote = in.getIsToVote();
      entry.client_endpoint = string_of(in.getEndpoint());
      entry.role = static_cast<MemberRole>(in.getPart());
      entry.match = Index(in.getMatchIndex());
    }
    return list;
  }
};

struct AnsweredWithMember {
  static void fill(const MemberChanged& changed, Cluster::Changed::Builder ok) {
    ok.setId(changed.id.value());
    ok.setPart(static_cast<Cluster::Part>(changed.role));
    ok.setIndex(changed.index.value());
  }
  static MemberChanged parse(Cluster::Changed::Reader ok) {
    return {MemberId(ok.getId()), static_cast<MemberRole>(ok.getPart()), Index(ok.getIndex())};
  }
};

struct AddMemberMethod : Translation<&Cluster::Client::addMemberRequest, AddMember, AnsweredWithMember> {
  static AddMember read(Params::Reader params) {
    return {string_of(params.getName()), string_of(params.getPeerAddress()), params.getVoter()};
  }
  static void write(const AddMember& add, Params::Builder params) {
    params.setName(as_text(add.name));
    params.setPeerAddress(as_text(add.peer_address));
    params.setVoter(add.is_to_vote);
  }
};

struct ResizeMethod : Translation<&Cluster::Client::resizeRequest, ResizeCluster, AnsweredWithMember> {
  static ResizeCluster read(Params::Reader params) { return {params.getSize()}; }
  static void write(const ResizeCluster& resize, Params::Builder params) { params.setSize(resize.size); }
};

/// Of methods that take a member's name alone.
template <auto kSchemaMethod, typename Asked>
struct Named : Translation<kSchemaMethod, Asked, AnsweredWithMember> {
  static Asked read(auto params) { return {string_of(params.getName())}; }
  static void write(const Asked& request, auto params) { params.setName(as_text(request.name)); }
};
using PromoteMethod = Named<&Cluster::Client::promoteRequest, PromoteMember>;
using RemoveMethod = Named<&Cluster::Client::removeRequest, RemoveMember>;

struct ReplaceMethod : Translation<&Cluster::Client::replaceRequest, ReplaceMember, AnsweredWithMember> {
  static ReplaceMember read(Params::Reader params) {
    return {string_of(params.getName()), string_of(params.getNewName())};
  }
  static void write(const ReplaceMember& replace, Params::Builder params) {
    params.setName(as_text(replace.name));
    params.setNewName(as_text(replace.new_name));
  }
};

struct TransferMethod : Named<&Cluster::Client::transferLeadershipRequest, TransferLeadership> {
  static void fill(const LeadershipTransferred& done, Cluster::Transferred::Builder ok) {
    ok.setLeader(as_text(done.leader));
    ok.setTerm(done.term.value());
  }
  static LeadershipTransferred parse(Cluster::Transferred::Reader ok) {
    return {string_of(ok.getLeader()), Term(ok.getTerm())};
  }
};

struct UsageMethod : Translation<&Cluster::Client::usageRequest, ShowUsage> {
  static ShowUsage read(Params::Reader in) { return {string_of(in.getPrefix()), in.getLimit()}; }
  static void write(const ShowUsage& asked, Params::Builder out) {
    out.setPrefix(as_data(asked.prefix));
    out.setLimit(asked.limit);
  }
  static void fill(const Usage& usage, Cluster::Usage::Builder ok) { write_usage(usage, ok); }
  static Usage parse(Cluster::Usage::Reader ok) { return read_usage<Usage>(ok); }
};

struct WhoAmIMethod : Translation<&Cluster::Client::whoAmIRequest, ShowCaller> {
  static ShowCaller read(Params::Reader) { return {}; }
  static void write(const ShowCaller&, Params::Builder) {}
  static void fill(const Caller& caller, Results::Builder out) { out.setAddress(as_text(caller.address)); }
  static Caller parse(Results::Reader in) { return {string_of(in.getAddress())}; }
};

struct EndpointsMethod : Translation<&Cluster::Client::endpointsRequest, AwaitEndpoints> {
  // No cluster has so many: a caller that says so is told what there is.
  static constexpr unsigned kMostEndpoints = 256;

  static AwaitEndpoints read(Params::Reader params) {
    if (params.getKnown().size() > kMostEndpoints) return {};
    return {{read_texts(params.getKnown())}};
  }
  static void write(const AwaitEndpoints& request, Params::Builder params) {
    write_texts(request.known.list, params.initKnown(static_cast<unsigned>(request.known.list.size())));
  }
  static void fill(const Endpoints& endpoints, Results::Builder out) {
    write_texts(endpoints.list, out.initEndpoints(static_cast<unsigned>(endpoints.list.size())));
  }
  static Endpoints parse(Results::Reader in) { return {read_texts(in.getEndpoints())}; }
};

}  // namespace

std::vector<ApiMethod> cluster_methods() {
  return {api_method<Cluster, SelfMethod>("self"),
          api_method<Cluster, StatusMethod>("status"),
          api_method<Cluster, RevisionMethod>("revision"),
          api_method<Cluster, CompareHistoryMethod>("compareHistory"),
          api_method<Cluster, MembersMethod>("members"),
          api_method<Cluster, AddMemberMethod>("addMember"),
          api_method<Cluster, PromoteMethod>("promote"),
          api_method<Cluster, RemoveMethod>("remove"),
          api_method<Cluster, ReplaceMethod>("replace"),
          api_method<Cluster, ResizeMethod>("resize"),
          api_method<Cluster, TransferMethod>("transferLeadership"),
          api_method<Cluster, WhoAmIMethod>("whoAmI"),
          api_method<Cluster, EndpointsMethod>("endpoints"),
          api_method<Cluster, UsageMethod>("usage"),
          local_method<Cluster>("backup", answer_backup)};
}

}  // namespace holdfast::rpc
