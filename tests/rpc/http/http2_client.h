#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/compare/http2_session.h"
#include "net/byte_stream.h"
#include "tests/rpc/http/connections.h"

namespace holdfast::test {

using Fields = std::vector<std::pair<std::string, std::string>>;

/// Requests over one connection in HTTP/2.
class Http2Client final : private net::ByteStream::Handler {
 public:
  using Number = std::int32_t;
  struct Answer {
    unsigned status = 0;
    Fields fields;  ///< of all heads
    std::string body;
    bool is_over = false;     ///< the stream has closed
    std::uint32_t error = 0;  ///< why
    nlohmann::json json() const { return nlohmann::json::parse(body); }
  };

  /// `window`: bytes of answers that the client takes without being asked again, of one and of all.
  Http2Client(Cluster& cluster, const HttpPort& port, std::int32_t window = 64 << 20);
  ~Http2Client();
  Http2Client(const Http2Client&) = delete;

  /// Begins a request; send() gives it its body, up to `last`.
  Number begin(const std::string& verb, const std::string& path, const Fields& fields = {});
  void send(Number request, std::string_view bytes, bool last);
  /// The whole of it.
  Number request(const std::string& verb, const std::string& path, std::string_view body = {},
                 const Fields& fields = {});
  /// Waits for its end.
  Answer& answer(Number request);
  Answer& ask(const std::string& verb, const std::string& path, std::string_view body = {}) {
    return answer(request(verb, path, body));
  }
  void reset(Number request);
  /// From now on so many bytes of answers may come.
  void widen(std::int32_t window);
  /// Closes the connection once all is written.
  void leave() { stream_->end(); }

  std::map<Number, Answer> answers;
  bool is_over = false;

 private:
  struct Collector;

  void received(std::string_view bytes) override;
  void fill(std::string& out) override;
  void ended(const std::optional<Error>&) override { is_over = true; }

  Cluster& cluster_;
  bench::Http2Session<Collector> session_;
  std::unique_ptr<net::ByteStream> stream_;
};

}  // namespace holdfast::test
