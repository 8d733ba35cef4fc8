#include "tests/rpc/http/http2_client.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace holdfast::test {

namespace {

std::string copy_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

}  // namespace

/// What nghttp2 calls; `user` is the client.
struct Http2Client::Callbacks {
  static Http2Client& client(void* user) { return *static_cast<Http2Client*>(user); }

  static ssize_t read(nghttp2_session*, Number number, std::uint8_t* to, std::size_t room,
                      std::uint32_t* flags, nghttp2_data_source*, void* user) {
    Body& body = client(user).bodies_[number];
    const std::size_t size = std::min(room, body.text.size() - body.sent);
    if (size == 0 && !body.is_last) return NGHTTP2_ERR_DEFERRED;
    std::memcpy(to, body.text.data() + body.sent, size);
    body.sent += size;
    if (body.sent == body.text.size() && body.is_last) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t value_size, std::uint8_t,
                       void* user) {
    Answer& answer = client(user).answers[frame->hd.stream_id];
    answer.fields.emplace_back(copy_of(name, name_size), copy_of(value, value_size));
    if (answer.fields.back().first == ":status") {
      answer.status = static_cast<unsigned>(std::stoul(answer.fields.back().second));
    }
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t, Number number, const std::uint8_t* bytes,
                     std::size_t size, void* user) {
    client(user).answers[number].body += copy_of(bytes, size);
    return 0;
  }
  static int on_close(nghttp2_session*, Number number, std::uint32_t error, void* user) {
    client(user).answers[number].is_over = true;
    client(user).answers[number].error = error;
    return 0;
  }
};

Http2Client::Http2Client(Cluster& cluster, const HttpPort& port, std::int32_t window) : cluster_(cluster) {
  nghttp2_session_callbacks* callbacks = nullptr;
  REQUIRE(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_option* options = nullptr;
  REQUIRE(nghttp2_option_new(&options) == 0);
  nghttp2_option_set_no_auto_window_update(options, window < 1 << 20);
  nghttp2_option_set_max_send_header_block_length(options, 1 << 20);
  REQUIRE(nghttp2_session_client_new2(&session_, callbacks, this, options) == 0);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);

  set_window(window);  // before anything of the server's is answered
  const net::Connector connector(cluster.loop, port.endpoint(), milliseconds(5000),
                                 [this](Result<net::Socket> socket) {
                                   REQUIRE(socket);
                                   stream_ = std::make_unique<net::ByteStream>(
                                       std::move(*socket), static_cast<net::ByteStream::Handler&>(*this));
                                   stream_->write_soon();
                                 });
  REQUIRE(cluster.run_until([&] { return stream_ != nullptr; }));
}

Http2Client::~Http2Client() {
  stream_.reset();
  nghttp2_session_del(session_);
}

Http2Client::Number Http2Client::begin(const std::string& verb, const std::string& path,
                                       const Fields& fields) {
  Fields all{{":method", verb}, {":scheme", "http"}, {":path", path}, {":authority", "a"}};
  all.insert(all.end(), fields.begin(), fields.end());
  std::vector<nghttp2_nv> raw;
  for (auto& [name, value] : all) {
    raw.push_back({reinterpret_cast<std::uint8_t*>(name.data()),
                   reinterpret_cast<std::uint8_t*>(value.data()), name.size(), value.size(),
                   NGHTTP2_NV_FLAG_NONE});
  }
  nghttp2_data_provider body{};
  body.read_callback = Callbacks::read;
  const Number number = nghttp2_submit_request(session_, nullptr, raw.data(), raw.size(), &body, nullptr);
  REQUIRE(number > 0);
  answers[number];
  stream_->write_soon();
  return number;
}

void Http2Client::send(Number request, std::string_view bytes, bool last) {
  bodies_[request].text += bytes;
  bodies_[request].is_last = last;
  nghttp2_session_resume_data(session_, request);
  stream_->write_soon();
}

Http2Client::Number Http2Client::request(const std::string& verb, const std::string& path,
                                         std::string_view body, const Fields& fields) {
  const Number number = begin(verb, path, fields);
  send(number, body, true);
  return number;
}

Http2Client::Answer& Http2Client::answer(Number request) {
  REQUIRE(cluster_.run_until([&] { return answers[request].is_over || is_over; }));
  REQUIRE(answers[request].is_over);
  return answers[request];
}

void Http2Client::reset(Number request) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, request, NGHTTP2_CANCEL);
  stream_->write_soon();
}

void Http2Client::widen(std::int32_t window) {
  set_window(window);
  stream_->write_soon();
}

void Http2Client::set_window(std::int32_t window) {
  const std::array<nghttp2_settings_entry, 1> settings{
      {{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<std::uint32_t>(window)}}};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, window);
}

void Http2Client::received(std::string_view bytes) {
  const auto* const raw = reinterpret_cast<const std::uint8_t*>(bytes.data());
  REQUIRE(nghttp2_session_mem_recv(session_, raw, bytes.size()) >= 0);
  stream_->write_soon();
}

void Http2Client::fill(std::string& out) {
  const std::uint8_t* bytes = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
    out += copy_of(bytes, static_cast<std::size_t>(size));
  }
}

}  // namespace holdfast::test
