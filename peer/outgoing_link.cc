#include "peer/outgoing_link.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "peer/copies.h"

namespace holdfast::peer {
namespace {

// Signs of life come one by one; whoever sends more does not keep the loop from others.
constexpr int kAnswersPerTurn = 16;

// A connection of a machine that is gone passes for alive for some seconds. A member that is refused for
// longer as a second copy is one.
constexpr int kMostRefusalsAsCopy = 10;

/// Where the member may be, in the order in which it is looked for.
std::vector<Endpoint> places_of(const Peer& peer) {
  std::vector<Endpoint> places{peer.endpoint};
  places.insert(places.end(), peer.elsewhere.begin(), peer.elsewhere.end());
  return places;
}

}  // namespace

OutgoingLink::OutgoingLink(Context& context, Peer peer, Random random)
    : context_(context),
      peer_(std::move(peer)),
      traffic_(context.traffic[peer_.id]),
      random_(random),
      alarm_(context.loop),
      next_pause_(context.timing.least_pause) {}

void OutgoingLink::start() { dial(); }

void OutgoingLink::hurry(const Hello& greeting) {
  if (state_ != State::kPausing || refused_) return;
  const std::vector<Endpoint> places = places_of(peer_);
  const auto there = std::find_if(places.begin(), places.end(), [&](const Endpoint& place) {
    return place.to_string() == greeting.peer_address;
  });
  place_ = there == places.end() ? 0 : static_cast<std::size_t>(there - places.begin());
  dial();
}

const Endpoint& OutgoingLink::place() const {
  const std::size_t place = place_ % (1 + peer_.elsewhere.size());
  return place == 0 ? peer_.endpoint : peer_.elsewhere[place - 1];
}

void OutgoingLink::dial() {
  state_ = State::kDialling;
  alarm_.cancel();
  const auto hello = [this] { return hello_of(context_.self, peer_.id, {peer_}); };
  dialler_.dial(place(), hello, [this](const Result<Decoded>& response) { on_greeting(response); });
}

void OutgoingLink::on_greeting(const Result<Decoded>& response) {
  const bool is_rejected = !response && response.error().reason == Reason::kCredentialsRejected;
  traffic_.rejection = is_rejected ? response.error().message : "";
  if (!response) return give_up(response.error().message);
  if (const auto* refusal = std::get_if<Refusal>(&*response)) return on_refusal(*refusal);
  if (const auto* hello = std::get_if<Hello>(&*response)) return on_hello(*hello);
  give_up("the peer did not respond with a handshake");
}

void OutgoingLink::on_hello(const Hello& answer) {
  if (displaces(answer, context_.self)) {
    give_up("the peer's record of this member has data directory " + answer.recorded_data_id);
    return context_.events.displaced(answer.name, answer.recorded_data_id);
  }
  if (const auto mistake = mistaken(answer, context_.self, peer_)) {
    return give_up(*mistake);
  }
  if (!context_.met(answer)) {
    return give_up("another running process claims to be the same member");
  }
  state_ = State::kConnected;
  refused_ = false;
  copies_refused_ = 0;
  next_pause_ = context_.timing.least_pause;
  meter_.restart();
  dialler_.stream().set_max_frame_bytes(limits::kMaxPeerFrameBytes);
  dialler_.stream().when_readable([this] { on_answer(); });
  silent_intervals_ = 0;
  alarm_.set_after(context_.timing.alive_interval, [this] { on_interval(); });
  context_.logging.write(LogLevel::kInfo, "peer_connected",
                         {{"peer", peer_.name}, {"address", dialler_.stream().remote().to_string()}});
  shown_data_id_ = answer.data_id;
  shown_run_ = run_of(answer);
  calls_.emplace(context_, peer_, place());
  context_.events.connected(peer_.id, answer.client_endpoint, info_of(answer, context_.self),
                            answer.feature_level);
}

void OutgoingLink::know(Peer peer) {
  const std::vector<Endpoint> before = places_of(peer_);
  const Endpoint there = place();
  peer_ = std::move(peer);
  const std::vector<Endpoint> places = places_of(peer_);
  const auto fresh = std::find_if(places.begin(), places.end(), [&](const Endpoint& place) {
    return std::find(before.begin(), before.end(), place) == before.end();
  });
  const bool tries_fresh = state_ != State::kConnected && fresh != places.end();
  const auto next = tries_fresh ? fresh : std::find(places.begin(), places.end(), there);
  place_ = next == places.end() ? 0 : static_cast<std::size_t>(next - places.begin());
  if (tries_fresh) {
    next_pause_ = context_.timing.least_pause;
    dial();
  }
  if (state_ == State::kConnected && is_other_data(shown_data_id_, peer_)) {
    give_up("the peer has data directory " + shown_data_id_ + ", but the cluster has recorded " +
            peer_.data_id);
  }
}

void OutgoingLink::on_refusal(const Refusal& refusal) {
  const Endpoint there = place();
  // One of several places may be another member's: that is no answer of this one. Nor is one about
  // encryption, which a cluster that moves to TLS gives for a while.
  const bool is_answer = refusal.reason != RefusalReason::kEncryption;
  if (!is_answer) traffic_.rejection = refusal.explanation;
  refused_ = is_answer && is_from(refusal, peer_) &&
             (peer_.elsewhere.empty() || refusal.reason != RefusalReason::kWrongCluster);
  ++place_;
  if (refused_ || !is_answer)
    next_pause_ = context_.timing.most_pause;  // asking more often changes nobody's mind
  const std::string reason = std::string(name_of(refusal.reason)) + ": " + refusal.explanation;
  if (const auto held_back = context_.lines.pass("refused by " + peer_.name + reason, context_.loop.now())) {
    context_.logging.write(LogLevel::kWarn, "refused_by_peer",
                           {{"peer", peer_.name},
                            {"address", there.to_string()},
                            {"reason", name_of(refusal.reason)},
                            {"explanation", refusal.explanation},
                            {"repeated", *held_back}});
  }
  pause();
  if (!refused_) return;
  if (proves_copy(refusal, context_.self, peer_) && context_.events.proven_copy)
    return context_.events.proven_copy(peer_.name);
  if (refusal.reason == RefusalReason::kSecondCopy && ++copies_refused_ < kMostRefusalsAsCopy) return;
  context_.events.refused(peer_.id, refusal);
  // To a founder without a log this says that the cluster exists.
  const bool is_new = context_.self.is_founder && !context_.self.membership_index;
  if (refusal.reason == RefusalReason::kOtherData && is_new) context_.events.displaced(peer_.name, {});
}

void OutgoingLink::on_answer() {
  for (int i = 0; i < kAnswersPerTurn; ++i) {
    const auto next = dialler_.decode_next(peer_.id);
    if (!next) break;
    const Result<Decoded>& decoded = *next;
    if (!decoded) return give_up(decoded.error().message);
    const auto* copy = std::get_if<SecondCopy>(&*decoded);
    const auto* challenge = std::get_if<Challenge>(&*decoded);
    if (copy != nullptr) {
      on_second_copy(*copy);
    } else if (challenge != nullptr) {
      context_.self.has_answered_challenge = true;
      // A peer that reads nothing must not grow the queue. It repeats its challenge with each refusal.
      if (!dialler_.stream().over_bound()) static_cast<void>(dialler_.stream().send(encode(*challenge)));
    } else if (!std::holds_alternative<Alive>(*decoded)) {
      return give_up("the peer sent unexpected data on a one-way connection");
    }
    silent_intervals_ = 0;
  }
  if (dialler_.stream().ended()) {
    return give_up("the peer closed the connection");
  }
  dialler_.stream().when_readable([this] { on_answer(); });
}

void OutgoingLink::on_second_copy(const SecondCopy& copy) {
  const auto held_back = context_.lines.pass("second copy", context_.loop.now());
  if (!held_back) return;
  context_.logging.write(LogLevel::kError, "second_copy",
                         {{"peer", peer_.name},
                          {"address", copy.address},
                          {"explanation",
                           "another process claims to be this member, because a machine or data directory "
                           "was copied or a --name was reused; stop the duplicate"},
                          {"repeated", *held_back}});
}

void OutgoingLink::on_interval() {
  meter_.look(dialler_.stream(), traffic_);
  traffic_.round_trips.add(meter_.round_trip());
  if (++silent_intervals_ > kMostSilentIntervals) {
    return give_up("the peer stopped responding");
  }
  // While something is queued its bytes are sign enough, if they arrive.
  if (dialler_.stream().queued_bytes() == 0) {
    static_cast<void>(dialler_.stream().send(encode(Alive{})));
  }
  alarm_.set_after(context_.timing.alive_interval, [this] { on_interval(); });
}

void OutgoingLink::send(const raft::Message& message) {
  if (state_ != State::kConnected) {
    return;  // it is told of nothing before it is told that it is connected
  }
  if (dialler_.stream().over_bound()) {
    ++dropped_;
    traffic_.failures.add();
    if (const auto held_back = context_.lines.pass("queue " + peer_.name, context_.loop.now())) {
      context_.logging.write(
          LogLevel::kWarn, "peer_queue_full",
          {{"peer", peer_.name}, {"bytes", dialler_.stream().queued_bytes()}, {"repeated", *held_back}});
    }
    return;
  }
  if (const auto sent = dialler_.stream().send(encode(message)); !sent) {
    ++dropped_;
    traffic_.failures.add();
    context_.logging.write(LogLevel::kError, "peer_message_too_large",
                           {{"peer", peer_.name}, {"reason", sent.error().message}});
  }
}

void OutgoingLink::give_up(const std::string& reason) {
  const bool was_connected = state_ == State::kConnected;
  refused_ = false;
  traffic_.failures.add();
  if (!was_connected) ++place_;
  if (was_connected) {
    context_.logging.write(LogLevel::kInfo, "peer_lost", {{"peer", peer_.name}, {"reason", reason}});
  } else if (const auto held_back = context_.lines.pass("unreachable " + peer_.name, context_.loop.now())) {
    context_.logging.write(LogLevel::kInfo, "peer_unreachable",
                           {{"peer", peer_.name}, {"reason", reason}, {"repeated", *held_back}});
  }
  pause();
  if (was_connected) {
    context_.events.lost(peer_.id);
  }
}

void OutgoingLink::pause() {
  calls_.reset();
  dialler_.close();
  state_ = State::kPausing;
  // Between half and the whole of it: members that lost each other do not dial in step.
  const auto most = static_cast<std::uint64_t>(next_pause_.count());
  const milliseconds now_pause(static_cast<milliseconds::rep>(random_.between(most / 2, most)));
  next_pause_ = std::min(next_pause_ * 2, context_.timing.most_pause);
  alarm_.set_after(now_pause, [this] { dial(); });
}

}  // namespace holdfast::peer
