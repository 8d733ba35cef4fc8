#include "rpc/capnp/watch_methods.h"

#include <capnp/capability.h>
#include <kj/async.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "base/digest.h"
#include "net/capnp/call_pipeline.h"
#include "net/capnp/compatibility.h"
#include "rpc/capnp/api_call.h"
#include "rpc/capnp/api_method.h"
#include "rpc/capnp/client_connection.h"
#include "rpc/capnp/conversions.h"
#include "rpc/capnp/encoded_event.h"
#include "rpc/methods/watch.h"
#include "schema/api.capnp.h"
#include "schema/error.h"
#include "schema/fields.h"
#include "schema/routing.h"

namespace holdfast::rpc {

namespace {

/// The way to a client's watcher: past the RPC system if the watcher came so or is a LocalWatcher, else by
/// it. One call at a time.
class WatcherCalls final : private kj::TaskSet::ErrorHandler {
 public:
  using Listener = net::CallPipeline::Listener;

  WatcherCalls(capnp::Capability::Client watcher, Listener& listener);

  /// The listener hears of the answer, later. Throws if it is not sent.
  void call(const std::shared_ptr<EncodedEvent>& event);
  /// What was called leaves soon.
  void flush_soon() {
    if (line_) line_->flush_soon();
  }
  /// Through the RPC system, which does not report how much is waiting, and therefore always has room.
  bool is_indirect() const { return !line_ && !local_; }
  bool is_local() const { return local_ != nullptr; }
  bool has_room() const { return local_ ? local_->has_room() : !line_ || line_->has_room(); }
  /// Requires: there is no room. A LocalWatcher runs `in_turn` when there is. Otherwise the listener is
  /// notified.
  void when_room(Callback<void()> in_turn) {
    local_ ? local_->when_room(std::move(in_turn)) : line_->when_room();
  }

 private:
  void taskFailed(kj::Exception&& exception) override { listener_.answered(kj::mv(exception), {}); }

  Listener& listener_;
  capnp::Capability::Client watcher_;
  const std::unique_ptr<net::CallPipeline> line_;
  LocalWatcher* const local_;  // owned by watcher_
  kj::TaskSet calls_;          // those that do not use line_
};

/// A watch on its way to its client: it takes a batch when the client has answered the last one and there is
/// room on the connection. One call is in flight at a time, so a slow client slows only itself. The watch
/// ends when the client drops the handle, its connection, or a call; or when the hub ends it. Every call
/// is encoded and sent in the connection's turn in the fair queue.
///
///     idle --there is something--> busy --answered, room again; more to take--> busy --nothing to take-->
///     idle
///                                   `------- failed, ended, handle dropped -------> closed
class WatchStream : public schema::Handle::Server,
                    private Watch::Listener,
                    private net::CallPipeline::Listener {
 protected:
  /// Closes it, and tells the watcher why.
  template <typename Watcher>
  void end(const Error& why) {
    close();
    const auto ended = std::make_shared<EncodedEvent>(capnp::Schema::from<Watcher>().getMethodByName("ended"),
                                                      why.message.size());
    write_error(why, ended->call.params().template initAs<typename Watcher::EndedParams>().initError());
    call(ended);
  }
  WatchStream(kj::Own<ClientConnection> connection, std::shared_ptr<Watch> watch,
              capnp::Capability::Client watcher);
  ~WatchStream() noexcept(false);

  /// Sends by call() what is left, or takes what there is and sends that. Returns: false if there is nothing
  /// now.
  virtual bool next() = 0;
  /// Of what was taken something was not sent yet.
  virtual bool has_left() const { return false; }
  void call(const std::shared_ptr<EncodedEvent>& event);
  /// For take_keys() and take_instances(): from here on the listener hears of what comes later.
  Watch& taking() {
    has_news_ = false;
    return *watch_;
  }
  /// No further batch.
  void close() { watch_.reset(); }
  ServiceContext& context() { return connection_->context; }

 private:
  void ready() override;
  void pump();
  void answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader) override;
  void room() override;

  kj::Own<ClientConnection> connection_;
  std::shared_ptr<Watch> watch_;  // owner: this; null: closed
  WatcherCalls calls_;
  bool is_busy_ = true;    // a call is not answered, or waits for room
  bool has_news_ = false;  // the watch has told of something that was not taken
  kj::Promise<void> started_ = nullptr;
  node::Lifetime lifetime_;
};

// Each may have some MiB on its way to a client that does not read.
constexpr std::size_t kMaxIndirectWatches = 16;

class KeysStream final : public WatchStream {
 public:
  KeysStream(kj::Own<ClientConnection> connection, const OpenedWatch& opened,
             schema::Config::Watcher::Client watcher)
      : WatchStream(kj::mv(connection), opened.watch, kj::mv(watcher)),
        told_(opened.before.revision.next()) {}

 private:
  bool next() override;
  bool has_left() const override { return events_ || ended_; }
  void take_batch();
  bool has_caught_up();
  void send_slice();

  // The latest batch.
  std::shared_ptr<KeyEvents> events_;  // null: all were sent; owners: see EventCache
  std::size_t sent_of_batch_ = 0;
  Revision after_batch_;
  std::optional<Error> ended_;

  Revision told_;           // where the client would resume
  bool caught_up_ = false;  // with all that there was when it began
};

class InstancesStream final : public WatchStream {
 public:
  InstancesStream(kj::Own<ClientConnection> connection, const OpenedWatch& opened,
                  schema::Registry::Watcher::Client watcher)
      : WatchStream(kj::mv(connection), opened.watch, kj::mv(watcher)) {}

 private:
  bool next() override;

  bool told_complete_ = false;  // by the last call
  Digest sent_lost_;            // of the lost instances in the last call
};

bool KeysStream::next() {
  if (!has_left()) take_batch();
  if (!has_left()) return false;
  if (events_) {
    send_slice();
  } else if (ended_) {
    end<schema::Config::Watcher>(*ended_);
  }
  return true;
}

void KeysStream::take_batch() {
  node::ConfigBatch batch = taking().take_keys(kWatchBatchBytes);
  after_batch_ = batch.next;
  ended_ = std::move(batch.ended);
  if (batch.changes.empty() && (ended_ || (!has_caught_up() && !batch.progress))) return;
  events_ = context().key_events.share({std::move(batch.changes)});
  sent_of_batch_ = 0;
}

/// A watch that found nothing on a long way is told where it stands, once: at the next member it would have
/// to look through all that again, and what it has seen would be of an epoch that is long past.
bool KeysStream::has_caught_up() {
  return !std::exchange(caught_up_, after_batch_ > context().revision()) && caught_up_ &&
         told_ < after_batch_;
}

/// As many of the batch's changes as a frame takes well, or one that is larger. The last slice says where the
/// batch ends; one before it, that the revision it breaks off in is still to be resumed from.
void KeysStream::send_slice() {
  const auto event = encode_event(*events_, sent_of_batch_);
  auto params = event->call.params().getAs<schema::Config::Watcher::ChangesParams>();
  sent_of_batch_ += params.getChanges().size();
  const auto& changes = events_->changes;
  const bool is_last = sent_of_batch_ == changes.size();
  told_ = is_last ? after_batch_ : changes[sent_of_batch_].revision();
  const Revision seen = is_last ? told_.previous() : changes[sent_of_batch_ - 1].revision();
  params.setMore(!is_last && seen == told_);
  params.setNextRevision(told_.value());
  params.setEpoch(position_at(context(), seen).epoch);
  if (is_last) events_.reset();
  call(event);
}

bool InstancesStream::next() {
  node::RegistryBatch batch = taking().take_instances(kWatchBatchBytes);
  if (batch.ended) {
    end<schema::Registry::Watcher>(*batch.ended);
    return true;
  }
  Digest lost;
  for (const std::string& id : batch.lost) lost.add(id);
  const bool lost_changed = std::exchange(sent_lost_, lost).value() != lost.value();
  // A service without instances is told once, too.
  if (batch.changes.empty() && !lost_changed && (told_complete_ || !batch.complete)) return false;
  const auto event =
      encode_event(*context().instance_events.share({std::move(batch.changes), std::move(batch.lost)}));
  auto params = event->call.params().getAs<schema::Registry::Watcher::ChangesParams>();
  params.setRevision(batch.revision.value());
  params.setComplete(batch.complete);
  params.setRouting(routing_to_wire(batch.routing));
  told_complete_ = batch.complete;
  call(event);
  return true;
}

WatcherCalls::WatcherCalls(capnp::Capability::Client watcher, Listener& listener)
    : listener_(listener),
      watcher_(kj::mv(watcher)),
      line_(net::CallPipeline::to(watcher_, listener)),
      local_(LocalWatcher::of(watcher_)),
      calls_(*this) {}

void WatcherCalls::call(const std::shared_ptr<EncodedEvent>& event) {
  net::SharedCall& call = event->call;
  if (line_) return line_->call(call);
  if (local_) return calls_.add(local_->send(event).then([this] { listener_.answered(nullptr, {}); }));
  const auto params = call.params().asReader();
  auto request = net::new_request(watcher_, call.interface_id(), call.method(), params.targetSize());
  request.set(params);
  calls_.add(request.send().then([this](auto&&) { listener_.answered(nullptr, {}); }));
}

WatchStream::WatchStream(kj::Own<ClientConnection> connection, std::shared_ptr<Watch> watch,
                         capnp::Capability::Client watcher)
    : connection_(kj::mv(connection)), watch_(std::move(watch)), calls_(kj::mv(watcher), *this) {
  if (calls_.is_indirect() && connection_->indirect_watches >= kMaxIndirectWatches) {
    KJ_FAIL_REQUIRE(
        "too many watches on this connection have a watcher capability that is a promise or is not hosted by "
        "the client");
  }
  connection_->indirect_watches += calls_.is_indirect();
  watch_->tell(*this);
  // The client's call is still being answered.
  started_ = kj::evalLater([this] { room(); }).eagerlyEvaluate(nullptr);
}

WatchStream::~WatchStream() noexcept(false) { connection_->indirect_watches -= calls_.is_indirect(); }

void WatchStream::call(const std::shared_ptr<EncodedEvent>& event) {
  if (!calls_.is_local()) context().charge_bytes(event->bytes);  // a LocalWatcher is charged piece by piece
  calls_.call(event);
}

void WatchStream::ready() {
  has_news_ = true;
  if (is_busy_) return;
  pump();
  // It is told along with the others of its connection; the client hears while those of the next are told.
  calls_.flush_soon();
}

/// What is taken while a call is on its way waits in the hub, where it is bounded.
void WatchStream::pump() {
  auto exception = kj::runCatchingExceptions([this] {
    if (!calls_.has_room()) {
      is_busy_ = true;
      return calls_.when_room(lifetime_.guard([this] { pump(); }));
    }
    is_busy_ = next();
  });
  if (exception != nullptr) close();
}

void WatchStream::answered(kj::Maybe<kj::Exception> failure, capnp::AnyPointer::Reader) {
  if (failure != nullptr) return close();
  is_busy_ = false;
  if (watch_ && (has_news_ || has_left())) watch_->tell_again();
}

void WatchStream::room() {
  is_busy_ = false;
  if (watch_) watch_->tell_again();
}

/// A stream for a watch of keys, or of a service's instances.
schema::Handle::Client stream_keys(kj::Own<ClientConnection> connection, const OpenedWatch& opened,
                                   schema::Config::Watcher::Client watcher) {
  return kj::heap<KeysStream>(kj::mv(connection), opened, kj::mv(watcher));
}

schema::Handle::Client stream_instances(kj::Own<ClientConnection> connection, const OpenedWatch& opened,
                                        schema::Registry::Watcher::Client watcher) {
  return kj::heap<InstancesStream>(kj::mv(connection), opened, kj::mv(watcher));
}

using ConfigParams = schema::Config::WatchParams;
using ConfigResults = schema::Config::WatchResults;
using RegistryResults = schema::Registry::WatchResults;

Position read_position(schema::Position::Reader position) {
  return {ClusterId(position.getClusterId()), Revision(position.getRevision()), position.getEpoch()};
}

void write_position(const Position& position, schema::Position::Builder out) {
  out.setClusterId(position.cluster.value());
  out.setRevision(position.revision.value());
  out.setEpoch(position.epoch);
}

// Thousands may want it so often.
constexpr milliseconds kMinProgressInterval{100};

node::ConfigWatchOptions read_watch(ConfigParams::Reader params, Revision from) {
  const auto asked = params.getOptions();
  node::ConfigWatchOptions options{read_range(params.getRange()), from};
  options.previous = asked.getPrevious();
  options.no_puts = asked.getNoPuts();
  options.no_deletes = asked.getNoDeletes();
  if (asked.getProgressMs() > 0) {
    options.progress = std::max(milliseconds(asked.getProgressMs()), kMinProgressInterval);
  }
  return options;
}

/// `newest`: of the cluster, if the watch begins after it: this member may not have come so far.
kj::Promise<void> open_watch(ClientConnection& connection, RawContext context, WatchKeys asked,
                             const Position& newest = {}) {
  const auto params = context.getParams().getAs<ConfigParams>();
  return ask(connection.context, std::move(asked), options_of(connection, params.getCall()))
      .then([connection = kj::addRef(connection), context, newest](Result<Answer> opened) mutable {
        if (!opened) return refuse<ConfigResults>(context, opened.error());
        const auto& watch = std::get<OpenedWatch>(*opened);
        Position before = watch.before;
        if (newest.epoch != 0) before.epoch = newest.epoch;
        auto watcher = context.getParams().getAs<ConfigParams>().getWatcher();
        auto ok = context.getResults(kShortAnswer).initAs<ConfigResults>().initOutcome().initOk();
        ok.setHandle(stream_keys(kj::mv(connection), watch, kj::mv(watcher)));
        ok.setStartRevision(before.revision.next().value());
        write_position(before, ok.initSeen());
      });
}

}  // namespace

kj::Promise<void> watch_config(ClientConnection& connection, RawContext context) {
  const auto params = context.getParams().getAs<ConfigParams>();
  WatchKeys asked{read_watch(params, Revision(params.getStartRevision()))};
  if (const LocalWatcher* const local = LocalWatcher::of(params.getWatcher()))
    asked.options.group = local->group();
  if (asked.options.from) {
    asked.seen = read_position(params.getSeen());
    return open_watch(connection, context, std::move(asked));
  }
  // From now on: after every write that was acknowledged before this call came.
  return ask(connection.context, NewestRevision{}, options_of(connection, params.getCall()))
      .then([connection = kj::addRef(connection), context,
             asked = std::move(asked)](Result<Answer> found) mutable -> kj::Promise<void> {
        if (!found) {
          refuse<ConfigResults>(context, found.error());
          return kj::READY_NOW;
        }
        const auto& newest = std::get<Position>(*found);
        asked.options.from = newest.revision.next();
        return open_watch(*connection, context, std::move(asked), newest);
      });
}

kj::Promise<void> watch_registry(ClientConnection& connection, RawContext context) {
  const auto params = context.getParams().getAs<schema::Registry::WatchParams>();
  return ask(connection.context,
             WatchService{string_of(params.getService()), ClusterId(params.getClusterId()),
                          params.getLinearizable(), params.getRoutable()},
             options_of(connection, params.getCall()))
      .then([connection = kj::addRef(connection), context](Result<Answer> opened) mutable {
        if (!opened) return refuse<RegistryResults>(context, opened.error());
        const auto& watch = std::get<OpenedWatch>(*opened);
        auto watcher = context.getParams().getAs<schema::Registry::WatchParams>().getWatcher();
        auto ok = context.getResults(kShortAnswer).initAs<RegistryResults>().initOutcome().initOk();
        ok.setHandle(stream_instances(kj::mv(connection), watch, kj::mv(watcher)));
        ok.setClusterId(watch.before.cluster.value());
      });
}

}  // namespace holdfast::rpc
