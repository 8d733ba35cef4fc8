#include "net/http2/connection.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "base/check.h"

namespace holdfast::net {
namespace {

// Watches of thousands go over few streams, calls over one each; a client keeps what is above this to itself.
constexpr std::uint32_t kMaxStreams = 10'000;
constexpr std::size_t kMaxHeadBytes = 64 * limits::kKiB;
// Of requests that wait for an answer.
constexpr std::size_t kMaxHeldBytes = limits::kMaxConnectionCallBytes;
// With those that are not whole yet: some forty of the largest, if a client sends a part of each in turn.
constexpr std::size_t kMostHeldBytes = 64 * limits::kMiB;
// The approximate memory of an open stream, without its headers and its body.
constexpr std::size_t kStreamOverheadBytes = 2 * limits::kKiB;
// Frames that wait to be written, the body of answers apart. What the client sends makes more of them.
constexpr std::size_t kMaxWaitingFrames = kMaxStreams;
// Streams that a client resets: all it has at once, as when calls time out together, then so many a second.
constexpr std::uint64_t kResetsAtOnce = kMaxStreams;
constexpr std::uint64_t kResetsPerSecond = 1000;
constexpr std::size_t kWrittenAtOnce = 64 * limits::kKiB;

std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

std::vector<nghttp2_nv> raw(std::span<const HttpField> fields) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  std::vector<nghttp2_nv> all;
  all.reserve(fields.size());
  for (const HttpField& field : fields) {
    all.push_back(
        {bytes(field.name), bytes(field.value), field.name.size(), field.value.size(), NGHTTP2_NV_FLAG_NONE});
  }
  return all;
}

}  // namespace

std::string_view HttpHead::find(std::string_view name) const {
  for (const Place& place : places_) {
    if (at(place).name == name) return at(place).value;
  }
  return {};
}

std::vector<HttpField> HttpHead::fields() const {
  std::vector<HttpField> all;
  for (const Place& place : places_) all.push_back(at(place));
  return all;
}

void HttpHead::clear() {
  text_.clear();
  places_.clear();
  is_truncated = false;
}

void HttpHead::add(std::string_view name, std::string_view value) {
  const std::size_t begin = text_.size();
  text_.append(name).append(value);
  places_.push_back({begin, begin + name.size(), text_.size()});
}

HttpField HttpHead::at(const Place& place) const {
  const std::string_view text(text_);
  return {text.substr(place.name, place.value - place.name),
          text.substr(place.value, place.end - place.value)};
}

void Http2Stream::answer(std::span<const HttpField> fields, bool has_body) {
  const auto raw_fields = raw(fields);
  nghttp2_data_provider body{};
  body.read_callback = [](nghttp2_session* session, std::int32_t number, std::uint8_t* to, std::size_t room,
                          std::uint32_t* flags, nghttp2_data_source*, void* user) -> ssize_t {
    auto* const request = static_cast<Http2Connection*>(user)->find(number);
    if (!request) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    bool ended = false;
    const std::size_t bytes = request->exchange->fill(std::span(reinterpret_cast<char*>(to), room), ended);
    if (!ended) return bytes == 0 ? static_cast<ssize_t>(NGHTTP2_ERR_DEFERRED) : static_cast<ssize_t>(bytes);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    const auto trailers = request->exchange->trailers();
    if (!trailers.empty()) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      const auto raw_trailers = raw(trailers);
      nghttp2_submit_trailer(session, number, raw_trailers.data(), raw_trailers.size());
    }
    return static_cast<ssize_t>(bytes);
  };
  nghttp2_submit_response(connection_.session_.get(), number_, raw_fields.data(), raw_fields.size(),
                          has_body ? &body : nullptr);
  connection_.bytes_.write_soon();
}

void Http2Stream::write_soon() {
  nghttp2_session_resume_data(connection_.session_.get(), number_);
  connection_.bytes_.write_soon();
}

void Http2Stream::release(std::size_t bytes) {
  if (auto* const request = connection_.find(number_)) connection_.release(*request, bytes);
}

void Http2Stream::widen(std::size_t bytes) {
  auto* const request = connection_.find(number_);
  if (!request) return;
  request->widened += bytes;
  nghttp2_session_consume_stream(connection_.session_.get(), number_, bytes);
  connection_.bytes_.write_soon();
}

void Http2Stream::send_continue() {
  const std::array<HttpField, 1> fields{{{":status", "100"}}};
  const auto raw_fields = raw(fields);
  nghttp2_submit_headers(connection_.session_.get(), NGHTTP2_FLAG_NONE, number_, nullptr, raw_fields.data(),
                         raw_fields.size(), nullptr);
  connection_.bytes_.write_soon();
}

void Http2Stream::reset() {
  nghttp2_submit_rst_stream(connection_.session_.get(), NGHTTP2_FLAG_NONE, number_, NGHTTP2_INTERNAL_ERROR);
  connection_.bytes_.write_soon();
}

void Http2Stream::drain_connection() { connection_.drain(); }

/// What nghttp2 calls; `user` is the connection.
struct Http2Connection::Callbacks {
  static Http2Connection& connection(void* user) { return *static_cast<Http2Connection*>(user); }

  static int on_begin(nghttp2_session*, const nghttp2_frame*, void* user) {
    connection(user).head_.clear();
    return 0;
  }
  static int on_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* user) {
    HttpHead& head = connection(user).head_;
    if (head.is_truncated) return 0;
    head.is_truncated = head.bytes() + name_size + value_size > kMaxHeadBytes;
    // The start of an oversized path still selects the format of the error.
    constexpr std::size_t kKeptBytes = 256;
    head.add(text_of(name, name_size).substr(0, head.is_truncated ? kKeptBytes : name_size),
             text_of(value, value_size).substr(0, head.is_truncated ? kKeptBytes : value_size));
    return 0;
  }
  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    const std::int32_t number = frame->hd.stream_id;
    const bool is_head = frame->hd.type == NGHTTP2_HEADERS;
    if (is_head && frame->headers.cat == NGHTTP2_HCAT_REQUEST) connection(user).open(number);
    const bool is_request = is_head || frame->hd.type == NGHTTP2_DATA;
    // A client has spoken once it has said how it speaks. Pings keep a connection, and ask for nothing.
    connection(user).received_ += is_request || frame->hd.type == NGHTTP2_SETTINGS;
    if (is_request && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM)) connection(user).end_request(number);
    return 0;
  }
  static int on_piece(nghttp2_session*, std::uint8_t, std::int32_t number, const std::uint8_t* bytes,
                      std::size_t size, void* user) {
    connection(user).take_piece(number, text_of(bytes, size));
    return 0;
  }
  /// A request that was answered before it was whole: the rest of it is not wanted.
  static int on_sent(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    const std::int32_t number = frame->hd.stream_id;
    const bool is_answer = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    if (!is_answer || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM)) return 0;
    if (nghttp2_session_get_stream_remote_close(session, number) == 0) {
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, number, NGHTTP2_NO_ERROR);
    }
    return 0;
  }
  static int on_close(nghttp2_session*, std::int32_t number, std::uint32_t, void* user) {
    connection(user).close(number);
    return 0;
  }

  static nghttp2_session* new_session(Http2Connection* connection) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_option* options = nullptr;
    INVARIANT(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0,
              "out of memory");
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_piece);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    // Its rules for fields would refuse an :authority that etcd's clients send: "http://HOST:PORT". Nothing
    // is passed on from here, and a service looks at the fields that it needs.
    nghttp2_option_set_no_http_messaging(options, 1);
    nghttp2_option_set_stream_reset_rate_limit(options, kResetsAtOnce, kResetsPerSecond);
    nghttp2_session* session = nullptr;
    const int result = nghttp2_session_server_new2(&session, callbacks, connection, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    INVARIANT(result == 0, "out of memory");
    return session;
  }
};

Http2Connection::Http2Connection(Socket socket, Http2Service& service, std::size_t max_request_bytes,
                                 Callback<void()> closed, Http2Service* for_truncated_heads)
    : service_(service),
      for_truncated_heads_(for_truncated_heads),
      closed_(std::move(closed)),
      session_(Callbacks::new_session(this), nghttp2_session_del),
      partial_charge_(socket.accounts().requests),
      bytes_(std::move(socket), *this) {
  // One request fits the window of its stream, so that only streams of requests need it to be granted again.
  const std::array<nghttp2_settings_entry, 2> settings{
      {{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, kMaxStreams},
       {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<std::uint32_t>(max_request_bytes + limits::kKiB)}}};
  nghttp2_submit_settings(session_.get(), NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_.get(), NGHTTP2_FLAG_NONE, 0,
                                        static_cast<std::int32_t>(kMaxHeldBytes));
  bytes_.write_soon();
}

Http2Connection::~Http2Connection() {
  // Exchanges may look at their streams while they go.
  auto requests = std::move(requests_);
  requests_.clear();
}

bool Http2Connection::owes_answers() const {
  if (bytes_.unsent() > 0) return true;
  return std::any_of(requests_.begin(), requests_.end(),
                     [](const auto& request) { return !request.second.exchange->lasts(); });
}

void Http2Connection::stop() {
  drain();
  for (auto& [number, request] : requests_) request.exchange->stop();
}

void Http2Connection::drain() {
  if (last_taken_ != std::numeric_limits<std::int32_t>::max()) return;
  last_taken_ = nghttp2_session_get_last_proc_stream_id(session_.get());
  nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE, last_taken_, NGHTTP2_NO_ERROR, nullptr, 0);
  bytes_.write_soon();
}

bool Http2Connection::reject_partial_requests(std::size_t bytes) {
  std::vector<Request*> partial;
  for (auto& [number, request] : requests_) {
    if (!request.is_whole && request.held + request.overhead > 0) partial.push_back(&request);
  }
  std::ranges::sort(partial, std::greater(), [](const Request* one) { return one->held + one->overhead; });
  const std::size_t before = partial_charge_.account_bytes();
  for (Request* const request : partial) {
    if (partial_charge_.account_bytes() + bytes <= before) break;
    reject(*request);
  }
  return partial_charge_.account_bytes() < before;
}

void Http2Connection::reject(Request& request) {
  request.exchange->refuse();
  overhead_ -= std::exchange(request.overhead, 0);
  update_charge();
}

void Http2Connection::received(std::string_view bytes) {
  const ssize_t taken = nghttp2_session_mem_recv(
      session_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  update_charge();
  // Most errors of the protocol have been answered. Not so what never was HTTP/2, and pings in a flood.
  if (taken < 0) {
    nghttp2_session_terminate_session(
        session_.get(), taken == NGHTTP2_ERR_FLOODED ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_PROTOCOL_ERROR);
  }
  is_held_back_ = nghttp2_session_get_outbound_queue_size(session_.get()) > kMaxWaitingFrames;
  if (taken < 0 || is_held_back_ || !nghttp2_session_want_read(session_.get())) bytes_.set_reading(false);
  bytes_.write_soon();
}

void Http2Connection::fill(std::string& out) {
  while (out.size() < kWrittenAtOnce) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_.get(), &bytes);
    if (size <= 0) break;
    out.append(text_of(bytes, static_cast<std::size_t>(size)));
  }
  const bool wants_more = nghttp2_session_want_read(session_.get()) != 0;
  if (is_held_back_ && nghttp2_session_get_outbound_queue_size(session_.get()) <= kMaxWaitingFrames) {
    is_held_back_ = false;
    bytes_.set_reading(wants_more);
  }
  const bool is_done = !wants_more && !nghttp2_session_want_write(session_.get());
  if (!is_done || !out.empty() || std::exchange(is_over_, true)) return;
  bytes_.end();
  closed_();
}

void Http2Connection::ended(const std::optional<Error>&) {
  // Half a connection is of no use: answers could be sent, but no window for them granted.
  if (!std::exchange(is_over_, true)) closed_();
}

Http2Connection::Request* Http2Connection::find(std::int32_t number) {
  const auto found = requests_.find(number);
  return found == requests_.end() ? nullptr : &found->second;
}

void Http2Connection::open(std::int32_t number) {
  if (number > last_taken_) {
    // Its client will read that it was not taken, and ask another member: it may not take effect here.
    nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, number, NGHTTP2_REFUSED_STREAM);
    return;
  }
  if (head_.is_truncated && !for_truncated_heads_) {
    const std::array<HttpField, 1> refused{{{":status", "431"}}};
    return Http2Stream(*this, number).answer(refused, false);
  }
  Request& request = requests_.try_emplace(number, *this, number).first->second;
  request.exchange = (head_.is_truncated ? *for_truncated_heads_ : service_).open(request.stream, head_);
  // A watch is never a complete request, and a healthy client may have thousands of watches.
  if (!request.exchange->lasts()) request.overhead = kStreamOverheadBytes + head_.bytes();
  overhead_ += request.overhead;
}

void Http2Connection::take_piece(std::int32_t number, std::string_view bytes) {
  ungranted_ += bytes.size();
  if (Request* const request = find(number)) {
    request->held += bytes.size();
    held_ += bytes.size();
    request->exchange->received(bytes);
    if (held_ > kMostHeldBytes) reject(*request);
  }
  grant_window();
}

void Http2Connection::end_request(std::int32_t number) {
  Request* const request = find(number);
  if (!request || std::exchange(request->is_whole, true)) return;
  answering_ += request->held;
  overhead_ -= std::exchange(request->overhead, 0);
  request->exchange->request_ended();
}

void Http2Connection::close(std::int32_t number) {
  const auto found = requests_.find(number);
  if (found == requests_.end()) return;
  overhead_ -= found->second.overhead;
  release(found->second, found->second.held);
  // It is not found any more while it goes.
  const auto gone = requests_.extract(found);
  grant_window();
}

void Http2Connection::release(Request& request, std::size_t bytes) {
  request.held -= bytes;
  held_ -= bytes;
  if (request.is_whole) answering_ -= bytes;
  update_charge();
  const std::size_t widened = std::min(bytes, request.widened);
  request.widened -= widened;
  nghttp2_session_consume_stream(session_.get(), request.stream.number(), bytes - widened);
  grant_window();
}

/// The client waits for answers only: were it to wait with many requests that are each half there, none would
/// ever be whole.
void Http2Connection::grant_window() {
  if (answering_ > kMaxHeldBytes / 2) return;
  nghttp2_session_consume_connection(session_.get(), std::exchange(ungranted_, 0));
  bytes_.write_soon();
}

}  // namespace holdfast::net
