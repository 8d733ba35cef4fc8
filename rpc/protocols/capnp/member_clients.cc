#include "rpc/protocols/capnp/member_clients.h"

#include <chrono>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "net/capnp/compatibility.h"
#include "net/capnp/rpc_connection.h"
#include "net/connect.h"
#include "rpc/protocols/capnp/member_messages.h"
#include "schema/api.capnp.h"

namespace holdfast::rpc {

namespace {

constexpr milliseconds kConnectTimeout{1000};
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

  void send_to_client_port(const Request& request, const CallOptions& options) {
    const auto endpoint = parse_endpoint(to_.client_endpoint);
    if (!endpoint) return end_later(unreachable(endpoint.error().message));
    sent_ = net::connect(clients_.event_loop_, *endpoint, kConnectTimeout, clients_.encryption_)
                .then([this, request, options](kj::Own<net::MessageStream> stream) {
                  connection_ = std::make_unique<net::RpcConnection>(kj::mv(stream));
                  auto here =
                      connection_->bootstrap().castAs<schema::Holdfast>().hereRequest().send().getHoldfast();
                  capnp::Capability::Client cluster = here.clusterRequest().send().getCluster();
                  auto call = net::new_request(cluster, method_.interface_id, method_.number, nullptr);
                  method_.write(request, options, call);
                  return call.send();
                })
                .then(
                    [this](capnp::Response<capnp::AnyPointer>&& results) {
                      end_later({ForwardResult::Fate::kAnswered, method_.parse(results)});
                    },
                    [this](kj::Exception&& error) { end_later(unreachable(error.getDescription().cStr())); })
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
  ForwardResult unreachable(const std::string& why) const {
    return not_sent(to_.name + " cannot be reached at " + to_.client_endpoint + ": " + why);
  }

  MemberClients& clients_;
  const Target to_;
  const ApiMethod& method_;
  const bool is_bounded_;
  Callback<void(ForwardResult)> done_;
  Member* member_ = nullptr;
  std::unique_ptr<Loop::Timer> timer_;
  std::uint64_t number_ = 0;  // over the members' own connections, while it is under way
  std::unique_ptr<net::RpcConnection> connection_;  // to the client port
  kj::Promise<void> sent_ = nullptr;
  node::Lifetime lifetime_;
};

MemberClients::MemberClients(net::EventLoop& event_loop, Loop& loop, node::Node& node, LogSink& logging,
                             node::MemberCalls* calls, net::Encryption encryption)
    : event_loop_(event_loop),
      loop_(loop),
      node_(node),
      logging_(logging),
      calls_(calls),
      encryption_(std::move(encryption)) {}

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
  if (calls_ != nullptr && calls_->can_call(to.id)) {
    call->send_to_member(request, options);
  } else if (std::holds_alternative<OwnStatus>(request)) {
    call->send_to_client_port(request, options);
  } else {
    call->end_later(not_sent(to.name + " is not connected"));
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
}

}  // namespace holdfast::rpc
