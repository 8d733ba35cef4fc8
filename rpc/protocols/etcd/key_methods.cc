#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/limits.h"
#include "node/lifetime.h"
#include "rpc/call.h"
#include "rpc/call_sequence.h"
#include "rpc/protocols/etcd/header.h"
#include "rpc/protocols/etcd/method.h"
#include "rpc/protocols/etcd/range_query.h"
#include "rpc/protocols/etcd/transaction_conversions.h"
#include "rpc/protocols/etcd/translated_call.h"
#include "rpc/reads/whole_reads.h"

/// KV. What nearly all calls ask for is one request of the call layer; all else goes the longer way.
namespace holdfast::rpc::etcd {

namespace {

/// Sends what it makes of the whole answer to a transaction.
using Send = void (*)(pb::TxnResponse& answer, Responder& responder);

/// A paged read keeps its revision readable. That must not hide a compaction that a client has requested.
bool is_compacted_on_request(Revision read, const ProtocolContext& context) {
  return read && read < context.requested_first() && read < context.revision();
}

bool has_read_compacted(const state::Transaction& asked, const TransactionAnswer& answer,
                        const ProtocolContext& context) {
  const std::vector<state::Step>& steps = state::branch(asked, answer.succeeded);
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const auto* const read = std::get_if<state::ReadStep>(&steps[i]);
    const auto* const nested = std::get_if<state::Transaction>(&steps[i]);
    if ((read != nullptr && is_compacted_on_request(read->at, context)) ||
        (nested != nullptr && has_read_compacted(*nested, answer.steps[i].transaction.front(), context)))
      return true;
  }
  return false;
}

class TransactionCall final : public Work, private Call {
 public:
  TransactionCall(const Invocation& invocation, Responder& responder, AskedTransaction asked, Send send)
      : Call(invocation.context, std::move(asked.transact), invocation.options(), nullptr),
        context_(invocation.context),
        responder_(responder),
        options_(invocation.options()),
        queries_(std::move(asked.queries)),
        send_(send) {}

  using Call::start;

 private:
  const Transact& asked() const { return std::get<Transact>(request()); }

  void answered(Result<Answer> answer) override {
    if (!answer) return responder_.end(status_of(answer.error()));
    auto& done = std::get<TransactionAnswer>(*answer);
    if (state::is_read_only(asked().transaction) && has_read_compacted(asked().transaction, done, context_))
      return responder_.end(refusals::kCompacted.status());
    if (!WholeTransaction::may_lack(done)) return tell(std::move(done));
    // The response is not streamed, and up to four copies of it exist while it is encoded.
    max_bytes_ = context_.response_budget().limit_bytes / 4;
    const std::size_t max_keys = max_bytes_ / sizeof(config::KeyValue);
    whole_.emplace(
        context_, asked(), std::move(done), options_, max_keys, [this](Result<TransactionAnswer> whole) {
          if (whole) return tell(*std::move(whole));
          responder_.end(whole.error().code == Errc::kLimitExceeded ? too_large() : status_of(whole.error()));
        });
    whole_->start();
  }

  Status too_large() const {
    const std::string problem = "the response exceeds this member's limit of " + std::to_string(max_bytes_) +
                                " bytes for a transaction; read large ranges with separate range requests";
    if (state::is_read_only(asked().transaction)) return {Code::kResourceExhausted, "etcdserver: " + problem};
    return {Code::kUnknown, "etcdserver: the request took effect, but " + problem};
  }
  bool has_room() const override { return responder_.has_room(); }
  void when_room(Callback<void()> then) override { responder_.when_room(std::move(then)); }

  /// What was read shares its memory with the tables until there is room for a copy.
  void tell(TransactionAnswer answer) {
    if (!responder_.has_room()) {
      return responder_.when_room(
          lifetime_.guard([this, answer = std::move(answer)]() mutable { tell(std::move(answer)); }));
    }
    pb::TxnResponse out;
    write_header(context_, answer.revision, *out.mutable_header());
    if (!write_transaction(asked(), queries_, answer, max_bytes_, out)) return responder_.end(too_large());
    send_(out, responder_);
    responder_.end({});
  }

  ProtocolContext& context_;
  Responder& responder_;
  const CallOptions options_;
  const std::vector<RangeQuery> queries_;
  const Send send_;
  std::size_t max_bytes_ = SIZE_MAX;  // a response that fits in one page needs no limit
  std::optional<WholeTransaction> whole_;
  node::Lifetime lifetime_;
};

std::unique_ptr<Work> begin_transaction(const Invocation& invocation, Responder& responder,
                                        const pb::TxnRequest& asked, Send send) {
  auto transaction = read_transaction(asked, invocation.context.limits.etcd_operations);
  if (!transaction) {
    responder.end(transaction.error());
    return nullptr;
  }
  auto call = std::make_unique<TransactionCall>(invocation, responder, *std::move(transaction), send);
  call->start();
  return call;
}

// Up to here a copy costs less than what spares it.
constexpr std::size_t kSmallBytes = 16 * limits::kKiB;

/// A range, whatever it asks for, and however large the answer is.
class RangeCall final : public Work {
 public:
  RangeCall(const Invocation& invocation, Responder& responder, RangeQuery query)
      : context_(invocation.context),
        responder_(responder),
        query_(std::move(query)),
        whole_(context_, query_.get, invocation.options(), [this](Result<RangePage> page) {
          if (!page) return responder_.end(status_of(page.error()));
          if (is_compacted_on_request(query_.get.revision, context_))
            return responder_.end(refusals::kCompacted.status());
          page_ = *std::move(page);
          if (responder_.has_room()) return answer();
          responder_.when_room(lifetime_.guard([this] { answer(); }));
        }) {}

  void start() {
    if (!is_future() || !context_.read_fence.is_closed()) return read();
    context_.read_fence.hold(ReadFence::kMaxHold, lifetime_.guard([this] { read(); }));
  }

 private:
  /// A serializable read does not ask other members for a revision that this member lacks.
  bool is_future() const { return query_.get.serializable && query_.get.revision > context_.revision(); }

  void read() {
    if (is_future()) return responder_.end(refusals::kFutureRevision.status());
    whole_.start();
  }

  void answer() {
    arrange(query_, page_);
    pb::RangeResponse out;
    write_header(context_, header_revision(), *out.mutable_header());
    out.set_more(page_.more);
    out.set_count(static_cast<std::int64_t>(page_.count));
    if (page_.bytes > kSmallBytes) {
      responder_.send(out, std::move(page_.entries), query_.keys_only);
    } else {
      for (const config::KeyValue& key : page_.entries) {
        write_key(key, query_.keys_only, *out.add_kvs());
      }
      responder_.send(out);
    }
    responder_.end({});
  }

  /// A caller that did not name a revision watches from the one after this: it has to be the one that was
  /// read, though there may be newer ones by now.
  Revision header_revision() const {
    if (!query_.get.revision) return page_.revision;
    return std::max(page_.revision,
                    query_.get.serializable ? context_.revision() : context_.read_fence.newest_known());
  }

  ProtocolContext& context_;
  Responder& responder_;
  const RangeQuery query_;
  RangePage page_;
  WholeRange whole_;
  node::Lifetime lifetime_;
};

std::unique_ptr<Work> begin_range(const Invocation& invocation, Responder& responder,
                                  const pb::RangeRequest& asked) {
  Outcome<RangeQuery> query = read_range_query(asked);
  if (!query) {
    responder.end(query.error());
    return nullptr;
  }
  auto call = std::make_unique<RangeCall>(invocation, responder, *std::move(query));
  call->start();
  return call;
}

/// Asks first how far the cluster is: the call layer takes a revision below the last compaction, which has
/// nothing to do then, and the one after the newest, with which nothing is left.
class CompactionCall final : public Work {
 public:
  CompactionCall(const Invocation& invocation, Responder& responder, std::int64_t revision)
      : context_(invocation.context),
        responder_(responder),
        options_(invocation.options()),
        revision_(revision),
        calls_(context_) {}

  void start() {
    calls_.ask(NewestRevision{}, options_, [this](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      newest_ = std::get<Position>(*answer).revision;
      calls_.ask(CheckHealth{}, options_, [this](const Result<Answer>& health) {
        compact(health && is_short_of_space(std::get<Health>(*health)));
      });
    });
  }

 private:
  /// The last compaction. A history that begins with its first revision has none.
  std::int64_t last() const {
    const Revision first = context_.first_watchable();
    return first > Revision(1) ? static_cast<std::int64_t>(first.value()) : -1;
  }

  static bool is_short_of_space(const Health& health) {
    return std::ranges::any_of(health.conditions,
                               [](const auto& each) { return each.name == "short_of_space"; });
  }

  /// etcd also frees the values that the revision itself deleted or replaced, and its remedy for a full disk
  /// relies on that. Here those values belong to the revision's changes, so `frees_space` removes these too.
  void compact(bool frees_space) {
    if (revision_ <= last() - (frees_space && revision_ > 0 ? 1 : 0))
      return responder_.end(refusals::kCompacted.status());
    if (revision_ > static_cast<std::int64_t>(newest_.value())) {
      return responder_.end(refusals::kFutureRevision.status());
    }
    if (revision_ == 0) return succeed();
    const Revision first(static_cast<std::uint64_t>(revision_) + (frees_space ? 1 : 0));
    calls_.ask(Compact{first}, options_, [this, first](Result<Answer> answer) {
      if (!answer) return responder_.end(status_of(answer.error()));
      // Another compaction, of which this member had not heard.
      const bool is_overtaken = std::get<state::Done>(*answer).revision > first;
      if (is_overtaken) return responder_.end(refusals::kCompacted.status());
      succeed();
    });
  }

  /// Also to a caller that asked for a physical compaction, who would wait until the space is given back:
  /// each member does that by itself, with its next checkpoints, and tells nobody.
  void succeed() {
    pb::CompactionResponse out;
    write_header(context_, std::max(newest_, context_.read_fence.newest_known()), *out.mutable_header());
    responder_.send(out);
    responder_.end({});
  }

  ProtocolContext& context_;
  Responder& responder_;
  const CallOptions options_;
  const std::int64_t revision_;
  Revision newest_;
  CallSequence calls_;
};

using google::protobuf::Message;

/// One key as it is.
struct PlainGet : Messages<pb::RangeRequest, pb::RangeResponse> {
  static bool is(const EtcdRequest& asked) {
    return asked.range_end().empty() && asked.revision() <= 0 && asked.min_mod_revision() == 0 &&
           asked.max_mod_revision() == 0 && asked.min_create_revision() == 0 &&
           asked.max_create_revision() == 0;
  }
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
    GetRange get;
    get.range = config::KeyRange::one(asked.key());
    get.keys_only = asked.keys_only();
    get.count_only = asked.count_only();
    get.serializable = asked.serializable();
    return Request(std::move(get));
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    const auto& page = std::get<RangePage>(answer);
    write_header(context, page.revision, *out.mutable_header());
    out.set_count(static_cast<std::int64_t>(page.count));
    for (const config::KeyValue& key : page.entries) write_key(key, page.keys_only, *out.add_kvs());
  }
};

struct PlainPut : Messages<pb::PutRequest, pb::PutResponse> {
  static bool is(const EtcdRequest& asked) {
    return !asked.prev_kv() && !asked.ignore_value() && !asked.ignore_lease();
  }
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
    const LeaseId lease(static_cast<std::uint64_t>(asked.lease()));
    return Request(config::Put{asked.key(), Blob(asked.value()), lease, {}});
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    write_header(context, std::get<state::Done>(answer).revision, *out.mutable_header());
  }
};

struct PlainDelete : Messages<pb::DeleteRangeRequest, pb::DeleteRangeResponse> {
  /// The call layer refuses a range that ends before it begins, except in a transaction.
  static bool is(const EtcdRequest& asked) {
    const std::string& end = asked.range_end();
    return !asked.prev_kv() && (end.empty() || asked.key() < end || range_of({}, end).end.empty());
  }
  static Outcome<Request> read(const EtcdRequest& asked) {
    if (asked.key().empty()) return refuse(refusals::kKeyNotProvided);
    return Request(DeleteRange{{range_of(asked.key(), asked.range_end()), {}}});
  }
  static void write(Answer& answer, const ProtocolContext& context, Answered& out) {
    const auto& done = std::get<state::Deleted>(answer);
    write_header(context, done.revision, *out.mutable_header());
    out.set_deleted(static_cast<std::int64_t>(done.count));
  }
};

std::unique_ptr<Work> range(const Invocation& invocation, Responder& responder, const Message* message) {
  const auto& asked = static_cast<const pb::RangeRequest&>(*message);
  if (PlainGet::is(asked)) return TranslatedCall<PlainGet>::begin(invocation, responder, message);
  return begin_range(invocation, responder, asked);
}

std::unique_ptr<Work> put(const Invocation& invocation, Responder& responder, const Message* message) {
  const auto& asked = static_cast<const pb::PutRequest&>(*message);
  if (PlainPut::is(asked)) return TranslatedCall<PlainPut>::begin(invocation, responder, message);
  pb::TxnRequest transaction;
  *transaction.add_success()->mutable_request_put() = asked;
  return begin_transaction(invocation, responder, transaction, [](pb::TxnResponse& answer, Responder& to) {
    pb::PutResponse& done = *answer.mutable_responses(0)->mutable_response_put();
    done.mutable_header()->Swap(answer.mutable_header());
    to.send(done);
  });
}

std::unique_ptr<Work> delete_range(const Invocation& invocation, Responder& responder,
                                   const Message* message) {
  const auto& asked = static_cast<const pb::DeleteRangeRequest&>(*message);
  if (PlainDelete::is(asked)) return TranslatedCall<PlainDelete>::begin(invocation, responder, message);
  pb::TxnRequest transaction;
  *transaction.add_success()->mutable_request_delete_range() = asked;
  return begin_transaction(invocation, responder, transaction, [](pb::TxnResponse& answer, Responder& to) {
    pb::DeleteRangeResponse& done = *answer.mutable_responses(0)->mutable_response_delete_range();
    done.mutable_header()->Swap(answer.mutable_header());
    to.send(done);
  });
}

std::unique_ptr<Work> txn(const Invocation& invocation, Responder& responder, const Message* message) {
  return begin_transaction(invocation, responder, static_cast<const pb::TxnRequest&>(*message),
                           [](pb::TxnResponse& answer, Responder& to) { to.send(answer); });
}

std::unique_ptr<Work> compact(const Invocation& invocation, Responder& responder, const Message* message) {
  const auto& asked = static_cast<const pb::CompactionRequest&>(*message);
  auto call = std::make_unique<CompactionCall>(invocation, responder, asked.revision());
  call->start();
  return call;
}

constexpr std::string_view kKeyService = "etcdserverpb.KV";

}  // namespace

Methods key_methods() {
  static const Method methods[] = {
      {kKeyService, "Range", pb::RangeRequest::default_instance(), false, false, &range},
      {kKeyService, "Put", pb::PutRequest::default_instance(), false, false, &put},
      {kKeyService, "DeleteRange", pb::DeleteRangeRequest::default_instance(), false, false, &delete_range},
      {kKeyService, "Txn", pb::TxnRequest::default_instance(), false, false, &txn},
      {kKeyService, "Compact", pb::CompactionRequest::default_instance(), false, false, &compact},
  };
  return methods;
}

}  // namespace holdfast::rpc::etcd
