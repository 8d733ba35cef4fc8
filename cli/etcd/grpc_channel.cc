#include "cli/etcd/grpc_channel.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>
#include <vector>

namespace holdfast::cli::etcd {

namespace {

/// A flag for compression, and the length of the message in four bytes.
constexpr std::size_t kGrpcPrefixBytes = 5;
constexpr std::int32_t kWindowBytes = 16 << 20;

tl::unexpected<client::Error> protocol_error(const std::string& what) {
  return tl::unexpected(client::Error{client::Errc::kUnavailable, what});
}

std::string_view view_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

std::string grpc_prefix(std::size_t message_bytes) {
  std::string prefix(1, '\0');
  for (const int shift : {24, 16, 8, 0}) prefix.push_back(static_cast<char>(message_bytes >> shift));
  return prefix;
}

/// nghttp2 copies the name and the value, and does not change them.
nghttp2_nv header_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

}  // namespace

struct GrpcChannel::Callbacks {
  static int header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name, std::size_t name_size,
                    const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user) {
    Call& call = *static_cast<Call*>(user);
    const std::string_view text = view_of(value, value_size);
    if (view_of(name, name_size) == "grpc-message") call.response.error = text;
    int code = 0;
    if (view_of(name, name_size) == "grpc-status" &&
        std::from_chars(text.data(), text.data() + text.size(), code).ec == std::errc())
      call.code = code;
    return 0;
  }

  static int data(nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* bytes, std::size_t size,
                  void* user) {
    GrpcResponse& response = static_cast<Call*>(user)->response;
    response.bytes += size;
    if (response.bytes <= kMaxGrpcResponseBytes) response.message += view_of(bytes, size);
    return 0;
  }

  static int closed(nghttp2_session*, std::int32_t, std::uint32_t, void* user) {
    static_cast<Call*>(user)->is_closed = true;
    return 0;
  }

  static ssize_t body(nghttp2_session*, std::int32_t, std::uint8_t* space, std::size_t size,
                      std::uint32_t* flags, nghttp2_data_source*, void* user) {
    Call& call = *static_cast<Call*>(user);
    const std::size_t count = std::min(size, call.request.size() - call.sent);
    std::memcpy(space, call.request.data() + call.sent, count);
    call.sent += count;
    if (call.sent == call.request.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(count);
  }
};

GrpcChannel::GrpcChannel(Connection& connection, std::string authority, bool uses_tls)
    : connection_(connection), authority_(std::move(authority)), uses_tls_(uses_tls) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::closed);
  nghttp2_session* session = nullptr;
  nghttp2_session_client_new(&session, callbacks, &call_);
  nghttp2_session_callbacks_del(callbacks);
  session_.reset(session);
  const std::array<nghttp2_settings_entry, 2> settings{
      {{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes}, {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}}};
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kWindowBytes);
}

client::Result<GrpcResponse> GrpcChannel::call(std::string_view path, std::string_view request,
                                               std::string_view token, std::chrono::milliseconds timeout) {
  call_ = Call();
  call_.request = grpc_prefix(request.size()).append(request);
  std::vector fields{header_field(":method", "POST"), header_field(":scheme", uses_tls_ ? "https" : "http"),
                     header_field(":path", path), header_field(":authority", authority_),
                     header_field("content-type", "application/grpc"), header_field("te", "trailers"),
                     // Without a leader, etcd then fails immediately instead of waiting.
                     header_field("hasleader", "true")};
  if (!token.empty()) fields.push_back(header_field("token", token));
  const nghttp2_data_provider body{{}, Callbacks::body};
  const std::int32_t stream =
      nghttp2_submit_request(session_.get(), nullptr, fields.data(), fields.size(), &body, nullptr);
  if (stream < 0) return protocol_error(nghttp2_strerror(stream));
  if (auto done = exchange(timeout); !done) return tl::unexpected(done.error());
  if (!call_.code) return protocol_error("the response has no gRPC status");

  GrpcResponse response = std::move(call_.response);
  response.code = *call_.code;
  if (response.code != kGrpcOk || response.bytes > kMaxGrpcResponseBytes) {
    response.message.clear();
    return response;
  }
  if (response.bytes < kGrpcPrefixBytes ||
      !response.message.starts_with(grpc_prefix(response.bytes - kGrpcPrefixBytes)))
    return protocol_error("the response is not a gRPC message");
  response.message.erase(0, kGrpcPrefixBytes);
  return response;
}

client::Result<void> GrpcChannel::exchange(std::chrono::milliseconds timeout) {
  std::vector<char> space(std::size_t{64} << 10);
  while (true) {
    std::string outgoing;
    const std::uint8_t* frame = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_.get(), &frame)) > 0;)
      outgoing += view_of(frame, static_cast<std::size_t>(size));
    auto written = connection_.write(outgoing, timeout);
    if (call_.is_closed) return {};
    if (nghttp2_session_want_read(session_.get()) == 0) break;
    // After a failed write, the server's reason may still be readable, for example a TLS alert.
    const auto size = connection_.read(space, timeout);
    if (!size) return tl::unexpected(size.error());
    if (!written) return written;
    const auto* const received = reinterpret_cast<const std::uint8_t*>(space.data());
    if (nghttp2_session_mem_recv(session_.get(), received, *size) < 0) break;
  }
  return protocol_error("the server does not use HTTP/2");
}

}  // namespace holdfast::cli::etcd
