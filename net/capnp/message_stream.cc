#include "net/capnp/message_stream.h"

#include <capnp/any.h>
#include <capnp/serialize.h>

#include <utility>
#include <vector>

#include "net/capnp/compatibility.h"

namespace holdfast::net {
namespace {

kj::Exception to_exception(const Error& error) {
  const auto type =
      error.code == Errc::kUnavailable ? kj::Exception::Type::DISCONNECTED : kj::Exception::Type::FAILED;
  return kj::Exception(type, __FILE__, __LINE__, kj::heapString(error.message.data(), error.message.size()));
}

using Received = MessageStream::Received;

/// A frame as it came, and the library's view of it.
class Incoming final : public capnp::IncomingRpcMessage {
 public:
  Incoming(FramedStream::Frame words, capnp::ReaderOptions options)
      : words_(kj::mv(words)), reader_(words_, options) {}

  capnp::AnyPointer::Reader getBody() override { return reader_.getRoot<capnp::AnyPointer>(); }
  std::size_t sizeInWords() override { return words_.size(); }

 private:
  FramedStream::Frame words_;
  capnp::FlatArrayMessageReader reader_;
};

}  // namespace

class MessageStream::Impl {
 public:
  Impl(Socket socket, const FramedStreamOptions& options) : stream(std::move(socket), options) {
    stream.on_progress([this] { made_progress(); });
  }
  ~Impl();

  kj::Promise<Received> receive(capnp::ReaderOptions options);
  void read_again();
  void when_flushed(Callback<void()> then);

  FramedStream stream;
  bool throttled = false;                   // by throttle_reads()
  MessageStream::Filter* filter = nullptr;  // by set_filter()

 private:
  class Reader;

  bool may_read() const {
    if (filter && filter->is_full()) return false;
    return !throttled || !stream.over_bound();
  }
  void read_on();
  void made_progress();
  void report_flushed(bool has_ended);
  kj::Maybe<Received> take(capnp::ReaderOptions options);
  bool try_handle_in_place(capnp::ReaderOptions options);

  capnp::ReaderOptions options_;  // of the read that waits
  kj::Maybe<Reader&> reader_;     // it waits
  // Each callback waits until flushed_bytes() reaches its number. The numbers ascend.
  std::vector<std::pair<std::uint64_t, Callback<void()>>> awaiting_flush_;
};

/// The promise of the one read that waits, as an adapter of KJ's. It may go before the stream does, or after.
class MessageStream::Impl::Reader {
 public:
  Reader(kj::PromiseFulfiller<Received>& fulfiller, kj::Maybe<Reader&>& place)
      : fulfiller_(fulfiller), place_(&place) {
    KJ_REQUIRE(place == nullptr, "one read at a time");
    place = *this;
  }
  ~Reader() { leave(); }
  KJ_DISALLOW_COPY(Reader);

  kj::PromiseFulfiller<Received>& leave() {
    if (place_ != nullptr) *std::exchange(place_, nullptr) = nullptr;
    return fulfiller_;
  }

 private:
  kj::PromiseFulfiller<Received>& fulfiller_;
  kj::Maybe<Reader&>* place_;
};

MessageStream::Impl::~Impl() {
  report_flushed(true);
  KJ_IF_MAYBE (read, reader_) {
    read->leave().reject(to_exception({Errc::kUnavailable, "the connection was closed on this side"}));
  }
}

/// Most messages are short and handled at once: these are read where they are in the buffer.
bool MessageStream::Impl::try_handle_in_place(capnp::ReaderOptions options) {
  const auto frame = stream.look();
  if (frame.size() == 0 || !filter->can_handle_in_place(frame.size())) return false;
  capnp::FlatArrayMessageReader reader(frame, options);
  if (!filter->try_handle_in_place(reader.getRoot<capnp::rpc::Message>())) return false;
  stream.pass(frame);
  return true;
}

/// Returns: nothing, if there is nothing yet for whoever receives.
kj::Maybe<Received> MessageStream::Impl::take(capnp::ReaderOptions options) {
  do {
    if (filter && try_handle_in_place(options)) continue;
    auto frame = stream.take();
    if (!frame) {
      auto why = to_exception(frame.error());
      if (filter) filter->reading_failed(why);
      kj::throwFatalException(kj::mv(why));
    }
    if (!*frame) {
      return stream.ended() ? kj::Maybe<Received>(Received(nullptr)) : nullptr;
    }
    kj::Own<capnp::IncomingRpcMessage> message = kj::heap<Incoming>(kj::mv(**frame), options);
    if (!filter || !filter->take(message)) {
      return Received(kj::mv(message));
    }
  } while (may_read());
  return nullptr;
}

kj::Promise<Received> MessageStream::Impl::receive(capnp::ReaderOptions options) {
  if (may_read()) {
    kj::Maybe<Received> now = take(options);
    KJ_IF_MAYBE (ready, now) {
      return kj::mv(*ready);
    }
  }
  options_ = options;
  auto promise = new_adapted_promise<Received, Reader>(reader_);
  read_on();
  return promise;
}

void MessageStream::Impl::read_on() {
  KJ_IF_MAYBE (read, reader_) {
    if (!may_read() && !stream.failure()) {
      return;  // made_progress() comes back here
    }
    kj::Maybe<Received> result;
    kj::Maybe<kj::Exception> exception = kj::runCatchingExceptions([&] { result = take(options_); });
    KJ_IF_MAYBE (failure, exception) {
      return read->leave().reject(kj::mv(*failure));
    }
    KJ_IF_MAYBE (ready, result) {
      return read->leave().fulfill(kj::mv(*ready));
    }
    if (may_read()) {
      stream.when_readable([this] { read_on(); });
    }
  }
}

void MessageStream::Impl::read_again() {
  stream.when_readable([this] { read_on(); });
}

void MessageStream::Impl::when_flushed(Callback<void()> then) {
  awaiting_flush_.emplace_back(stream.flushed_bytes() + stream.queued_bytes(), std::move(then));
  report_flushed(stream.failure().has_value());
}

void MessageStream::Impl::report_flushed(bool has_ended) {
  auto next = awaiting_flush_.begin();
  for (; next != awaiting_flush_.end() && (has_ended || next->first <= stream.flushed_bytes()); ++next)
    next->second();
  awaiting_flush_.erase(awaiting_flush_.begin(), next);
}

void MessageStream::Impl::made_progress() {
  if (!awaiting_flush_.empty()) report_flushed(stream.failure().has_value());
  // A lost connection has room for everything, and nobody reads it: what waits for room is cancelled with it.
  if (filter && !stream.failure()) {
    filter->made_progress();
  }
  if (throttled || stream.failure()) {
    read_on();
  }
}

MessageStream::MessageStream(Socket socket, FramedStreamOptions options)
    : impl_(std::make_unique<Impl>(std::move(socket), options)) {}

MessageStream::~MessageStream() noexcept(false) {}

const Endpoint& MessageStream::local() const { return impl_->stream.local(); }
const Endpoint& MessageStream::remote() const { return impl_->stream.remote(); }
std::size_t MessageStream::queued_bytes() const { return impl_->stream.queued_bytes(); }
void MessageStream::when_flushed(Callback<void()> then) { impl_->when_flushed(std::move(then)); }
bool MessageStream::over_bound() const { return impl_->stream.over_bound(); }
void MessageStream::throttle_reads() { impl_->throttled = true; }
void MessageStream::set_filter(Filter& filter) { impl_->filter = &filter; }
void MessageStream::read_again() { impl_->read_again(); }

kj::Promise<Received> MessageStream::receive(capnp::ReaderOptions options) {
  return kj::evalNow([&] { return impl_->receive(options); });
}
Result<void> MessageStream::send(Segments segments) { return impl_->stream.send(segments); }
void MessageStream::flush_soon() { impl_->stream.flush_soon(); }
void MessageStream::end() { impl_->stream.end(); }

}  // namespace holdfast::net
