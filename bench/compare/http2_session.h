#pragma once

#include <nghttp2/nghttp2.h>

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/check.h"

namespace holdfast::bench {

inline nghttp2_nv http2_field(std::string_view name, std::string_view value,
                              std::uint8_t flags = NGHTTP2_NV_FLAG_NONE) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

/// A gRPC message is preceded by a zero byte (not compressed) and its length in four bytes, big-endian.
constexpr std::size_t kGrpcPrefixBytes = 5;

inline std::string grpc_prefix(std::size_t length) {
  std::string prefix(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) prefix.push_back(static_cast<char>(length >> shift));
  return prefix;
}

/// The HTTP/2 client of the benchmarks and tests. It does no I/O: the owner calls fill() and receive().
/// Each stream has a Handler with on_header(name, value), on_data(bytes) and on_close(error code).
template <typename Handler>
class Http2Session {
 public:
  using StreamId = std::int32_t;
  struct Stream {
    StreamId id = 0;
    Handler handler;
    std::string body;
    std::size_t sent_bytes = 0;
    bool is_body_complete = false;
  };

  /// Without `updates_window`, the server stalls once it has sent `window_bytes`.
  explicit Http2Session(std::int32_t window_bytes, bool updates_window = true) {
    nghttp2_session_callbacks* callbacks = nullptr;
    INVARIANT(nghttp2_session_callbacks_new(&callbacks) == 0, "out of memory");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_option* options = nullptr;
    INVARIANT(nghttp2_option_new(&options) == 0, "out of memory");
    nghttp2_option_set_no_auto_window_update(options, !updates_window);
    nghttp2_option_set_max_send_header_block_length(options, 1 << 20);  // tests exceed the server's limit
    INVARIANT(nghttp2_session_client_new2(&session_, callbacks, this, options) == 0, "out of memory");
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    set_window(window_bytes);
  }
  ~Http2Session() { nghttp2_session_del(session_); }
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  /// Sets the receive window of the connection and of every stream.
  void set_window(std::int32_t bytes) {
    const std::array<nghttp2_settings_entry, 2> settings{
        {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
         {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<std::uint32_t>(bytes)}}};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, bytes);
  }

  /// Starts a request. The caller sets the handler, and may set the body until the next fill().
  /// Returns: null if the connection allows no more streams.
  Stream* open(std::span<const nghttp2_nv> fields) {
    const nghttp2_data_provider body{{}, read_body};
    const StreamId id =
        nghttp2_submit_request(session_, nullptr, fields.data(), fields.size(), &body, nullptr);
    if (id < 0) return nullptr;
    Stream& stream = streams_[id];
    stream.id = id;
    return &stream;
  }

  /// Appends to the request body, unless the stream is closed.
  void send(StreamId id, std::string_view bytes, bool is_last) {
    Stream* const stream = find(this, id);
    if (!stream) return;
    stream->body.append(bytes);
    stream->is_body_complete |= is_last;
    nghttp2_session_resume_data(session_, id);
  }

  void reset(StreamId id) { nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL); }
  /// Destroys the handler without calling it. Returns: whether the stream was open.
  bool detach(StreamId id) { return streams_.erase(id) > 0; }
  std::unordered_map<StreamId, Stream> detach_all() { return std::exchange(streams_, {}); }

  /// Returns: false if the connection is no longer usable.
  [[nodiscard]] bool receive(std::string_view bytes) {
    const auto* const raw = reinterpret_cast<const std::uint8_t*>(bytes.data());
    return nghttp2_session_mem_recv(session_, raw, bytes.size()) >= 0;
  }

  /// Appends pending frames until `out` reaches `limit_bytes`.
  void fill(std::string& out, std::size_t limit_bytes = std::string::npos) {
    while (out.size() < limit_bytes) {
      const std::uint8_t* bytes = nullptr;
      const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
      INVARIANT(size >= 0, "out of memory");
      if (size == 0) return;
      out.append(view(bytes, static_cast<std::size_t>(size)));
    }
  }

 private:
  static std::string_view view(const std::uint8_t* bytes, std::size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
  }
  static Stream* find(void* self, StreamId id) {
    auto& streams = static_cast<Http2Session*>(self)->streams_;
    const auto found = streams.find(id);
    return found == streams.end() ? nullptr : &found->second;
  }
  static ssize_t read_body(nghttp2_session*, StreamId id, std::uint8_t* to, std::size_t capacity,
                           std::uint32_t* flags, nghttp2_data_source*, void* self) {
    Stream* const stream = find(self, id);
    if (!stream) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    if (stream->body.empty() && !stream->is_body_complete) return NGHTTP2_ERR_DEFERRED;
    const std::size_t size = stream->body.copy(reinterpret_cast<char*>(to), capacity, stream->sent_bytes);
    stream->sent_bytes += size;
    if (stream->sent_bytes == stream->body.size()) {
      std::string().swap(stream->body);  // frees the buffer, because tests measure the process's memory
      stream->sent_bytes = 0;
      if (stream->is_body_complete) *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    return static_cast<ssize_t>(size);
  }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* self) {
    Stream* const stream = find(self, frame->hd.stream_id);
    if (stream) stream->handler.on_header(view(name, name_size), view(value, value_size));
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t, StreamId id, const std::uint8_t* bytes, std::size_t size,
                     void* self) {
    if (Stream* const stream = find(self, id)) stream->handler.on_data(view(bytes, size));
    return 0;
  }
  static int on_close(nghttp2_session*, StreamId id, std::uint32_t error, void* self) {
    // The stream is removed first, because its handler may open another stream.
    const auto closed = static_cast<Http2Session*>(self)->streams_.extract(id);
    if (closed) closed.mapped().handler.on_close(error);
    return 0;
  }

  std::unordered_map<StreamId, Stream> streams_;
  nghttp2_session* session_ = nullptr;
};

}  // namespace holdfast::bench
