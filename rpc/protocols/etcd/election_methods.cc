#include <memory>
#include <string>
#include <utility>

#include "rpc/call_sequence.h"
#include "rpc/methods/watch.h"
#include "rpc/protocols/etcd/api/elections.pb.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/etcd/mutex_recipe.h"
#include "rpc/protocols/etcd/translated_call.h"

namespace holdfast::rpc::etcd {

namespace {

/// Election's Observe: the present leader's key, what it is changed to, then the next leader's.
///
///     read --a leader: tell--> watch its key --deleted--> read
///       `----none------------> watch the queue --a put--> read
class LeaderObserver final : public Work, private Watch::Listener {
 public:
  LeaderObserver(const Invocation& invocation, Responder& responder, std::string name);

 private:
  void read_leader();
  void found(const RangePage& page);
  void ready() override;
  void take();
  void tell(const config::KeyValue& leader, Revision revision);
  void end(const Status& status);

  ProtocolContext& context_;
  Responder& responder_;
  const CallOptions options_;
  const std::string name_;
  bool has_leader_ = false;
  bool is_over_ = false;
  std::shared_ptr<Watch> watch_;  // owner: this; null: none
  CallSequence calls_;
  node::Lifetime lifetime_;
};

/// Reads the first key in the queue of that name (mutex_recipe.h): the leader's.
GetRange first_of(const std::string& name) {
  GetRange get;
  get.range = queue_of(name);
  get.sort_by = SortBy::kCreateRevision;
  get.limit = 1;
  get.uncounted = true;
  return get;
}

LeaderObserver::LeaderObserver(const Invocation& invocation, Responder& responder, std::string name)
    : context_(invocation.context),
      responder_(responder),
      options_(invocation.options()),
      name_(std::move(name)),
      calls_(context_) {
  read_leader();
}

void LeaderObserver::read_leader() {
  calls_.ask(first_of(name_), options_, [this](Result<Answer> answer) {
    if (is_over_) return;
    if (!answer) return end(status_of(answer.error()));
    found(std::get<RangePage>(*answer));
  });
}

void LeaderObserver::found(const RangePage& page) {
  has_leader_ = !page.entries.empty();
  WatchKeys request{{queue_of(name_), page.revision.next()}, {}, false};
  request.options.no_deletes = !has_leader_;
  if (has_leader_) {
    request.options.range = config::KeyRange::one(page.entries.front().key());
    tell(page.entries.front(), page.revision);
  }
  calls_.ask(std::move(request), options_, [this](Result<Answer> opened) {
    if (!opened) return end(status_of(opened.error()));
    watch_ = std::get<OpenedWatch>(*opened).watch;
    watch_->tell(*this);
  });
}

void LeaderObserver::ready() {
  if (responder_.has_room()) return take();
  responder_.when_room(lifetime_.guard([this] {
    if (watch_) watch_->tell_again();
  }));
}

void LeaderObserver::take() {
  if (is_over_ || !watch_) return;
  const node::ConfigBatch batch = watch_->take_keys(kWatchBatchBytes);
  bool is_gone = batch.ended.has_value();
  for (const config::Change& change : batch.changes) {
    is_gone = is_gone || !has_leader_ || !change.is_put();
    if (is_gone) break;
    tell(change, change.revision());
  }
  if (!is_gone) return;
  watch_.reset();
  read_leader();
}

void LeaderObserver::tell(const config::KeyValue& leader, Revision revision) {
  ::v3electionpb::LeaderResponse out;
  write_header(context_, revision, *out.mutable_header());
  write_key(leader, false, *out.mutable_kv());
  context_.charge_bytes(leader.text_bytes());
  responder_.send(out);
}

void LeaderObserver::end(const Status& status) {
  is_over_ = true;
  watch_.reset();
  responder_.end(status);
}

namespace api = ::v3electionpb;

constexpr std::string_view kElectionService = "v3electionpb.Election";
constexpr Refusal kNotLeader{Code::kUnknown, "election: not leader"};
constexpr Refusal kNoLeader{Code::kUnknown, "election: no leader"};
constexpr Refusal kNoLeaderKey{Code::kUnknown, "\"leader\" field must be provided"};

class Campaign final : public MutexCall {
 public:
  static std::unique_ptr<Work> begin(const Invocation& invocation, Responder& responder,
                                     const google::protobuf::Message* message) {
    return std::make_unique<Campaign>(invocation, responder,
                                      static_cast<const api::CampaignRequest&>(*message));
  }
  Campaign(const Invocation& invocation, Responder& responder, const api::CampaignRequest& asked)
      : MutexCall(invocation, responder,
                  {asked.name(), LeaseId(static_cast<std::uint64_t>(asked.lease())), asked.value(),
                   kNotLeader.status()}),
        context_(invocation.context),
        name_(asked.name()) {}

 private:
  void answer(const MutexRecipe::First& first, Responder& responder) override {
    api::CampaignResponse out;
    write_header(context_, *out.mutable_header());
    api::LeaderKey& leader = *out.mutable_leader();
    leader.set_name(name_);
    leader.set_key(first.key);
    leader.set_rev(static_cast<std::int64_t>(first.created.value()));
    leader.set_lease(static_cast<std::int64_t>(first.lease.value()));
    responder.send(out);
  }

  ProtocolContext& context_;
  const std::string name_;
};

/// What is done with the leader's key, if it is still the one that was elected.
Request if_elected(const api::LeaderKey& leader, state::Step step) {
  Transact request;
  request.transaction.compares.push_back({config::KeyRange::one(leader.key()),
                                          state::Compare::Target::kCreateRevision,
                                          state::Compare::Relation::kEqual,
                                          static_cast<std::uint64_t>(leader.rev()),
                                          {}});
  request.transaction.then.push_back(std::move(step));
  request.reads.resize(1);
  return request;
}

struct Proclaim : Messages<api::ProclaimRequest, api::ProclaimResponse> {
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (!asked.has_leader()) return refuse(kNoLeaderKey);
    const LeaseId lease(static_cast<std::uint64_t>(asked.leader().lease()));
    return if_elected(asked.leader(), state::PutStep{asked.leader().key(), Blob(asked.value()), lease});
  }
  static Status write(Answer& answer, const ProtocolContext& context, Answered& out) {
    const auto& done = std::get<TransactionAnswer>(answer);
    write_header(context, done.revision, *out.mutable_header());
    return done.succeeded ? Status() : kNotLeader.status();
  }
};

/// One who does not lead has nothing to resign, which is no error.
struct Resign : Messages<api::ResignRequest, api::ResignResponse> {
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (!asked.has_leader()) return refuse(kNoLeaderKey);
    return if_elected(asked.leader(), state::DeleteStep{config::KeyRange::one(asked.leader().key())});
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    write_header(context, std::get<TransactionAnswer>(answer).revision, *out.mutable_header());
  }
};

struct Leader : Messages<api::LeaderRequest, api::LeaderResponse> {
  static Outcome<Request> read(const EtcdRequest& asked) { return first_of(asked.name()); }
  static Status write(Answer& answer, const ProtocolContext& context, Answered& out) {
    const auto& page = std::get<RangePage>(answer);
    if (page.entries.empty()) return kNoLeader.status();
    write_header(context, page.revision, *out.mutable_header());
    write_key(page.entries.front(), false, *out.mutable_kv());
    return {};
  }
};

std::unique_ptr<Work> observe(const Invocation& invocation, Responder& responder,
                              const google::protobuf::Message* message) {
  return std::make_unique<LeaderObserver>(invocation, responder,
                                          static_cast<const api::LeaderRequest&>(*message).name());
}

}  // namespace

Methods election_methods() {
  static const Method methods[] = {
      {kElectionService, "Campaign", api::CampaignRequest::default_instance(), false, false, &Campaign::begin,
       true},
      translated<Proclaim>(kElectionService, "Proclaim"),
      translated<Leader>(kElectionService, "Leader"),
      {kElectionService, "Observe", api::LeaderRequest::default_instance(), false, true, &observe},
      translated<Resign>(kElectionService, "Resign")};
  return methods;
}

}  // namespace holdfast::rpc::etcd
