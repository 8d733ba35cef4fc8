#include "rpc/protocols/etcd/grpc_service.h"

#include <strings.h>

#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "rpc/events/cluster_monitor.h"
#include "rpc/forwarded_for.h"
#include "rpc/protocols/etcd/grpc_call.h"
#include "rpc/protocols/etcd/protobuf_log.h"

namespace holdfast::rpc::etcd {
namespace {

// Of memory that requests are read into: beyond this it is given back.
constexpr std::size_t kMaxKeptMessage = 64 * 1024;
constexpr std::ptrdiff_t kMaxQueuedOfAll = 32 << 20;
// Of an error's text, encoded: clients take few KiB of headers.
constexpr std::size_t kMaxTextBytes = 4 * 1024;

/// A request that was answered before it was whole.
class Answered final : public net::Http2Exchange {
 public:
  explicit Answered(net::Http2Stream& stream) : stream_(stream) {}

 private:
  void received(std::string_view bytes) override { stream_.release(bytes.size()); }
  void request_ended() override {}
  std::size_t fill(std::span<char>, bool& ended) override {
    ended = true;
    return 0;
  }

  net::Http2Stream& stream_;
};

/// Empty: the call shows none. Another scheme than Bearer is for a proxy in front.
std::string_view token_in(const net::HttpHead& head) {
  if (const std::string_view token = head.find("token"); !token.empty()) return token;
  const std::string_view shown = head.find("authorization");
  constexpr std::string_view kBearer = "Bearer ";
  if (shown.find(' ') == std::string_view::npos) return shown;
  const bool is_bearer =
      shown.size() >= kBearer.size() && strncasecmp(shown.data(), kBearer.data(), kBearer.size()) == 0;
  return is_bearer ? shown.substr(shown.rfind(' ') + 1) : std::string_view();
}

}  // namespace

std::shared_ptr<const Caller> GrpcService::caller_of(const net::HttpHead& head) const {
  if (context_.consul.trusted_proxies.empty()) return caller_;
  std::string header;
  for (const net::HttpField& field : head.fields()) {
    if (field.name == "x-forwarded-for") header.append(header.empty() ? "" : ",").append(field.value);
  }
  return caller_behind_proxy(caller_, header, context_.consul.trusted_proxies);
}

std::unique_ptr<net::Http2Exchange> GrpcService::open(net::Http2Stream& stream, const net::HttpHead& head) {
  silence_protobuf();
  if (!head.find("content-type").starts_with("application/grpc")) {
    if (other_) return other_->open(stream, head);
    const std::array<net::HttpField, 1> refused{{{":status", "415"}}};
    stream.answer(refused, false);
    return std::make_unique<Answered>(stream);
  }
  const std::string_view path = head.find(":path");
  const Method* const method = find_method(path);
  if (!method) {
    refuse_grpc(stream, unknown_method(path));
    return std::make_unique<Answered>(stream);
  }
  const std::string_view agent = method->streams_requests ? head.find("user-agent") : "";
  const bool is_go = agent.find("grpc-go/") != std::string_view::npos;
  const Invocation invocation{
      context_,
      context_.gate.with_token(caller_of(head), token_in(head), method->outlasts_token()),
      parse_grpc_timeout(head.find("grpc-timeout")),
      head.find("hasleader") == "true",
      is_encrypted_,
      method->name == "Range" ? std::make_shared<ReadTrace>() : nullptr,
      is_go,
      is_go || agent.find("grpc-java") != std::string_view::npos,
      std::string(method->service == kClusterService ? head.find(":authority") : "")};
  // A stream waits for a leader as long as one that is there may: etcd's clients take this answer for final.
  if (invocation.needs_leader && !method->is_stream() && context_.cluster_monitor.lacks_leader()) {
    refuse_grpc(stream, refusals::kNoLeader.status());
    return std::make_unique<Answered>(stream);
  }
  return std::make_unique<GrpcCall>(*this, stream, *method, invocation);
}

const google::protobuf::Message* GrpcService::read(const Method& method, std::string_view bytes) {
  std::unique_ptr<google::protobuf::Message>& message = read_into_[&method];
  if (!message || message->SpaceUsedLong() > kMaxKeptMessage) message.reset(method.request.New());
  return message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ? message.get() : nullptr;
}

bool GrpcService::has_room() const { return queued_bytes_ < kMaxQueuedOfAll; }

void GrpcService::queued(std::ptrdiff_t bytes, std::ptrdiff_t shared_bytes) {
  queued_bytes_ += bytes;
  shared_bytes_ += shared_bytes;
  queued_charge_.set(static_cast<std::size_t>(queued_bytes_ - shared_bytes_));
  if (bytes > 0 || waiting_.empty() || !has_room() || std::exchange(is_waking_, true)) return;
  // Not inside this: they may send.
  context_.loop.post(lifetime_.guard([this] {
    is_waking_ = false;
    const std::vector<GrpcCall*> all(waiting_.begin(), waiting_.end());
    for (GrpcCall* const call : all) {
      if (waiting_.contains(call)) call->go_on();
    }
  }));
}

std::size_t max_message_bytes(const RequestLimits& limits) { return limits.bytes + 512 * limits::kKiB; }

std::optional<Duration> parse_grpc_timeout(std::string_view text) {
  std::uint64_t count = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, count);
  constexpr std::uint64_t kMost = 99'999'999;  // eight digits
  if (parsed.ec != std::errc() || parsed.ptr + 1 != end || count > kMost) return std::nullopt;
  using namespace std::chrono;
  switch (*parsed.ptr) {
    case 'H':
      return duration_cast<Duration>(hours(count));
    case 'M':
      return duration_cast<Duration>(minutes(count));
    case 'S':
      return duration_cast<Duration>(seconds(count));
    case 'm':
      return duration_cast<Duration>(milliseconds(count));
    case 'u':
      return duration_cast<Duration>(microseconds(count));
    case 'n':
      return duration_cast<Duration>(nanoseconds(count));
    default:
      return std::nullopt;
  }
}

std::string encode_grpc_message(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    if (encoded.size() >= kMaxTextBytes) break;
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= ' ' && byte <= '~' && byte != '%') {
      encoded.push_back(c);
    } else {
      encoded.append({'%', kDigits[byte >> 4], kDigits[byte & 15]});
    }
  }
  return encoded;
}

}  // namespace holdfast::rpc::etcd
