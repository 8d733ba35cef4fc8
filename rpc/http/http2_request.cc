#include "rpc/http/http2_request.h"

#include <kj/debug.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstring>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "rpc/http/answer.h"
#include "rpc/http/gateway/etcd_paths.h"
#include "rpc/http/header_budget.h"
#include "rpc/http/route_table.h"
#include "rpc/http/url.h"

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

std::string lower(kj::StringPtr text) {
  std::string result(text.begin(), text.size());
  std::transform(result.begin(), result.end(), result.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return result;
}

bool exceeds_header_budget(const net::HttpHead& head) {
  HeaderBudget budget;
  for (const net::HttpField& field : head.fields()) {
    if (!budget.add(field.name, field.name.size() + field.value.size())) return true;
  }
  return false;
}

kj::String copy(std::string_view text) { return kj::heapString(text.data(), text.size()); }

}  // namespace

Http2Request::Http2Request(Client& connection, AnswerTurns& turns, net::Http2Stream& stream,
                           const net::HttpHead& head)
    : client_{connection.context,
              connection.timer,
              connection.headers,
              connection.caller,
              kj::addRef(*connection.connection),
              connection.access,
              connection.accounts,
              this},
      routes_(client_),
      turns_(turns),
      stream_(&stream),
      address_(normal_address(head.find(":path"))),
      headers_(connection.headers),
      body_([this](std::size_t bytes) { taken(bytes); }) {
  running_ = kj::evalLater([this, head]() { return run(head); })
                 .catch_([this](const kj::Exception& why) { return fail(why); })
                 .then([this] { end(); })
                 .eagerlyEvaluate([](kj::Exception&&) {});
}

kj::Promise<void> Http2Request::run(const net::HttpHead& head) {
  is_head_ = head.find(":method") == "HEAD";
  if (head.is_truncated || exceeds_header_budget(head)) {
    if (error_format_of(address_) == ErrorFormat::kCoded) return reject(kLargeHeaders, kHeadersTooLarge);
    return send_answer(*this, headers_, kLargeHeaders, "");
  }
  const auto invalid = kj::runCatchingExceptions([&] {
    for (const net::HttpField& field : head.fields()) {
      if (!field.name.starts_with(':')) headers_.add(copy(field.name), copy(field.value));
    }
    const std::string_view authority = head.find(":authority");
    if (!authority.empty()) headers_.set(kj::HttpHeaderId::HOST, copy(authority));
  });
  KJ_IF_MAYBE (why, invalid) return reject(400, why->getDescription().cStr());
  has_end_ = !takes_stream(path_of(address_));
  is_held_back_ = Routes::asks_to_continue(headers_);
  const std::string_view length = head.find("content-length");
  std::uint64_t bytes = 0;
  if (std::from_chars(length.data(), length.data() + length.size(), bytes).ec == std::errc()) length_ = bytes;

  const std::string method(head.find(":method"));
  KJ_IF_MAYBE (verb, kj::tryParseHttpMethod(method.c_str())) {
    return answer(*verb);
  }
  return reject(501, "Unrecognized request method.");
}

kj::Promise<void> Http2Request::answer(kj::HttpMethod verb) {
  auto late = client_.timer.afterDelay(kTurnTime).then([]() -> kj::Promise<kj::Own<AnswerTurns::Turn>> {
    return KJ_EXCEPTION(OVERLOADED,
                        "too many requests on this connection are waiting for the client to read a response");
  });
  return turns_.next().exclusiveJoin(kj::mv(late)).then([this, verb](kj::Own<AnswerTurns::Turn> turn) {
    turn_ = kj::mv(turn);
    patience_ = client_.timer.afterDelay(kWorkTime)
                    .then([this] {
                      if (!has_answered_) turn_ = nullptr;
                    })
                    .eagerlyEvaluate(nullptr);
    return routes_.request(verb, address_.c_str(), headers_, *this, *this);
  });
}

void Http2Request::start_waiting() {
  turn_ = nullptr;
  if (stream_ && !wait_) wait_.emplace(turns_, held_);
}

kj::Promise<void> Http2Request::reject(unsigned status, std::string_view why) {
  return send_rejection(*this, client_.headers, error_format_of(address_), status, why);
}

kj::Promise<void> Http2Request::fail(const kj::Exception& why) {
  if (!has_answered_ && why.getType() != kj::Exception::Type::DISCONNECTED) {
    return reject(routes_.status_of(why), why.getDescription().cStr());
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
  client_.gone.fire();
  if (!is_whole_ || has_ended_ || is_streaming_ || client_.is_polling) return nullptr;
  KJ_IF_MAYBE (room, room_) {
    (*room)->fulfill();
  }
  turn_ = nullptr;
  return kj::mv(running_).exclusiveJoin(client_.timer.afterDelay(kAfterEnd));
}

// --- The request's body

void Http2Request::received(std::string_view bytes) {
  // What is refused, or answered already, is not read.
  if (body_.has_ended() || (has_answered_ && has_end_)) return stream_->release(bytes.size());
  held_ += bytes.size();
  body_.add(bytes);
}

void Http2Request::request_ended() {
  is_whole_ = true;
  body_.end();
}

/// What has an end counts as held until it is answered: so what a client may have under way is bounded.
void Http2Request::taken(std::size_t bytes) {
  if (!stream_) return;
  if (has_end_) return stream_->widen(bytes);
  held_ -= bytes;
  stream_->release(bytes);
}

void Http2Request::refuse() {
  if (body_.has_ended()) return;
  running_ = nullptr;
  turn_ = nullptr;
  stream_->release(std::exchange(held_, 0));
  body_.discard();
  body_.end();
  if (has_answered_) return stream_->reset();
  running_ =
      reject(503, kTooManyPartialRequests).then([this] { end(); }).eagerlyEvaluate([](kj::Exception&&) {});
}

kj::Promise<std::size_t> Http2Request::tryRead(void* buffer, std::size_t least, std::size_t most) {
  if (std::exchange(is_held_back_, false) && stream_ && !is_whole_) stream_->send_continue();
  return body_.read(buffer, least, most);
}

// --- The answer

kj::Own<kj::AsyncOutputStream> Http2Request::send(unsigned status, kj::StringPtr /*text*/,
                                                  const kj::HttpHeaders& headers,
                                                  kj::Maybe<std::uint64_t> length) {
  KJ_REQUIRE(!std::exchange(has_answered_, true), "a request has one answer");
  std::vector<std::pair<std::string, std::string>> texts{{":status", std::to_string(status)}};
  headers.forEach([&](kj::StringPtr name, kj::StringPtr value) {
    texts.emplace_back(lower(name), std::string(value.begin(), value.size()));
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
    if (has_end_) {
      body_.discard();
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
