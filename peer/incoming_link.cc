#include "peer/incoming_link.h"

#include <utility>
#include <variant>

#include "base/text.h"
namespace holdfast::peer {
namespace {

// Frames of one member before others, and the rest of the loop, get their turn.
constexpr int kMessagesPerTurn = 64;

// How long a refused peer may take to fetch its refusal.
constexpr milliseconds kGoodbye{500};

net::FramedStreamOptions greeting_options(net::StreamCounters& counters, std::size_t max_queue_bytes) {
  net::FramedStreamOptions options;
  options.counters = &counters;
  options.max_frame_bytes = kMaxGreetingBytes;
  options.max_queue_bytes = max_queue_bytes;
  return options;
}

std::optional<Refusal> check_certificate(const net::FramedStream& stream, const std::string& name,
                                         const std::string& peer_address) {
  const auto place = parse_endpoint(peer_address);
  if (stream.is_certified_for(place ? place->host : "")) return std::nullopt;
  return Refusal{RefusalReason::kEncryption, "the certificate of member '" + name +
                                                 "' does not match the host in its peer address, " +
                                                 peer_address};
}

}  // namespace

IncomingLink::IncomingLink(Context& context, Owner& owner, net::Socket socket)
    : context_(context),
      owner_(owner),
      stream_(std::move(socket), greeting_options(counters_, context.max_queue_bytes)),
      alarm_(context.loop) {
  alarm_.set_input_timeout(context_.timing.handshake_timeout, [this] { close("the handshake timed out"); });
  stream_.when_readable([this] { on_greeting(); });
}

IncomingLink::~IncomingLink() {
  if (!calls_) return;
  calls_->disconnect();
  context_.calls.cancel_soon(std::move(calls_));
}

void IncomingLink::on_greeting() {
  const auto frame = stream_.take();
  if (!frame && stream_.was_refused()) {
    return reply_refusal(
        {}, {RefusalReason::kEncryption, "member '" + context_.self.name + "': " + frame.error().message});
  }
  if (!frame) {
    return close(frame.error().message);
  }
  if (!*frame) {
    return close("the peer disconnected before the handshake");
  }
  const auto decoded = decode_greeting(**frame);
  if (!decoded) {
    return close(decoded.error().message);
  }
  if (!secret_.hello() && !std::holds_alternative<Hello>(*decoded)) {
    return close("the peer did not start with a handshake");
  }
  const auto proof = secret_.as_accepting(*decoded);
  if (!proof) return reply_refusal(*secret_.hello(), {RefusalReason::kEncryption, proof.error().message});
  if (!*proof) return on_hello(*secret_.hello());
  static_cast<void>(stream_.send(encode(**proof)));  // a failure shows in the next read
  stream_.when_readable([this] { on_greeting(); });
}

void IncomingLink::on_hello(const Hello& hello) {
  if (hello.inquiry && context_.events.inquired) return on_inquiry(hello);
  if (context_.self.is_waiting) return close("this process has not joined a cluster yet");
  // The records of a copy describe another history, and must not make this member doubt its own data.
  IncomingLink* const rival = owner_.rival_of(hello);
  // The connection for the log has told it.
  if (rival == nullptr && is_for(hello, context_.self) && !hello.for_calls && context_.events.greeted)
    context_.events.greeted(info_of(hello, context_.self));
  if (rival == nullptr && displaces(hello, context_.self)) {
    context_.events.displaced(hello.name, hello.recorded_data_id);
    return close("the peer's record of this member has data directory " + hello.recorded_data_id);
  }
  if (const auto refusal = refuse(hello, context_.self, owner_.peers())) {
    return reply_refusal(hello, *refusal);
  }
  if (const auto refusal = check_certificate(stream_, hello.name, hello.peer_address)) {
    return reply_refusal(hello, *refusal);
  }
  if (rival != nullptr) return reply_refusal(hello, rival->refuse_rival(hello, stream_.remote().to_string()));
  Hello answer = hello_of(context_.self, hello.member, owner_.peers());
  answer.for_calls = hello.for_calls;
  if (const auto sent = stream_.send(encode(answer)); !sent) {
    return close(sent.error().message);
  }
  alarm_.set_after(context_.timing.alive_interval, [this] { on_interval(); });
  member_ = hello.member;
  name_ = hello.name;
  greeting_ = hello;
  stream_.set_max_frame_bytes(limits::kMaxPeerFrameBytes);
  stream_.use_large_read_buffer();
  if (hello.for_calls) serve_calls();
  stream_.when_readable([this] { on_frames(); });
  owner_.welcomed(*this);
}

void IncomingLink::on_inquiry(const Hello& hello) {
  if (const auto refusal = check_certificate(stream_, hello.inquiry->name, hello.inquiry->peer_address)) {
    return reply_refusal(hello, *refusal);
  }
  context_.events.inquired(*hello.inquiry, lifetime_.guard([this](const node::MemberReport& report) {
    send_last(encode(report));
  }));
}

void IncomingLink::reply_refusal(const Hello& hello, const Refusal& refusal) {
  const std::string address = stream_.remote().to_string();
  const auto held_back = context_.lines.pass(
      "refused " + stream_.remote().host + hello.name + refusal.explanation, context_.loop.now());
  if (held_back) {
    context_.logging.write(LogLevel::kWarn, "peer_refused",
                           {{"peer", hello.name},
                            {"address", address},
                            {"reason", name_of(refusal.reason)},
                            {"explanation", refusal.explanation},
                            {"repeated", *held_back}});
  }
  send_last(encode(Refusal{refusal.reason, refusal.explanation, context_.self.name,
                           context_.self.peer_address, refusal.live_run, refusal.is_superseded}));
}

void IncomingLink::send_last(Frame frame) {
  static_cast<void>(stream_.send(std::move(frame)));
  stream_.end();
  // Closing at once would lose the frame in a reset, should bytes be on their way to us.
  alarm_.set_after(kGoodbye, [this] { owner_.closed(*this); });
}

void IncomingLink::serve_calls() {
  calls_ = std::make_shared<CallServer>(member_, stream_);
  stream_.on_progress([this] {
    if (!answers_wait_ || (stream_.over_bound() && !stream_.failure())) return;
    answers_wait_ = false;
    stream_.when_readable([this] { on_frames(); });
  });
}

/// Decodes a frame in the receive buffer if it fits there. Returns: nothing if no complete frame has arrived.
std::optional<Result<Decoded>> IncomingLink::decode_next() {
  if (const auto buffered = stream_.look(); buffered.size() > 0) {
    Result<Decoded> decoded = context_.decode_from(member_, buffered);
    stream_.pass(buffered);
    return decoded;
  }
  const auto frame = stream_.take();
  if (frame && !*frame) return std::nullopt;
  return context_.decode_from(member_, frame);
}

void IncomingLink::on_frames() {
  for (int i = 0; i < kMessagesPerTurn; ++i) {
    if (calls_ && stream_.over_bound()) {
      answers_wait_ = true;
      return;
    }
    auto next = decode_next();
    if (!next) {
      break;
    }
    Result<Decoded>& decoded = *next;
    if (!decoded) {
      return close(decoded.error().message);
    }
    if (std::holds_alternative<Alive>(*decoded)) {
      continue;
    }
    if (std::holds_alternative<Hello>(*decoded)) {
      return close("the peer sent a second handshake");
    }
    const auto objection = calls_ ? receive_call(std::move(*decoded)) : receive_message(std::move(*decoded));
    if (objection) {
      return close(*objection);
    }
  }
  if (stream_.ended()) {
    return close("the peer closed the connection");
  }
  stream_.when_readable([this] { on_frames(); });
}

std::optional<std::string> IncomingLink::receive_message(Decoded frame) {
  auto* message = std::get_if<raft::Message>(&frame);
  if (message == nullptr) {
    const auto* const answer = std::get_if<Challenge>(&frame);
    if (answer == nullptr) return "the peer sent a frame that is not a Raft message";
    answered_.add(answer->run);
    return std::nullopt;
  }
  if (message->from != member_ || message->to != context_.self.member) {
    return "a message from member " + hex(message->from.value(), 16) + " to member " +
           hex(message->to.value(), 16) + " does not belong on this connection";
  }
  context_.events.received(std::move(*message));
  return std::nullopt;
}

std::optional<std::string> IncomingLink::receive_call(Decoded frame) {
  if (auto* call = std::get_if<Call>(&frame)) {
    return calls_->receive(std::move(*call), context_.calls.server());
  }
  const auto* cancel = std::get_if<Cancel>(&frame);
  if (cancel == nullptr) return "the peer sent a frame that is not a request";
  calls_->cancel(cancel->number);
  return std::nullopt;
}

Refusal IncomingLink::refuse_rival(const Hello& coming, const std::string& address) {
  static_cast<void>(stream_.send(encode(SecondCopy{address})));
  const Lineage lineage = lineage_of(coming, greeting_, context_.self, owner_.peers());
  if (lineage != Lineage::kUnknown) static_cast<void>(stream_.send(encode(Challenge{run_of(coming)})));
  return refuse_second_copy(coming, greeting_, lineage, stream_.remote().to_string(), answered_);
}

/// Bytes count, not messages: a large one may take longer than an interval on a slow line.
void IncomingLink::on_interval() {
  meter_.look(stream_, context_.traffic[member_]);
  if (arrivals() == arrivals_before_ && !answers_wait_) {
    if (++silent_intervals_ > kMostSilentIntervals) {
      return close("the peer stopped responding");
    }
  } else {
    arrivals_before_ = arrivals();
    silent_intervals_ = 0;
    static_cast<void>(stream_.send(encode(Alive{})));
  }
  alarm_.set_after(context_.timing.alive_interval, [this] { on_interval(); });
}

void IncomingLink::close(const std::string& reason) {
  const std::string key = "closed " + stream_.remote().host + name_ + reason;
  if (const auto held_back = context_.lines.pass(key, context_.loop.now())) {
    context_.logging.write(LogLevel::kInfo, "peer_connection_closed",
                           {{"peer", name_},
                            {"address", stream_.remote().to_string()},
                            {"reason", reason},
                            {"repeated", *held_back}});
  }
  owner_.closed(*this);
}

}  // namespace holdfast::peer
