#include "rpc/protocols/http/streams/claims_watch.h"

#include <cstddef>
#include <memory>
#include <span>
#include <utility>

#include "rpc/protocols/capnp/api_call.h"
#include "rpc/protocols/http/streams/state_watches.h"
#include "schema/error.h"
#include "schema/fields.h"

namespace holdfast::rpc::http {

namespace {

using ClaimReports = std::span<const node::ClaimReport>;

void write_claim_report(const node::ClaimReport& claim, schema::Streams::Claim::Builder out) {
  out.setLock(as_text(claim.lock));
  out.setLease(claim.lease.value());
  out.setAttempt(claim.attempt);
  claim.token ? out.setToken(claim.token->value()) : write_error(claim.token.error(), out.initError());
}

/// Encodes the first reports of `rest`, and removes them from it.
///
/// An event never mixes revisions. A client can enqueue the same attempt again after its claim has ended, and
/// only the exact revision distinguishes the outcome of the old claim from that of the new claim.
std::shared_ptr<EncodedEvent> next_claims_event(capnp::Text::Reader id, const node::ClaimsBatch& batch,
                                                ClaimReports& rest) {
  using Events = schema::Streams::WatchEvents;
  const Revision revision = batch.snapshot ? *batch.snapshot : rest.front().revision;
  unsigned count = 0;
  std::size_t bytes = 0;
  while (count < rest.size() && rest[count].revision == revision && bytes < kWatchBatchBytes)
    bytes += rest[count++].bytes();

  auto event = new_event<Events>("claims", bytes);
  auto params = event->call.params().initAs<Events::ClaimsParams>();
  params.setId(id);
  auto claims = params.initClaims(count);
  for (unsigned i = 0; i < count; ++i) write_claim_report(rest[i], claims[i]);
  rest = rest.subspan(count);
  params.setRevision(revision.value());
  params.setSnapshot(batch.snapshot.has_value());
  params.setMore(batch.snapshot && !rest.empty());
  return event;
}

/// The promise adapter of an open watch. It has one batch in flight at a time. It does not wait for room in
/// the stream, so a grant passes the watches that replay history.
class ClaimsSender final : private Watch::Listener {
 public:
  ClaimsSender(kj::PromiseFulfiller<Error>& ended, EventStream& stream,
               schema::Streams::Watch::Reader request, std::shared_ptr<Watch> watch)
      : ended_(ended),
        stream_(stream),
        id_(request.getId()),
        watch_(std::move(watch)),
        written_(stream.send(watching_event(request))) {
    watch_->tell(*this);
  }

 private:
  void ready() override {
    is_batch_waiting_ = is_writing_;
    if (is_writing_) return;
    auto batch = watch_->take_claims();
    if (!batch) return ended_.fulfill(std::move(batch).error());
    if (batch->snapshot || !batch->claims.empty()) ended_.rejectIfThrows([&] { send(*batch); });
  }

  void send(const node::ClaimsBatch& batch) {
    ClaimReports rest = batch.claims;
    do {
      written_ = stream_.send(next_claims_event(id_, batch, rest));
    } while (!rest.empty());
    is_writing_ = true;
    written_ = written_.then([this] { delivered(); }).eagerlyEvaluate(nullptr);
  }

  void delivered() {
    is_writing_ = false;
    if (is_batch_waiting_) watch_->tell_again();
  }

  kj::PromiseFulfiller<Error>& ended_;
  EventStream& stream_;
  const capnp::Text::Reader id_;
  const std::shared_ptr<Watch> watch_;  // this is the only owner
  bool is_writing_ = false;
  bool is_batch_waiting_ = false;
  kj::Promise<void> written_;  // of the last event
};

}  // namespace

kj::Promise<Error> watch_claims(const StreamRequest& request, schema::Streams::Watch::Reader watch) {
  return ask(request.client.context, WatchClaims{watch.getClaims().getGroup()},
             request.options(/*lasts=*/false))
      .then([&stream = request.stream, watch](Result<Answer> answer) -> kj::Promise<Error> {
        if (!answer) return std::move(answer).error();
        return kj::newAdaptedPromise<Error, ClaimsSender>(stream, watch,
                                                          std::move(std::get<OpenedWatch>(*answer).watch));
      });
}

}  // namespace holdfast::rpc::http
