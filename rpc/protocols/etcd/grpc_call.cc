#include "rpc/protocols/etcd/grpc_call.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <limits>
#include <utility>

namespace holdfast::rpc::etcd {
namespace {

// Before each message: whether it is compressed, and its length in four bytes, the highest first.
constexpr std::size_t kPrefixBytes = 5;
// Of answers that wait for the client to take them.
constexpr std::size_t kMaxQueuedBytes = 1 << 20;
// Of memory that a call keeps for what comes, or leaves, next. There may be thousands that do nothing.
constexpr std::size_t kMaxKeptBytes = 64 * 1024;

constexpr net::HttpField kOk{":status", "200"};
constexpr net::HttpField kContentType{"content-type", "application/grpc"};

void append_prefix(std::string& out, std::size_t bytes) {
  out.push_back(0);
  for (int shift = 24; shift >= 0; shift -= 8) out.push_back(static_cast<char>(bytes >> shift));
}

/// Gives its memory back, if that is much and half of it is not needed.
void drop_front(std::string& text, std::size_t& dropped) {
  if (dropped < kMaxKeptBytes || dropped < text.size() / 2) return;
  std::string(text, std::exchange(dropped, 0)).swap(text);
}

std::size_t length_in(std::string_view prefix) {
  std::size_t length = 0;
  for (const char c : prefix.substr(1, 4)) length = length << 8 | static_cast<unsigned char>(c);
  return length;
}

}  // namespace

void refuse_grpc(net::Http2Stream& stream, const Status& status) {
  const std::string code = std::to_string(static_cast<int>(status.code));
  const std::string message = encode_grpc_message(status.message);
  const std::array<net::HttpField, 4> fields{
      {kOk, kContentType, {"grpc-status", code}, {"grpc-message", message}}};
  stream.answer(fields, false);
}

GrpcCall::GrpcCall(GrpcService& service, net::Http2Stream& stream, const Method& method,
                   const Invocation& invocation)
    : service_(service),
      stream_(stream),
      method_(method),
      invocation_(invocation),
      counted_(invocation.context, method, invocation.timeout) {
  if (invocation.needs_leader && method.is_stream()) {
    // Renewals are forwarded to the leader, so they also work on a member that is behind.
    leader_guard_.emplace(invocation.context.cluster_monitor, method.name != "LeaseKeepAlive", [this] {
      work_.reset();
      end(refusals::kNoLeader.status());
    });
  }
  if (method_.streams_requests) work_ = method_.begin(invocation_, *this, nullptr);
}

GrpcCall::~GrpcCall() {
  if (range_ && invocation_.trace)
    invocation_.context.slow_calls.response_sent(*invocation_.trace, invocation_.context.loop.now());
  work_.reset();
  service_.waiting().erase(this);
  service_.queued(-static_cast<std::ptrdiff_t>(queued() + backlog_bytes_),
                  overhead_bytes_ - static_cast<std::ptrdiff_t>(backlog_bytes_));
}

void GrpcCall::received(std::string_view bytes) {
  if (ended_) return stream_.release(bytes.size());
  incoming_.append(bytes);
  if (method_.streams_requests) return take_messages();
  next_length();  // for one that is too long there will be no room: its client would wait for ever
}

void GrpcCall::refuse() {
  Status status = refusals::kTooManyRequests.status();
  if (method_.is_stream()) status.code = Code::kUnavailable;  // etcd's clients then reopen the stream
  end(status);
  stream_.release(std::exchange(incoming_, {}).size());
}

std::optional<std::size_t> GrpcCall::next_length() {
  const std::string_view there = std::string_view(incoming_).substr(taken_);
  if (there.size() < kPrefixBytes || ended_) return std::nullopt;
  const std::size_t length = length_in(there);
  const std::size_t most = max_message_bytes(invocation_.context.limits);
  if (there[0] != 0) {
    end({Code::kUnimplemented, "grpc: Decompressor is not installed for grpc-encoding"});
    return std::nullopt;
  }
  if (length > most) {
    end({Code::kResourceExhausted, "grpc: received message larger than max (" + std::to_string(length) +
                                       " vs. " + std::to_string(most) + ")"});
    return std::nullopt;
  }
  return length;
}

std::optional<std::string_view> GrpcCall::next_message() {
  const std::optional<std::size_t> length = next_length();
  const std::string_view there = std::string_view(incoming_).substr(taken_);
  if (!length || there.size() < kPrefixBytes + *length) return std::nullopt;
  taken_ += kPrefixBytes + *length;
  counted_.received(kPrefixBytes + *length);
  return there.substr(kPrefixBytes, *length);
}

/// Of a stream of requests: each is done with once the work has seen it.
void GrpcCall::take_messages() {
  while (const auto bytes = next_message()) {
    const google::protobuf::Message* const message = service_.read(method_, *bytes);
    if (!message) return end({Code::kInternal, "grpc: error while unmarshalling the request"});
    if (work_) work_->receive(*message);
  }
  stream_.release(taken_);
  drop_front(incoming_, taken_);
  incoming_.erase(0, std::exchange(taken_, 0));
}

void GrpcCall::request_ended() {
  requests_ended_ = true;
  if (ended_) return;
  if (method_.streams_requests) {
    if (work_) work_->requests_ended();
    return;
  }
  const auto bytes = next_message();
  if (ended_) return;
  const google::protobuf::Message* const message = bytes ? service_.read(method_, *bytes) : nullptr;
  if (!message) return end({Code::kInternal, "grpc: error while unmarshalling the request"});
  work_ = method_.begin(invocation_, *this, message);
  // The bytes count as held until the answer has left: so what a client may have under way is bounded.
  std::string().swap(incoming_);
}

void GrpcCall::answer() {
  if (std::exchange(answers_, true)) return stream_.write_soon();
  const std::array<net::HttpField, 2> fields{kOk, kContentType};
  stream_.answer(fields, true);
}

void GrpcCall::begin_message(std::size_t bytes) {
  counted_.sent(kPrefixBytes + bytes);
  append_prefix(outgoing_, bytes);
  service_.queued(kPrefixBytes);
}

void GrpcCall::send(const google::protobuf::Message& message) {
  if (ended_) return;
  if (has_backlog()) return add_to_backlog(message, 0);
  const std::size_t bytes = message.ByteSizeLong();
  begin_message(bytes);
  const std::size_t begin = outgoing_.size();
  outgoing_.resize(begin + bytes);
  static_cast<void>(
      message.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(outgoing_.data() + begin)));
  service_.queued(static_cast<std::ptrdiff_t>(bytes));
  if (method_.streams_answers) answer();
}

void GrpcCall::send(const pb::RangeResponse& rest, std::vector<config::KeyValue> keys, bool keys_only) {
  if (ended_) return;
  RangeBody range(rest, std::move(keys), keys_only);
  if (range.bytes() > std::numeric_limits<std::uint32_t>::max()) {
    return end({Code::kResourceExhausted, "grpc: trying to send message larger than max; use a limit"});
  }
  begin_message(range.bytes());
  range_.emplace(std::move(range));
}

void GrpcCall::send(const google::protobuf::Message& rest, std::shared_ptr<WatchEvents> events) {
  if (ended_) return;
  if (!backlog_) {
    backlog_ = std::make_unique<PacedOutput>(invocation_.context, invocation_.options().share(),
                                             [this](std::string_view piece) { take_from_backlog(piece); });
  }
  add_to_backlog(rest, events->protobuf_bytes());
  backlog_->add_generator(WatchEvents::encode(events, WatchEvents::kProtobuf));
  event_ = EventShare(events, events->protobuf_bytes());
  backlog_->start();
}

void GrpcCall::take_from_backlog(std::string_view piece) {
  outgoing_ += piece;
  backlog_bytes_ -= piece.size();
  service_.queued(0, update_overhead() - std::ssize(piece));
  answer();
}

std::ptrdiff_t GrpcCall::update_overhead() {
  const std::size_t unused = queued() > 0 ? outgoing_.capacity() - queued() : 0;
  const auto bytes = static_cast<std::ptrdiff_t>(unused + (has_backlog() ? event_.bytes() : 0));
  return std::exchange(overhead_bytes_, bytes) - bytes;
}

void GrpcCall::add_to_backlog(const google::protobuf::Message& message, std::size_t events_bytes) {
  std::string text;
  append_prefix(text, message.ByteSizeLong() + events_bytes);
  static_cast<void>(message.AppendToString(&text));  // fails only above 2 GiB
  backlog_->add(text);
  const std::size_t bytes = text.size() + events_bytes;
  backlog_bytes_ += bytes;
  counted_.sent(bytes);
  service_.queued(static_cast<std::ptrdiff_t>(bytes), static_cast<std::ptrdiff_t>(bytes));
}

void GrpcCall::end(const Status& status) {
  if (ended_) return;
  counted_.ended(status.code);
  if (!answers_ && queued() == 0) {
    ended_ = status;
    return refuse_grpc(stream_, status);
  }
  code_ = std::to_string(static_cast<int>(status.code));
  message_ = encode_grpc_message(status.message);
  ended_ = status;
  answer();
}

std::size_t GrpcCall::fill(std::span<char> room, bool& ended) {
  std::size_t filled = 0;
  while (filled < room.size()) {
    if (queued() == 0) {
      outgoing_.clear();
      sent_ = 0;
      if (!range_ || range_->is_done()) break;
      // A client that takes a little of each of its answers does not have all of them made.
      if (!service_.has_room()) {
        when_room([this] { stream_.write_soon(); });
        break;
      }
      range_->append_to(outgoing_);
      service_.queued(static_cast<std::ptrdiff_t>(outgoing_.size()));
    }
    const std::size_t bytes = std::min(room.size() - filled, queued());
    std::memcpy(room.data() + filled, outgoing_.data() + sent_, bytes);
    filled += bytes;
    sent_ += bytes;
  }
  drop_front(outgoing_, sent_);
  // An empty buffer is not charged to the budget, so only a small one is kept.
  if (queued() == 0 && outgoing_.capacity() >= net::BufferCharge::kUnitBytes) {
    std::string().swap(outgoing_);
    sent_ = 0;
  }
  if (has_backlog() && queued() == 0) backlog_->resume();
  ended = ended_ && queued() == 0 && !has_backlog() && (!range_ || range_->is_done());
  if (ended && ended_->is_ok() && work_) work_->delivered();
  service_.queued(-static_cast<std::ptrdiff_t>(filled), update_overhead());
  return filled;
}

std::vector<net::HttpField> GrpcCall::trailers() {
  std::vector<net::HttpField> fields{{"grpc-status", code_}};
  if (!message_.empty()) fields.push_back({"grpc-message", message_});
  return fields;
}

void GrpcCall::stop() {
  if (lasts()) end(refusals::kStopped.status());
}

bool GrpcCall::has_room() const {
  return queued() < kMaxQueuedBytes && !has_backlog() && service_.has_room();
}

void GrpcCall::when_room(Callback<void()> then) {
  when_room_ = std::move(then);
  service_.waiting().insert(this);
}

void GrpcCall::go_on() {
  if (!has_room()) return;
  service_.waiting().erase(this);
  std::exchange(when_room_, {})();
}

}  // namespace holdfast::rpc::etcd
