#include "rpc/protocols/http/streams/change_watches.h"

#include <utility>

#include "rpc/protocols/capnp/watch_sender.h"

namespace holdfast::rpc::http {

namespace {

/// The promise adapter of send_changes().
class ChangeWatch final : private WatchSender, private kj::TaskSet::ErrorHandler {
 public:
  ChangeWatch(kj::PromiseFulfiller<Error>& ended, ProtocolContext& context, std::unique_ptr<WatchFeed> feed,
              EventStream& stream, SendEvent send_event)
      : WatchSender(context, std::move(feed)), ended_(ended), stream_(stream), send_(std::move(send_event)) {
    resume();
  }

 private:
  bool has_room() const override { return stream_.has_room(); }
  void wait_for_room() override {
    stream_.when_room(lifetime_.guard([this] { send_next(); }));
  }
  void send(const std::shared_ptr<EncodedEvent>& event) override {
    writing_.add(send_(event).then([this] { delivered(); }));
  }
  void end(const Error& error) override { ended_.fulfill(Error(error)); }
  void taskFailed(kj::Exception&& exception) override { ended_.reject(kj::mv(exception)); }

  kj::PromiseFulfiller<Error>& ended_;
  EventStream& stream_;
  SendEvent send_;
  kj::TaskSet writing_{*this};  // unlike a promise, it frees its memory when the event is written
  node::Lifetime lifetime_;
};

}  // namespace

kj::Promise<Error> send_changes(ProtocolContext& context, std::unique_ptr<WatchFeed> feed,
                                EventStream& stream, SendEvent send) {
  return kj::newAdaptedPromise<Error, ChangeWatch>(context, std::move(feed), stream, std::move(send));
}

}  // namespace holdfast::rpc::http
