#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "rpc/call_sequence.h"
#include "rpc/protocols/etcd/api/leases.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/etcd/translated_call.h"

namespace holdfast::rpc::etcd {

namespace {

/// LeaseKeepAlive: an answer for each request, in order. Those that come while leases are being renewed are
/// renewed together, in the next call.
class KeepAliveStream final : public Work {
 public:
  KeepAliveStream(const Invocation& invocation, Responder& responder);

  void receive(const google::protobuf::Message& message) override;
  void requests_ended() override;

 private:
  void renew();
  void answer(const std::vector<LeaseId>& leases, Revision before, const KeptAlive& kept);
  void end(const Status& status);

  ProtocolContext& context_;
  Responder& responder_;
  const CallOptions options_;
  std::vector<LeaseId> waiting_;
  bool is_renewing_ = false;  // or waits for room to do so
  bool requests_ended_ = false;
  bool is_over_ = false;
  CallSequence calls_;
  node::Lifetime lifetime_;
};

constexpr std::size_t kMaxWaiting = limits::kMaxConnectionCallBytes / sizeof(LeaseId);

KeepAliveStream::KeepAliveStream(const Invocation& invocation, Responder& responder)
    : context_(invocation.context), responder_(responder), options_(invocation.options()), calls_(context_) {}

void KeepAliveStream::receive(const google::protobuf::Message& message) {
  if (is_over_) return;
  if (waiting_.size() == kMaxWaiting) return end(refusals::kTooManyRequests.status());
  const auto& request = static_cast<const pb::LeaseKeepAliveRequest&>(message);
  waiting_.emplace_back(static_cast<std::uint64_t>(request.id()));
  if (!is_renewing_) renew();
}

void KeepAliveStream::requests_ended() {
  requests_ended_ = true;
  if (!is_over_ && !is_renewing_) end({});
}

void KeepAliveStream::renew() {
  if (is_over_) return;
  is_renewing_ = !waiting_.empty();
  if (!is_renewing_) {
    if (requests_ended_) end({});
    return;
  }
  if (!responder_.has_room()) return responder_.when_room(lifetime_.guard([this] { renew(); }));
  const auto end_of_call =
      waiting_.begin() + static_cast<std::ptrdiff_t>(std::min(waiting_.size(), limits::kMaxLeasesPerCall));
  std::vector<LeaseId> leases(waiting_.begin(), end_of_call);
  waiting_.erase(waiting_.begin(), end_of_call);
  // A lease that is revoked meanwhile cannot seem to have been kept alive after that.
  const Revision before = context_.revision();
  KeepAlive request{leases};
  calls_.ask(std::move(request), options_, [this, leases = std::move(leases), before](Result<Answer> kept) {
    if (is_over_) return;
    if (!kept) return end(status_of(kept.error()));
    answer(leases, before, std::get<KeptAlive>(*kept));
    renew();
  });
}

/// One that is gone has no time left; that is no error.
void KeepAliveStream::answer(const std::vector<LeaseId>& leases, Revision before, const KeptAlive& kept) {
  pb::LeaseKeepAliveResponse answer;
  write_header(context_, std::max(before, kept.revision), *answer.mutable_header());
  for (std::size_t i = 0; i < leases.size() && i < kept.ttls.size(); ++i) {
    answer.set_id(static_cast<std::int64_t>(leases[i].value()));
    answer.set_ttl(seconds_of(kept.ttls[i]));
    responder_.send(answer);
  }
}

void KeepAliveStream::end(const Status& status) {
  is_over_ = true;
  responder_.end(status);
}

constexpr std::string_view kLeaseService = "etcdserverpb.Lease";

LeaseId lease_of(std::int64_t id) { return LeaseId(static_cast<std::uint64_t>(id)); }
std::int64_t number_of(LeaseId lease) { return static_cast<std::int64_t>(lease.value()); }

struct Grant : Messages<pb::LeaseGrantRequest, pb::LeaseGrantResponse> {
  // etcd's, with its default election timeout.
  static constexpr std::chrono::seconds kLeastTtl{2};
  static constexpr std::chrono::seconds kMostTtl{9'000'000'000};

  static Outcome<Request> read(const EtcdRequest& asked) {
    if (asked.ttl() > kMostTtl.count()) return refuse(refusals::kTtlTooLarge);
    const std::chrono::seconds ttl = std::max(std::chrono::seconds(asked.ttl()), kLeastTtl);
    return state::GrantLease{ttl, lease_of(asked.id())};
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    const auto& granted = std::get<state::LeaseGranted>(answer);
    write_header(context, *out.mutable_header());
    out.set_id(number_of(granted.lease));
    out.set_ttl(seconds_of(granted.ttl));
  }
};

struct Revoke : Messages<pb::LeaseRevokeRequest, pb::LeaseRevokeResponse> {
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (asked.id() == 0) return refuse(refusals::kLeaseNotFound);
    return state::RevokeLease{lease_of(asked.id())};
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    write_header(context, std::get<state::Done>(answer).revision, *out.mutable_header());
  }
};

/// The leader knows what is left of a lease; its keys, however many, are read here.
class TimeToLive final : public Work {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    auto call = std::make_unique<TimeToLive>(invocation, responder,
                                             static_cast<const pb::LeaseTimeToLiveRequest&>(*message));
    call->ask();
    return call;
  }
  TimeToLive(const Invocation& invocation, Responder& responder, const pb::LeaseTimeToLiveRequest& asked)
      : context_(invocation.context),
        options_(invocation.options()),
        responder_(responder),
        asked_(asked),
        calls_(context_) {}

 private:
  void ask() {
    out_.set_id(asked_.id());
    calls_.ask(ShowLease{lease_of(asked_.id())}, options_, [this](Result<Answer> answer) {
      if (!answer && answer.error().code != Errc::kLeaseNotFound) {
        return responder_.end(status_of(answer.error()));
      }
      if (!answer) {
        out_.set_ttl(-1);
        return finish();
      }
      const auto& lease = std::get<LeaseDetails>(*answer);
      out_.set_ttl(seconds_of(lease.remaining));
      out_.set_grantedttl(seconds_of(lease.ttl));
      asked_.keys() ? ask_for_keys() : finish();
    });
  }
  void ask_for_keys() {
    calls_.ask(ListAttachedKeys{lease_of(asked_.id())}, options_, [this](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      for (const std::string& key : std::get<AttachedKeys>(*answer).keys) out_.add_keys(key);
      finish();
    });
  }
  void finish() {
    write_header(context_, *out_.mutable_header());
    responder_.send(out_);
    responder_.end({});
  }

  ProtocolContext& context_;
  const CallOptions options_;
  Responder& responder_;
  const pb::LeaseTimeToLiveRequest asked_;
  pb::LeaseTimeToLiveResponse out_;
  CallSequence calls_;
};

/// Like etcd, lists the leases in the order in which they expire, which only the leader knows. If the leader
/// is too old or the list is too long to be forwarded, this member lists the leases in an approximate order.
class LeaseLeases final : public Work, private Call {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message*) {
    auto call = std::make_unique<LeaseLeases>(invocation.context, invocation.options(), responder, false);
    call->start();
    return call;
  }
  LeaseLeases(ProtocolContext& context, const CallOptions& options, Responder& responder, bool is_local)
      : Call(context, is_local ? Request(ListLocalLeaseIds{}) : Request(ListLeaseIds{}), options, nullptr),
        context_(context),
        options_(options),
        responder_(responder),
        is_local_(is_local) {}

 private:
  void answered(Result<Answer> answer) override {
    if (!answer) return failed(answer.error());
    pb::LeaseLeasesResponse out;
    write_header(context_, *out.mutable_header());
    for (const LeaseId id : std::get<LeaseIds>(*answer).leases) out.add_leases()->set_id(number_of(id));
    responder_.send(out);
    responder_.end({});
  }
  void failed(const Error& error) {
    if (is_local_ || error.code != Errc::kLimitExceeded) return responder_.end(status_of(error));
    fallback_ = std::make_unique<LeaseLeases>(context_, options_, responder_, true);
    fallback_->start();
  }
  bool has_room() const override { return responder_.has_room(); }
  void when_room(Callback<void()> then) override { responder_.when_room(std::move(then)); }

  ProtocolContext& context_;
  const CallOptions options_;
  Responder& responder_;
  const bool is_local_;
  std::unique_ptr<LeaseLeases> fallback_;
};

std::unique_ptr<Work> keep_alive(const Invocation& invocation, Responder& responder,
                                 const google::protobuf::Message*) {
  return std::make_unique<KeepAliveStream>(invocation, responder);
}

}  // namespace

Methods lease_methods() {
  static const Method methods[] = {
      translated<Grant>(kLeaseService, "LeaseGrant"),
      translated<Revoke>(kLeaseService, "LeaseRevoke"),
      {kLeaseService, "LeaseKeepAlive", pb::LeaseKeepAliveRequest::default_instance(), true, true,
       &keep_alive},
      {kLeaseService, "LeaseTimeToLive", pb::LeaseTimeToLiveRequest::default_instance(), false, false,
       &TimeToLive::begin},
      {kLeaseService, "LeaseLeases", pb::LeaseLeasesRequest::default_instance(), false, false,
       &LeaseLeases::begin}};
  return methods;
}

}  // namespace holdfast::rpc::etcd
