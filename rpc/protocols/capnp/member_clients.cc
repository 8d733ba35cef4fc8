#include "rpc/protocols/capnp/member_clients.h"

#include <chrono>
#include <iterator>
#include <utility>

#include "net/capnp/compatibility.h"
#include "net/connect.h"
#include "rpc/protocols/capnp/member_messages.h"
#include "schema/member_call.capnp.h"
#include "state/feature_level.h"

namespace holdfast::rpc {

namespace {

constexpr milliseconds kConnectTimeout{1000};

kj::Exception disconnected(const std::string& message) {
  return kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                       kj::heapString(message.c_str()));
}

template <typename Interface>
std::pair<const std::uint64_t, capnp::Capability::Client> entry(typename Interface::Client service) {
  return {capnp::typeId<Interface>(), kj::mv(service)};
}

}  // namespace

kj::Promise<capnp::Capability::Client> MemberConnections::service(MemberId member,
                                                                  const std::string& client_endpoint,
                                                                  std::uint64_t interface_id) {
  Link& link = link_to(member, client_endpoint);
  return link.connected.addBranch().then(
      [this, member, number = link.number, interface_id]() -> capnp::Capability::Client {
        Link* const there = find(member, number);
        if (!there) kj::throwFatalException(disconnected("the connection was lost immediately"));
        return there->services.at(interface_id);
      });
}

MemberConnections::Link* MemberConnections::find(MemberId member, std::uint64_t number) {
  const auto found = links_.find(member);
  const bool is_meant = found != links_.end() && (number == 0 || found->second->number == number);
  return is_meant ? found->second.get() : nullptr;
}

MemberConnections::Link& MemberConnections::link_to(MemberId member, const std::string& client_endpoint) {
  std::unique_ptr<Link>& link = links_[member];
  if (link && link->endpoint == client_endpoint) return *link;
  link = std::make_unique<Link>();
  link->endpoint = client_endpoint;
  link->number = ++last_number_;
  const auto endpoint = parse_endpoint(client_endpoint);
  auto opened = endpoint ? open(member, link->number, *endpoint)
                         : kj::Promise<void>(disconnected(endpoint.error().message));
  link->connected = opened.fork();
  // A failed attempt is forgotten, so that the next call makes a new one.
  tasks_.add(link->connected.addBranch().catch_([this, member, number = link->number](kj::Exception&&) {
    return kj::evalLater([this, member, number] { drop(member, number); });
  }));
  return *link;
}

kj::Promise<void> MemberConnections::open(MemberId member, std::uint64_t number, const Endpoint& endpoint) {
  return net::connect(loop_, endpoint, kConnectTimeout, encryption_)
      .then([this, member, number](kj::Own<net::MessageStream> stream) {
        Link* const link = find(member, number);
        if (!link) return;
        link->connection = std::make_unique<net::RpcConnection>(kj::mv(stream));
        auto here =
            link->connection->bootstrap().castAs<schema::Holdfast>().hereRequest().send().getHoldfast();
        link->services.insert(entry<schema::Leases>(here.leasesRequest().send().getLeases()));
        link->services.insert(entry<schema::Config>(here.configRequest().send().getConfig()));
        link->services.insert(entry<schema::Registry>(here.registryRequest().send().getRegistry()));
        link->services.insert(entry<schema::Locks>(here.locksRequest().send().getLocks()));
        link->services.insert(entry<schema::Cluster>(here.clusterRequest().send().getCluster()));
        tasks_.add(link->connection->on_disconnect().then([this, member, number] {
          return kj::evalLater([this, member, number] { drop(member, number); });
        }));
      });
}

void MemberConnections::drop(MemberId member, std::uint64_t number) {
  if (!find(member, number)) return;
  // Out of the map first: calls that fail by this may ask for a new link at once.
  const auto found = links_.find(member);
  const auto link = std::move(found->second);
  links_.erase(found);
}

void MemberConnections::taskFailed(kj::Exception&& exception) {
  logging_.write(LogLevel::kDebug, "member_link_failed", {{"error", exception.getDescription().cStr()}});
}

namespace {

constexpr milliseconds kCheckInterval{250};
// Longer than the largest answer of another call takes on a line that is worth having.
constexpr int kMostSilentChecks = 16;
constexpr int kMostSilentChecksOfFormerLeader = 1;
// A leader is asked in every so many checks, a former one in each.
constexpr int kAskLeaderEvery = 4;
// Long enough for a member that handed over in order to answer what it had taken.
constexpr int kLeaveAfterChecks = 8;

ForwardResult not_sent(std::string why) {
  return {ForwardResult::Fate::kNotSent, fail(Errc::kUnavailable, std::move(why))};
}
ForwardResult lost(std::string why) {
  return {ForwardResult::Fate::kLost, fail(Errc::kUnavailable, std::move(why))};
}

}  // namespace

class MemberClients::PassedCall final : public Waiting {
 public:
  PassedCall(MemberClients& clients, const Target& to, const Request& request, std::optional<Duration> within,
             Callback<void(ForwardResult)> done)
      : clients_(clients),
        to_(to),
        method_(method_for(request)),
        is_bounded_(within),
        done_(std::move(done)) {
    if (within) timer_ = clients.loop_.after(*within, [this, within = *within] { time_out(within); });
  }
  ~PassedCall() noexcept override {
    leave();
    if (number_ != 0) clients_.calls_->cancel(number_);
  }

  void send_to_member(const Request& request, const CallOptions& options) {
    number_ =
        clients_.calls_->call(to_.id, encode_member_call(request, options), [this](Result<Blob> answer) {
          number_ = 0;
          end(answer ? decode_member_answer(method_, *answer) : failed(std::move(answer.error())));
        });
  }

  void send_as_client(const Request& request, const CallOptions& options) {
    // The client port does not serve internal methods.
    if (method_.interface_id == capnp::typeId<schema::Internal>())
      return end_later({ForwardResult::Fate::kAnswered, fail(unknown_method({}))});
    sent_ = clients_.here_.service(to_.id, to_.client_endpoint, method_.interface_id)
                .then([this, request, options](capnp::Capability::Client service) {
                  is_sent_ = true;
                  auto call = net::new_request(service, method_.interface_id, method_.number, nullptr);
                  method_.write(request, options, call);
                  return call.send();
                })
                .then(
                    [this](capnp::Response<capnp::AnyPointer>&& results) {
                      end_later({ForwardResult::Fate::kAnswered, method_.parse(results)});
                    },
                    [this](kj::Exception&& exception) { end_later(failed(exception)); })
                .eagerlyEvaluate(nullptr);
  }

  /// May destroy this.
  void end(ForwardResult outcome) {
    leave();
    timer_.reset();
    auto done = std::move(done_);
    done(std::move(outcome));
  }
  /// Not from inside the promise that this owns, nor while the call is still being made.
  void end_later(ForwardResult outcome) {
    clients_.loop_.post(
        lifetime_.guard([this, outcome = std::move(outcome)]() mutable { end(std::move(outcome)); }));
  }

  /// From here on the member is watched for it.
  void enter(Member& member) {
    member_ = &member;
    member.calls.insert(this);
  }
  bool is_bounded() const { return is_bounded_; }

 private:
  void leave() {
    if (member_) std::exchange(member_, nullptr)->calls.erase(this);
  }
  void time_out(Duration within) {
    const auto waited = std::chrono::duration_cast<milliseconds>(within).count();
    end(lost("no response within " + std::to_string(waited) + " ms"));
  }
  static ForwardResult failed(Error error) {
    if (is_unknown(error.code)) return lost(std::move(error.message));
    return {ForwardResult::Fate::kNotSent, fail(std::move(error))};
  }
  ForwardResult failed(const kj::Exception& exception) {
    const std::string why = exception.getDescription().cStr();
    if (!is_sent_) {
      clients_.unreachable(to_, why);
      return not_sent(to_.name + " cannot be reached at " + to_.client_endpoint + ": " + why);
    }
    if (exception.getType() == kj::Exception::Type::UNIMPLEMENTED) {
      return {ForwardResult::Fate::kAnswered, fail(unknown_method(": " + why))};
    }
    return lost(why);
  }

  MemberClients& clients_;
  const Target to_;
  const ApiMethod& method_;
  const bool is_bounded_;
  Callback<void(ForwardResult)> done_;
  Member* member_ = nullptr;
  std::unique_ptr<Loop::Timer> timer_;
  std::uint64_t number_ = 0;  // over the members' own connections, while it is under way
  bool is_sent_ = false;
  kj::Promise<void> sent_ = nullptr;
  node::Lifetime lifetime_;
};

MemberClients::MemberClients(net::EventLoop& event_loop, Loop& loop, node::Node& node, LogSink& logging,
                             node::MemberCalls* calls, net::Encryption encryption)
    : loop_(loop),
      node_(node),
      logging_(logging),
      calls_(calls),
      here_(event_loop, logging, std::move(encryption)) {}

MemberClients::~MemberClients() noexcept {}  // what KJ's types throw when they are destroyed is a bug here

std::unique_ptr<OtherMembers::Waiting> MemberClients::call(const Target& to, const Request& request,
                                                           const CallOptions& options,
                                                           std::optional<Duration> within,
                                                           Callback<void(ForwardResult)> done) {
  auto sent = send(to, request, options, within, std::move(done));
  // Whoever asks a member how it is waits for its time to be over, and says so.
  if (std::holds_alternative<OwnStatus>(request)) return sent;
  Member& member = members_[to.id];
  member.target = to;
  sent->enter(member);
  if (!next_check_) check_later();
  return sent;
}

std::unique_ptr<MemberClients::PassedCall> MemberClients::send(const Target& to, const Request& request,
                                                               const CallOptions& options,
                                                               std::optional<Duration> within,
                                                               Callback<void(ForwardResult)> done) {
  auto call = std::make_unique<PassedCall>(*this, to, request, within, std::move(done));
  // A new member does not know the cluster's level yet, and the client port would not see the credentials.
  const auto has_credentials = [&caller = options.caller] {
    return caller && !(caller->token_hash.empty() && caller->user.empty() && caller->names.empty());
  };
  const bool all_take_calls =
      calls_ != nullptr && (node_.machine().feature_level() >= state::level::kSecondRelease ||
                            (has_credentials() && !node_.freshness().has_caught_up));
  if (all_take_calls && calls_->can_call(to.id)) {
    call->send_to_member(request, options);
  } else if (all_take_calls && !std::holds_alternative<OwnStatus>(request)) {
    // Never by two ways: what goes the second could overtake what went the first.
    call->end_later(not_sent(to.name + " is not connected"));
  } else {
    call->send_as_client(request, options);
  }
  return call;
}

void MemberClients::stop() {
  for (auto& [id, member] : members_) {
    const std::vector<PassedCall*> calls(member.calls.begin(), member.calls.end());
    for (PassedCall* const call : calls) {
      if (!call->is_bounded()) call->end_later(lost("this member is stopping"));
    }
  }
}

void MemberClients::check_later() {
  next_check_ = loop_.after(kCheckInterval, [this] { check(); });
}

void MemberClients::check() {
  for (auto each = members_.begin(); each != members_.end();) {
    each = is_left(each->first, each->second) ? members_.erase(each) : std::next(each);
  }
  next_check_.reset();
  if (members_.empty()) return;
  check_later();
  for (auto& [id, member] : members_) {
    if (!member.calls.empty()) check(id, member);
  }
}

/// It has answered all that was passed on to it, and has not led for a while.
bool MemberClients::is_left(MemberId id, Member& member) {
  const auto leader = node_.leader();
  const bool leads = leader && leader->id == id;
  member.checks_without_lead = leads ? 0 : member.checks_without_lead + 1;
  if (!member.calls.empty()) return false;
  member.asked.reset();
  if (member.checks_without_lead < kLeaveAfterChecks) return false;
  logging_.write(LogLevel::kDebug, "former_leader_left", {{"member", id}});
  return true;
}

void MemberClients::check(MemberId id, Member& member) {
  const auto leader = node_.leader();
  const bool leads = leader && leader->id == id;
  if (member.asked) {
    const bool was_given_up = leader && !leads;
    const int most = was_given_up ? kMostSilentChecksOfFormerLeader : kMostSilentChecks;
    if (++member.silent_checks >= most) give_up(id, member);
    return;
  }
  if (leads && ++member.checks < kAskLeaderEvery) return;
  member.checks = member.silent_checks = 0;
  // Any outcome is a sign of life: a connection that breaks fails its calls by itself.
  member.asked = send(member.target, OwnStatus{}, {}, std::nullopt,
                      [&member](const ForwardResult&) { member.asked.reset(); });
}

void MemberClients::give_up(MemberId id, Member& member) {
  logging_.write(LogLevel::kWarn, "leader_link_silent",
                 {{"member", id}, {"endpoint", member.target.client_endpoint}});
  member.asked.reset();
  const std::vector<PassedCall*> calls(member.calls.begin(), member.calls.end());
  for (PassedCall* const call : calls) call->end_later(lost(member.target.name + " has stopped responding"));
  here_.drop(id);
}

/// In the log once for each leader and address: every call that is passed on meets the same.
void MemberClients::unreachable(const Target& to, const std::string& why) {
  const auto leader = node_.leader();
  if (!leader || leader->id != to.id) return;
  const std::string where = to.name + " " + to.client_endpoint;
  if (std::exchange(unreachable_, where) == where) return;
  logging_.write(LogLevel::kWarn, "leader_unreachable",
                 {{"leader", to.name},
                  {"endpoint", to.client_endpoint},
                  {"error", why},
                  {"explanation",
                   "this member forwards client writes to the leader's advertised client address; make sure "
                   "that the other members can reach that address"}});
}

}  // namespace holdfast::rpc
