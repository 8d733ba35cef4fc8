#include "peer/call_client.h"

#include <utility>
#include <variant>

namespace holdfast::peer {
namespace {

// Answers before others, and the rest of the loop, get their turn.
constexpr int kFramesPerTurn = 64;

// What the stream is given while the kernel takes no more.
constexpr std::size_t kMaxHandedOverBytes = 256 * limits::kKiB;

}  // namespace

CallClient::CallClient(Context& context, const Peer& peer, Endpoint place)
    : context_(context), peer_(peer), place_(std::move(place)), alarm_(context.loop) {
  dial();
}

CallClient::~CallClient() { disconnect("the connection to the member was closed"); }

void CallClient::dial() {
  const auto hello = [this] {
    Hello greeting = hello_of(context_.self, peer_.id, {peer_});
    greeting.for_calls = true;
    return greeting;
  };
  dialler_.dial(place_, hello, [this](const Result<Decoded>& response) { on_greeting(response); });
}

void CallClient::on_greeting(const Result<Decoded>& response) {
  if (!response) return give_up(response.error().message);
  if (const auto* refusal = std::get_if<Refusal>(&*response)) return give_up(refusal->explanation);
  const auto* answer = std::get_if<Hello>(&*response);
  if (answer == nullptr) return give_up("the peer did not respond with a handshake");
  if (const auto mistake = mistaken(*answer, context_.self, peer_)) return give_up(*mistake);
  if (!answer->for_calls) return give_up("the peer did not accept the connection for requests");
  connected_ = true;
  dialler_.stream().set_max_frame_bytes(limits::kMaxPeerFrameBytes);
  dialler_.stream().when_readable([this] { on_answers(); });
  dialler_.stream().on_progress([this] { on_progress(); });
  silent_intervals_ = 0;
  meter_.restart();
  alarm_.set_after(context_.timing.alive_interval, [this] { on_interval(); });
  context_.calls.add(peer_.id, *this);
}

void CallClient::call(std::uint64_t number, Blob payload, node::MemberCalls::Answered answered) {
  const auto refuse = [&](Errc code, std::string why) {
    context_.calls.fail_soon(number, std::move(answered), {code, std::move(why)});
  };
  if (payload.size() > kMaxCallBytes) {
    return refuse(Errc::kLimitExceeded, "a request of " + std::to_string(payload.size()) +
                                            " bytes exceeds the size limit between members");
  }
  if (dialler_.stream().failure()) return refuse(Errc::kUnavailable, dialler_.stream().failure()->message);
  if (calls_.size() >= kMaxCallsUnderWay) {
    return refuse(Errc::kOverloaded, "too many requests to member '" + peer_.name + "' are in progress");
  }
  if (unsent_bytes_ + dialler_.stream().queued_bytes() > context_.max_queue_bytes) {
    return refuse(Errc::kOverloaded, "too many requests are queued for member '" + peer_.name + "'");
  }
  calls_.emplace_hint(calls_.end(), number, std::move(answered));
  Frame frame = encode(Call{number, std::move(payload)});
  unsent_bytes_ += frame.asBytes().size();
  unsent_.emplace_hint(unsent_.end(), number, kj::mv(frame));
  on_progress();
}

/// The calls leave in order, as the connection takes them.
void CallClient::on_progress() {
  if (dialler_.stream().failure()) return;  // which is told to whoever reads
  while (!unsent_.empty() && dialler_.stream().queued_bytes() < kMaxHandedOverBytes) {
    auto call = unsent_.extract(unsent_.begin());
    unsent_bytes_ -= call.mapped().asBytes().size();
    static_cast<void>(dialler_.stream().send(kj::mv(call.mapped())));
  }
}

bool CallClient::cancel(std::uint64_t number) {
  if (calls_.erase(number) == 0) return false;
  if (const auto unsent = unsent_.find(number); unsent != unsent_.end()) {
    unsent_bytes_ -= unsent->second.asBytes().size();
    unsent_.erase(unsent);
  } else {
    static_cast<void>(dialler_.stream().send(encode(Cancel{number})));
  }
  return true;
}

void CallClient::on_answers() {
  for (int i = 0; i < kFramesPerTurn; ++i) {
    auto next = dialler_.decode_next(peer_.id);
    if (!next) break;
    Result<Decoded>& decoded = *next;
    if (!decoded) return give_up(decoded.error().message);
    if (std::holds_alternative<Alive>(*decoded)) continue;
    auto* answer = std::get_if<Answer>(&*decoded);
    if (answer == nullptr) return give_up("the peer sent a frame that is not a response");
    // Nobody waits for it if it was cancelled, or was never asked for.
    if (auto call = calls_.extract(answer->number); !call.empty()) {
      call.mapped()(std::move(answer->result));
    }
  }
  if (dialler_.stream().ended()) return give_up("the peer closed the connection");
  dialler_.stream().when_readable([this] { on_answers(); });
}

/// Bytes count, not frames: a large answer may take longer than an interval on a slow line.
void CallClient::on_interval() {
  meter_.look(dialler_.stream(), context_.traffic[peer_.id]);
  if (arrivals() != std::exchange(arrivals_before_, arrivals())) {
    silent_intervals_ = 0;
  } else if (++silent_intervals_ > kMostSilentIntervals) {
    return give_up("the peer stopped responding");
  }
  if (dialler_.stream().queued_bytes() == 0) static_cast<void>(dialler_.stream().send(encode(Alive{})));
  alarm_.set_after(context_.timing.alive_interval, [this] { on_interval(); });
}

void CallClient::give_up(const std::string& reason) {
  if (const auto held_back = context_.lines.pass("calls " + peer_.name, context_.loop.now())) {
    context_.logging.write(LogLevel::kInfo, "peer_calls_lost",
                           {{"peer", peer_.name}, {"reason", reason}, {"repeated", *held_back}});
  }
  const milliseconds pause = connected_ ? context_.timing.least_pause : context_.timing.most_pause;
  disconnect(reason);
  alarm_.set_after(pause, [this] { dial(); });
}

void CallClient::disconnect(const std::string& reason) {
  if (std::exchange(connected_, false)) context_.calls.remove(peer_.id);
  dialler_.close();
  for (auto& [number, answered] : std::exchange(calls_, {})) {
    const bool sent = !unsent_.contains(number);
    const std::string what = sent ? "the request may have been executed: " : "the request was not sent: ";
    context_.calls.fail_soon(number, std::move(answered),
                             {sent ? Errc::kUnknown : Errc::kUnavailable, what + reason});
  }
  unsent_.clear();
  unsent_bytes_ = 0;
}

}  // namespace holdfast::peer
