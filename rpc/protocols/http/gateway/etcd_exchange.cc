#include "rpc/protocols/http/gateway/etcd_exchange.h"

#include <algorithm>
#include <utility>

#include "base/json_string.h"
#include "base/limits.h"
#include "rpc/protocols/http/transport/response.h"

namespace holdfast::rpc::http {
namespace {

constexpr std::size_t kPiece = 64 * limits::kKiB;  // that is read, or written, at once
// One HTTP/2 connection can have thousands of requests that wait for their first bytes.
constexpr std::size_t kFirstPiece = 4 * limits::kKiB;

/// Base64 has four bytes for three, and may be written with escapes.
std::size_t most_bytes(const ProtocolContext& context) { return 2 * context.limits.frame_bytes(); }

/// The elements of the list, without its brackets.
const etcd::WatchEvents::Format kJsonEvents{write_json_event, ","};

}  // namespace

unsigned http_status(etcd::Code code) {
  using etcd::Code;
  switch (code) {
    case Code::kOk:
      return 200;
    case Code::kInvalidArgument:
    case Code::kOutOfRange:
    case Code::kFailedPrecondition:
      return 400;
    case Code::kUnauthenticated:
      return 401;
    case Code::kPermissionDenied:
      return 403;
    case Code::kNotFound:
      return 404;
    case Code::kResourceExhausted:
      return 429;
    case Code::kUnimplemented:
      return 501;
    case Code::kUnavailable:
      return 503;
    case Code::kDeadlineExceeded:
      return 504;
    case Code::kCancelled:
    case Code::kUnknown:
    case Code::kInternal:
    case Code::kDataLoss:
      break;
  }
  return 500;
}

std::string error_text(const etcd::Status& status) {
  std::string text = R"({"error":)";
  write_json_string(status.message, text);
  text += R"(,"message":)";
  write_json_string(status.message, text);
  return text + R"(,"code":)" + std::to_string(static_cast<int>(status.code)) + R"(,"details":[]})";
}

kj::HttpHeaders gateway_headers(const Client& client) {
  kj::HttpHeaders headers = content_headers("application/json");
  if (client.allowed_origin == nullptr) return headers;
  headers.add("Access-Control-Allow-Origin", client.allowed_origin);
  if (std::string_view(client.allowed_origin) != "*") headers.add("Vary", "Origin");
  headers.add("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
  headers.add("Access-Control-Allow-Headers", "accept, content-type, authorization");
  return headers;
}

EtcdExchange::EtcdExchange(Client& client, std::shared_ptr<const Caller> caller, const etcd::Method& method,
                           Response& response)
    : client_(client),
      caller_(std::move(caller)),
      method_(method),
      response_(response),
      counted_(client.context, method) {}

kj::Promise<void> EtcdExchange::run(kj::AsyncInputStream& body) {
  if (method_.lasts()) {
    gone_ = client_.channel.when_closing().then([this] { leave(); }).eagerlyEvaluate(nullptr);
  }
  if (!method_.streams_requests) {
    return read_request(body).then([this] { return write(); });
  }
  begin(nullptr);
  reading_ = read_requests(body).eagerlyEvaluate([this](const kj::Exception& exception) {
    if (exception.getType() == kj::Exception::Type::DISCONNECTED) return leave();
    end({etcd::Code::kInvalidArgument, exception.getDescription().cStr()});
  });
  return write();
}

void EtcdExchange::leave() {
  if (client_.channel.is_stopping()) return end(etcd::refusals::kStopped.status());
  // An answer that waited for others, and has not begun to leave, is for nobody.
  if (method_.may_wait && out_ == nullptr) status_.reset();
  end({etcd::Code::kCancelled, "the caller has closed the connection"});
}

void EtcdExchange::begin(const google::protobuf::Message* request) {
  if (status_) return;
  if (method_.lasts()) client_.channel.start_waiting();
  work_ = method_.begin({.context = client_.context,
                         .caller = caller_,
                         .is_encrypted = client_.access.is_encrypted,
                         .trace = method_.lasts() ? nullptr : client_.trace,
                         .authority = client_.host},
                        *this, request);
}

// --- Requests

bool EtcdExchange::is_too_large(std::size_t bytes) {
  if (bytes <= most_bytes(client_.context)) return false;
  end(etcd::refusals::kRequestTooLarge.status());
  return true;
}

kj::Promise<void> EtcdExchange::read_request(kj::AsyncInputStream& body) {
  const std::size_t before = request_.size();
  const std::size_t piece = std::min<std::uint64_t>(std::clamp(before, kFirstPiece, kPiece),
                                                    body.tryGetLength().orDefault(kPiece) + 1);
  request_.resize(before + piece);
  return body.tryRead(request_.data() + before, 1, piece)
      .then([this, &body, before](std::size_t bytes) -> kj::Promise<void> {
        request_.resize(before + bytes);
        if (is_too_large(request_.size())) return kj::READY_NOW;
        if (bytes > 0) return read_request(body);
        const std::unique_ptr<google::protobuf::Message> message(method_.request.New());
        counted_.received(request_.size());
        const auto read = read_json(std::exchange(request_, {}), *message);
        read ? begin(message.get()) : end(read.error());
        return kj::READY_NOW;
      });
}

kj::Promise<void> EtcdExchange::read_requests(kj::AsyncInputStream& body) {
  request_.resize(kFirstPiece);
  return body.tryRead(request_.data(), 1, kFirstPiece)
      .then([this, &body](std::size_t bytes) -> kj::Promise<void> {
        if (bytes == 0) return requests_ended(), kj::READY_NOW;
        requests_.add(std::string_view(request_).substr(0, bytes));
        take_requests();
        requests_charge_.set(requests_.pending());
        if (status_ || is_too_large(requests_.pending())) return kj::READY_NOW;
        if (has_room()) return read_requests(body);
        // One who asks and does not read the answers is not read either.
        auto room = kj::newPromiseAndFulfiller<void>();
        when_room([fulfiller = kj::mv(room.fulfiller)]() mutable { fulfiller->fulfill(); });
        return room.promise.then([this, &body] { return read_requests(body); });
      });
}

void EtcdExchange::take_requests() {
  for (std::string text; !status_ && requests_.next(text);) {
    const std::unique_ptr<google::protobuf::Message> message(method_.request.New());
    counted_.received(text.size());
    const auto read = read_json(text, *message);
    if (!read) return end(read.error());
    if (work_) work_->receive(*message);
  }
}

void EtcdExchange::requests_ended() {
  if (status_) return;
  const std::unique_ptr<google::protobuf::Message> message(method_.request.New());
  const auto read = read_json(requests_.rest(), *message);
  if (!read) return end(read.error());
  if (work_) work_->requests_ended();
}

// --- Answers

void EtcdExchange::send(const google::protobuf::Message& message) {
  if (status_) return;
  has_answered_ = true;
  std::string text = method_.streams_answers ? R"({"result":)" : "";
  write_json(message, text);
  if (method_.streams_answers) text += "}\n";
  if (text.size() > kPiece) text.shrink_to_fit();
  counted_.sent(text.size());
  append(std::move(text));
  if (method_.streams_answers) wake();
}

void EtcdExchange::send(const google::protobuf::Message& rest, std::shared_ptr<etcd::WatchEvents> events) {
  if (status_) return;
  has_answered_ = true;
  if (!backlog_) {
    backlog_.emplace(client_.context, client_.options().share(), [this](std::string_view piece) {
      answer_ += piece;
      wake();
    });
  }
  std::string head = R"({"result":)";
  write_json(rest, head);
  head.back() = ',';  // `rest` has at least its header
  backlog_->add(head + R"("events":[)");
  backlog_->add_generator(etcd::WatchEvents::encode(events, kJsonEvents));
  backlog_->add("]}}\n");
  counted_.sent(rest.ByteSizeLong() + events->protobuf_bytes());  // the JSON is not encoded yet
  event_ = EventShare(events, events->protobuf_bytes());
  backlog_->start();
}

void EtcdExchange::append(std::string text) {
  if (has_backlog()) return backlog_->add(text);
  answer_ = answer_.empty() ? std::move(text) : std::move(answer_) + text;
}

void EtcdExchange::send(const etcd::pb::RangeResponse& rest, std::vector<config::KeyValue> keys,
                        bool keys_only) {
  if (status_) return;
  if (keys.empty()) return send(rest);
  has_answered_ = true;
  if (method_.streams_answers) answer_ += R"({"result":)";
  answer_ += R"({"header":)";
  write_json(rest.header(), answer_);
  answer_ += R"(,"kvs":[)";
  etcd::pb::RangeResponse others = rest;
  others.clear_header();
  std::string end;
  write_json(others, end);
  end.replace(0, 1, end == "{}" ? "]" : "],");
  keys_ = Keys{std::move(keys), 0, keys_only, answer_.size(), std::move(end)};
  if (!method_.streams_answers) return;
  while (keys_) write_keys();
  answer_ += "}\n";
  wake();
}

/// Some of them.
void EtcdExchange::write_keys() {
  const std::size_t begin = answer_.size();
  while (answer_.size() - begin < kPiece) {
    if (keys_->written == keys_->keys.size()) {
      answer_ += keys_->end;
      counted_.sent(keys_->bytes + answer_.size() - begin);
      keys_.reset();
      return;
    }
    if (keys_->written > 0) answer_ += ',';
    const config::KeyValue key = std::move(keys_->keys[keys_->written++]);  // let go of one at a time
    write_json(key, keys_->keys_only, answer_);
  }
  keys_->bytes += answer_.size() - begin;
}

void EtcdExchange::end(const etcd::Status& status) {
  if (status_) return;
  status_ = status;
  counted_.ended(status.code);
  wake();
  if (status.is_ok()) return;
  const unsigned as_http = http_status(status.code);
  if (!method_.streams_answers) {
    keys_.reset();
    answer_ = error_text(status);
    http_status_ = as_http;
    return;
  }
  if (!has_answered_) http_status_ = as_http;
  std::string text = R"({"error":{"grpc_code":)" + std::to_string(static_cast<int>(status.code)) +
                     R"(,"http_code":)" + std::to_string(as_http) + R"(,"message":)";
  write_json_string(status.message, text);
  text += R"(,"http_status":)";
  write_json_string(reason_phrase(as_http).cStr(), text);
  append(text + "}}\n");
}

bool EtcdExchange::has_room() const { return answer_.size() < kPiece && !has_backlog(); }

void EtcdExchange::when_room(Callback<void()> then) {
  waiting_for_room_.push_back(std::move(then));
  wake();
}

void EtcdExchange::update_charge() {
  const std::size_t key_bytes = keys_ ? keys_->keys.capacity() * sizeof(config::KeyValue) : 0;
  response_charge_.set(answer_.capacity() + leaving_.capacity() + key_bytes +
                       (has_backlog() ? event_.bytes() : 0));
}

void EtcdExchange::wake() {
  update_charge();
  KJ_IF_MAYBE (wake, wake_) {
    (*wake)->fulfill();
    wake_ = nullptr;
  }
}

kj::Promise<void> EtcdExchange::write() {
  std::string().swap(leaving_);
  update_charge();
  while (has_room() && !waiting_for_room_.empty()) {
    for (auto& then : std::exchange(waiting_for_room_, {})) then();
  }
  const bool has_some = method_.streams_answers && !answer_.empty();
  if (has_backlog() && !has_some) backlog_->resume();
  if ((!status_ || has_backlog()) && !has_some) {
    auto waiting = kj::newPromiseAndFulfiller<void>();
    wake_ = kj::mv(waiting.fulfiller);
    return waiting.promise.then([this] { return write(); });
  }
  if (keys_ && has_room()) write_keys();
  leaving_.swap(answer_);
  update_charge();
  if (out_ == nullptr) {
    const bool is_whole = !method_.streams_answers && !keys_;
    if (is_whole && status_->is_ok() && work_) work_->delivered();
    kj::HttpHeaders headers = gateway_headers(client_);
    if (method_.streams_answers && http_status_ == 200) {
      out_ = start_stream(client_.channel, response_, kj::mv(headers));
    } else {
      out_ = response_.send(http_status_, reason_phrase(http_status_), headers,
                            is_whole ? kj::Maybe<std::uint64_t>(leaving_.size()) : nullptr);
    }
  }
  if (leaving_.empty()) {
    client_.context.slow_calls.response_sent(*client_.trace, client_.context.loop.now());
    out_ = nullptr;
    return kj::READY_NOW;
  }
  KJ_IF_MAYBE (out, out_) {
    return (*out)->write(leaving_.data(), leaving_.size()).then([this] { return write(); });
  }
  return kj::READY_NOW;
}

}  // namespace holdfast::rpc::http
