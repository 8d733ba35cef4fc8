#include "rpc/protocols/http/transport/http2_request.h"

#include <kj/debug.h>

#include <algorithm>
#include <charconv>
#include <cstring>
#include <utility>
#include <vector>

#include "base/letter_case.h"
#include "base/limits.h"
#include "net/http_date.h"
#include "rpc/protocols/http/transport/url.h"

namespace holdfast::rpc::http {

namespace {

// Most answers are small; the largest, a page of keys as text, has some MiB.
constexpr std::size_t kMostTurns = 64;
// Both limits leave capacity for lease renewals. A connection has 10,000 streams, and its flow-control window
// closes when the bodies of its unanswered requests exceed half of kMaxConnectionCallBytes.
constexpr std::size_t kMaxWaitingRequests = 9000;
constexpr std::size_t kMaxWaitingBytes = limits::kMaxConnectionCallBytes / 4;

}  // namespace

kj::Promise<kj::Own<AnswerTurns::Turn>> AnswerTurns::next() {
  if (taken_ < kMostTurns) return kj::heap<Turn>(*this);
  auto waiting = kj::newPromiseAndFulfiller<kj::Own<Turn>>();
  queue_.push_back(kj::mv(waiting.fulfiller));
  return kj::mv(waiting.promise);
}

AnswerTurns::Wait::Wait(AnswerTurns& turns, std::size_t body_bytes) : turns_(turns), body_bytes_(body_bytes) {
  ++turns_.waiting_requests_;
  turns_.waiting_bytes_ += body_bytes_;
}

AnswerTurns::Wait::~Wait() {
  --turns_.waiting_requests_;
  turns_.waiting_bytes_ -= body_bytes_;
}

Result<void> AnswerTurns::check_wait_limit() const {
  if (waiting_requests_ < kMaxWaitingRequests && waiting_bytes_ < kMaxWaitingBytes) return {};
  return fail(Errc::kOverloaded, "this connection has reached its limit of " +
                                     std::to_string(kMaxWaitingRequests) + " waiting requests or " +
                                     std::to_string(kMaxWaitingBytes) +
                                     " bytes in their bodies; open another connection");
}

void AnswerTurns::ended() {
  --taken_;
  while (!queue_.empty() && taken_ < kMostTurns) {
    auto next = kj::mv(queue_.front());
    queue_.pop_front();
    if (next->isWaiting()) next->fulfill(kj::heap<Turn>(*this));
  }
}

namespace {

constexpr std::size_t kWriteAhead = 64 * limits::kKiB;
// A request that gets no turn within kTurnTime is rejected. A request that has no response after kWorkTime,
// for example because the cluster has no leader, gives up its turn.
constexpr kj::Duration kTurnTime = 5 * kj::SECONDS;
constexpr kj::Duration kWorkTime = 1 * kj::SECONDS;

bool exceeds_header_budget(const net::HttpHead& head) {
  HeaderBudget budget;
  for (const net::HttpField& field : head.fields()) {
    if (!budget.add(field.name, field.name.size() + field.value.size())) return true;
  }
  return false;
}

kj::String copy(std::string_view text) { return kj::heapString(text.data(), text.size()); }

}  // namespace

Http2Request::Http2Request(Service& service, kj::Timer& timer_in, const net::BufferAccounts& accounts_in,
                           AnswerTurns& turns, net::Http2Stream& stream, const net::HttpHead& head)
    : Channel(timer_in, accounts_in),
      HttpRequest(timer_in),
      service_(service),
      turns_(turns),
      stream_(&stream),
      target_(normal_address(head.find(":path"))),
      content_([this](std::size_t bytes) { taken(bytes); }) {
  running_ = kj::evalLater([this, head]() { return run(head); })
                 .catch_([this](const kj::Exception& why) { return fail(why); })
                 .then([this] { end(); })
                 .eagerlyEvaluate([](kj::Exception&&) {});
}

kj::Promise<void> Http2Request::run(const net::HttpHead& head) {
  is_head_ = head.find(":method") == "HEAD";
  if (head.is_truncated || exceeds_header_budget(head)) {
    if (service_.error_response(target_, kLargeHeaders, "").has_code)
      return reject(kLargeHeaders, kHeadersTooLarge);
    return send_answer(*this, headers, kLargeHeaders, "");
  }
  const auto invalid = kj::runCatchingExceptions([&] {
    for (const net::HttpField& field : head.fields()) {
      if (!field.name.starts_with(':')) headers.add(copy(field.name), copy(field.value));
    }
    const std::string_view authority = head.find(":authority");
    if (!authority.empty()) headers.set(kj::HttpHeaderId::HOST, copy(authority));
  });
  KJ_IF_MAYBE (why, invalid) return reject(400, why->getDescription().cStr());
  finish_head(target_.c_str(), service_);
  const std::string_view length = head.find("content-length");
  std::uint64_t bytes = 0;
  if (std::from_chars(length.data(), length.data() + length.size(), bytes).ec == std::errc()) length_ = bytes;

  const std::string method(head.find(":method"));
  KJ_IF_MAYBE (known, kj::tryParseHttpMethod(method.c_str())) {
    verb = *known;
    return serve_in_turn();
  }
  return reject(501, "Unrecognized request method.");
}

kj::Promise<void> Http2Request::serve_in_turn() {
  auto late = timer.afterDelay(kTurnTime).then([]() -> kj::Promise<kj::Own<AnswerTurns::Turn>> {
    return KJ_EXCEPTION(OVERLOADED,
                        "too many requests on this connection are waiting for the client to read a response");
  });
  return turns_.next().exclusiveJoin(kj::mv(late)).then([this](kj::Own<AnswerTurns::Turn> turn) {
    turn_ = kj::mv(turn);
    patience_ = timer.afterDelay(kWorkTime)
                    .then([this] {
                      if (!has_answered_) turn_ = nullptr;
                    })
                    .eagerlyEvaluate(nullptr);
    return service_.serve(*this, *this, *this);
  });
}

void Http2Request::start_waiting() {
  turn_ = nullptr;
  if (stream_ && !wait_) wait_.emplace(turns_, held_);
}

kj::Promise<void> Http2Request::reject(unsigned status, std::string_view why) {
  ErrorResponse error = service_.error_response(target_, status, why);
  return send_answer(*this, error.headers, status, std::move(error.body));
}

kj::Promise<void> Http2Request::fail(const kj::Exception& why) {
  if (!has_answered_ && why.getType() != kj::Exception::Type::DISCONNECTED) {
    return reject(failure_status(why), why.getDescription().cStr());
  }
  breaks_off_ = true;
  return kj::READY_NOW;
}

void Http2Request::end() {
  has_ended_ = true;
  if (!stream_) return;
  const bool is_short = breaks_off_ || !has_answered_ || left_.value_or(0) > 0;
  is_short ? stream_->reset() : stream_->write_soon();
}

kj::Maybe<kj::Promise<void>> Http2Request::leave() {
  stream_ = nullptr;
  wait_.reset();
  notify_closing();
  if (!is_whole_ || has_ended_ || is_streaming_ || is_polling) return nullptr;
  KJ_IF_MAYBE (room, room_) {
    (*room)->fulfill();
  }
  turn_ = nullptr;
  return kj::mv(running_).exclusiveJoin(timer.afterDelay(kTimeAfterClose));
}

// --- The request's body

void Http2Request::received(std::string_view bytes) {
  // What is refused, or answered already, is not read.
  if (content_.has_ended() || (has_answered_ && !is_message_stream())) return stream_->release(bytes.size());
  held_ += bytes.size();
  content_.add(bytes);
}

void Http2Request::request_ended() {
  is_whole_ = true;
  content_.end();
}

/// An ordinary body counts as held until the response starts, which bounds the requests that a client has in
/// flight.
void Http2Request::taken(std::size_t bytes) {
  if (!stream_) return;
  if (!is_message_stream()) return stream_->widen(bytes);
  held_ -= bytes;
  stream_->release(bytes);
}

void Http2Request::refuse() {
  if (content_.has_ended()) return;
  running_ = nullptr;
  turn_ = nullptr;
  stream_->release(std::exchange(held_, 0));
  content_.discard();
  content_.end();
  if (has_answered_) return stream_->reset();
  running_ =
      reject(503, kTooManyPartialRequests).then([this] { end(); }).eagerlyEvaluate([](kj::Exception&&) {});
}

// --- The answer

kj::Own<kj::AsyncOutputStream> Http2Request::send(unsigned status, kj::StringPtr /*text*/,
                                                  const kj::HttpHeaders& response_headers,
                                                  kj::Maybe<std::uint64_t> length) {
  KJ_REQUIRE(!std::exchange(has_answered_, true), "a request has one answer");
  std::vector<std::pair<std::string, std::string>> texts{{":status", std::to_string(status)},
                                                         {"date", std::string(net::http_date())}};
  response_headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    texts.emplace_back(lower_case(name.cStr()), std::string(value.begin(), value.size()));
  });
  is_streaming_ = length == nullptr;
  KJ_IF_MAYBE (bytes, length) {
    left_ = is_head_ ? 0 : *bytes;
    if (status != 304) texts.emplace_back("content-length", std::to_string(*bytes));
  }
  if (is_streaming_) turn_ = nullptr;
  if (wait_) wait_.emplace(turns_, 0);  // the body is released below
  std::vector<net::HttpField> fields;
  for (const auto& [name, value] : texts) fields.push_back({name, value});
  if (stream_) {
    stream_->answer(fields, !is_head_ && left_ != 0);
    if (!is_message_stream()) {
      content_.discard();
      stream_->release(std::exchange(held_, 0));
    }
  }
  return {static_cast<kj::AsyncOutputStream*>(this), kj::NullDisposer::instance};
}

kj::Own<kj::WebSocket> Http2Request::acceptWebSocket(const kj::HttpHeaders& /*headers*/) {
  KJ_UNIMPLEMENTED("WebSocket is not supported");
}

kj::Promise<void> Http2Request::write(const void* buffer, std::size_t size) {
  if (!stream_ || is_head_) return kj::READY_NOW;
  outgoing_.append(static_cast<const char*>(buffer), size);
  outgoing_charge_.set(outgoing_.capacity());
  if (left_) *left_ -= std::min<std::uint64_t>(*left_, size);
  stream_->write_soon();
  if (left_ == 0) return kj::READY_NOW;  // the caller can free its copy of the response
  return when_room();
}

kj::Promise<void> Http2Request::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  kj::Promise<void> written = kj::READY_NOW;
  for (const auto piece : pieces) written = write(piece.begin(), piece.size());
  return written;
}

kj::Promise<void> Http2Request::when_room() {
  if (outgoing_.size() - sent_ <= kWriteAhead) return kj::READY_NOW;
  auto waiting = kj::newPromiseAndFulfiller<void>();
  room_ = kj::mv(waiting.fulfiller);
  return kj::mv(waiting.promise);
}

std::size_t Http2Request::fill(std::span<char> room, bool& ended) {
  const std::size_t bytes = std::min(room.size(), outgoing_.size() - sent_);
  std::memcpy(room.data(), outgoing_.data() + sent_, bytes);
  sent_ += bytes;
  if (sent_ == outgoing_.size()) {
    outgoing_.clear();
    if (outgoing_.capacity() >= net::BufferCharge::kUnitBytes) outgoing_.shrink_to_fit();
    outgoing_charge_.set(0);
    sent_ = 0;
  }
  if (outgoing_.size() - sent_ <= kWriteAhead) {
    KJ_IF_MAYBE (fulfiller, room_) {
      (*fulfiller)->fulfill();
      room_ = nullptr;
    }
  }
  ended = outgoing_.empty() && (has_ended_ || left_ == 0);
  return bytes;
}

}  // namespace holdfast::rpc::http
