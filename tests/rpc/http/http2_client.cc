#include "tests/rpc/http/http2_client.h"

#include <utility>

namespace holdfast::test {

struct Http2Client::Collector {
  Answer* answer = nullptr;

  void on_header(std::string_view name, std::string_view value) const {
    answer->fields.emplace_back(name, value);
    if (name == ":status") answer->status = static_cast<unsigned>(std::stoul(std::string(value)));
  }
  void on_data(std::string_view bytes) const { answer->body += bytes; }
  void on_close(std::uint32_t error) const {
    answer->is_over = true;
    answer->error = error;
  }
};

Http2Client::Http2Client(Cluster& cluster, const HttpPort& port, std::int32_t window)
    : cluster_(cluster), session_(window, /*updates_window=*/window >= 1 << 20) {
  const net::Connector connector(cluster.loop, port.endpoint(), milliseconds(5000),
                                 [this](Result<net::Socket> socket) {
                                   REQUIRE(socket);
                                   stream_ = std::make_unique<net::ByteStream>(
                                       std::move(*socket), static_cast<net::ByteStream::Handler&>(*this));
                                   stream_->write_soon();
                                 });
  REQUIRE(cluster.run_until([&] { return stream_ != nullptr; }));
}

Http2Client::~Http2Client() = default;

Http2Client::Number Http2Client::begin(const std::string& verb, const std::string& path,
                                       const Fields& fields) {
  Fields all{{":method", verb}, {":scheme", "http"}, {":path", path}, {":authority", "a"}};
  all.insert(all.end(), fields.begin(), fields.end());
  std::vector<nghttp2_nv> raw;
  for (const auto& [name, value] : all) raw.push_back(bench::http2_field(name, value));
  auto* const opened = session_.open(raw);
  REQUIRE(opened);
  opened->handler.answer = &answers[opened->id];
  stream_->write_soon();
  return opened->id;
}

void Http2Client::send(Number request, std::string_view bytes, bool last) {
  session_.send(request, bytes, last);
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
  session_.reset(request);
  stream_->write_soon();
}

void Http2Client::widen(std::int32_t window) {
  session_.set_window(window);
  stream_->write_soon();
}

void Http2Client::received(std::string_view bytes) {
  REQUIRE(session_.receive(bytes));
  stream_->write_soon();
}

void Http2Client::fill(std::string& out) { session_.fill(out); }

}  // namespace holdfast::test
