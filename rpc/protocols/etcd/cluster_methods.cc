#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/endpoint.h"
#include "base/ip_network.h"
#include "base/member_name.h"
#include "rpc/call_sequence.h"
#include "rpc/methods/membership.h"
#include "rpc/protocols/etcd/api/members.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"

/// Who takes part. etcd's clients name a member by its id, and add one by its peer address alone.
namespace holdfast::rpc::etcd {
namespace {

constexpr std::string_view kSchemes[] = {"http://", "https://"};

constexpr Refusal kSaysItself{Code::kUnimplemented,
                              "etcdserver: a member tells the others its new address itself: start it with "
                              "--peer-advertise HOST:PORT"};

std::string url(const std::string& address, bool is_encrypted) {
  return std::string(kSchemes[is_encrypted]) + address;
}

/// The only one; empty if there is none, or several.
std::string address_in(const google::protobuf::RepeatedPtrField<std::string>& urls) {
  if (urls.size() != 1) return "";
  const std::string_view text = urls[0];
  for (const std::string_view scheme : kSchemes) {
    if (!text.starts_with(scheme)) continue;
    const auto endpoint = parse_endpoint(text.substr(scheme.size()));
    return endpoint ? endpoint->to_string() : "";
  }
  return "";
}

/// Members do not tell each other how their ports are encrypted: it is taken to be as at this one. A port may
/// take both while a cluster moves to TLS; then clients are given what they speak themselves.
void write_member(const MemberEntry& entry, const Invocation& invocation, pb::Member& out) {
  const bool has_started = !entry.member.data_id.empty() || !entry.client_endpoint.empty();
  out.set_id(entry.member.id.value());
  if (has_started) out.set_name(entry.member.name);
  out.add_peerurls(url(entry.member.peer_address, invocation.context.identity.members_use_tls));
  if (!entry.client_endpoint.empty()) out.add_clienturls(url(entry.client_endpoint, invocation.is_encrypted));
  out.set_islearner(entry.role == MemberRole::kLearner);
}

std::optional<IpAddress> address_of(const std::string& endpoint) {
  const auto parsed = parse_endpoint(endpoint);
  return parsed ? IpAddress::parse(parsed->host == "localhost" ? "127.0.0.1" : parsed->host) : std::nullopt;
}

/// Clients replace their endpoints with the list, but another host cannot use a loopback address. The
/// socket's own address would be wrong behind a published port.
void use_dialed_address(MemberEntry& only, const Invocation& invocation) {
  const auto advertised = address_of(only.client_endpoint);
  const auto client = invocation.caller ? address_of(invocation.caller->address) : std::nullopt;
  const auto dialed = parse_endpoint(invocation.authority);
  if (advertised && advertised->is_loopback() && client && !client->is_localhost() && dialed)
    only.client_endpoint = dialed->to_string();
}

/// In order of their ids. Answers about members have no revision.
template <typename Answered>
void write_members(const MemberList& list, const Invocation& invocation, Answered& out) {
  write_header(invocation.context, Revision(), *out.mutable_header());
  for (const MemberEntry& entry : list.members) write_member(entry, invocation, *out.add_members());
  std::sort(out.mutable_members()->pointer_begin(), out.mutable_members()->pointer_end(),
            [](const pb::Member* one, const pb::Member* other) { return one->id() < other->id(); });
}

MemberEntry* find(MemberList& list, std::uint64_t id) {
  const auto found = std::find_if(list.members.begin(), list.members.end(),
                                  [id](const MemberEntry& entry) { return entry.member.id.value() == id; });
  return found == list.members.end() ? nullptr : &*found;
}

/// What a change comes to; none: it is as wanted already.
using Wanted = std::optional<Request>;

struct List : Messages<pb::MemberListRequest, pb::MemberListResponse> {
  static Outcome<Wanted> request(const EtcdRequest&, MemberList&) { return Wanted(); }
  static void write(const EtcdRequest&, const MemberChanged&, MemberList&, const Invocation&, Answered&) {}
};

struct Add : Messages<pb::MemberAddRequest, pb::MemberAddResponse> {
  static Outcome<Wanted> request(const EtcdRequest& asked, MemberList&) {
    const std::string address = address_in(asked.peerurls());
    if (address.empty()) return refuse(refusals::kBadMemberUrls);
    return AddMember{name_for_address(address, !asked.islearner()), address, !asked.islearner()};
  }
  static void write(const EtcdRequest& asked, const MemberChanged& changed, MemberList& list,
                    const Invocation& invocation, Answered& out) {
    MemberEntry added;
    added.member.id = changed.id;
    added.member.peer_address = address_in(asked.peerurls());
    added.role = changed.role;
    write_member(added, invocation, *out.mutable_member());
    list.members.push_back(std::move(added));
  }
};

struct Remove : Messages<pb::MemberRemoveRequest, pb::MemberRemoveResponse> {
  static Outcome<Wanted> request(const EtcdRequest& asked, MemberList& list) {
    const MemberEntry* const member = find(list, asked.id());
    if (!member) return refuse(refusals::kMemberNotFound);
    return RemoveMember{member->member.name};
  }
  static void write(const EtcdRequest& asked, const MemberChanged&, MemberList& list, const Invocation&,
                    Answered&) {
    std::erase_if(list.members,
                  [&](const MemberEntry& entry) { return entry.member.id.value() == asked.id(); });
  }
};

struct Promote : Messages<pb::MemberPromoteRequest, pb::MemberPromoteResponse> {
  static Outcome<Wanted> request(const EtcdRequest& asked, MemberList& list) {
    const MemberEntry* const member = find(list, asked.id());
    if (!member) return refuse(refusals::kMemberNotFound);
    if (member->role != MemberRole::kLearner) return refuse(refusals::kNotLearner);
    return PromoteMember{member->member.name};
  }
  static void write(const EtcdRequest& asked, const MemberChanged& changed, MemberList& list,
                    const Invocation&, Answered&) {
    find(list, asked.id())->role = changed.role;
  }
};

/// Members tell each other where they are.
struct Update : Messages<pb::MemberUpdateRequest, pb::MemberUpdateResponse> {
  static Outcome<Wanted> request(const EtcdRequest& asked, MemberList& list) {
    const MemberEntry* const member = find(list, asked.id());
    if (!member) return refuse(refusals::kMemberNotFound);
    const std::string address = address_in(asked.peerurls());
    if (address.empty()) return refuse(refusals::kBadMemberUrls);
    if (address != member->member.peer_address) return refuse(kSaysItself);
    return Wanted();
  }
  static void write(const EtcdRequest&, const MemberChanged&, MemberList&, const Invocation&, Answered&) {}
};

/// Looks who takes part, changes that if it is wanted, and answers with the members as they are then.
template <typename Change>
class MemberChange final : public Work {
 public:
  using EtcdRequest = typename Change::EtcdRequest;

  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    auto work =
        std::make_unique<MemberChange>(invocation, responder, static_cast<const EtcdRequest&>(*message));
    work->read_leader();
    return work;
  }

  MemberChange(const Invocation& invocation, Responder& responder, const EtcdRequest& asked)
      : invocation_(invocation), responder_(responder), asked_(asked), calls_(invocation.context) {}

 private:
  void read_leader() {
    ListMembers list;
    if constexpr (requires { asked_.linearizable(); }) list.serializable = !asked_.linearizable();
    calls_.ask(list, invocation_.options(), [this](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      list_ = std::get<MemberList>(*std::move(answer));
      Outcome<Wanted> wanted = Change::request(asked_, list_);
      if (!wanted) return responder_.end(wanted.error());
      *wanted ? change(**std::move(wanted)) : finish({});
    });
  }

  void change(Request request) {
    calls_.ask(std::move(request), invocation_.options(), [this](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      finish(std::get<MemberChanged>(*answer));
    });
  }

  void finish(const MemberChanged& changed) {
    typename Change::Answered out;
    Change::write(asked_, changed, list_, invocation_, out);
    if (list_.members.size() == 1) use_dialed_address(list_.members.front(), invocation_);
    write_members(list_, invocation_, out);
    responder_.send(out);
    responder_.end({});
  }

  const Invocation invocation_;
  Responder& responder_;
  const EtcdRequest asked_;
  MemberList list_;
  CallSequence calls_;
};

template <typename Change>
Method changes(std::string_view name) {
  return {kClusterService, name,  Change::EtcdRequest::default_instance(),
          false,           false, &MemberChange<Change>::begin};
}

const Method kClusterMethods[] = {
    changes<List>("MemberList"),     changes<Add>("MemberAdd"),         changes<Remove>("MemberRemove"),
    changes<Update>("MemberUpdate"), changes<Promote>("MemberPromote"),
};

}  // namespace

Methods cluster_methods() { return kClusterMethods; }

}  // namespace holdfast::rpc::etcd
